"""A run's earlier steps are listed, exported, scored and continued from."""

import json

import pytest
import torch
import yaml
from safetensors.torch import load_file
from test_continued_runs import RL, dice, train  # noqa: F401

from processes import await_


def exported(cluster, run, step, *flags):
    """Returns a step's weights as one vector."""
    folder = cluster.folder / f"step-{run}-{step}-{len(flags)}"
    cluster.call("export", run, "--step", step, "-o", folder, *flags)
    [file] = folder.glob("*.safetensors")
    tensors = load_file(file)
    return torch.cat([tensors[name].flatten() for name in sorted(tensors)])


def final_listing(cluster, run):
    """Waits for the learner, which finishes a run after the coordinator."""

    def listing():
        listed = json.loads(cluster.call("checkpoints", run, "--json"))
        return listed["finished"] and listed

    return await_("the final checkpoints", listing, 600)


@pytest.mark.parametrize("tuning", ["lora", "full"])
def test_full_a_run_goes_back_to_an_earlier_step(dice, tuning):  # noqa: F811
    suite = yaml.safe_load((dice.folder / "tasks.yaml").read_text())
    task = {**suite["tasks"][0], "cases": {"train": [{"n": 256}]}}
    (dice.folder / "unseen.yaml").write_text(yaml.safe_dump({"suite": "unseen", "tasks": [task]}))
    plain = {**RL, "policy": {**RL["policy"], "tuning": tuning}}
    spec = {
        **plain,
        "validation": {"suites": ["unseen.yaml"], "every_steps": 3},
        "checkpoints": {"every_steps": 4},
    }
    run, _ = train(dice, spec, 7)
    remote = ("--coordinator", (dice.state / "gateway/address").read_text().strip())

    listed = final_listing(dice, run)
    assert listed == json.loads(dice.call("checkpoints", run, "--json", *remote))
    kept = {one["version"]["step"]: one for one in listed["checkpoints"]}
    assert list(kept) == [0, 3, 4, 5, 6, 7]
    assert all(one["resumable"] == (step >= 4 or one["best"]) for step, one in kept.items())
    plain_step = next(step for step, one in kept.items() if not one["resumable"])
    assert kept[plain_step]["size_bytes"] < 0.4 * kept[4]["size_bytes"]
    for command in (
        ["export", run],
        ["export", run, *remote],
        ["score", "unseen.yaml", "--run", run],
    ):
        assert "keeps the steps 0, 3, 4, 5, 6, 7" in dice.call(*command, "--step", 2, status=2)

    score = ["score", "tasks.yaml", "--run", run, "--step", plain_step, "--depth", "verify"]
    scored = dice.call(*score)
    assert "pass@1" in scored and "may have seen these problems" in scored
    frozen = run + 1
    assert len(final_listing(dice, frozen)["checkpoints"]) == 1
    assert torch.equal(exported(dice, run, plain_step, *remote), exported(dice, frozen, 1))

    rest, _ = train(dice, plain, 3, "--start-run", run, "--start-step", 4, "--continue")
    assert rest == frozen + 1
    final = exported(dice, run, 7)
    torch.testing.assert_close(exported(dice, rest, 3), final, atol=1e-4, rtol=0)
    assert (exported(dice, run, 4) - final).abs().max() > 1e-3
    flags = ["--start-run", run, "--start-step", plain_step, "--continue"]
    assert "keeps only the weights" in dice.call("run", "recipe.yaml", *flags, "--detach", status=2)
    flags = ["--start-run", run, "--start-step", 2, "--detach"]
    assert "keeps the steps 0, 3, 4, 5, 6, 7" in dice.call("run", "recipe.yaml", *flags, status=2)


def test_full_a_live_run_is_exported_but_not_scored(dice):  # noqa: F811
    [run] = dice.submit_recipe({**RL, "checkpoints": {"every_steps": 1}, "budget": {"steps": 1000}})
    await_("two steps", lambda: dice.client.run(run)["version"]["step"] >= 2, 600)
    assert not torch.equal(exported(dice, run, 1), exported(dice, run, 2))
    dice.call("export", run, "-o", "newest")  # The learner prunes that checkpoint meanwhile.
    assert list((dice.folder / "newest").glob("*.safetensors"))
    assert "has not ended" in dice.call("score", "tasks.yaml", "--run", run, status=2)
    dice.call("cancel", run)
