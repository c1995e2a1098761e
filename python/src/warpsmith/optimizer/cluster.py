"""Runs policies on a private local cluster, and returns their fastest kernels."""

from __future__ import annotations

import collections
import contextlib
import http.client
import json
import re
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from warpsmith.optimizer.progress import Progress
from warpsmith.optimizer.workspace import ProgramFailed, Workspace

_POLL_S = 0.25
_REQUEST_TIMEOUT_S = 60
_MAX_UNREACHABLE_S = 60
_STALL_CHECK_S, _MAX_FAILED_CHECKS = 3, 3
_UNAVAILABLE, _BAD_INPUT = 4, 2


@dataclass(frozen=True)
class Candidate:
    source: str
    screened_speedup: float
    policy: str


@dataclass
class RunResult:
    """`candidates` holds the fastest correct sources, and `problem` why the run gave up."""

    candidates: list[Candidate] = field(default_factory=list)
    evaluations: int = 0
    problem: str = ""
    outcomes: dict[str, int] = field(default_factory=dict)
    tokens: int = 0
    cost: float = 0.0


def outcome_counts(outcomes: Mapping[str, int]) -> str:
    return ", ".join(f"{count} {name}" for name, count in outcomes.items())


class Cluster:
    def __init__(self, workspace: Workspace, up: Any, progress: Progress) -> None:
        self._workspace, self._up, self._progress = workspace, up, progress
        directory = workspace.path / "runs/default"
        # `warpsmith up` writes this file last.
        while not (directory / "address").exists():
            self._wait()
        address = directory / "gateway/address"
        while not address.exists():
            self._wait()
        self._gateway = address.read_text().strip().removeprefix("http://")

    def _wait(self) -> None:
        if self._up.poll() is not None:
            log = (self._workspace.path / "up.log").read_text(errors="replace").strip()
            why = log.rpartition("warpsmith: ")[2]
            raise ProgramFailed(f"the local cluster stopped: {why}", self._up.returncode)
        time.sleep(_POLL_S)

    def _get(self, path: str) -> Any:
        """Retries, because `warpsmith up` restarts a server that has died."""
        deadline = time.monotonic() + _MAX_UNREACHABLE_S
        while True:
            connection = http.client.HTTPConnection(self._gateway, timeout=_REQUEST_TIMEOUT_S)
            try:
                connection.request("GET", f"/v1/runs/{path}")
                reply = connection.getresponse()
                body = reply.read().decode(errors="replace")
                if reply.status == 200:
                    return json.loads(body)
            except (OSError, http.client.HTTPException) as error:
                body = str(error)
            finally:
                connection.close()
            if time.monotonic() > deadline:
                raise ProgramFailed(f"the local cluster does not respond: {body}", _UNAVAILABLE)
            self._wait()

    def run(
        self,
        spec: Mapping[str, Any],
        seconds: float | None,
        keep: int,
        outage: Callable[[], str] | None = None,
    ) -> RunResult:
        """Runs a run file until its budget or `seconds` are spent, and keeps `keep` candidates.

        `outage` is called while the run makes no progress. It returns why the run cannot go on, or
        an empty string. A lasting reason ends the run.
        """
        name = spec["run"]
        (self._workspace.path / f"{name}.yaml").write_text(json.dumps(spec))
        submitted = self._workspace.warpsmith("run", f"{name}.yaml", "--detach")
        if submitted.returncode == _BAD_INPUT:
            # The last line has the reason why the policy cannot write for the task.
            return RunResult(problem=submitted.stderr.strip().splitlines()[-1].strip())
        if not (found := re.search(r"^run (\d+) submitted", submitted.stdout, re.MULTILINE)):
            raise ProgramFailed(submitted.stderr, submitted.returncode)
        run = found[1]
        status = self._follow(run, name, seconds, outage)
        # The caller confirms several candidates itself, together with `torch.compile`.
        self._workspace.warpsmith("cancel", run)
        points = self._get(f"{run}/history")["evaluations"]
        result = RunResult(self._fastest(run, name, points, keep), len(points))
        result.outcomes = dict(collections.Counter(p["outcome"] for p in points).most_common())
        spent = self._get(run)["spent"]
        result.tokens, result.cost = spent["tokens"], spent["cost"]
        if status["state"] == "failed":
            result.problem = status["problem"]
        elif not points:
            result.problem = status["problem"] or "no evaluation finished within the budget"
        elif not result.candidates:
            outcomes = outcome_counts(result.outcomes)
            result.problem = f"none of {len(points)} kernels was correct ({outcomes})"
        return result

    def evaluations(self, run: int) -> Iterator[Any]:
        """Yields each of a run's evaluations with its candidate, in order."""
        for number in range(1, len(self._get(f"{run}/history")["evaluations"]) + 1):
            yield self._get(f"{run}/evaluations/{number}")

    def _follow(
        self, run: str, name: str, seconds: float | None, outage: Callable[[], str] | None
    ) -> Any:
        start = time.monotonic()
        finished, checked_s, failed_checks = 0, 0.0, 0
        while True:
            status, elapsed = self._get(run), time.monotonic() - start
            has_ended = status["state"] in ("finishing", "complete", "failed", "cancelled")
            if has_ended or (seconds is not None and elapsed >= seconds):
                return status
            if status["finished_evaluations"] > finished:
                finished, checked_s, failed_checks = status["finished_evaluations"], elapsed, 0
            elif outage and elapsed >= checked_s + _STALL_CHECK_S:
                why, checked_s = outage(), elapsed
                failed_checks = failed_checks + 1 if why else 0
                if failed_checks == _MAX_FAILED_CHECKS:
                    return status | {"state": "failed", "problem": why}
            budget = f" in {elapsed:.0f} of {seconds:.0f} s" if seconds else ""
            total = "" if seconds else f" of {status['budget_evaluations']}"
            line = f"{name}: {status['finished_evaluations']}{total} evaluations{budget}"
            line += f", {status['correct_evaluations']} correct"
            if status["best_speedup"]:
                line += f", best {status['best_speedup']:.2f}x screened"
            if status["spent"]["tokens"]:
                line += f", {status['spent']['tokens']} tokens"
            self._progress.update(line + (f" ({status['problem']})" if status["problem"] else ""))
            self._wait()

    def _fastest(self, run: str, name: str, points: list[Any], keep: int) -> list[Candidate]:
        correct = [(p["speedup"], n) for n, p in enumerate(points, 1) if p["outcome"] == "correct"]
        found: dict[str, Candidate] = {}
        for speedup, number in sorted(correct, reverse=True):
            if len(found) == keep:
                break
            source = self._get(f"{run}/evaluations/{number}")["candidate"]
            found.setdefault(source, Candidate(source, speedup, name))
        return list(found.values())


@contextlib.contextmanager
def local_cluster(workspace: Workspace, device: str, progress: Progress) -> Iterator[Cluster]:
    command = [workspace.programs / "warpsmith", "up", "--device", device]
    with (workspace.path / "up.log").open("w") as log:
        with workspace.start(command, stdout=log, stderr=log) as up:
            yield Cluster(workspace, up, progress)
