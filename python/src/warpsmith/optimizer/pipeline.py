"""The steps of an optimization: make the task, search, confirm, and build the module."""

from __future__ import annotations

import functools
import time
from collections.abc import Sequence
from typing import Any

import torch

from warpsmith import dropin
from warpsmith.dropin.module import plain_copy
from warpsmith.dropin.replacement import FORMAT
from warpsmith.execution.recorded_plan import unsupported_feature
from warpsmith.optimizer import confirmation, model_server, output, report
from warpsmith.optimizer.acceptance import Acceptance, Rejected
from warpsmith.optimizer.cluster import Candidate, Cluster, RunResult, local_cluster
from warpsmith.optimizer.confirmation import SUITE
from warpsmith.optimizer.example import Example, ExampleTask
from warpsmith.optimizer.options import DEFAULT_EVALUATIONS, MAX_EVALUATIONS, Options
from warpsmith.optimizer.progress import Progress
from warpsmith.optimizer.workspace import ProgramFailed, Workspace

# Screenings are noisy, so the runners-up are confirmed too. One that fails is replaced.
_CONFIRMED, _MAX_CONFIRMATIONS = 2, 5
_MODEL_TURNS, _GROUP = 4, 2
# Short episodes give the archive more rounds of improvement within one budget.
_ARCHIVE_TURNS, _ARCHIVE_KERNELS = 2, 3
_BAD_INPUT, _MISSING = 2, 3


def _device_for(example: Example, requested: str) -> str:
    if requested == "auto":
        return "cuda" if example.tensors[0].is_cuda else "host"
    if requested == "cuda" and not torch.cuda.is_available():
        raise ProgramFailed("PyTorch finds no GPU; the device `host` needs none", _MISSING)
    return requested


class _Optimization:
    def __init__(
        self,
        example: Example,
        options: Options,
        workspace: Workspace,
        progress: Progress,
        source: output.SourceFile | None,
    ) -> None:
        self._options, self._workspace, self._progress = options, workspace, progress
        self.device = _device_for(example, options.device)
        self.notes: list[str] = []
        self.evaluations = 0
        self.model_run = RunResult()
        progress.say(f"tracing {example.name}")
        self.task = self._linted_task(example, source)
        self.notes += filter(None, [self.task.note])

    def _linted_task(self, example: Example, source: output.SourceFile | None) -> ExampleTask:
        """Retries with normal inputs, because the example's range can make a task trivial."""
        problems: list[str] = []
        for signed in (False, True):
            try:
                task = ExampleTask(example, self.device, signed)
            except ValueError:
                if problems:
                    break
                raise
            if self._options.model and source and source.problem:
                task.accept_solutions(source.problem, source.sizes)
            (self._workspace.path / SUITE).write_text(task.suite(), encoding="utf-8")
            lint = self._workspace.warpsmith("lint", SUITE, f"--device={self.device}")
            if lint.returncode == 0:
                return task
            if lint.returncode != _BAD_INPUT:
                raise ProgramFailed(lint.stderr, lint.returncode)
            problems.append(lint.stderr.strip())
        raise ValueError(f"kernels for {example.name} cannot be verified: {problems[0]}")

    def _run(
        self, cluster: Cluster, spec: dict[str, Any], evaluations: int, seconds: float | None
    ) -> RunResult:
        spec = spec | {"device": self.device, "budget": {"evaluations": evaluations}}
        model = spec["policy"].get("model")
        outage = functools.partial(model_server.outage, self._workspace, model) if model else None
        result = cluster.run(spec, seconds, _MAX_CONFIRMATIONS, outage)
        self.evaluations += result.evaluations
        if result.problem:
            self.notes.append(f"The {spec['run']} failed: {result.problem}")
        return result

    def search(self) -> list[Candidate]:
        """Returns candidates, the fastest first. A model gets half of the budget, or the rest."""
        model, minutes = self._options.model, self._options.minutes
        budget = MAX_EVALUATIONS if minutes else self._options.evaluations or DEFAULT_EVALUATIONS
        self._progress.say(f"starting a local cluster on the {self.device} device")
        with local_cluster(self._workspace, self.device, self._progress) as cluster:
            start, parts = time.monotonic(), 2 if model else 1
            seconds = minutes and 60 * minutes / parts
            spec: dict[str, Any] = {
                "run": "search",
                "suites": [SUITE],
                "policy": {"kind": "search"},
            }
            found = self._run(cluster, spec, max(1, budget // parts), seconds).candidates
            if model:
                left = max(1, budget - self.evaluations)
                seconds = minutes and max(60 * minutes - (time.monotonic() - start), 30 * minutes)
                self.model_run = self._run(cluster, self._model_spec(found, left), left, seconds)
                found += self.model_run.candidates
        # Of two equal sources the search's stays, and each policy's best comes before runners-up.
        distinct = list({one.source.strip(): one for one in reversed(found)}.values())
        distinct.sort(key=lambda one: -one.screened_speedup)
        best = {one.policy: one for one in reversed(distinct)}
        return sorted(distinct, key=lambda one: best[one.policy] is not one)

    def _model_spec(self, found: Sequence[Candidate], evaluations: int) -> dict[str, Any]:
        options = self._options
        # A prompt shows a task's starter only if it asks for a plan.
        starter = "shown" if options.form == "plan" else "generated"
        turns = min(_MODEL_TURNS, evaluations // _GROUP)
        if options.archive:
            turns = min(_ARCHIVE_TURNS, evaluations // (2 * _GROUP))
        return {
            "run": "model",
            "suites": [self._suite_with_starter(found)],
            "policy": {
                "kind": "llm",
                "model": options.model,
                "form": options.form,
                "starter": starter if options.seed_kernel else "hidden",
                "archive": _ARCHIVE_KERNELS if options.archive else 0,
            },
            "algorithm": {"turns": max(1, turns), "group": _GROUP, "batch_episodes": _GROUP},
        }

    def _program(self, record: dict[str, Any]) -> Any:
        """Returns the recorded program of a candidate with host code, or raises Rejected."""
        program = confirmation.recorded_program(self._workspace, self.task.example.name, record)
        if isinstance(program, str):
            raise Rejected(program)
        if feature := unsupported_feature(program):
            raise Rejected(f"an optimized module cannot use {feature}")
        return program

    def _suite_with_starter(self, found: Sequence[Candidate]) -> str:
        if not found:
            return SUITE
        folder = self._workspace.path
        (folder / "starter.cu").write_text(found[0].source, encoding="utf-8")
        (folder / "started.yaml").write_text(self.task.suite("starter.cu"), encoding="utf-8")
        return "started.yaml"

    def confirm(self, candidates: Sequence[Candidate]) -> list[tuple[report.Confirmed, Acceptance]]:
        """Returns the candidates that pass, the fastest first."""
        if candidates and self._options.compile_baseline:
            self._progress.say("building the torch.compile baseline")
            if why := confirmation.build_compile_baseline(self._workspace, self.device):
                self.notes.append(f"torch.compile could not be built: {why}")
        passed: list[tuple[report.Confirmed, Acceptance]] = []
        for candidate in candidates[:_MAX_CONFIRMATIONS]:
            if len(passed) == _CONFIRMED:
                break
            screened = f"a kernel that screened at {candidate.screened_speedup:.2f}x"
            self._progress.say(f"confirming {screened}")
            name = self.task.example.name
            record = confirmation.confirm(self._workspace, name, candidate.source, self.device)
            try:
                if "correct" not in record["outcome"]:
                    raise Rejected(record["describe"].splitlines()[0])
                if record["form"] != "plan":
                    record["program"] = self._program(record)
                acceptance = Acceptance(self.task, record)
                acceptance.check()
            except Rejected as why:
                self.notes.append(f"The confirmation rejected {screened}: {why}")
                continue
            kernel = report.Confirmed(record, acceptance.description, candidate.policy)
            passed.append((kernel, acceptance))
        passed.sort(key=lambda pair: (not pair[0].beats_eager, -pair[0].record["speedup"]))
        if passed and self._options.compile_baseline:
            for missing in passed[0][0].record["outcome"]["correct"]["missing"]:
                if missing["baseline"] == "compile" and not why:
                    self.notes.append(f"torch.compile was not timed: {missing['why']}")
        return passed


def optimize(
    target: Any,
    inputs: Any,
    options: Options,
    progress: Progress,
    source: output.SourceFile | None = None,
    notes: Sequence[str] = (),
) -> Any:
    """Returns the optimized module, whose `warpsmith_report` describes the result."""
    if options.form.endswith("model_new") and not (source and source.problem):
        raise ValueError(f"the form {options.form} needs a file that is a KernelBench problem")
    example = Example(plain_copy(target), inputs)
    with Workspace() as workspace:
        optimization = _Optimization(example, options, workspace, progress, source)
        if options.out:
            output.prepare(options.out, source)
        passed = optimization.confirm(optimization.search())
    kernels = [kernel for kernel, _ in passed]
    uses_kernel = bool(kernels) and (kernels[0].beats_eager or options.keep_slower)
    call_speedup = None
    if uses_kernel:
        best = kernels[0].description
        call_speedup = passed[0][1].call_speedup(lambda module: dropin.apply(module, best))
        # On a GPU a CUDA graph removes the overhead of a call, but on the CPU nothing does.
        if optimization.device == "host" and not options.keep_slower:
            uses_kernel = call_speedup >= 1
    description = kernels[0].description if uses_kernel else {"format": FORMAT, "record": None}
    summary = report.summary(
        kernels,
        speedup_call=call_speedup,
        uses_kernel=uses_kernel,
        name=example.name,
        device=optimization.device,
        evaluations=optimization.evaluations,
        model=options.model,
        tokens=optimization.model_run.tokens,
        cost=optimization.model_run.cost,
        outcomes=optimization.model_run.outcomes,
        notes=[*notes, *optimization.notes],
        out=None,
    )
    if options.out:
        output.write(options.out, summary, kernels, description, optimization.task.suite(), source)
    optimized = dropin.apply(target, description)
    optimized.warpsmith_report = summary
    return optimized
