"""The training run that both tests of the chart's pods disturb."""

from pathlib import Path

import yaml
from rendering import ROOT, Object

SUITE, RUN = "two.yaml", "run.yaml"
EVALUATIONS = 480
TURNS = 2
PRETRAINING = "--steps=300"
TIMEOUT_S = 1800  # This only guards against hangs.


def write_run(folder: Path, evaluations: int = EVALUATIONS) -> None:
    """Writes SUITE with two tasks of the tiny model, and RUN, which trains on them."""
    suite = yaml.safe_load((ROOT / "suites/tiny/train.yaml").read_text())
    suite["tasks"] = [task for task in suite["tasks"] if task["id"] in ("scale", "relu")]
    (folder / SUITE).write_text(yaml.safe_dump(suite, sort_keys=False))
    spec = yaml.safe_load((ROOT / "suites/runs/tiny.yaml").read_text())
    spec.update(suites=[SUITE], budget={"evaluations": evaluations}, device="host")
    spec["algorithm"].update(turns=TURNS, group=4, batch_episodes=4, max_replaced_groups=0)
    (folder / RUN).write_text(yaml.safe_dump(spec))


def check_budget_spent(run: Object) -> None:
    """Checks that every episode of the budget ended, and that only masked turns shortened any."""
    assert (run["state"], run["trajectories_accepted"]) == ("complete", EVALUATIONS // TURNS), run
    # A noisy timing masks a turn, which ends its episode.
    omitted = EVALUATIONS - run["finished_evaluations"]
    assert 0 <= omitted <= run["infrastructure_evaluations"] * (TURNS - 1), run
