"""The recipe's stages run in turn from one file, and screenings can time torch.compile."""

import yaml

import warpsmith


def test_full_each_stage_updates_the_weights_of_the_one_before(cluster, recipe):
    recipe["stages"][2]["budget"] = {"evaluations": 32}  # It needs a correct kernel.
    recipe["stages"][1]["algorithm"]["kl"] = 0.001
    recipe["stages"][-1]["algorithm"]["kl_reference"] = "base"
    runs = cluster.submit_recipe(recipe, "--idempotency-key", "once")
    assert len(set(runs)) == len(recipe["stages"])
    assert cluster.submit_recipe(recipe, "--idempotency-key", "once") == runs
    assert "waits for its previous stage" in cluster.client.run(runs[-1])["problem"]
    histories = [cluster.finish(run) for run in runs]
    assert [one["spec"]["after_run"] for one in histories] == [0, *runs[:-1]]
    for history in histories:
        assert any(step["gradient_norm"] > 0 for step in history["steps"]), history["status"]
    supervised, single_turn, _, value, ppo = (
        [step for step in history["steps"] if step["turns"]] for history in histories
    )
    assert supervised[0]["loss"] > 0
    assert single_turn[0]["step"] > 1 or abs(single_turn[0]["reference_kl"]) < 1e-9
    assert all(step["tokens"] == 0 < step["value_loss"] for step in value)
    assert ppo[0]["explained_variance"] != 0, "a new critic would predict 0 everywhere"
    assert ppo[0]["reference_kl"] > 0, "a new adapter would equal the base model"

    shown = [record.generation for record in warpsmith.records(cluster.client, runs[0])]
    assert all(one["demonstration"] and one["user"].startswith("n=16384\n") for one in shown)
    assert any("__global__" in one["user"] for one in shown), "second turns see the first kernel"
    assert "the prompt:\nn=16384\n" in cluster.call("explain", runs[-1], 1)


def test_full_screenings_time_a_compile_baseline_that_is_built_once(cluster):
    suite = yaml.safe_load((cluster.folder / "two.yaml").read_text())
    suite["tasks"] = suite["tasks"][:1]
    (cluster.folder / "one.yaml").write_text(yaml.safe_dump(suite, sort_keys=False))
    spec = {
        "run": "compile",
        "suites": ["one.yaml"],
        "policy": {"kind": "random"},
        "algorithm": {"turns": 2, "group": 4},
        "reward": "milestone",
        "baselines": ["compile"],
        "budget": {"evaluations": 8},
    }
    [run] = cluster.submit_recipe(spec)
    cluster.finish(run)
    outcomes = [record.evaluation["outcome"] for record in warpsmith.records(cluster.client, run)]
    timed = [outcome["correct"]["measurements"] for outcome in outcomes if "correct" in outcome]
    assert timed
    assert all({one["baseline"] for one in own} == {"eager", "compile"} for own in timed)
    assert (cluster.state / "logs/worker-0.log").read_text().count("baseline_built") == 1
