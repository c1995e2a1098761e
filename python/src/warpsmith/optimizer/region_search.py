"""Takes captured regions through the search, the screening and the selection, into the store."""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping
from typing import Any

import torch

from warpsmith.backend.capture import Capture
from warpsmith.backend.store import Store
from warpsmith.optimizer import prospects, screening, selection
from warpsmith.optimizer.cluster import RunResult
from warpsmith.optimizer.given_kernels import GivenKernel, WrongKernel
from warpsmith.optimizer.options import Options
from warpsmith.optimizer.progress import Progress
from warpsmith.optimizer.ranges import ranges_of
from warpsmith.optimizer.region_task import RegionTask
from warpsmith.optimizer.search import Search, device_kind
from warpsmith.optimizer.target import Target
from warpsmith.optimizer.whole_calls import WholeCalls

_DISABLED = "the kernel is disabled in the kernel store"


def _expected_gain(target: Target) -> float:
    timings = target.kernels[0].timings
    timing = timings.get("compile", timings["eager"])
    return target.uses * (timing.baseline_us - timing.candidate_us)


class RegionSearch:
    """Call `take`, `find_kernels` and `select`, in this order."""

    def __init__(
        self, name: str, options: Options, progress: Progress, skips_nothing: bool = False
    ) -> None:
        self.name, self._options, self._progress = name, options, progress
        self._may_skip = options.compile_baseline and not (options.keep_slower or skips_nothing)
        self.notes: list[str] = []
        self.model_runs: list[RunResult] = []

    def take(self, captured: Capture) -> None:
        """Makes a target of each region and range of sizes, and skips those that are too small."""
        self.captured = captured
        devices = [found.samples[0].inputs[0].device for found in captured.regions]
        self.device = next((one for one in devices if one.type == "cuda"), torch.device("cpu"))
        regions = [
            found
            for found, device in zip(captured.regions, devices, strict=True)
            if device == self.device and (found.is_generated or self._options.author)
        ]
        graphs = [one for one in regions if one.labels and all(one.labels) and not one.backward]
        # A graph that autograd records also returns the values that it saves.
        forward = min(graphs, key=lambda one: len(one.region.outputs), default=None)
        self.targets = [
            Target(found, found.region, sizes, captured.seconds, is_forward=found is forward)
            for found in regions
            for sizes in ranges_of(found.region, found.samples, device_kind(self.device))
        ]
        if self._may_skip:
            prospects.skip_small(self.targets)

    def _prepare_for_model(self, target: Target, task: RegionTask) -> bool:
        """Returns whether a language model can write its form for a task, which it may extend."""
        return not self._options.needs_problem

    def find_kernels(self, store: Store, scratch: str | None = None) -> None:
        """Searches and screens. No cluster runs while anything is timed here."""
        options, prepare = self._options, self._prepare_for_model
        if self._may_skip:
            prospects.skip_memory_bound(self.targets, self.device, self._progress)
        search = Search(self.name, self.device, options, store, self._progress, prepare, scratch)
        with search:
            self.targets = search.run(self.targets)
        self.notes += search.notes
        self.model_runs = search.model_runs
        self._drop_disabled()
        holders = {given: self._holders(given) for given in options.kernels}
        verified = [target for target in self.targets if target.kernels]
        if verified:
            self._progress.say(f"timing the kernels of {len(verified)} regions")
        for done, target in enumerate(verified):
            self._progress.update(f"timing regions: {done} of {len(verified)}", done, len(verified))
            self.notes += screening.screen(target, self.device, options)
            # An interruption of the trials must not lose what the search has found.
            for kernel in target.kernels:
                store.add(kernel.entry)
        for given, before in holders.items():
            if before and not self._holders(given):
                # A rejection is a note only if its region has another kernel.
                raise WrongKernel(given, self.notes[-1] if before[0].kernels else before[0].reason)

    def _drop_disabled(self) -> None:
        """The search needs the disabled kernels, so that it does not find them again."""
        for target in self.targets:
            if disabled := [kernel for kernel in target.kernels if kernel.entry.disabled]:
                target.kernels = [kernel for kernel in target.kernels if kernel not in disabled]
                target.reason = _DISABLED

    def _holders(self, given: GivenKernel) -> list[Target]:
        return [one for one in self.targets if any(given in k.given for k in one.kernels)]

    def fate_of(self, given: GivenKernel) -> dict[str, Any]:
        """Returns whether the selection has kept a given kernel, and otherwise why not."""
        reasons = [
            one.reason if given in one.kernels[0].given else "its region has a faster kernel"
            for one in self._holders(given)
        ]
        reason = min(reasons, key=bool, default=_DISABLED)
        return {"path": str(given.path), "used": not reason, "reason": reason}

    def select(self, calls: WholeCalls, store: Store) -> list[Target]:
        """Returns the targets to replace, and records in the store which kernels were faster."""
        promising = [target for target in self.targets if target.kernels and not target.reason]
        promising.sort(key=_expected_gain, reverse=True)
        parts = [target for target in promising if not target.is_whole_graph]
        wholes = [target for target in promising if target.is_whole_graph]

        def check(kept: list[Target], added: list[Target]) -> str:
            return "faster" if calls.is_right(kept + added) else "wrong"

        if not self._options.keep_slower:
            verdicts = selection.select(parts, wholes, calls.trial)
            self._record(verdicts, calls, store)
        elif not promising or calls.is_right(promising):
            verdicts = dict.fromkeys(promising, "faster")
        else:
            verdicts = selection.select(parts, wholes, check)
        for target, verdict in verdicts.items():
            target.replaced, target.reason = verdict == "faster", selection.REASONS.get(verdict, "")
        return [target for target in promising if target.replaced]

    def _record(self, verdicts: Mapping[Target, str], calls: WholeCalls, store: Store) -> None:
        """Stores only clear verdicts, because another module may use a stored kernel."""
        baseline = self._options.baseline
        for target, verdict in verdicts.items():
            is_unmeasured = baseline == "compile" and calls.torch_compile is None
            if verdict in ("tie", "noisy", "untried") or is_unmeasured and verdict != "wrong":
                continue
            for rank, kernel in enumerate(target.kernels):
                is_faster = verdict == "faster" and rank == 0
                if is_faster != (baseline in kernel.entry.faster_than):
                    beaten = sorted({*kernel.entry.faster_than} ^ {baseline})
                    kernel.entry = dataclasses.replace(kernel.entry, faster_than=beaten)
                    store.add(kernel.entry)
