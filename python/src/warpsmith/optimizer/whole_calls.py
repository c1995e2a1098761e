"""Builds the module with chosen kernels, and times the examples on it."""

from __future__ import annotations

import functools
from collections.abc import Sequence
from typing import Any

from warpsmith import dropin
from warpsmith.backend import kernel_calls
from warpsmith.backend.capture import Capture
from warpsmith.backend.modules import plain_copy
from warpsmith.optimizer import selection, timing
from warpsmith.optimizer.examples import Example
from warpsmith.optimizer.progress import Progress
from warpsmith.optimizer.target import Target

# A trial decides what is kept, so it may take longer than a measurement for the report.
_TRIAL_LIMIT_S, _REPORT_LIMIT_S = 10, 1


class WholeCalls:
    """Use it within `preserved` and `isolated`, because it runs and compiles the module often."""

    def __init__(
        self,
        module: Any,
        examples: Sequence[Example],
        captured: Capture,
        device: Any,
        compile: bool,
        progress: Progress,
    ) -> None:
        self._module, self._examples, self._captured = module, examples, captured
        self._device, self._compile, self._progress = device, compile, progress
        self._eager = plain_copy(module)
        self._built: dict[frozenset[Target], Any] = {}

    @functools.cached_property
    def _calls(self) -> list[Any]:
        return [example.prepare(self._eager) for example in self._examples]

    def description(self, targets: Sequence[Target]) -> Any:
        """Returns what `dropin.apply` needs to use the best kernel of each target."""
        return dropin.describe(
            [target.kernels[0].entry for target in targets],
            compile=self._compile,
            guards=self._captured.guards,
            trains=any(found.backward for found in self._captured.regions),
        )

    def _with(self, targets: Sequence[Target]) -> Any:
        key = frozenset(targets)
        if key not in self._built:
            self._built[key] = dropin.apply(self._module, self.description(targets))
        return self._built[key]

    def trial(self, kept: Sequence[Target], added: Sequence[Target]) -> str:
        """Returns whether adding kernels makes the examples "faster", "slower" or a "tie"."""
        self._progress.say(f"timing whole calls with {len(kept) + len(added)} of the kernels")
        modules, verdicts = (self._with(kept), self._with([*kept, *added])), []
        for call in self._calls:
            runs, counts = [functools.partial(call, module) for module in modules], []
            for run in runs:
                before = kernel_calls()
                run()
                counts.append(kernel_calls() - before)
            # A whole graph can take the place of one part, which leaves the count unchanged.
            is_affected = (
                counts[0] != counts[1] or counts[0] and any(t.is_whole_graph for t in added)
            )
            if is_affected:
                found = timing.compare(runs[0], runs[1], self._device, _TRIAL_LIMIT_S)
                verdicts.append(found.verdict)
                if verdicts[-1] == "slower":
                    break
        return selection.overall(verdicts)

    def measure(self, kept: Sequence[Target]) -> dict[str, dict[str, timing.Comparison]]:
        """Returns the timings of each listed example by baseline. They are not the trials' ones."""
        baselines = {"eager": self._eager} | ({"compile": self._with([])} if self._compile else {})
        module = self._with(kept) if kept or self._compile else self._eager
        measured: dict[str, dict[str, timing.Comparison]] = {}
        for example, call in zip(self._examples, self._calls, strict=True):
            if example.is_implied:
                continue
            self._progress.say(f"timing {example.name}")
            run, measured[example.name] = functools.partial(call, module), {}
            for name, baseline in baselines.items():
                if baseline is module:
                    found = timing.unchanged(run, self._device)
                else:
                    other = functools.partial(call, baseline)
                    found = timing.compare(other, run, self._device, _REPORT_LIMIT_S)
                measured[example.name][name] = found
        return measured
