"""Today's `warpsmith score` reads and resumes the folders of earlier releases."""

import json
import subprocess

from golden_archives import PROGRAM, unpacked
from resume_test import PATIENCE_S, expect_says
from score_folders import ANSWERS, PROBLEMS, SAMPLES, TURNS, ModelServer

release = unpacked("scores")


def score(folder, words):
    done = subprocess.run(
        [PROGRAM, *words], cwd=folder, capture_output=True, text=True, timeout=PATIENCE_S
    )
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def without_ended_early(results):
    """No scored episode ends early now, so results lack that member."""
    return [{key: one[key] for key in one if key != "ended_early"} for one in results]


def test_a_finished_score_is_repeated_without_an_evaluation(release, tmp_path):
    out = tmp_path / "of-answers"
    expected = json.loads((out / "score.json").read_text())
    del expected["warnings"]  # Their wording may change.
    expected["results"] = without_ended_early(expected["results"])
    evaluations = (out / "evaluations.jsonl").read_text()
    assert 0 < expected["correct"] < expected["answers"]
    expect_says(score(tmp_path, ANSWERS), expected, "score")
    assert (out / "evaluations.jsonl").read_text() == evaluations


def test_an_interrupted_score_requests_only_the_missing_replies(release, tmp_path):
    out = tmp_path / "of-model"
    served = json.loads((tmp_path / "served.json").read_text())
    first_samples = without_ended_early(json.loads((out / "score.json").read_text())["results"])
    journals = {path: path.read_text() for path in out.glob("*.jsonl")}
    assert len(journals) == 2 and json.loads((out / "sampling.json").read_text())["run"] != 0

    server = ModelServer("new")
    result = score(tmp_path, server.command(SAMPLES))
    assert result["answers"] == PROBLEMS * SAMPLES
    assert len(served) + len(server.kernels) == PROBLEMS * SAMPLES * TURNS
    for path, text in journals.items():
        assert path.read_text().startswith(text)
    episodes = map(json.loads, (out / "replies.jsonl").read_text().splitlines())
    scored = [turn["candidate"].strip() for episode in episodes for turn in episode["turns"]]
    assert sorted(scored) == sorted(kernel.strip() for kernel in served + server.kernels)
    by_source = {answer["source"]: answer for answer in result["results"]}
    for answer in first_samples:
        expect_says(by_source[answer["source"]], answer, answer["source"])
    assert not any("evaluated again" in warning for warning in result["warnings"])
