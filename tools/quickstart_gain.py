"""Follows the short quickstart's two frozen runs, and prints RL's gain with its interval.

A run's validation rejects training tasks, so it cannot measure this gain. The module uses only the
standard library, because `tools/quickstart --bin` may run without the project's Python packages.
"""

import argparse
import http.client
import json
import random
import statistics
import sys
import time
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

Points = Sequence[Mapping[str, Any]]
"""These are the `evaluations` of a run's history."""

_RESAMPLES = 10_000
_PROGRESS_INTERVAL_S = 20


class MeasurementError(Exception):
    """The runs cannot give a gain."""


@dataclass(frozen=True)
class Score:
    speedup: float
    """This is the mean speed-up over eager PyTorch. A wrong kernel counts as 0."""
    correct: int
    wrong: int
    masked: int
    """An infrastructure failure is no verdict on the kernel, so it counts in no other figure."""


@dataclass(frozen=True)
class Gain:
    tasks: int
    before: Score
    after: Score
    value: float
    low: float
    high: float


def _task_means(points: Points) -> dict[str, float]:
    speedups = defaultdict(list)
    for point in points:
        if point["outcome"] != "infrastructure":
            speedups[point["task"]].append(point["speedup"] if point["outcome"] == "correct" else 0)
    return {task: statistics.fmean(own) for task, own in speedups.items()}


def _score(points: Points, speedup: float) -> Score:
    outcomes = [point["outcome"] for point in points]
    correct, masked = outcomes.count("correct"), outcomes.count("infrastructure")
    return Score(speedup, correct, len(outcomes) - correct - masked, masked)


def gain_of(before: Points, after: Points) -> Gain:
    """Returns the ratio of the mean speed-ups, with a 95 % paired bootstrap over tasks.

    Each task that has a verdict in both runs weighs the same. The means are arithmetic, because a
    geometric mean would have to leave out the wrong kernels.
    """
    first, last = _task_means(before), _task_means(after)
    pairs = [(first[task], last[task]) for task in sorted(first.keys() & last.keys())]
    if sum(earlier > 0 for earlier, _ in pairs) < 2:
        raise MeasurementError("fewer than two tasks have a correct kernel to compare with")
    rng = random.Random(0)
    ratios = []
    for _ in range(_RESAMPLES):
        earlier, later = map(sum, zip(*rng.choices(pairs, k=len(pairs)), strict=True))
        if earlier > 0:
            ratios.append(later / earlier)
    low, *_, high = statistics.quantiles(ratios, n=40)
    start, end = map(statistics.fmean, zip(*pairs, strict=True))
    return Gain(len(pairs), _score(before, start), _score(after, end), end / start, low, high)


def describe(gain: Gain) -> str:
    lines = [f"Fresh samples on {gain.tasks} training tasks. A wrong kernel counts as 0x."]
    for name, score in (("before RL", gain.before), ("after RL", gain.after)):
        masked = f", {score.masked} more without a verdict" if score.masked else ""
        lines.append(
            f"  {name:<9}  mean speed-up {score.speedup:.2f}x over eager PyTorch, "
            f"{score.correct} of {score.correct + score.wrong} kernels correct{masked}"
        )
    # Two decimals could print an interval that excludes 1 with an end of 1.00.
    digits = 3 if min(abs(gain.low - 1), abs(gain.high - 1)) < 0.005 else 2
    interval = f"{gain.low:.{digits}f} to {gain.high:.{digits}f}"
    lines.append(f"RL's gain is {gain.value:.2f}x (95 % confidence interval {interval}).")
    if gain.low > 1:
        lines.append("The interval lies above 1: RL improved the model on its training tasks.")
    elif gain.high < 1:
        lines.append("The interval lies below 1: RL made the model worse on its training tasks.")
    else:
        lines.append("The interval includes 1, so this run does not show a gain.")
    lines.append("This run does not measure unseen tasks or torch.compile; --full measures both.")
    return "\n".join(lines)


def _request(gateway: str, method: str, path: str) -> dict[str, Any]:
    connection = http.client.HTTPConnection(urlsplit(gateway).netloc, timeout=120)
    try:
        connection.request(method, path)
        response = connection.getresponse()
        if response.status >= http.client.BAD_REQUEST:
            raise MeasurementError(f"{method} {path} failed: {response.read().decode()}")
        return dict(json.load(response))
    finally:
        connection.close()


def _await_samples(gateway: str, runs: Sequence[int]) -> None:
    """Cancels each run after its last episode, because its confirmations would add no sample."""
    next_line = time.monotonic() + _PROGRESS_INTERVAL_S
    while True:
        statuses = [_request(gateway, "GET", f"/v1/runs/{run}") for run in runs]
        for run, status in zip(runs, statuses, strict=True):
            incomplete = status["finished_evaluations"] < status["budget_evaluations"]
            if status["state"] in ("failed", "cancelled") and incomplete:
                raise MeasurementError(f"run {run} {status['state']}: {status['problem']}")
            if status["state"] == "finishing":
                _request(gateway, "DELETE", f"/v1/runs/{run}")
        if all(status["state"] != "running" for status in statuses):
            return
        if time.monotonic() >= next_line:
            next_line += _PROGRESS_INTERVAL_S
            done = sum(status["finished_evaluations"] for status in statuses)
            budget = sum(status["budget_evaluations"] for status in statuses)
            problems = "".join(f"  ({one['problem']})" for one in statuses if one["problem"])
            print(f"{done}/{budget} evaluations{problems}", flush=True)
        time.sleep(1)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("gateway", help="URL of the local cluster's gateway")
    parser.add_argument("runs", type=int, nargs=2, help="the frozen runs before and after RL")
    parser.add_argument("output", type=Path, help="JSON file to write")
    given = parser.parse_args()
    try:
        _await_samples(given.gateway, given.runs)
        histories = (_request(given.gateway, "GET", f"/v1/runs/{n}/history") for n in given.runs)
        gain = gain_of(*(history["evaluations"] for history in histories))
        given.output.write_text(json.dumps(asdict(gain), indent=1) + "\n", encoding="utf-8")
    except (MeasurementError, OSError, http.client.HTTPException) as error:
        print(f"quickstart: RL's gain was not measured: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    print(f"\n{describe(gain)}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
