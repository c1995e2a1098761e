"""A region over one range of sizes, with everything that an optimization finds out about it."""

from __future__ import annotations

import collections
from dataclasses import dataclass, field
from typing import Any

from warpsmith.backend.region import Region
from warpsmith.backend.store import Entry
from warpsmith.optimizer.given_kernels import GivenKernel
from warpsmith.optimizer.ranges import SizeRange
from warpsmith.optimizer.region_task import RegionTask
from warpsmith.optimizer.timing import Comparison

_NAMED_OPERATIONS = 3


@dataclass(eq=False)
class Kernel:
    """A kernel that the evaluator found correct. `timings` has the region's, by baseline."""

    entry: Entry
    task: RegionTask
    timings: dict[str, Comparison] = field(default_factory=dict)
    given: list[GivenKernel] = field(default_factory=list)  # These have the same source.


@dataclass(eq=False)
class Target:
    """`region` is that of `captured`, or its static form if the symbolic one has no kernel.

    `kernels` has the fastest first once they are timed, and `reason` says why none is used. A
    target `is_forward` if it computes the module's results from its arguments and weights. It
    `is_skipped` if no kernel could be kept. `total_seconds` is the eager time of the examples.
    """

    captured: Any
    region: Region
    sizes: SizeRange
    total_seconds: float
    task: RegionTask | None = None
    kernels: list[Kernel] = field(default_factory=list)
    evaluations: int = 0
    reason: str = ""
    replaced: bool = False
    is_forward: bool = False
    is_skipped: bool = False

    @property
    def seconds(self) -> float:
        """Returns the eager time of all uses in the example calls."""
        return float(sum(sample.seconds for sample in self.sizes.samples))

    @property
    def share(self) -> float:
        return min(1.0, self.seconds / self.total_seconds) if self.seconds else 0.0

    @property
    def uses(self) -> int:
        return int(sum(sample.uses for sample in self.sizes.samples))

    @property
    def is_whole_graph(self) -> bool:
        return bool(self.captured.is_whole_graph)

    @property
    def title(self) -> str:
        """Returns a name in terms of the user's module, such as "layers.0.mlp: sigmoid, mul"."""
        if self.is_whole_graph:
            what = "whole graph"
        else:
            names = [name.strip("_") for name in self.region.operations if name != "_to_copy"]
            # Rare operations describe a region better than its many additions do.
            ranked = [name for name, _ in reversed(collections.Counter(names).most_common())]
            shown = [name for name in dict.fromkeys(names) if name in ranked[:_NAMED_OPERATIONS]]
            what = ", ".join(shown + ["..."] * (len(ranked) > len(shown))) or "copy"
        where = " ".join(filter(None, [self.captured.origin, "backward" * self.captured.backward]))
        return f"{where}: {what}" if where else what
