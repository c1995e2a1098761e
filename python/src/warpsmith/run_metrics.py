"""Reads the curves of runs from a gateway, for the exporters to TensorBoard and W&B."""

import abc
import contextlib
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from warpsmith import run_pages
from warpsmith.client import Client
from warpsmith.errors import Unavailable, WarpsmithError
from warpsmith.scores import scores_of

_WINDOW = 32
_POLL_S = 5
_ENDED = ("complete", "cancelled", "failed")
EVALUATION_REWARD = "evaluations/reward"

Scalar = tuple[str, int, float]
"""A tag, a step and a value. The steps of `evaluations/*` count evaluations."""
Point = tuple[str, int, float | str]
"""A scalar, or the same with a text as its value."""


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
            standardized = (report.get("rollouts") or {}).get("standardized", {})
            for name in ("reward", "correct"):
                if groups := standardized.get(name, {}).get("groups"):
                    mean = standardized[name]["sum"] / groups
                    yield f"train/mix_adjusted_{name}", report["step"], mean


def _throughput_points(history: Mapping[str, Any]) -> Iterator[Point]:
    """Yields the rates and busy shares of each step, and the bottleneck whenever it changes."""
    shown = ""
    for report in history["steps"]:
        measured = report.get("throughput") or {}
        for name, value in measured.items():
            if name not in ("steps", "seconds", "last_step") and type(value) in (int, float):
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
        for member, figure in (scores.get("estimates") or {}).items():
            if not isinstance(figure, dict):
                continue
            if member == "gain" and scores["estimates"].get("gain_timed_apart"):
                continue
            name = member.removeprefix("mean_")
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


class RunCurves(abc.ABC):
    """Passes the points of runs to a subclass, which drops those that it already has."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._ended: set[int] = set()

    @abc.abstractmethod
    def _begin(self, history: Mapping[str, Any]) -> int:
        """Returns the number of the run's evaluations that have been written."""

    @abc.abstractmethod
    def _write(self, history: Mapping[str, Any], points: Sequence[Point]) -> None: ...

    def close(self) -> None:  # noqa: B027
        """Releases what the subclass holds open."""

    def export(self, runs: Sequence[int]) -> bool:
        """Exports `runs`, or all runs if it is empty. Returns whether all of them have ended."""
        runs = runs or [status["run"] for status in self._client.request("GET", "/v1/runs")]
        for run in runs:
            if run not in self._ended:
                self._export(run)
        return self._ended.issuperset(runs)

    def _export(self, run: int) -> None:
        history = run_pages.history_head(self._client, run)
        page = run_pages.history(self._client, run, self._begin(history))
        points = [
            *_training_points(history),
            *_throughput_points(history),
            *_validation_points(history),
        ]
        self._write(history, [*points, *_evaluation_points(page)])
        if has_ended(history["status"]):
            self._ended.add(run)


def export_command(
    program: str, make: Callable[[Client], RunCurves], runs: Sequence[int], *, follow: bool
) -> int:
    """Exports the runs once, or with `follow` until they have ended. Returns the exit status."""
    try:
        with Client() as client, contextlib.closing(make(client)) as curves:
            finished = curves.export(runs) and runs
            while follow and not finished:
                time.sleep(_POLL_S)
                try:
                    finished = curves.export(runs) and runs
                except Unavailable as error:
                    print(f"{program}: {error}; retrying", file=sys.stderr)
    except (WarpsmithError, OSError) as error:
        print(f"{program}: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130
    return 0
