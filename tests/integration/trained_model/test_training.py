"""A language model is trained through the real programs, and bad input costs nothing."""

import json

import pytest


def test_rl_changes_the_weights_that_are_served_and_exported(cluster, rl_run):
    run, history = rl_run
    assert {point["turn"] for point in history["evaluations"]} == {0, 1}
    assert max(point["step"] for point in history["evaluations"]) > 0
    trained = [step for step in history["steps"] if step["turns"] > 0]
    assert len(trained) >= 2
    assert history["spec"]["algorithm"]["max_replaced_groups"] == 3
    assert all(step["gradient_norm"] > 0 and step["mean_reply_tokens"] > 0 for step in trained)
    assert trained[0]["sampler_gap"] < 1e-4
    assert trained[-1]["reference_kl"] > 0
    assert "the model's reply" in cluster.call("explain", run, 1)
    for step in history["steps"]:
        samples = list(cluster.client.samples(run, step=step["step"], conversations=True))
        turns = [turn for sample in samples for turn in sample["turns"]]
        assert sum(turn["advantage"] is not None for turn in turns) == step["turns"]
        assert any(turn["advantage"] for turn in turns) == (step["no_gradient"] == "")
        assert all("user" in [one["role"] for one in sample["messages"]] for sample in samples)

    with_adapter, without = cluster.export_error(run)
    assert with_adapter < 1e-3 < without


def test_the_supervised_data_has_first_answers_improvements_and_repairs(cluster):
    lines = (cluster.folder / "tiny/supervised.jsonl").read_text().splitlines()
    data = [json.loads(line) for line in lines]
    assert {one["kind"] for one in data} == {"first answer", "improvement", "repair"}
    verdicts = {one["prompt"].splitlines()[-1] for one in data if one["kind"] == "repair"}
    assert {"wrong_output", "rejected"} < verdicts
    assert "exists already" in cluster.call("tiny-model", "two.yaml", "tiny", status=2)


@pytest.mark.parametrize(
    ("policy", "said"),
    [
        ({"model": "unlisted"}, "no model 'unlisted'"),
        ({"model": "hosted"}, "dialect openai"),
        ({"model": "absent"}, "absent"),
        ({"context_tokens": 8192}, "4096"),
    ],
)
def test_a_model_that_cannot_be_trained_fails_the_run_before_any_episode(cluster, policy, said):
    told = cluster.call("run", cluster.run_file(8, policy), status=1)
    assert said in told
    newest = max(cluster.client.request("GET", "/v1/runs"), key=lambda run: run["run"])
    assert newest["admitted_evaluations"] == 0


def test_a_sampler_that_disagrees_with_the_engine_fails_the_run(cluster):
    run_file = cluster.run_file(8, {"model": "sglang"}, turns=1)  # The fake makes up its numbers.
    assert "max_sampler_gap" in cluster.call("run", run_file, status=1)


def test_full_the_default_limit_of_the_gap_is_tighter_in_float32(cluster):
    told = cluster.call("run", cluster.run_file(24, {"model": "sglang"}, turns=1), status=1)
    assert "above max_sampler_gap (0.01)" in told


def test_full_a_run_waits_for_the_run_that_it_starts_from(cluster):
    run = cluster.submit(8, learning_rate=0)
    run = cluster.submit(8, {"start_run": run}, learning_rate=0)
    assert cluster.finish(run)["status"]["trajectories_consumed"] == 4
    assert "999" in cluster.call("run", cluster.run_file(8), "--start-run", 999, status=2)


def test_export_names_a_missing_checkpoint(cluster):
    assert "--learner-directory" in cluster.call("export", 999, status=2)
