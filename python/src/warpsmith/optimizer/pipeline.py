"""The steps of an optimization: capture, search, screen, select, and fill the store."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import tempfile
import warnings
from collections.abc import Iterator, Sequence
from typing import Any

import torch

from warpsmith import dropin
from warpsmith.backend import internals
from warpsmith.backend.capture import Capture, capture, preserved
from warpsmith.backend.modules import name_of, plain_copy
from warpsmith.backend.store import Store
from warpsmith.importer import suite_text, tracing
from warpsmith.importer.instance import state_of
from warpsmith.optimizer import examples, output, report, screening, selection
from warpsmith.optimizer.cluster import RunResult
from warpsmith.optimizer.options import Options
from warpsmith.optimizer.progress import Progress
from warpsmith.optimizer.region_task import RegionTask
from warpsmith.optimizer.search import Search, device_kind
from warpsmith.optimizer.target import Target
from warpsmith.optimizer.whole_calls import WholeCalls


def _expected_gain(target: Target) -> float:
    timings = target.kernels[0].timings
    timing = timings.get("compile", timings["eager"])
    return target.uses * (timing.baseline_us - timing.candidate_us)


class _Optimization:
    def __init__(
        self,
        target: Any,
        given: Sequence[Any],
        options: Options,
        progress: Progress,
        source: output.SourceFile | None = None,
    ) -> None:
        """Captures the examples. Raises ValueError if one of them fails."""
        self._options, self._progress, self._source = options, progress, source
        self._module, given = examples.on_device(plain_copy(target), given, options.device)
        self.name = str(suite_text.slug(name_of(self._module)))
        self._examples = examples.examples_of(self._module, given, not options.needs_problem)
        progress.say(f"tracing {self.name}")
        self.captured = self._capture()
        devices = [found.samples[0].inputs[0].device for found in self.captured.regions]
        self.device = next((one for one in devices if one.type == "cuda"), torch.device("cpu"))
        self.regions = [
            found
            for found, device in zip(self.captured.regions, devices, strict=True)
            if device == self.device and (found.is_generated or options.model)
        ]
        graphs = [one for one in self.regions if one.labels and all(one.labels)]
        graphs = [one for one in graphs if not one.backward]
        # A graph that autograd records also returns the values that it saves.
        self._forward = min(graphs, key=lambda one: len(one.region.outputs), default=None)
        self.targets: list[Target] = []
        self.notes: list[str] = []
        self.model_runs: list[RunResult] = []
        self._calls = WholeCalls(
            self._module,
            self._examples,
            self.captured,
            self.device,
            options.compile_baseline,
            progress,
        )

    def _capture(self) -> Capture:
        calls = [example.call for example in self._examples]
        try:
            return capture(self._module, calls, compile=self._options.compile_baseline)
        except Exception as error:  # The module's own code may raise anything.
            failure = error
        # A failure in eager mode names the user's line, where Dynamo's names its own.
        with preserved(self._module):
            for example in self._examples:
                try:
                    example.call(plain_copy(self._module))
                except Exception as error:
                    why = tracing.refusal(error)
                    raise ValueError(f"{self.name} fails on {example.name}: {why}") from error
        raise ValueError(f"{self.name} cannot be traced: {tracing.refusal(failure)}") from failure

    def _prepare_for_model(self, target: Target, task: RegionTask) -> bool:
        """Attaches the KernelBench problem to the region that computes just its `forward`."""
        source = self._source
        if not (source and source.problem and target.captured is self._forward):
            return not self._options.needs_problem
        is_eval = not self._module.training or any(one.sets_eval_mode for one in self._examples)
        task.accept_solutions(source.problem, source.sizes, list(state_of(self._module)), is_eval)
        return True

    def share(self, target: Target) -> float:
        return min(1.0, target.seconds / self.captured.seconds) if target.seconds else 0.0

    def find_kernels(self, store: Store) -> None:
        """Searches and screens. The cluster has stopped before anything is timed here."""
        options, prepare = self._options, self._prepare_for_model
        with Search(self.name, self.device, options, store, self._progress, prepare) as search:
            self.targets = search.run(self.regions)
        self.notes += search.notes
        self.model_runs = search.model_runs
        for done, target in enumerate(self.targets):
            target.is_forward = target.captured is self._forward
            self._progress.update(f"timing regions: {done} of {len(self.targets)}")
            self.notes += screening.screen(target, self.device, options, self.share(target))
            # An interruption of the trials must not lose what the search has found.
            for kernel in target.kernels:
                store.add(kernel.entry)

    @contextlib.contextmanager
    def running_examples(self) -> Iterator[WholeCalls]:
        with internals.isolated(), preserved(self._module), warnings.catch_warnings():
            # A trial has only some of the kernels, so an example may well run none.
            warnings.filterwarnings("ignore", "this call of .* runs no Warpsmith kernel")
            yield self._calls

    def select(self, calls: WholeCalls, store: Store) -> list[Target]:
        """Returns the targets to replace, and records in the store which kernels were faster."""
        promising = [target for target in self.targets if target.kernels and not target.reason]
        if self._options.keep_slower:
            for target in promising:
                target.replaced = True
            return promising
        baseline = self._options.baseline
        promising.sort(key=_expected_gain, reverse=True)
        parts = [target for target in promising if not target.is_whole_graph]
        wholes = [target for target in promising if target.is_whole_graph]
        verdicts = selection.select(parts, wholes, calls.trial)
        for target, verdict in verdicts.items():
            target.replaced, target.reason = verdict == "faster", selection.REASONS.get(verdict, "")
        # Another module may use a stored kernel, so only a clear verdict changes its record.
        for target in (one for one in verdicts if verdicts[one] in ("faster", "slower")):
            for rank, kernel in enumerate(target.kernels):
                is_faster = target.replaced and rank == 0
                if is_faster != (baseline in kernel.entry.faster_than):
                    beaten = sorted({*kernel.entry.faster_than} ^ {baseline})
                    kernel.entry = dataclasses.replace(kernel.entry, faster_than=beaten)
                    store.add(kernel.entry)
        return [target for target in promising if target.replaced]


def fill_store(target: Any, calls: Sequence[Any], options: Options, store: Store) -> None:
    """Optimizes only the regions for which the store has no kernel."""
    optimization = _Optimization(target, calls, options, Progress(enabled=False))
    device = optimization.device
    optimization.regions = [
        found
        for found in optimization.regions
        if not all(store.find(found.region, sample.dims, device) for sample in found.samples)
    ]
    optimization.find_kernels(store)
    with optimization.running_examples() as whole_calls:
        optimization.select(whole_calls, store)


def _require_store(store: Store, options: Options) -> tuple[Store, list[str]]:
    """Returns a writable store, with a note if it stands in for the default one."""
    try:
        output.require_writable(store.path)
    except ValueError as error:
        if options.store or os.environ.get("WARPSMITH_STORE"):
            raise
        temporary = Store(tempfile.mkdtemp(prefix="kernels-"))
        return temporary, [f"{error}, so the kernel store is {temporary.path}."]
    return store, []


def optimize(
    target: Any,
    given: Sequence[Any],
    options: Options,
    progress: Progress,
    source: output.SourceFile | None = None,
    notes: Sequence[str] = (),
) -> Any:
    """Returns the optimized module, whose `warpsmith_report` describes the result."""
    if options.needs_problem and not (source and source.problem):
        raise ValueError(f"the form {options.form} needs a file that is a KernelBench problem")
    store = Store(options.store)
    optimization = _Optimization(target, given, options, progress, source)
    store, store_notes = _require_store(store, options)
    if options.out:
        output.prepare(options.out, source)
    optimization.find_kernels(store)
    targets = optimization.targets
    with optimization.running_examples() as calls:
        kept = optimization.select(calls, store)
        timings = calls.measure(kept) if any(one.kernels for one in targets) else {}
    summary = report.summary(
        {one: optimization.share(one) for one in targets},
        timings,
        optimization.model_runs,
        name=optimization.name,
        device=device_kind(optimization.device),
        baseline=options.baseline,
        model=options.model,
        notes=[*notes, *store_notes, *optimization.notes],
        store=str(store.path),
        out=None,
    )
    description = calls.description(kept)
    if options.out:
        output.write(options.out, summary, targets, description, source)
    optimized = dropin.apply(target, description)
    optimized.warpsmith_report = summary
    return optimized
