"""Keeps verified kernels in a folder that can be committed and copied.

Each entry is one JSON file, `DEVICE/KEY-NAME.json`, which is written under a temporary name and
then renamed. There is no index, so processes need no lock and version control has no conflicts.
Listing and changing entries does not load PyTorch.
"""

from __future__ import annotations

import dataclasses
import functools
import json
import math
import os
import pathlib
import re
import uuid
import warnings
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from warpsmith import installation
from warpsmith.backend.region import Region, digest

if TYPE_CHECKING:
    from warpsmith.execution.executor import Executor

FORMAT = 1


def device_name(device: Any) -> str:
    """Returns the GPU's model, or "host" for any CPU."""
    import torch

    device = torch.device(device)
    return str(torch.cuda.get_device_name(device)) if device.type == "cuda" else "host"


@dataclass(frozen=True, eq=False)
class Entry:
    """A kernel that was verified for a region on one kind of device.

    | `ranges`      | The lowest and the highest verified value of each dimension.                |
    | `record`      | The evaluation record, with the task and the candidate.                     |
    | `inputs`      | The region's input for each input of the task. None means all, in order.    |
    | `limits`      | The `index`, `low`, `high` and perhaps `also` of inputs with checked values. |
    | `faster_than` | Those of "compile" and "eager" against which the whole call got faster.     |
    | `budget`      | The number of evaluations of the optimization that found the kernel.        |
    | `disabled`    | Whether the user has forbidden its use.                                     |
    """

    region: Region
    device: str
    ranges: Mapping[str, Sequence[int]]
    record: Mapping[str, Any] = field(repr=False)
    inputs: Sequence[int] | None = None
    limits: Sequence[Mapping[str, Any]] = ()
    faster_than: Sequence[str] = ()
    budget: int = 1
    policy: str = "search"
    disabled: bool = False

    def __post_init__(self) -> None:
        if self.ranges.keys() != set(self.region.dims):
            raise ValueError(f"the ranges must be those of the dimensions {list(self.region.dims)}")

    def to_json(self) -> dict[str, Any]:
        members = {member.name: getattr(self, member.name) for member in dataclasses.fields(self)}
        members = json.loads(json.dumps(members | {"region": self.region.to_json()}))
        return {"format": FORMAT, "checksum": digest(members), "entry": members}

    @classmethod
    def from_json(cls, data: Any, *, check_operators: bool = True) -> Entry:
        """Raises ValueError if the data is damaged or has another format.

        `check_operators` loads PyTorch, and also rejects a region with an operator that it lacks.
        """
        if not isinstance(data, Mapping) or data.get("format") != FORMAT:
            raise ValueError(f"it is no kernel entry of format {FORMAT}")
        if digest(data.get("entry")) != data.get("checksum"):
            raise ValueError("its checksum is wrong")
        try:
            known = {member.name for member in dataclasses.fields(cls)}
            members = {name: value for name, value in data["entry"].items() if name in known}
            members["region"] = Region.from_json(members["region"])
            entry = cls(**members)
            _ = entry.region.steps() if check_operators else entry.region.operations
        except (AttributeError, LookupError, TypeError) as error:
            raise ValueError(f"this version cannot use it: {error}") from None
        return entry

    def __getstate__(self) -> dict[str, Any]:
        return {name: value for name, value in vars(self).items() if name != "executor"}

    @functools.cached_property
    def name(self) -> str:
        """Identifies the kernel and the conditions under which it runs."""
        judged = self.record["judged"]
        ranges = {name: list(bounds) for name, bounds in self.ranges.items()}
        kernel = [judged["candidate"], self.inputs, self.limits]
        return digest([self.region.id, self.device, ranges, *kernel])

    @functools.cached_property
    def executor(self) -> Executor:
        from warpsmith.execution.executor import Executor

        return Executor({"evaluation": self.record, **self.record["judged"]})

    @functools.cached_property
    def needs_tf32(self) -> bool:
        """Returns whether the kernel may round to TF32 by itself. The generator's never do."""
        return self.policy == "model" and self.record["judged"]["task"].get("precision") == "tf32"

    @functools.cached_property
    def needs_tf32_convolutions(self) -> bool:
        """Returns whether the kernel was verified with the tolerance of a TF32 convolution."""
        is_allowed = self.record["judged"]["task"].get("precision") != "full"
        on_gpu = self.device != "host"
        return (
            self.policy == "model" and on_gpu and is_allowed and "convolution" in self.region.graph
        )

    @functools.cached_property
    def limits_text(self) -> str:
        """Explains a call that is outside the `limits`."""
        specs = self.record["judged"]["task"]["inputs"]
        names = dict(zip(self.inputs or range(len(specs)), specs, strict=True))
        return "the kernel is verified only for " + " and ".join(
            f"`{names[one['index']]['name']}` from {one['low']} to {one['high']}"
            for one in self.limits
        )

    def dims_for(self, slots: Sequence[int]) -> dict[str, int] | None:
        """Returns the dimensions for a region with this key, or None unless they were verified."""
        dims = self.region.solve(slots)
        if dims is None or not all(lo <= dims[n] <= hi for n, (lo, hi) in self.ranges.items()):
            return None
        return dims

    def has_case(self, dims: Mapping[str, int]) -> bool:
        """Returns whether every evaluation of the kernel has run exactly these dimensions."""
        task = self.record["judged"]["task"]
        cases = task["host_cases" if self.device == "host" else "cuda_cases"]
        return any(case["dims"] == dims and case["role"] != "holdout" for case in cases)

    def task_inputs(self, inputs: Sequence[Any]) -> Sequence[Any]:
        return inputs if self.inputs is None else [inputs[index] for index in self.inputs]

    def run(self, inputs: Sequence[Any], dims: Mapping[str, int]) -> list[Any]:
        """Runs the kernel. Raises RuntimeError or OSError if it does not build."""
        return self.executor.run(self.task_inputs(inputs), settings_of(dims))


def settings_of(dims: Mapping[str, int]) -> str:
    return ",".join(f"{name}={size}" for name, size in dims.items())


def by_preference(entries: Sequence[Entry]) -> list[Entry]:
    """Sorts the kernel that was tuned for the fewest sizes first, and then the fastest."""

    def rank(entry: Entry) -> tuple[Any, ...]:
        width = math.prod(high / low for low, high in entry.ranges.values())
        return width, -entry.budget, -(entry.record.get("speedup") or 0), entry.name

    return sorted(entries, key=rank)


@functools.lru_cache(maxsize=4096)
def _read(path: pathlib.Path, version: tuple[int, ...], check_operators: bool) -> Entry | None:
    """Returns None and warns if a file is unusable. The cache makes that one warning."""
    try:
        return Entry.from_json(json.loads(path.read_bytes()), check_operators=check_operators)
    except (OSError, ValueError, RecursionError) as error:
        warnings.warn(f"Warpsmith ignores the stored kernel {path}: {error}", stacklevel=1)
        return None


class Store:
    """A folder of entries. It need not exist before the first `add`."""

    def __init__(self, path: str | os.PathLike[str] | None = None) -> None:
        default = os.environ.get("WARPSMITH_STORE") or installation.cache() / "kernels"
        self.path = pathlib.Path(default if path is None else path).expanduser().absolute()
        if self.path.exists() and not self.path.is_dir():
            raise ValueError(f"the kernel store {self.path} is not a directory")

    def add(self, entry: Entry) -> None:
        """Writes an entry, which replaces one with the same name. Raises OSError on failure."""
        folder = self.path / re.sub(r"\W+", "-", entry.device).strip("-").lower()
        folder.mkdir(parents=True, exist_ok=True)
        partial = folder / f".{uuid.uuid4().hex}.partial"
        try:
            partial.write_text(json.dumps(entry.to_json(), indent=1) + "\n", encoding="utf-8")
            partial.replace(folder / f"{entry.region.key}-{entry.name}.json")
        finally:
            partial.unlink(missing_ok=True)

    def remove(self, entry: Entry) -> None:
        """Raises OSError on failure."""
        for path in self.path.glob(f"*/{entry.region.key}-{entry.name}.json"):
            path.unlink(missing_ok=True)

    def entries(self, *, check_operators: bool = True) -> list[Entry]:
        """Returns the usable entries for all devices. The argument is that of `Entry.from_json`."""
        found = []
        for path in sorted(self.path.glob("*/[!.]*.json")):
            try:
                status = path.stat()
            except OSError:  # Another process has removed the file.
                continue
            version = (status.st_ino, status.st_mtime_ns, status.st_size)
            found.append(_read(path, version, check_operators))
        return list(filter(None, found))

    def find(self, region: Region, dims: Mapping[str, int], device: Any) -> list[Entry]:
        """Returns the entries that were verified for these sizes, the preferred one first.

        `device` is a device of PyTorch, or the result of `device_name`.
        """
        is_name = isinstance(device, str) and not re.fullmatch(r"cpu|cuda(:\d+)?", device)
        name, slots = device if is_name else device_name(device), region.slots(dims)
        same = [e for e in self.entries() if (e.region.key, e.device) == (region.key, name)]
        return by_preference([entry for entry in same if entry.dims_for(slots) is not None])
