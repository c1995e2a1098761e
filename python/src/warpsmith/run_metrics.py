"""Reads the curves of runs from a gateway, for the exporters to TensorBoard and W&B."""

import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from typing import Any

from warpsmith.client import Client
from warpsmith.errors import Unavailable, WarpsmithError
from warpsmith.scores import scores_of

_WINDOW = 32
_POLL_S = 5
_ENDED = ("complete", "cancelled", "failed")
EVALUATION_REWARD = "evaluations/reward"
# These are the names of a validation round's curves, and the members of its `estimates`.
_ESTIMATED_CURVES = {
    "reward": "mean_reward",
    "correct_rate": "correct_rate",
    "fast_p": "fast_p",
    "speedup": "speedup",
    "fast_p_compile": "fast_p_compile",
    "speedup_compile": "speedup_compile",
    "speedup_faster": "speedup_faster",
    "gain": "gain",
    "episode_reward": "episode_reward",
    "episode_correct_rate": "episode_correct_rate",
    "episode_fast_p": "episode_fast_p",
    "episode_speedup": "episode_speedup",
    "episode_fast_p_compile": "episode_fast_p_compile",
    "episode_speedup_compile": "episode_speedup_compile",
}

Scalar = tuple[str, int, float]
"""A tag, a step and a value. The steps of `evaluations/*` count evaluations."""
Point = tuple[str, int, float | str]
"""A scalar, or the same with a text as its value."""
Export = Callable[[Sequence[int]], bool]
"""It has the contract of `RunCurves.export`."""


def has_ended(status: Mapping[str, Any]) -> bool:
    return status["state"] in _ENDED


def _training_points(history: Mapping[str, Any]) -> Iterator[Scalar]:
    for report in history["steps"]:
        # The report of the initial weights describes no batch.
        if report["step"] > 0:
            for name, value in report.items():
                is_measured = name != "held_out_loss" or value
                # Reports that were stored without the largest staleness have 0 for it.
                if name == "max_staleness" and not value and report.get("mean_staleness"):
                    is_measured = False
                if name != "step" and is_measured and type(value) in (int, float):
                    yield f"train/{name}", report["step"], value


def _throughput_points(history: Mapping[str, Any]) -> Iterator[Point]:
    """Yields the rates and busy shares of each step, and the bottleneck whenever it changes."""
    shown = ""
    for report in history["steps"]:
        measured = report.get("throughput") or {}
        for name, value in measured.items():
            if name not in ("steps", "seconds") and type(value) in (int, float):
                yield f"throughput/{name}", report["step"], value
        if measured.get("advice"):
            text = f"{measured['bottleneck']}: {measured['advice']}"
            if text != shown:
                yield "throughput/bottleneck", report["step"], text
            shown = text


def _validation_points(history: Mapping[str, Any]) -> Iterator[Scalar]:
    for scores in history.get("validations", []):
        step = scores["version"]["step"]
        if scores["evaluations"] > 0:
            yield "validation/reward", step, scores["mean_reward"]
            yield "validation/correct_rate", step, scores["correct_rate"]
            yield "validation/fast_p", step, scores["fast_p"]
        if scores["timed_evaluations"] > 0:
            yield "validation/speedup", step, scores["speedup"]
        estimates = scores.get("estimates") or {}
        for name, member in _ESTIMATED_CURVES.items():
            figure = estimates.get(member) or {}
            # The curves above have the other values, also for the rounds of release 0.4.
            if member not in scores and figure.get("value") is not None:
                yield f"validation/{name}", step, figure["value"]
            if figure.get("low") is not None and figure.get("high") is not None:
                yield f"validation/{name}_low", step, figure["low"]
                yield f"validation/{name}_high", step, figure["high"]


def _evaluation_points(page: Mapping[str, Any]) -> Iterator[Scalar]:
    """Yields the scores of each window. The last one may be short once the run has ended."""
    points, ended = page["evaluations"], has_ended(page["status"])
    for start in range(0, len(points), _WINDOW):
        window = points[start : start + _WINDOW]
        rewarded = any(point["outcome"] != "infrastructure" for point in window)
        if rewarded and (ended or len(window) == _WINDOW):
            scores, count = scores_of(window), page["first"] + start + len(window)
            yield "evaluations/correct_rate", count, scores.correct_rate
            if scores.speedup is not None:
                yield "evaluations/speedup", count, scores.speedup
            if scores.speedup_compile is not None:
                yield "evaluations/speedup_compile", count, scores.speedup_compile
            if scores.speedup_faster is not None:
                yield "evaluations/speedup_faster", count, scores.speedup_faster
            # The reward comes last, because the next export resumes after it.
            yield EVALUATION_REWARD, count, scores.reward


class RunCurves:
    """Passes the points of runs to a writer, which drops those that it already has.

    Both functions take a run's history. `begin` returns the number of evaluations written so far.
    """

    def __init__(
        self,
        client: Client,
        begin: Callable[[Mapping[str, Any]], int],
        write: Callable[[Mapping[str, Any], Sequence[Point]], None],
    ) -> None:
        self._client, self._begin, self._write = client, begin, write
        self._ended: set[int] = set()

    def export(self, runs: Sequence[int]) -> bool:
        """Exports `runs`, or all runs if it is empty. Returns whether all of them have ended."""
        runs = runs or [status["run"] for status in self._client.request("GET", "/v1/runs")]
        for run in runs:
            if run not in self._ended:
                self._export(run)
        return self._ended.issuperset(runs)

    def _export(self, run: int) -> None:
        path = f"/v1/runs/{run}/history"
        # Only the first page has the step reports.
        history = self._client.request("GET", path, params={"count": 1})
        page = self._client.request("GET", path, params={"first": self._begin(history)})
        points = [
            *_training_points(history),
            *_throughput_points(history),
            *_validation_points(history),
        ]
        self._write(history, [*points, *_evaluation_points(page)])
        if has_ended(history["status"]):
            self._ended.add(run)


def export_command(
    program: str,
    open_exporter: Callable[[], AbstractContextManager[Export]],
    runs: Sequence[int],
    *,
    follow: bool,
) -> int:
    """Exports the runs once, or with `follow` until they have ended. Returns the exit status."""
    try:
        with open_exporter() as export:
            finished = export(runs) and runs
            while follow and not finished:
                time.sleep(_POLL_S)
                try:
                    finished = export(runs) and runs
                except Unavailable as error:
                    print(f"{program}: {error}; retrying", file=sys.stderr)
    except (WarpsmithError, OSError) as error:
        print(f"{program}: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130
    return 0
