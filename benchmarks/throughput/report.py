"""The table of a scenario's results, and the verdict on its targets."""

import math
from collections.abc import Mapping
from dataclasses import asdict

from other_schedulers import AREAL_2
from results import Result
from scenarios import Scenario

WARPSMITH = "Warpsmith"
_COLUMNS = {
    "Of the bound": "{of_bound:.1%}",
    "Episodes/h": "{episodes_per_hour:,.0f}",
    "Servers busy": "{servers_busy:.0%}",
    "Prefill": "{servers_prefilling:.0%}",
    "Paused": "{servers_paused:.0%}",
    "Evaluators": "{evaluators_busy:.0%}",
    "Trainer": "{trainer_busy:.0%}",
    "Mean age": "{mean_age:.1f}",
    "Max age": "{max_age}",
    "Slowest quarter": "{slowest_quarter:.1%}",
    "Discarded": "{discarded:.1%}",
    "Masked": "{masked:.1%}",
    "Trained twice": "{trained_twice}",
}


def table(results: Mapping[str, Result]) -> str:
    rows = [["Scheduler", *_COLUMNS]]
    for name, result in results.items():
        cells = (cell.format_map(asdict(result)) for cell in _COLUMNS.values())
        rows.append([name if name == WARPSMITH else f"{name} (model)", *cells])
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    rows.insert(1, ["-" * width for width in widths])
    lines = [f"| {' | '.join(map(str.ljust, row, widths))} |" for row in rows]
    first = next(iter(results.values()))
    bound = f"The bound is {first.bound_per_hour:,.0f} episodes/h, set by the {first.bottleneck}."
    return "\n".join([*lines, bound])


def new_tasks_text(result: Result, planned_s: float) -> str:
    """Describes a run that was measured from its submission."""
    return (
        f"Step {result.steps} ended after {result.seconds / 3600:.2f} h, and the plan gives "
        f"{planned_s / 3600:.2f} h ({planned_s / result.seconds - 1:+.1%}).\n"
        f"A group's task was prepared {result.preparations_per_group:.2f} times, and a held-out "
        f"task {result.preparations_per_held_out_task:.2f} times. A baseline was built "
        f"{result.builds_per_task:.2f} times."
    )


def missed_targets(
    scenario: Scenario, results: Mapping[str, Result], planned_s: float | None = None
) -> list[str]:
    """Describes each target that Warpsmith's result misses."""
    ours = results[WARPSMITH]
    figures = asdict(ours)
    if AREAL_2 in results:
        figures["over_areal_2"] = ours.episodes_per_hour / results[AREAL_2].episodes_per_hour
    if planned_s:
        figures["planned_over_measured"] = planned_s / ours.seconds
    missed = []
    for target in scenario.targets:
        value = figures.get(target.figure, math.nan)
        if math.isnan(value):
            missed.append(f"{target.figure} was not measured")
        elif value < target.least:
            missed.append(f"{target.figure} is {value:.3g}, below {target.least:g}")
        elif value > target.most:
            missed.append(f"{target.figure} is {value:.3g}, above {target.most:g}")
    return missed
