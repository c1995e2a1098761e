"""Finds verified kernels for regions: in the store, from the generator, a policy or the user."""

from __future__ import annotations

import contextlib
import functools
import itertools
import json
import math
import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

import torch

from warpsmith.backend.store import Entry, Store, device_name
from warpsmith.execution.recorded_plan import unsupported_feature
from warpsmith.importer.problem import Unusable
from warpsmith.optimizer import budget, model_server
from warpsmith.optimizer.cluster import Cluster, Record, Run, RunResult, local_cluster, own_cluster
from warpsmith.optimizer.given_kernels import GivenKernel, WrongKernel
from warpsmith.optimizer.options import MAX_EVALUATIONS, Options
from warpsmith.optimizer.progress import Progress
from warpsmith.optimizer.ranges import SizeRange
from warpsmith.optimizer.region_task import RegionTask, suite_of
from warpsmith.optimizer.target import Kernel, Target
from warpsmith.optimizer.workspace import BAD_INPUT, ProgramFailed, Workspace

_MODEL_TURNS, _GROUP = 4, 2
# Short episodes give the archive more rounds of improvement within one budget.
_ARCHIVE_TURNS, _ARCHIVE_KERNELS = 2, 3
# Discovery follows suites/runs/discover.yaml, but its short runs have smaller groups and no KL.
_DISCOVERY_GROUPS, _MAX_DISCOVERY_GROUP, _DISCOVERY_RATE = 4, 16, 4e-5
_MAX_AGENT_EVALUATIONS, _DAY_S = 150, 86400
_KERNELS_PER_RUN = 2
_MAX_STATIC_SIZES = _SHOWN_FAILURES = 3
_SEARCH_TURNS = 64
_SUITE_FILE = "suite.yaml"


def _first_line(message: str) -> str:
    return message.strip().partition("\n")[0]


def device_kind(device: Any) -> str:
    return "cuda" if device.type == "cuda" else "host"


class Search:
    """Fills the `kernels` of targets. Leaving the context stops the cluster, if one was needed.

    `prepare` may extend a task before the language model gets it, and returns whether the model
    can write its form for that task. Temporary files go into `scratch`, if it is given.
    """

    def __init__(
        self,
        name: str,
        device: Any,
        options: Options,
        store: Store,
        progress: Progress,
        prepare: Callable[[Target, RegionTask], bool],
        scratch: str | None = None,
    ) -> None:
        self._name, self._device, self._kind = name, device, device_kind(device)
        self._options, self._store, self._progress = options, store, progress
        self._prepare, self._scratch = prepare, scratch
        self._budget = options.budget
        self._stack, self._tasks = contextlib.ExitStack(), 0
        self.notes: list[str] = []
        self.model_runs: list[RunResult] = []

    def __enter__(self) -> Search:
        return self

    def __exit__(self, *exception: Any) -> None:
        self._stack.__exit__(*exception)

    @functools.cached_property
    def _workspace(self) -> Workspace:
        gpu = ""
        if self._kind == "cuda":
            gpu = f"GPU-{torch.cuda.get_device_properties(self._device).uuid}"
        return self._stack.enter_context(Workspace(gpu, self._scratch))

    @functools.cached_property
    def _cluster(self) -> Cluster:
        if url := self._options.cluster:
            model = torch.cuda.get_device_name(self._device) if self._kind == "cuda" else ""
            return own_cluster(url, self._kind, model, self._progress)
        self._progress.say(f"starting a local cluster on the {self._kind} device")
        return self._stack.enter_context(local_cluster(self._workspace, self._kind, self._progress))

    def run(self, given: Sequence[Target]) -> list[Target]:
        """Returns the targets by falling time. Static ones replace a symbolic one that fails."""
        targets = list(map(self._with_task, given))
        self._verify_defaults(targets)
        failed = [t for t in targets if t.region.dims and t.captured.is_generated and not t.kernels]
        failed = [target for target in failed if not target.is_skipped]
        static = [one for target in failed for one in self._static_targets(target)]
        self._verify_defaults(static)
        targets = [one for one in targets if one not in failed] + static
        targets.sort(key=lambda target: -target.seconds)
        for kernel in self._options.kernels:
            self._verify_given(kernel, targets)
        start, parts = time.monotonic(), 2 if self._options.author else 1
        seconds = self._options.minutes and 60 * self._options.minutes
        self._search(targets, self._budget // parts, seconds and seconds / parts)
        if self._options.author:
            spent = min(sum(target.evaluations for target in targets), self._budget // parts)
            seconds = seconds and max(seconds - (time.monotonic() - start), seconds / parts)
            self._ask_model(targets, self._budget - spent, seconds)
        return targets

    def _task(self, target: Target, sizes: SizeRange) -> RegionTask:
        self._tasks += 1
        name, found = f"{self._name[:50]}_{self._tasks}", target.captured
        return RegionTask(name, target.region, sizes, self._kind, found.labels, found.order)

    def _with_task(self, target: Target) -> Target:
        """Gives a target its task, and the kernels that the store has for it."""
        region, sizes = target.region, target.sizes
        try:
            target.task = self._task(target, sizes)
        except (Unusable, RuntimeError) as why:  # An operation may lack a meta implementation.
            target.reason = f"it cannot be verified: {_first_line(str(why))}"
            return target
        if target.is_skipped:
            return target
        if not target.captured.is_generated:
            target.reason = "the generator cannot write it, because it lacks one of its operations"
        found = [self._store.find(region, one.dims, self._device) for one in sizes.outer_samples]
        if all(found):
            task = target.task
            target.kernels = [Kernel(entry, task) for entry in found[0] if task.is_task_of(entry)]
        return target

    def _static_targets(self, target: Target) -> list[Target]:
        """Returns a target for each of the main sizes at which a symbolic region ran."""
        targets = []
        for sample in target.sizes.samples[:_MAX_STATIC_SIZES]:
            region, sizes = target.region.at(sample.dims), SizeRange.static(sample)
            static = Target(target.captured, region, sizes, target.total_seconds)
            static.is_forward = target.is_forward
            targets.append(self._with_task(static))
        return targets

    def _add(self, target: Target, task: RegionTask, record: Record, policy: str) -> Kernel:
        source = record["judged"]["candidate"].strip()
        for known in target.kernels:
            if known.entry.record["judged"]["candidate"].strip() == source:
                return known
        # The recorded steps of host code hold for one size only.
        sizes = SizeRange.around(task.sizes.samples[:1]) if "program" in record else task.sizes
        # The generator's arithmetic holds for all integers, but a model may assume their range.
        is_limited = policy == "model" or target.region.has_indexing
        entry = Entry(
            target.region,
            device=device_name(self._device),
            ranges=sizes.bounds,
            record=record,
            inputs=task.order,
            limits=tuple(task.limits) if is_limited else (),
            policy=policy,
        )
        stored = self._store.find(target.region, sizes.samples[0].dims, self._device)
        is_disabled = any(one.disabled and one.name == entry.name for one in stored)
        target.kernels.append(Kernel(replace(entry, disabled=is_disabled), task))
        return target.kernels[-1]

    def _generate(self, tasks: Sequence[RegionTask]) -> dict[str, Any]:
        """Returns the `source` or `refusal` of each task, by name. One process traces them all."""
        suite = suite_of([task.entry() for task in tasks])
        (self._workspace.path / _SUITE_FILE).write_text(suite, encoding="utf-8")
        done = self._workspace.warpsmith(
            "generate", _SUITE_FILE, f"--device={self._kind}", "--json"
        )
        if done.returncode not in (0, BAD_INPUT):
            raise ProgramFailed(done.stderr, done.returncode)
        if done.stdout:
            return {line["task"]: line for line in map(json.loads, done.stdout.splitlines())}
        if len(tasks) == 1:
            return {tasks[0].name: {"source": None, "refusal": done.stderr}}
        # One invalid task invalidates the whole suite.
        half = len(tasks) // 2
        return self._generate(tasks[:half]) | self._generate(tasks[half:])

    def _verify_defaults(self, targets: Sequence[Target]) -> None:
        """Gives each target without a kernel the generator's default one, if that is correct."""
        missing = [
            (one, one.task) for one in targets if one.task and not (one.kernels or one.reason)
        ]
        if not missing:
            return
        self._progress.say(f"generating {len(missing)} kernels")
        generated = self._generate([task for _, task in missing])
        written = []
        for target, task in missing:
            if source := generated[task.name]["source"]:
                written.append((target, task, source))
            else:
                why = _first_line(generated[task.name]["refusal"].removeprefix("warpsmith: "))
                target.reason = f"the generator cannot write it: {why}"
        if not written:
            return
        results = self._cluster.verify([(task.suite(), source) for _, task, source in written])
        for (target, task, _), result in zip(written, results, strict=True):
            target.evaluations += 1
            if isinstance(result, str):
                target.reason = f"its kernel failed verification: {_first_line(result)}"
            else:
                self._add(target, task, result, "search")

    def _verify_given(self, kernel: GivenKernel, targets: Sequence[Target]) -> None:
        """Adds the user's kernel to each target for which it is correct, or raises WrongKernel.

        A kernel that fails within a target's range gets another try at the examples' own sizes.
        """
        pending = [(one, one.task) for one in targets if one.task]
        pending = [pair for pair in pending if kernel.signature in (None, pair[1].signature)]
        if not pending:
            raise WrongKernel(kernel, "none has the inputs and outputs of its task")
        failures: dict[Target, str] = {}

        def verify(attempts: Sequence[tuple[Target, RegionTask]]) -> None:
            results = self._cluster.verify([(task.suite(), kernel.source) for _, task in attempts])
            for (target, task), result in zip(attempts, results, strict=True):
                target.evaluations += 1
                if isinstance(result, str):
                    failures[target] = _first_line(result)
                elif self._can_replay(target, task, result):
                    # Like a model's kernel, it may assume the range of integers or use TF32.
                    self._add(target, task, result, "model").given.append(kernel)
                    target.is_skipped = False
                    failures.pop(target, None)
                else:
                    failures[target] = self.notes.pop()

        verify(pending)
        narrow = [(one, self._task(one, SizeRange.around(one.sizes.samples))) for one in failures]
        for target, task in narrow:
            self._prepare(target, task)
        if narrow:
            verify(narrow)
        if len(failures) == len(pending):
            shown = itertools.islice(failures.items(), _SHOWN_FAILURES)
            raise WrongKernel(kernel, "".join(f"\n  {one.title}: {why}" for one, why in shown))

    def _run_policy(
        self,
        title: str,
        weights: Sequence[float],
        counts: Sequence[int],
        seconds: float | None,
        run_of: Callable[[int, int], Run],
    ) -> dict[int, RunResult]:
        """Spends `counts` evaluations, or else `seconds` by weight. Returns results by index."""
        if seconds and weights or any(counts):
            step = "searching" if title == "search" else f"asking {self._options.author}"
            self._progress.say(step, seconds)
        model = self._options.local_model if title == "model" else None
        outage = functools.partial(model_server.outage, self._workspace, model) if model else None
        if not seconds:
            runs = {index: run_of(index, count) for index, count in enumerate(counts) if count}
            # Each run that trains has its own copy of the model, so they take turns.
            trains = title == "model" and self._options.discover
            waves = [[run] for run in runs.values()] if trains else [list(runs.values())]
            results = [
                one
                for wave in waves
                if wave
                for one in self._cluster.run(title, wave, None, outage)
            ]
            return dict(zip(runs, results, strict=True))
        return {
            index: self._cluster.run(title, [run_of(index, MAX_EVALUATIONS)], share, outage)[0]
            for index, share in enumerate(budget.time_slices(seconds, weights))
            if share
        }

    def _search(self, targets: Sequence[Target], evaluations: int, seconds: float | None) -> None:
        """Varies the generator's decisions. A search begins with the default kernel."""
        # The generator can write for these targets, and no search with this budget has run on them.
        chosen = [
            (target, target.task)
            for target in targets
            if target.task
            and target.captured.is_generated
            and (target.evaluations or target.kernels)
            and (seconds or all(k.entry.budget < evaluations for k in target.kernels))
        ]
        weights = [target.seconds for target, _ in chosen]
        counts = [n if n > 1 else 0 for n in budget.apportion(evaluations, weights, least=1)]

        def run_of(index: int, count: int) -> Run:
            spec = {
                "run": f"optimize {chosen[index][1].name}",
                "suites": [_SUITE_FILE],
                "policy": {"kind": "search"},
                "algorithm": {"turns": min(count, _SEARCH_TURNS)},
                "budget": {"evaluations": count},
            }
            return Run(spec, {_SUITE_FILE: chosen[index][1].suite()})

        for index, result in self._run_policy("search", weights, counts, seconds, run_of).items():
            target, task = chosen[index]
            target.evaluations = max(target.evaluations, result.outcomes.total())
            for record in result.records[:_KERNELS_PER_RUN]:
                self._add(target, task, record, "search")
            if result.problem:
                self.notes.append(
                    f"The search failed on {target.title}: {_first_line(result.problem)}"
                )
        for target, _ in chosen:
            for kernel in target.kernels:
                kernel.entry = replace(kernel.entry, budget=max(kernel.entry.budget, evaluations))

    def _ask_model(
        self, targets: Sequence[Target], evaluations: int, seconds: float | None
    ) -> None:
        """Lets the model write for the examples' own sizes, starting from the best kernel."""
        chosen = []
        for target in targets:
            if target.task and not target.is_skipped:
                task = self._task(target, SizeRange.around(target.sizes.samples))
                if self._options.discover:
                    task.refuse_trivial_outputs()
                if self._prepare(target, task):
                    chosen.append((target, task))
        if not chosen and not any(target.is_skipped for target in targets):
            self.notes.append(f"No region can be written in the form {self._options.form}.")
        weights = [target.seconds for target, _ in chosen]
        counts = budget.apportion(evaluations, weights, unit=_MODEL_TURNS * _GROUP)
        # Agents run side by side and end by themselves, because a cancelled one gives no answer.
        agent_seconds, seconds = (seconds, None) if self._options.agent else (None, seconds)
        if agent_seconds:
            counts = [_MAX_AGENT_EVALUATIONS] * len(chosen)

        def run_of(index: int, count: int) -> Run:
            return self._model_run(*chosen[index], count, agent_seconds)

        runs = self._run_policy("model", weights, counts, seconds, run_of)
        for index, result in runs.items():
            target, task = chosen[index]
            target.evaluations += result.outcomes.total()
            self.model_runs.append(result)
            usable = (one for one in result.records if self._can_replay(target, task, one))
            for record in itertools.islice(usable, _KERNELS_PER_RUN):
                self._add(target, task, record, "model")
            if result.problem:
                self.notes.append(
                    f"The model failed on {target.title}: {_first_line(result.problem)}"
                )

    def _model_run(
        self, target: Target, task: RegionTask, evaluations: int, agent_seconds: float | None
    ) -> Run:
        options = self._options
        turns = min(_MODEL_TURNS, evaluations // _GROUP)
        if options.archive:
            turns = min(_ARCHIVE_TURNS, evaluations // (2 * _GROUP))
        # A prompt shows a task's starter only if it asks for a plan.
        starter = "shown" if options.form == "plan" else "generated"
        policy: dict[str, object] = {
            "kind": "llm",
            "model": options.model,
            "agent": options.agent,
            "form": options.form,
            "starter": starter if options.seed_kernel else "hidden",
            "archive": _ARCHIVE_KERNELS if options.archive else 0,
        }
        algorithm: dict[str, object] = {
            "turns": max(1, turns),
            "group": _GROUP,
            "batch_episodes": _GROUP,
        }
        if options.discover:
            policy |= {"kind": "trained_llm", "reply_format": "edits"}
            policy |= {"archive": 1, "archive_choice": "puct"}
            group = min(max(evaluations // _DISCOVERY_GROUPS, _GROUP), _MAX_DISCOVERY_GROUP)
            algorithm = {
                "advantage": "entropic",
                "turns": 1,
                "group": group,
                "batch_episodes": group,
                "max_replaced_groups": 0,  # A batch of one group gains nothing from it.
            }
            algorithm |= {"staleness": 0, "learning_rate": _DISCOVERY_RATE}
        if options.agent:
            policy["tool_calls"] = min(evaluations, _MAX_AGENT_EVALUATIONS)
            policy["time_limit_s"] = agent_seconds and min(math.ceil(agent_seconds), _DAY_S)
            algorithm, evaluations = {"turns": 1, "group": 1}, 1
        spec = {
            "run": f"optimize {task.name}",
            "suites": [_SUITE_FILE],
            "policy": {name: value for name, value in policy.items() if value is not None},
            "algorithm": algorithm,
            "budget": {"evaluations": evaluations},
        }
        records = [kernel.entry.record for kernel in target.kernels]
        plans = [record for record in records if record["form"] == "plan"]
        if not plans:
            return Run(spec, {_SUITE_FILE: task.suite()})
        best = max(plans, key=lambda record: record["outcome"]["correct"]["speedup"])
        source = best["judged"]["candidate"]
        return Run(spec, {_SUITE_FILE: task.suite("starter.cu"), "starter.cu": source})

    def _can_replay(self, target: Target, task: RegionTask, record: Record) -> bool:
        """Adds the recorded `program` to a candidate with host code, or notes why it cannot."""
        if record["form"] == "plan":
            return True
        folder = self._workspace.path
        (folder / _SUITE_FILE).write_text(task.suite(), encoding="utf-8")
        (folder / "candidate.cu").write_text(record["judged"]["candidate"], encoding="utf-8")
        (folder / "record.json").write_text(json.dumps(record), encoding="utf-8")
        words = ["eval", _SUITE_FILE, task.name, "candidate.cu", "--compile-for=record.json"]
        done = self._workspace.warpsmith(*words, "--json")
        if not done.stdout.strip():
            raise ProgramFailed(done.stderr, done.returncode)
        compiled = json.loads(done.stdout)
        if not compiled["program"]:
            why = _first_line(compiled["describe"])
        elif feature := unsupported_feature(compiled["program"]):
            why = f"an optimized module cannot use {feature}"
        else:
            record["program"] = compiled["program"]
            return True
        self.notes.append(f"A kernel of the model for {target.title} was rejected: {why}")
        return False
