"""Builds the module with chosen kernels, and checks and times the examples on it."""

from __future__ import annotations

import functools
import math
from collections.abc import Sequence
from typing import Any

from warpsmith import dropin
from warpsmith.backend import compilation, kernel_calls
from warpsmith.backend.capture import Capture
from warpsmith.backend.modules import plain_copy
from warpsmith.optimizer import observation, selection, timing
from warpsmith.optimizer.examples import Example
from warpsmith.optimizer.progress import Progress
from warpsmith.optimizer.target import Target

# A trial decides what is kept, so it may take longer than a measurement for the report.
_TRIAL_LIMIT_S, _REPORT_LIMIT_S = 10, 1
# Each region has met its own tolerance. In a whole call, a rounding error can also flip a ReLU.
_TOLERANCE, _TOLERANCE_OF_16_BITS = 0.01, 0.1
# A module may amplify rounding errors. The result may then have this multiple of Inductor's error.
_ERROR_FACTOR = 3
# A result with a larger error has no correct digit, so Inductor's own error does not excuse it.
_MAX_ERROR = 0.5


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
        self._expected: dict[str, observation.Observation] = {}
        specs = [s for one in captured.regions for s in one.region.inputs + one.region.outputs]
        has_16_bits = any(spec.dtype.endswith("float16") for spec in specs)
        self._tolerance = _TOLERANCE_OF_16_BITS if has_16_bits else _TOLERANCE
        self._has_trials = False
        self.notes: list[str] = []
        self.eager_reason = ""  # This is the verdict of `beats_eager`, once it has one.

    @functools.cached_property
    def _calls(self) -> list[Any]:
        return [example.prepare(self._eager) for example in self._examples]

    @functools.cached_property
    def _listed(self) -> dict[str, Any]:
        pairs = zip(self._examples, self._calls, strict=True)
        return {example.name: call for example, call in pairs if not example.is_implied}

    @functools.cached_property
    def torch_compile(self) -> Any:
        """Returns the module under plain `torch.compile`, or None if that is off or fails."""
        if not self._compile:
            return None
        self._progress.say("compiling with torch.compile")
        module = plain_copy(self._module)
        module.forward = compilation.torch_compile(module.forward)
        try:
            # Only a trial of kernels runs the implied examples.
            for call in self._calls if self._has_trials else self._listed.values():
                call(module)
        except Exception as error:  # The compiler's failures have no common type.
            cause = str(error).strip().partition("\n")[0]
            self.notes.append(f"torch.compile fails on the examples, so it is not timed: {cause}")
            return None
        return module

    def description(self, targets: Sequence[Target], is_eager: bool = False) -> Any:
        """Returns what `dropin.apply` needs to use the best kernel of each target."""
        return dropin.describe(
            [target.kernels[0].entry for target in targets],
            compile=self._compile and not is_eager,
            guards=self._captured.guards,
            trains=any(found.backward for found in self._captured.regions),
        )

    def _build(self, targets: Sequence[Target]) -> Any:
        return dropin.apply(self._module, self.description(targets))

    def _observe(self, module: Any, example: Example) -> observation.Observation:
        return observation.observe(module, example.call)

    def _with(self, targets: Sequence[Target]) -> Any:
        key = frozenset(targets)
        if key not in self._built:
            self._built[key] = self._build(targets)
        return self._built[key]

    def _errors(self, targets: Sequence[Target], example: Example) -> dict[str, float]:
        if example.name not in self._expected:
            expected = self._observe(self._eager, example)
            if expected.is_random and self._compile:
                # Inductor draws other random numbers than eager PyTorch, with or without kernels.
                expected = self._observe(self._with([]), example)
            self._expected[example.name] = expected
        found = self._observe(self._with(targets), example)
        return observation.errors(found, self._expected[example.name], self._tolerance)

    def _difference(self, targets: Sequence[Target], example: Example) -> str:
        errors = self._errors(targets, example)
        wrong = [name for name, error in errors.items() if not error <= self._tolerance]
        if wrong and self._compile:
            usual = self._errors([], example)
            limits = {n: _ERROR_FACTOR * usual.get(n, 0) for n in wrong}
            limits = {n: min(one, _MAX_ERROR) for n, one in limits.items() if one < math.inf}
            wrong = [n for n in wrong if not errors[n] <= limits.get(n, 0)]
        return next((f"{name} has a relative error of {errors[name]:.2g}" for name in wrong), "")

    def is_right(self, targets: Sequence[Target]) -> bool:
        """Returns whether the examples keep their outputs and gradients. A failure adds a note."""
        what = f"{len(targets)} of the kernels" if targets else "Inductor"
        self._progress.say(f"checking whole calls with {what}")
        for example in (one for one in self._examples if targets or not one.is_implied):
            if difference := self._difference(targets, example):
                self.notes.append(f"With {what}, {difference} in {example.name}.")
                return False
        return True

    def trial(self, kept: Sequence[Target], added: Sequence[Target]) -> str:
        """Returns whether adding kernels makes the examples "faster", "slower" or "wrong".

        Otherwise it returns "tie" or "noisy". The first kernels are compared with `torch.compile`.
        """
        self._has_trials = True
        is_first = not kept and self.torch_compile is not None
        modules = (
            self.torch_compile if is_first else self._with(kept),
            self._with([*kept, *added]),
        )
        if not self.is_right([*kept, *added]):
            return "wrong"
        self._progress.say(f"timing whole calls with {len(kept) + len(added)} of the kernels")
        verdicts = []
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
                verdicts.append(found.decision)
                if verdicts[-1] == "slower":
                    break
        return selection.overall(verdicts)

    def _compare(self, baseline: Any, module: Any, call: Any, limit_s: float) -> timing.Comparison:
        run = functools.partial(call, module)
        if baseline is module:
            return timing.unchanged(run, self._device)
        return timing.compare(functools.partial(call, baseline), run, self._device, limit_s)

    def beats_eager(self, kept: Sequence[Target]) -> bool:
        """Returns whether the module with these kernels, or with Inductor alone, is the result."""
        if not self._compile:
            return bool(kept)  # The trials were against eager PyTorch.
        if not kept and (self.torch_compile is None or not self.is_right([])):
            self.eager_reason = "wrong"
            return False
        self._progress.say("timing whole calls against eager PyTorch")
        found = [
            self._compare(self._eager, self._with(kept), call, _TRIAL_LIMIT_S)
            for call in self._listed.values()
        ]
        self.eager_reason = selection.overall([one.decision for one in found])
        return self.eager_reason == "faster"

    def measure(
        self, kept: Sequence[Target], is_eager: bool
    ) -> dict[str, dict[str, timing.Comparison]]:
        """Returns the timings of each listed example by baseline. They are not the trials' ones."""
        baselines = {"eager": self._eager, "compile": self.torch_compile}
        module = self._eager if is_eager else self._with(kept)
        measured = {}
        for example, call in self._listed.items():
            self._progress.say(f"timing {example}")
            measured[example] = {
                name: self._compare(baseline, module, call, _REPORT_LIMIT_S)
                for name, baseline in baselines.items()
                if baseline is not None
            }
        return measured
