"""Reads the operator definitions of flashinfer-bench and SOL-ExecBench, which share one schema.

A definition is a JSON file with `axes`, `inputs`, `outputs` and a Python `reference` that defines
`run`. A JSON Lines file of workloads gives the sizes of its variable axes. This module does not
import PyTorch.
"""

from __future__ import annotations

import json
import math
import pathlib
import re
from collections.abc import Iterator, Mapping
from typing import Any

from warpsmith.importer.paths import located
from warpsmith.importer.problem import DTYPES, Unusable
from warpsmith.importer.source_file import read_source

_POSITIVE = re.compile(r"(^|_)(rstd|std|var|variance)\d*$")
_MATRIX = re.compile(r"(^|_)(weights?|projs?)\d*$")
_BINARY_MASK = re.compile(r"(attention|aspect_ratio|drop|text|x)_mask")
_BINARY_DESCRIPTION = re.compile(r"binary|\{0, 1\}|0 or 1|1\.0 for valid|0\.0 for masked")


def definitions_in(folder: pathlib.Path, is_sol_execbench: bool) -> Iterator[pathlib.Path]:
    """Yields the definitions of a data set, which holds other JSON files beside them."""
    if is_sol_execbench:
        return folder.rglob("definition.json")
    return (folder / "definitions" if (folder / "definitions").is_dir() else folder).rglob("*.json")


def _workload_file(definition: pathlib.Path) -> pathlib.Path:
    """Returns the workloads beside a definition, or those in the dataset's `workloads` folder."""
    definition = located(definition)
    candidates = [definition.with_name("workload.jsonl"), definition.with_suffix(".jsonl")]
    for folder in definition.parents:
        if folder.name == "definitions":
            candidates += sorted((folder.parent / "workloads").rglob(f"{definition.stem}.jsonl"))
    for candidate in candidates:
        if candidate.is_file():
            return candidate
    raise Unusable(
        "no workload",
        f"it has no workloads; put workload.jsonl beside it, or {definition.stem}.jsonl under "
        "the dataset's `workloads` folder",
    )


def _members(record: Any, what: str, /, **types: type) -> None:
    for name, kind in types.items():
        if not isinstance(record, dict) or not isinstance(record.get(name), kind):
            raise Unusable("no definition", f"{what} lacks `{name}` of type {kind.__name__}")


def _number(text: str) -> float:
    number = float(text)
    return int(number) if number.is_integer() and abs(number) < 2**53 and number else number


def _parsed(text: str, what: str) -> Any:
    try:
        return json.loads(text, parse_float=_number)
    except (ValueError, RecursionError) as error:
        raise Unusable("no definition", f"{what} is not JSON: {error}") from None


def _workloads(file: pathlib.Path) -> list[dict[str, Any]]:
    workloads = []
    for number, line in enumerate(read_source(file).splitlines(), 1):
        if line.strip():
            record = _parsed(line, f"{file.name}, line {number},")
            # flashinfer-bench wraps each workload in a trace.
            record = record.get("workload", record) if isinstance(record, dict) else record
            _members(record, f"{file.name}, line {number},", axes=dict, inputs=dict)
            sizes = dict.fromkeys(record["axes"], int)
            _members(record["axes"], f"{file.name}, line {number},", **sizes)
            workloads.append(record)
    if not workloads:
        raise Unusable("no workload", f"{file.name} is empty")
    return sorted(workloads, key=lambda workload: math.prod(workload["axes"].values()))


def random_input(name: str, spec: Mapping[str, Any], shape: str, is_square: bool) -> str:
    """Returns the Python that draws an input.

    `shape` is the Python of its list of sizes, and `is_square` says that the last two are equal.
    """
    dtype = f"torch.{spec['dtype']}"
    if spec["dtype"] == "bool":
        return f"torch.rand({shape}) < 0.5"
    if "int" in spec["dtype"]:
        low = {"int8": -128}.get(spec["dtype"], 0 if spec["dtype"].startswith("u") else -1024)
        high = {"int8": 128, "uint8": 256}.get(spec["dtype"], 1024)
        return f"torch.randint({low}, {high}, {shape}).to({dtype})"
    if spec["dtype"].startswith("float8"):  # The scales of an fp8 weight are separate inputs.
        return f"torch.randn({shape}).to({dtype})"
    if _POSITIVE.search(name):
        return f"torch.empty({shape}, dtype={dtype}).uniform_(0.5, 1.5)"
    is_matrix = len(spec["shape"]) > 1
    about = str(spec.get("description") or "").lower()
    may_be_causal = name == "attention_mask" or ("attention mask" in about and "causal" in about)
    if (may_be_causal and is_square) or (name == "causal_mask" and is_matrix):
        return f"torch.full({shape}, torch.finfo({dtype}).min, dtype={dtype}).triu(1)"
    if _BINARY_MASK.fullmatch(name) or (
        name.endswith("_mask") and _BINARY_DESCRIPTION.search(about)
    ):
        return f"torch.randint(0, 2, {shape}).to({dtype})"
    scale = f" / math.sqrt({shape}[-1])" if _MATRIX.search(name) and is_matrix else ""
    return f"torch.randn({shape}, dtype={dtype}){scale}"


def _scalars(workload: Mapping[str, Any]) -> dict[str, Any]:
    inputs = workload["inputs"].items()
    return {name: given["value"] for name, given in inputs if given.get("type") == "scalar"}


class DefinitionFiles:
    """A definition and its workloads. Raises Unusable if either is invalid.

    All cases of a task share their omitted inputs, and without `varies_scalars` their scalars too.
    `workloads` has only those that agree with the largest one, in ascending order of size.
    """

    def __init__(self, file: pathlib.Path, *, varies_scalars: bool = False) -> None:
        self.record = record = _parsed(read_source(file), "it")
        _members(record, "it", axes=dict, inputs=dict, outputs=dict, reference=str)
        for name, spec in (record["inputs"] | record["outputs"]).items():
            _members(spec, f"`{name}`", dtype=str)
            if spec["dtype"] not in DTYPES:
                text = f"{name} has dtype {spec['dtype']}, which tasks do not support"
                raise Unusable("dtype", text)
        *_, largest = workloads = _workloads(_workload_file(file))
        self.scalars, self._omitted = _scalars(largest), self._omitted_in(largest)
        self.workloads = [
            one
            for one in workloads
            if (_scalars(one).keys(), self._omitted_in(one)) == (self.scalars.keys(), self._omitted)
            and (varies_scalars or _scalars(one) == self.scalars)
        ]

    def workload_of(self, case: Mapping[str, int]) -> dict[str, Any]:
        """Returns a workload with these sizes, if possible with other scalars than the largest."""
        equal = [one for one in self.workloads if self._sizes(one) == case]
        if equal[-1] is self.workloads[-1]:
            return equal[-1]
        return max(equal, key=lambda one: _scalars(one) != self.scalars)

    def scalar_codes(self, workload: Mapping[str, Any]) -> dict[str, str]:
        """Returns the Python of each of the workload's scalars."""
        codes = {}
        for name, value in _scalars(workload).items():
            is_real = "float" in self.record["inputs"].get(name, {}).get("dtype", "")
            number = float(value) if is_real else value
            codes[name] = (
                f'float("{number}")' if is_real and not math.isfinite(number) else repr(number)
            )
        return codes

    def cases(self, count: int) -> list[dict[str, int]]:
        """Returns the sizes of at most `count` workloads, spread by size and the largest first."""
        cases = list(map(self._sizes, self.workloads))
        cases = [case for i, case in enumerate(cases) if case not in cases[:i]][::-1]
        return cases[:: math.ceil(len(cases) / count)]

    def input_code(self, name: str, axes: str) -> str:
        """Returns the Python of an input that is not custom. `axes` names the dict of all axes."""
        spec = self.record["inputs"][name]
        is_real = "float" in spec["dtype"]
        if name in self.scalars:
            return self.scalar_codes(self.workloads[-1])[name]
        if name in self._omitted:
            return "None"
        if spec.get("shape") is None:
            raise Unusable("content", f"the workload gives no value for the scalar {name}")
        if self.workloads[-1]["inputs"].get(name, {}).get("type") == "safetensors" and not is_real:
            text = f"{name} holds integers from a safetensors file, which cannot be drawn anew"
            raise Unusable("content", text)
        return random_input(name, spec, shape_code(spec, axes), self._is_square(spec["shape"]))

    def _is_square(self, shape: list[Any]) -> bool:
        """Returns whether the last two sizes are equal in every workload.

        An expression is not evaluated here, so it equals only the same text or the axis it names.
        """
        axes = self.record["axes"]
        last = [str(axes.get(str(one), {}).get("expression", one)) for one in shape[-2:]]
        return len(last) == 2 and all(
            len({str(sizes.get(one, one)) for one in last}) == 1
            for sizes in map(self._sizes, self.workloads)
        )

    def _omitted_in(self, workload: Mapping[str, Any]) -> set[str]:
        optional = {name for name, spec in self.record["inputs"].items() if spec.get("optional")}
        return optional - set(workload["inputs"])

    def _sizes(self, workload: Mapping[str, Any]) -> dict[str, int]:
        sizes = {}
        for name, axis in self.record["axes"].items():
            _members(axis, f"axis `{name}`", type=str)
            if axis["type"] == "const":
                _members(axis, f"axis `{name}`", value=int)
                sizes[name] = axis["value"]
            elif axis["type"] == "var":
                _members(workload["axes"], "a workload", **{name: int})
                sizes[name] = workload["axes"][name]
        return sizes


def shape_code(spec: Mapping[str, Any], axes: str) -> str:
    sizes = (str(one) if str(one).isdigit() else f'{axes}["{one}"]' for one in spec["shape"] or [])
    return f"[{', '.join(sizes)}]"
