"""The steps of an optimization: capture, search, screen, select, and fill the store."""

from __future__ import annotations

import contextlib
import os
import tempfile
import warnings
from collections.abc import Iterator, Sequence
from typing import Any

from warpsmith import dropin
from warpsmith.backend.capture import Capture, capture, generalized
from warpsmith.backend.internals import dynamo
from warpsmith.backend.modules import name_of, plain_copy
from warpsmith.backend.store import Store
from warpsmith.backend.user_state import find_outside_state, preserved
from warpsmith.importer import suite_text, tracing
from warpsmith.importer.instance import state_of
from warpsmith.optimizer import examples, output, prospects, report, selection
from warpsmith.optimizer.options import Options
from warpsmith.optimizer.progress import Progress
from warpsmith.optimizer.region_search import RegionSearch
from warpsmith.optimizer.region_task import RegionTask
from warpsmith.optimizer.search import device_kind
from warpsmith.optimizer.target import Target
from warpsmith.optimizer.whole_calls import WholeCalls


class _Optimization(RegionSearch):
    def __init__(
        self,
        target: Any,
        given: Sequence[Any],
        options: Options,
        progress: Progress,
        source: output.SourceFile | None = None,
    ) -> None:
        """Captures the examples. Raises ValueError if one of them fails."""
        self._source = source
        self._module, given = examples.on_device(plain_copy(target), given, options.device)
        super().__init__(str(suite_text.slug(name_of(self._module))), options, progress)
        listed = examples.examples_of(self._module, given, implies=False)
        find_outside_state(self._module, [example.call for example in listed])
        self._examples = examples.examples_of(self._module, given, not options.needs_problem)
        progress.say(f"tracing {self.name}")
        self.take(self._capture())
        if prospects.remaining(self.targets):
            progress.say(f"tracing {self.name} with symbolic sizes")
            calls = [example.call for example in self._examples]
            self.take(generalized(self.captured, self._module, calls, options.compile_baseline))
        progress.say(prospects.describe_bound(self.targets))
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
            compile = self._options.compile_baseline
            return capture(self._module, calls, compile=compile, dynamic=False)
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
        if not (source and source.problem and target.is_forward):
            return super()._prepare_for_model(target, task)
        is_eval = not self._module.training or any(one.sets_eval_mode for one in self._examples)
        task.accept_solutions(source.problem, source.sizes, list(state_of(self._module)), is_eval)
        return True

    @contextlib.contextmanager
    def running_examples(self) -> Iterator[WholeCalls]:
        with dynamo.isolated(), preserved(self._module), warnings.catch_warnings():
            # A trial has only some of the kernels, so an example may well run none.
            warnings.filterwarnings("ignore", "this call of .* runs no Warpsmith kernel")
            yield self._calls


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
        is_eager = not (kept and options.keep_slower or calls.beats_eager(kept))
        while is_eager and kept:
            dropped = kept.pop()
            dropped.replaced, dropped.reason = False, "the whole call is not faster than eager's"
            if calls.eager_reason == "noisy":
                dropped.reason = selection.REASONS["noisy"]
        has_choice = options.compile_baseline or any(one.kernels for one in targets)
        timings = calls.measure(kept, is_eager) if has_choice else {}
    summary = report.summary(
        targets,
        timings,
        optimization.model_runs,
        name=optimization.name,
        device=device_kind(optimization.device),
        baseline=options.baseline,
        result="kernels" if kept else "eager" if is_eager else "compile",
        noisy=calls.eager_reason == "noisy",
        inductor_fails=calls.eager_reason == "wrong",
        model=options.model,
        agent=options.agent,
        given_kernels=list(map(optimization.fate_of, options.kernels)),
        notes=[*notes, *store_notes, *optimization.notes, *dict.fromkeys(calls.notes)],
        store=str(store.path),
        out=None,
        tasks={},
    )
    description = calls.description(kept, is_eager)
    if options.out:
        output.write(options.out, summary, targets, description, source)
    optimized = dropin.apply(target, description)
    optimized.warpsmith_report = summary
    return optimized
