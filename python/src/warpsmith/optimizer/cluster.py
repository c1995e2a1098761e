"""Evaluates kernels and runs policies, on a private local cluster or on the user's own."""

from __future__ import annotations

import collections
import contextlib
import functools
import json
import time
import uuid
import weakref
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from warpsmith.client import Client, retried
from warpsmith.errors import Refused, Unavailable
from warpsmith.optimizer.progress import Progress
from warpsmith.optimizer.workspace import BAD_INPUT, UNAVAILABLE, ProgramFailed, Workspace

Record = dict[str, Any]

_START_POLL_S, _POLL_S = 0.05, 0.1
_INVALID_STATUSES = (400, 413, 422)
_FIRST_CONTACT_S = 5
_STALL_CHECK_S, _MAX_FAILED_CHECKS = 3, 3
_ENDED = ("finishing", "complete", "failed", "cancelled")
# The runners-up are kept too, because screenings are noisy and a kernel may fail a later check.
_KEPT_RECORDS = 4


class _Invalid(Exception):
    """The gateway rejected the content of a request, such as a task."""


@dataclass(frozen=True)
class Run:
    """A run file as a map, and the texts of the files that it names."""

    spec: Mapping[str, Any]
    files: Mapping[str, str]


@dataclass
class RunResult:
    """`records` has the fastest correct kernels in order, and `problem` why the run gave up."""

    records: list[Record] = field(default_factory=list)
    outcomes: collections.Counter[str] = field(default_factory=collections.Counter)
    problem: str = ""
    tokens: int = 0
    cost: float = 0.0


def outcome_counts(outcomes: Mapping[str, int]) -> str:
    ordered = sorted(outcomes.items(), key=lambda item: -item[1])
    return ", ".join(f"{count} {name}" for name, count in ordered)


def _record(evaluation: Record, candidate: str, task: Record) -> Record:
    """Returns an evaluation in the form that `warpsmith eval --json` prints."""
    return evaluation | {"judged": {"candidate": candidate, "task": task, "calls": []}}


def _failure_of(status: Record) -> str:
    """A run that trains also has a `problem` while it waits for a step, or as a mere note."""
    is_stuck = status["state"] == "running" and status.get("policy") != "trained_llm"
    return str(status["problem"]) if is_stuck or status["state"] == "failed" else ""


def _learner_outage(statuses: Iterable[Record]) -> str:
    """Returns why a run's learner is absent or blocked. Loading a model may take any time."""
    waits = (wait for status in statuses for wait in status.get("waits", []))
    return next((wait["why"] for wait in waits if wait["reason"] in ("learner", "redis")), "")


class Cluster:
    """`device` is a kind of device, and `needs` holds further requirements, as in a run file.

    `check` is called in every wait, and raises if the cluster has ended.
    """

    def __init__(
        self,
        url: str,
        device: str,
        progress: Progress,
        needs: Mapping[str, str],
        check: Callable[[], None] = lambda: None,
    ) -> None:
        self._client, self._url, self._progress, self._check = Client(url), url, progress, check
        weakref.finalize(self, self._client.close)
        self._placement = {"device": device, **({"needs": dict(needs)} if needs else {})}

    def _wait(self) -> None:
        self._check()
        time.sleep(_POLL_S)

    def _request(self, method: str, path: str, body: Any = None, patience_s: float = 60) -> Any:
        """Retries for `patience_s`, because a server that has died is restarted."""
        headers = {"Idempotency-Key": uuid.uuid4().hex}
        send = functools.partial(
            self._client.request, method, f"/v1/{path}", json=body, headers=headers
        )
        try:
            return retried(send, patience_s, self._wait)
        except Refused as refusal:
            if refusal.status in _INVALID_STATUSES:
                raise _Invalid(refusal.detail) from None
            text = f"{self._url} refused a request: {refusal.detail}"
            raise ProgramFailed(text, BAD_INPUT) from None
        except Unavailable as error:
            text = f"the cluster at {self._url} does not respond: {error.__cause__ or error}"
            raise ProgramFailed(text, UNAVAILABLE) from None

    def devices(self) -> list[Record]:
        workers = self._request("GET", "workers", patience_s=_FIRST_CONTACT_S)
        return [one for worker in workers for one in worker["devices"]]

    def _get(self, path: str) -> Any:
        return self._request("GET", path)

    @contextlib.contextmanager
    def _cancelling(self) -> Iterator[list[str]]:
        """Cancels what is left in the list, so that no work outlives an interrupted search."""
        paths: list[str] = []
        try:
            yield paths
        finally:
            with contextlib.suppress(ProgramFailed):
                for path in paths:
                    with contextlib.suppress(_Invalid):
                        self._request("DELETE", path, patience_s=0)

    def verify(self, kernels: Sequence[tuple[str, str]]) -> list[Record | str]:
        """Takes pairs of a one-task suite and a source. Returns each record, or why it is wrong."""
        results: list[Record | str] = [""] * len(kernels)
        tasks: dict[int, Record] = {}
        self._progress.say(f"verifying {len(kernels)} kernels")
        with self._cancelling() as pending:
            for index, (suite, source) in enumerate(kernels):
                try:
                    [task] = self._request("POST", "tasks", {"suite": suite})
                    body = {"suite": suite, "task": task["id"], "candidates": [source]}
                    body |= {"depth": "verify", **self._placement}
                    accepted = self._request("POST", "evaluations", body)
                except _Invalid as why:
                    results[index] = str(why)
                    continue
                pending.append(f"evaluations/{accepted['id']}")
                tasks[index] = task
            for index, task in tasks.items():
                while not (page := self._get(pending[0]))["ended"]:
                    line = f"verifying: {index} of {len(kernels)} kernels"
                    self._progress.update(line, index, len(kernels))
                    self._wait()
                pending.pop(0)
                [result] = page["results"]
                if "correct" in result.get("outcome", {}):
                    results[index] = _record(result, kernels[index][1], task)
                else:
                    results[index] = result["error"] or result["describe"]
        return results

    def run(
        self,
        title: str,
        runs: Sequence[Run],
        seconds: float | None,
        outage: Callable[[], str] | None = None,
    ) -> list[RunResult]:
        """Runs all runs at once, until their budgets or `seconds` are spent.

        `outage` is called while no run makes progress. It returns why they cannot go on, or an
        empty string. A lasting reason ends them.
        """
        results = [RunResult() for _ in runs]
        paths: dict[int, str] = {}
        with self._cancelling() as running:
            for index, run in enumerate(runs):
                body = {"file": json.dumps({**run.spec, **self._placement}), "files": run.files}
                try:
                    paths[index] = f"runs/{self._request('POST', 'runs', body)['run']}"
                    running.append(paths[index])
                except _Invalid as why:
                    results[index].problem = str(why)
            problems = self._follow(title, running, seconds, outage)
        for index, path in paths.items():
            results[index] = self._result(path, problems[path])
        return results

    def _follow(
        self,
        title: str,
        running: list[str],
        seconds: float | None,
        outage: Callable[[], str] | None,
    ) -> dict[str, str]:
        """Removes the runs that end from `running`. Returns each run's problem, if any."""
        start, statuses = time.monotonic(), dict[str, Any]()
        finished, checked_s, failed_checks = 0, 0.0, 0
        while True:
            for path in list(running):
                statuses[path] = status = self._get(path)
                if status["state"] == "finishing":  # The caller does its own confirmation.
                    with contextlib.suppress(_Invalid):
                        self._request("DELETE", path)
                if status["state"] in _ENDED:
                    running.remove(path)
            elapsed = time.monotonic() - start
            if not running or (seconds is not None and elapsed >= seconds):
                return {path: _failure_of(one) for path, one in statuses.items()}
            total = sum(one["finished_evaluations"] for one in statuses.values())
            if total > finished:
                finished, checked_s, failed_checks = total, elapsed, 0
            elif elapsed >= checked_s + _STALL_CHECK_S:
                why = _learner_outage(statuses.values()) or (outage() if outage else "")
                checked_s = elapsed
                failed_checks = failed_checks + 1 if why else 0
                if failed_checks == _MAX_FAILED_CHECKS:
                    return {path: why if path in running else "" for path in statuses}
            self._show(title, list(statuses.values()), seconds)
            self._wait()

    def _show(self, title: str, statuses: Sequence[Any], seconds: float | None) -> None:
        finished, budget, correct = (
            sum(status[f"{member}_evaluations"] for status in statuses)
            for member in ("finished", "budget", "correct")
        )
        count = finished if seconds else f"{finished} of {budget}"
        line = f"{title}: {count} evaluations, {correct} correct"
        if tokens := sum(status["spent"]["tokens"] for status in statuses):
            line += f", {tokens} tokens"
        problems = [one["problem"] for one in statuses if one["state"] == "running"]
        line += f" ({problems[0]})" if problems and all(problems) else ""
        self._progress.update(line, finished, 0 if seconds else budget)

    def _result(self, path: str, problem: str) -> RunResult:
        history = self._get(f"{path}/history")
        points, spent = history["evaluations"], history["status"]["spent"]
        outcomes = collections.Counter(point["outcome"] for point in points)
        correct = [(p["speedup"], n) for n, p in enumerate(points, 1) if p["outcome"] == "correct"]
        records: dict[str, Record] = {}
        for _, number in sorted(correct, reverse=True):
            if len(records) == _KEPT_RECORDS:
                break
            one = self._get(f"{path}/evaluations/{number}")
            record = _record(one["evaluation"], one["candidate"], one["task"])
            records.setdefault(one["candidate"], record)
        if not points:
            problem = problem or "no evaluation finished within the budget"
        elif not records:
            problem = f"none of {len(points)} kernels was correct ({outcome_counts(outcomes)})"
        return RunResult(list(records.values()), outcomes, problem, spent["tokens"], spent["cost"])

    def evaluations(self, run: int) -> Iterator[Any]:
        """Yields each of a run's evaluations with its candidate, in order."""
        for number in range(1, len(self._get(f"runs/{run}/history")["evaluations"]) + 1):
            yield self._get(f"runs/{run}/evaluations/{number}")


@contextlib.contextmanager
def local_cluster(workspace: Workspace, device: str, progress: Progress) -> Iterator[Cluster]:
    """Starts a cluster with its own folder and ports, so that any number can run at once."""
    command = [workspace.programs / "warpsmith", "up", "--device", device]
    log_path, directory = workspace.path / "up.log", workspace.path / "runs/default"
    with log_path.open("w") as log, workspace.start(command, stdout=log, stderr=log) as up:

        def check() -> None:
            if up.poll() is not None:
                why = log_path.read_text(errors="replace").strip().rpartition("warpsmith: ")[2]
                raise ProgramFailed(f"the local cluster stopped: {why}", up.returncode)

        # `warpsmith up` writes its own address last.
        while not all((directory / name).exists() for name in ("address", "gateway/address")):
            check()
            time.sleep(_START_POLL_S)
        url = (directory / "gateway/address").read_text().strip()
        yield Cluster(url, device, progress, {}, check)


def own_cluster(url: str, device: str, model: str, progress: Progress) -> Cluster:
    """Connects to the user's cluster. Raises ProgramFailed unless it has the device.

    `model` is the name of the GPU that the module runs on. It is empty for the host device.
    """
    cluster = Cluster(url, device, progress, {"model": model} if model else {})
    if not any(one["kind"] == device and model in ("", one["name"]) for one in cluster.devices()):
        text = f"the cluster at {url} has no worker with the device {model or device}"
        raise ProgramFailed(text, UNAVAILABLE)
    return cluster
