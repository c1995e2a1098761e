#!/usr/bin/env python3
"""Follows steps 1 to 4 of docs/tutorial.md. tests/k8s/test_tutorial.py follows step 5.

tutorial_test.py WARPSMITH [CLASS]
"""

import json
import re
import runpy
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests/support"), str(ROOT / "engine")]
import manual  # noqa: E402
import tutorial  # noqa: E402
from warpsmith_engine.rewards import Episode, Group, Task, Turn  # noqa: E402

FILES = ROOT / "suites/tutorial"


class InTerminal(unittest.TestCase):
    programs: Path

    def setUp(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.terminal = self.enterContext(tutorial.terminal(self.programs, folder))


class Quick(InTerminal):
    def test_judges_scores_and_improves_kernels(self):
        self.terminal.follow(1)
        self.assertRegex(self.terminal.follow(2), r"(?m)rejected: .*\.\.\.$", "a cut is marked")
        score = json.loads((self.terminal.folder / "scores/answers/score.json").read_text())
        self.assertEqual(score["pass_at_k"], {"1": 0.5, "2": 1})
        self.terminal.follow(3)
        best = (self.terminal.folder / "best.cu").read_text()
        self.assertEqual(best, (FILES / "swiglu_fast.cu").read_text())

    def test_reward_function_prefers_a_correct_kernel_with_restrict(self):
        written = self.terminal.folder / "reward.py"
        written.unlink()
        self.terminal.paste(*tutorial.examples(4)[0])
        # The README's example uses the shipped file.
        self.assertEqual(written.read_text(), (FILES / "reward.py").read_text())
        turns = [("k(float* __restrict__ x)", "correct"), ("k(float* x)", "correct")]
        turns += [("k(float* __restrict__ x)", "wrong_output")]
        episodes = [Episode(i, [Turn([], *turn, reward=0)]) for i, turn in enumerate(turns)]
        reward = runpy.run_path(str(written))["reward"]
        self.assertEqual(reward(Group(0, Task("scale", ""), episodes)), [2, 1, 0])

    def test_run_file_loads_and_its_demonstrations_are_correct(self):
        no_cluster = self.terminal.paste("warpsmith run train.yaml  # exit status 2\n")
        self.assertIn("warpsmith up", no_cluster)
        lines = (FILES / "demonstrations.jsonl").read_text().splitlines()
        chats = [json.loads(line)["messages"] for line in lines]
        kernels = {chat[2]["content"] for chat in chats if chat[1]["content"] == "y = x * 3"}
        self.assertEqual(sorted("__restrict__" in kernel for kernel in kernels), [False, True])
        for i, kernel in enumerate(kernels):
            (self.terminal.folder / f"{i}.cu").write_text(kernel)
        self.terminal.paste(
            "warpsmith eval tasks.yaml scale 0.cu 1.cu --device host --depth verify\n"
        )

    def test_readme_trains_with_the_commands_of_step_4(self):
        """The class Training runs those commands, so no test repeats the training."""
        commands, shown = manual.blocks(manual.sections("README.md")["train-a-model"])
        _needs, enter, *lines, leave = commands.text.splitlines()
        step = ["".join(texts) for texts in zip(*tutorial.examples(4), strict=True)]
        for ours, theirs in zip((lines, shown.text.splitlines()), step, strict=True):
            remaining = iter(theirs.splitlines())
            self.assertEqual([line for line in ours if line != "..." and line not in remaining], [])
        self.terminal.paste(f"cd ../..\n{enter}\ntest -e train.yaml\n{leave}\ntest -e suites\n")

    def test_output_check_ignores_only_numbers_and_spacing(self):
        output = "correct: 2.5x\ntrain   n=8  -1e-3 us\nlast\n"
        self.assertEqual(tutorial.missing_lines("correct: 1x\n...\ntrain ... 7 us", output), [])
        wrong = ["wrong: 1x", "train n=8", "correct: 1x"]
        shown = "\n".join([*wrong[:2], "last", wrong[2]])
        self.assertEqual(tutorial.missing_lines(shown, output), wrong)


class Training(InTerminal):
    def test_model_learns_the_reward_of_step_4(self):
        if not tutorial.download_model():
            self.skipTest(f"needs {tutorial.MODEL} from the Hugging Face hub")
        output = self.terminal.follow(4)
        first, *_, last = map(int, re.findall(r"(?m)^step \d: (\d+) of 16$", output))
        self.assertGreater(last, first)
        self.assertGreaterEqual(last, 12)
        self.assertIn("y[i] = x[i] * 7 - 3;", output)


if __name__ == "__main__":
    InTerminal.programs = Path(sys.argv.pop(1)).resolve().parent
    unittest.main(verbosity=2)
