#!/usr/bin/env python3
"""`warpsmith eval` as somebody uses it who writes a kernel by hand.

    eval_test.py WARPSMITH
"""
import json
import os
import pathlib
import shlex
import signal
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from processes import await_, die_with_parent  # noqa: E402

WARPSMITH = pathlib.Path(sys.argv[1]).resolve()
DEADLINE = 120  # seconds; only a guard against hanging

SUITE = """suite: mine
tasks:
  - id: scale
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    scalars: {s: {dtype: float32, value: 1.5}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-5}}
    reference: |
      def reference(x: Tensor, s: float) -> Tensor:
          return torch.tanh(x) * s
    cases: {train: [{n: 65536}], edge: [{n: 1}, {n: 1003}]}
"""
KERNEL = """/* warpsmith
launches: [{kernel: scale, grid: "ceil_div(n, 256)", block: 256, args: "x, y, s, n"}]
*/
__global__ void scale(const float* x, float* y, float s, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) y[i] = tanhf(x[i]) * s;
}
"""
SLOW = KERNEL.replace("y[i] = tanhf(x[i]) * s;", "{ float t = x[i]; for (int k = 0; k < 40; ++k) t = tanhf(t + k) * 0;"
                      " y[i] = tanhf(x[i] + t) * s; }")
# Wrong for one element in 40, and only for a value of the scalar that no suite lists.
RARE = KERNEL.replace("* s;", "* (s == 1.5f || x[i] < 2 ? s : 0);")


class Case(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory()
        self.addCleanup(scratch.cleanup)
        self.folder = pathlib.Path(scratch.name)
        for name, text in (("mine.yaml", SUITE), ("good.cu", KERNEL), ("slow.cu", SLOW), ("rare one.cu", RARE)):
            (self.folder / name).write_text(text)

    def run_eval(self, *words, given=None, status=0):
        done = subprocess.run([WARPSMITH, "eval", "mine.yaml", "scale", *words, "--device", "host"], cwd=self.folder,
                              input=given, capture_output=True, text=True, timeout=DEADLINE)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr


class Eval(Case):
    def test_a_failure_comes_with_the_command_that_judges_just_that_again(self):
        said = self.run_eval("rare one.cu", "--depth", "verify", status=1)
        self.assertRegex(said, r"^wrong_output: .*\n.*\nfailed on: edge n=\d+ s=1\.125")
        again, = [line.strip() for line in said.splitlines() if line.startswith("  warpsmith eval ")]
        words = shlex.split(again)
        done = subprocess.run([WARPSMITH, *words[1:]], cwd=self.folder, capture_output=True, text=True, timeout=DEADLINE)
        self.assertEqual(done.returncode, 1, again + done.stderr)
        self.assertEqual(done.stdout.splitlines()[0], said.splitlines()[0], again)
        (self.folder / "rare one.cu").write_text(KERNEL)  # mended, on the very same content
        done = subprocess.run([WARPSMITH, *words[1:]], cwd=self.folder, capture_output=True, text=True, timeout=DEADLINE)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_a_kernel_comes_from_the_standard_input_and_is_timed_on_any_case(self):
        said = self.run_eval("-", "--case", "n=30000", "--depth", "screen", given=KERNEL)
        self.assertRegex(said, r"(?m)^train +n=30000 +eager")
        self.assertIn("`m`", self.run_eval("good.cu", "--case", "m=3", status=2))
        self.assertIn("is empty", self.run_eval("-", given="", status=1))


class Comparisons(Case):
    """These tests assert measured speed-ups, so they need the machine to themselves."""

    def test_two_kernels_are_compared(self):
        lines = self.run_eval("good.cu", "slow.cu", "good.cu", "--depth", "screen", "--json").splitlines()
        first, slow, same = map(json.loads, lines)
        self.assertNotIn("versus", first)
        self.assertEqual((slow["versus"]["file"], slow["versus"]["comparison"]), ("good.cu", "slower"))
        self.assertRegex(slow["versus"]["describe"],
                         r"^good\.cu is faster: [\d.]+x the speed of slow\.cu \(.*, noise margin [\d.]+ %\)$")
        self.assertLess(slow["versus"]["speedup_high"], 0.5)
        self.assertLess(0.5, same["versus"]["speedup"])

    def test_a_file_is_judged_again_when_it_is_saved(self):
        file = self.folder / "good.cu"
        with open(self.folder / "log", "w+", encoding="utf-8") as log:
            watch = subprocess.Popen([WARPSMITH, "eval", "mine.yaml", "scale", "good.cu", "--device", "host", "--depth",
                                      "screen", "--watch"], cwd=self.folder, stdout=log, stderr=log,
                                     preexec_fn=die_with_parent)
            self.addCleanup(watch.kill)

            def told(words):
                return lambda: words in (self.folder / "log").read_text()

            await_("the first verdict", told("stages: "))
            file.write_text(KERNEL.replace("* s;", "* r;"))
            await_("what is wrong", told("good.cu: compile_error"))
            self.assertRegex((self.folder / "log").read_text(), r"good\.cu:\d+:\d+: error")
            file.write_text("")
            fresh = self.folder / "fresh"
            fresh.write_text(SLOW)
            os.replace(fresh, file)
            await_("another verdict", told("good.cu: correct"))
            file.write_text(KERNEL)
            await_("what changed", told("this version is faster: "))
            watch.send_signal(signal.SIGINT)
            self.assertEqual(watch.wait(DEADLINE), 0)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:], verbosity=2)
