"""Tests `warpsmith generate` as a user runs it. The argument is the path of the command."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

WARPSMITH = os.path.abspath(sys.argv.pop(1))
TASK = """
  - id: {name}
    inputs: {{x: {{dtype: float32, shape: [rows, cols], init: normal}}}}
    outputs: {{y: {{dtype: float32, shape: [rows, cols], rtol: 1e-4}}}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return {body}
    cases:
      host: {{train: [{{rows: 8, cols: 256}}], edge: [{{rows: 1, cols: 3}}]}}
      gpu: {{train: [{{rows: 4096, cols: 49152}}]}}"""
BODIES = {"softmax": "torch.softmax(x, -1)", "rows": "x.sort(1)[0]", "columns": "x.sort(0)[0]"}


class Generate(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # The tests share the cache of traces, so only the first command starts Python.
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        tasks = "".join(TASK.format(name=name, body=body) for name, body in BODIES.items())
        (cls.folder / "suite.yaml").write_text(f"suite: own\ntasks:{tasks}\n")
        cls.whole_suite = cls.generate("--out", "kernels")

    @classmethod
    def generate(cls, *arguments, **environment):
        device = [] if "--arch" in arguments else ["--device", "host"]
        return subprocess.run(
            [WARPSMITH, "generate", "suite.yaml", *device, *arguments],
            cwd=cls.folder,
            env={**os.environ, "XDG_CACHE_HOME": str(cls.folder / "cache"), **environment},
            capture_output=True,
            text=True,
        )

    def assert_fails(self, result, status, message):
        self.assertEqual(result.returncode, status, result.stderr)
        self.assertIn(message, result.stderr)

    def test_writes_candidates_and_groups_refusals_by_reason(self):
        self.assert_fails(self.whole_suite, 2, "1 of 3 tasks have a candidate")
        self.assertIn(
            "2  the operation sort is not supported: rows, columns", self.whole_suite.stderr
        )
        self.assertEqual(os.listdir(self.folder / "kernels"), ["softmax.cu"])
        printed = self.generate("softmax")
        self.assertEqual((printed.returncode, printed.stderr), (0, ""))
        self.assertEqual(printed.stdout, (self.folder / "kernels" / "softmax.cu").read_text())

    def test_prints_the_graph(self):
        self.assertIn("reduce max", self.generate("softmax", "--graph").stdout)

    def test_a_choice_changes_the_source(self):
        sources = {
            self.generate("--choice", f"rows0.vector={width}", "softmax").stdout for width in (1, 2)
        }
        self.assertEqual(len(sources - {""}), 2)

    def test_rejects_a_choice_that_is_not_offered(self):
        self.assert_fails(self.generate("softmax", "--choice", "vector"), 2, "NAME=VALUE")
        for choice in ("rows0.vector=3", "rows9.vector=1"):
            result = self.generate("softmax", "--choice", choice)
            self.assert_fails(result, 2, "rows0.vector: 1, 2")
            self.assertEqual(result.stdout, "")

    def test_writes_for_an_architecture_without_a_gpu(self):
        # A row takes 192 KiB of shared memory, which only the larger GPU has.
        for architecture, caches in (("sm_90a", True), ("sm_86", False)):
            result = self.generate("softmax", "--arch", architecture, CUDA_VISIBLE_DEVICES="")
            self.assertEqual(result.returncode, 0, result.stderr)
            self.assertEqual("__shared__" in result.stdout, caches)
        self.assert_fails(self.generate("--arch", "sm_1"), 2, "--arch takes one of sm_75, sm_80")
        self.assert_fails(self.generate("--arch", "sm_80", "--device", "host"), 2, "excludes")

    def test_suggests_a_task(self):
        self.assert_fails(self.generate("sofmax"), 2, "did you mean own/softmax")

    def test_reports_a_missing_python(self):
        empty = str(self.folder / "empty")
        result = self.generate("--graph", WARPSMITH_PYTHON="/bin/false", XDG_CACHE_HOME=empty)
        self.assert_fails(result, 3, "needs a Python with PyTorch")


if __name__ == "__main__":
    unittest.main()
