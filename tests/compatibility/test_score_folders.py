"""Today's `warpsmith score` reads and resumes the folders of earlier releases."""

import json
import subprocess

from golden_archives import PROGRAM, unpacked
from resume_test import PATIENCE_S
from score_folders import ANSWERS, PROBLEMS, SAMPLES, TURNS, ModelServer

release = unpacked("scores")


def score(folder, words):
    done = subprocess.run(
        [PROGRAM, *words], cwd=folder, capture_output=True, text=True, timeout=PATIENCE_S
    )
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def version_of(release):
    return tuple(map(int, release.name.split(".")))


def has_other_rules(release):
    """The releases up to 0.8 did not check a problem's own sizes."""
    return version_of(release) <= (0, 8)


def verdicts(results):
    return {one["source"]: one["outcome"] for one in results}


def test_a_finished_score_is_evaluated_again_only_if_its_rules_differ(release, tmp_path):
    out = tmp_path / "of-answers"
    expected = json.loads((out / "score.json").read_text())
    evaluations = (out / "evaluations.jsonl").read_text()
    assert 0 < expected["correct"] < expected["answers"]
    again = score(tmp_path, ANSWERS)
    assert (again["reused"]["evaluations"] == 0) == has_other_rules(release)
    assert verdicts(again["results"]) == verdicts(expected["results"])
    today = (out / "evaluations.jsonl").read_text()
    assert today.startswith(evaluations)
    assert score(tmp_path, ANSWERS)["results"] == again["results"]
    assert (out / "evaluations.jsonl").read_text() == today


def test_an_interrupted_score_requests_only_the_missing_replies(release, tmp_path):
    out = tmp_path / "of-model"
    served = json.loads((tmp_path / "served.json").read_text())
    first_samples = verdicts(json.loads((out / "score.json").read_text())["results"])
    journals = {path: path.read_text() for path in out.glob("*.jsonl")}
    assert len(journals) == 2 and json.loads((out / "sampling.json").read_text())["run"] != 0

    server = ModelServer("new")
    # The releases up to 0.7 stored no proof of the model's weights.
    vouches = ["--same-model"] * (version_of(release) <= (0, 7))
    result = score(tmp_path, [*server.command(SAMPLES), *vouches])
    assert result["answers"] == PROBLEMS * SAMPLES
    assert len(served) + len(server.kernels) == PROBLEMS * SAMPLES * TURNS
    for path, text in journals.items():
        assert path.read_text().startswith(text)
    episodes = map(json.loads, (out / "replies.jsonl").read_text().splitlines())
    scored = [turn["candidate"].strip() for episode in episodes for turn in episode["turns"]]
    assert sorted(scored) == sorted(kernel.strip() for kernel in served + server.kernels)
    assert first_samples.items() <= verdicts(result["results"]).items()
    is_repeated = any("evaluated again" in warning for warning in result["warnings"])
    assert is_repeated == has_other_rules(release)
