#!/usr/bin/env python3
"""Writes scores.tar.xz of a new release: two folders of that release's `warpsmith score`.

    write_scores.py WARPSMITH FOLDER

The score of a folder of answers is complete. The score of a model was complete with one sample per
problem, and was then interrupted while it added samples.
"""

import json
import signal
import subprocess
import tempfile
from pathlib import Path

from resume_test import await_, die_with_parent
from score_folders import ANSWERS, KERNEL, PROBLEMS, SAMPLES, TURNS, ModelServer
from write_directory import archive, new_release

TASK = """\
  - id: copy_{0}
    tags: [level{0}]
    inputs: {{x: {{dtype: float32, shape: [n], init: normal}}}}
    outputs: {{y: {{dtype: float32, shape: [n], rtol: 1e-4}}}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * 1
    cases: {{train: [{{n: 512}}], edge: [{{n: 1001}}]}}
"""
FILES = {
    "suite.yaml": "suite: s\ntasks:\n" + "".join(TASK.format(i + 1) for i in range(PROBLEMS)),
    "answers/copy_1/right.cu": KERNEL,
    "answers/copy_1/broken.cu": KERNEL + "#error\n",
    "answers/copy_2.cu": KERNEL,
}
INTERRUPTED_STATUS = 130


def interrupt_sampling(program: Path, folder: Path, server: ModelServer) -> None:
    """Sends Ctrl-C while the first replies of the added samples are in flight."""
    before, server.delay_s = len(server.kernels), 5
    command = [program, *server.command(SAMPLES)]
    with subprocess.Popen(command, cwd=folder, preexec_fn=die_with_parent) as process:
        await_("two requests", lambda: len(server.kernels) >= before + 2)
        process.send_signal(signal.SIGINT)
    assert process.returncode == INTERRUPTED_STATUS
    assert len(server.kernels) < PROBLEMS * SAMPLES * TURNS


def main() -> None:
    program, release = new_release(__doc__, "scores.tar.xz")
    server = ModelServer("old")
    with tempfile.TemporaryDirectory(prefix="warpsmith-golden-") as scratch:
        folder = Path(scratch)
        for name, text in FILES.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text)
        for words in (ANSWERS, server.command(1)):
            subprocess.run([program, *words], cwd=folder, check=True, stdout=subprocess.DEVNULL)
        interrupt_sampling(program, folder, server)
        (folder / "served.json").write_text(json.dumps(server.kernels))
        names = ("suite.yaml", "answers", "served.json", "of-answers", "of-model")
        archive(release / "scores.tar.xz", folder, *names)


if __name__ == "__main__":
    main()
