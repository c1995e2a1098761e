"""Divides the sizes at which a region ran into ranges, each of which gets its own kernel."""

from __future__ import annotations

import dataclasses
import itertools
import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from warpsmith.backend.region import Region
from warpsmith.plans.arithmetic import values

Dims = dict[str, int]

# Samples share a kernel while their numbers of elements differ by at most this factor.
_SPREAD = 2
# A range ends at a multiple of its largest sample. Each factor applies while the region's tensors
# then have at most this many elements, which bounds the time and the memory of a verification.
_GROWTH = {"host": ((4, 1 << 17), (2, 1 << 23)), "cuda": ((4, 1 << 24), (2, 1 << 27))}


@dataclass
class SizeRange:
    """`samples` are the captured calls between `low` and `high`, the one with most time first."""

    samples: list[Any]
    low: Dims
    high: Dims

    @classmethod
    def around(cls, samples: Sequence[Any]) -> SizeRange:
        """Returns the smallest range that holds the samples."""
        sizes = {name: [sample.dims[name] for sample in samples] for name in samples[0].dims}
        return cls(
            sorted(samples, key=lambda sample: -sample.seconds),
            {name: min(listed) for name, listed in sizes.items()},
            {name: max(listed) for name, listed in sizes.items()},
        )

    @classmethod
    def static(cls, sample: Any) -> SizeRange:
        """Returns the range of the static region that one sample defines."""
        return cls([dataclasses.replace(sample, dims={})], {}, {})

    @property
    def outer_samples(self) -> list[Any]:
        """Returns the samples with the most and with the least time, which may be one."""
        return self.samples[:1] + self.samples[1:][-1:]

    @property
    def bounds(self) -> dict[str, tuple[int, int]]:
        return {name: (low, self.high[name]) for name, low in self.low.items()}

    def cases(self) -> dict[str, list[Dims]]:
        """Returns a task's cases by role. The main sample is timed, and the ends are verified.

        The neighbor of the main sample makes the evaluator draw its hidden shapes from all sizes,
        and not only from multiples of the listed ones.
        """
        main = dict(self.samples[0].dims)
        neighbor = {name: max(self.low[name], size - 1) for name, size in main.items()}
        edges = []
        for dims in (self.low, neighbor, self.high):
            if dims != main and dims not in edges:
                edges.append(dict(dims))
        return {"train": [main], **({"edge": edges} if edges else {})}


def _sizes(region: Region, dims: Dims) -> list[list[int]]:
    return [values(list(spec.shape), dims) for spec in [*region.inputs, *region.outputs]]


def elements(region: Region, dims: Dims) -> int:
    """Returns the number of elements that a region reads and writes."""
    return sum(map(math.prod, _sizes(region, dims)))


def _widened(region: Region, seen: SizeRange, device: str) -> SizeRange:
    low, high = dict(seen.low), dict(seen.high)
    for name, size in seen.low.items():
        for smaller in range(1, min(size, 8)):
            if all(n > 0 for shape in _sizes(region, low | {name: smaller}) for n in shape):
                low[name] = smaller
                break
    for factor, limit in _GROWTH[device]:
        larger = {name: factor * size for name, size in seen.high.items()}
        if elements(region, larger) <= limit:
            high = larger
            break
    return SizeRange(seen.samples, low, high)


def ranges_of(region: Region, samples: Sequence[Any], device: str) -> list[SizeRange]:
    """Returns ranges that hold all samples. They overlap only if no size separates them."""
    groups: list[list[Any]] = []
    for sample in sorted(samples, key=lambda sample: elements(region, sample.dims)):
        if groups and elements(region, sample.dims) <= _SPREAD * elements(
            region, groups[-1][0].dims
        ):
            groups[-1].append(sample)
        else:
            groups.append([sample])
    seen = [SizeRange.around(group) for group in groups]
    wide = [_widened(region, one, device) for one in seen]
    for small, large in itertools.combinations(range(len(seen)), 2):
        gaps = {name: seen[large].low[name] / seen[small].high[name] for name in region.dims}
        name = max(gaps, key=gaps.__getitem__)
        if gaps[name] > 1:
            middle = math.isqrt(seen[small].high[name] * seen[large].low[name])
            wide[small].high[name] = min(wide[small].high[name], middle)
            wide[large].low[name] = max(wide[large].low[name], wide[small].high[name] + 1)
    return wide
