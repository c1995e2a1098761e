"""Writes a definition of flashinfer-bench or SOL-ExecBench as a KernelBench problem.

Solutions rely on the constant axes, so only the variable ones are sizes of the problem. The problem
stands alone, because tasks store it. Its dict `DEFINITION` has what a KernelBench problem cannot
say, and `allocate_outputs` serves the solutions in destination-passing style.
"""

from __future__ import annotations

import keyword
from collections.abc import Mapping
from typing import Any

from warpsmith.importer.definition_files import DefinitionFiles, shape_code
from warpsmith.importer.problem import Unusable

_MAX_WORKLOADS = 32
_DEFAULT_TOLERANCE = 1e-2  # Both projects use it as rtol and atol.
_TEMPLATE = """\
import math

import torch

{sizes}
DEFINITION = {facts!r}
_reference = {{"__name__": "reference"}}
exec(compile({reference}, "reference", "exec", optimize=1), _reference)


def _axes(**axes):
{axes}
    return axes


class Model(torch.nn.Module):
    def forward(self, {names}):
        result = _reference["run"]({names})
        return [result[name] for name in DEFINITION["outputs"]] if type(result) is dict else result


def get_init_inputs():
    return []


def get_inputs():
    axes = _axes({variables})
{custom}    return [
{inputs}
    ]


def allocate_outputs({names}):
    axes = _axes({measured})
    return [
{outputs}
    ]
"""


def axis_sources(files: DefinitionFiles) -> dict[str, tuple[str, int]]:
    """Returns for each axis that an input has, that input and the axis' place in its shape."""
    return {
        str(axis): (name, place)
        for name, spec in reversed(files.record["inputs"].items())
        if not spec.get("optional")
        for place, axis in enumerate(spec.get("shape") or [])
    }


def _tolerance(workload: Mapping[str, Any]) -> dict[str, float]:
    given = workload.get("tolerance") or {}
    return {kind: float(given.get(f"max_{kind}", _DEFAULT_TOLERANCE)) for kind in ("rtol", "atol")}


def _scalar_lookup(files: DefinitionFiles, cases: list[dict[str, int]], variable: list[str]) -> str:
    """Returns the Python of a dict with a case's scalars, or "" if all cases have the same.

    Reduced sizes get other scalars than the largest case, so that no constant passes at them.
    """
    codes = [files.scalar_codes(files.workload_of(case)) for case in cases]
    if all(one == codes[0] for one in codes):
        return ""
    dicts = ["{" + ", ".join(f"{name!r}: {one[name]}" for name in one) + "}" for one in codes]
    keys = [str([case[name] for name in variable]) for case in cases]
    table = ", ".join(f"{key!r}: {one}" for key, one in zip(keys, dicts, strict=True))
    other = next(one for one in reversed(dicts) if one != dicts[0])
    return f"{{{table}}}.get(str([{', '.join(variable)}]), {other})"


def _quoted(text: str) -> str:
    return repr(text) if "'''" in text or "\r" in text else f"r'''\n{text}\n'''"


def problem_source(files: DefinitionFiles) -> str:
    record, cases = files.record, files.cases(_MAX_WORKLOADS)
    for name in [*record["axes"], *record["inputs"]]:
        if not name.isidentifier() or keyword.iskeyword(name) or name in ("axes", "math", "torch"):
            raise Unusable("name", f"`{name}` cannot be a name in Python; rename it")
    variable = [name for name, axis in record["axes"].items() if axis["type"] == "var"]
    constant = {name: size for name, size in cases[0].items() if name not in variable}
    axes = [f"axes.update({constant!r})"] + [
        f'axes["{name}"] = int(eval({axis["expression"]!r}, {{}}, axes))'
        for name, axis in record["axes"].items()
        if axis["type"] == "expr"
    ]
    entry, given = record.get("custom_inputs_entrypoint"), files.workloads[-1]["inputs"]
    lookup = _scalar_lookup(files, cases, variable)
    inputs = [
        f'custom["{name}"]'
        if entry and name not in files.scalars and given.get(name, {}).get("type") != "random"
        else f'_scalars["{name}"]'
        if lookup and name in files.scalars
        else files.input_code(name, "axes")
        for name in record["inputs"]
    ]
    scalars = "_scalars" if lookup else repr(files.scalars)
    custom = f'_reference["{entry}"](axes | {scalars}, torch.device("cpu"))'
    tolerances = [_tolerance(files.workload_of(case)) for case in cases]
    facts: dict[str, Any] = {
        "outputs": list(record["outputs"]),
        "workloads": [{name: case[name] for name in variable} for case in cases],
        "tolerance": {kind: max(one[kind] for one in tolerances) for kind in ("rtol", "atol")},
    }
    if any(one != facts["tolerance"] for one in tolerances):
        facts["tolerances"] = tolerances
    if lookup:
        facts["varies_scalars"] = True
    sources = axis_sources(files)
    measured = {axis: f"{name}.shape[{place}]" for axis, (name, place) in sources.items()}
    tensor = next((name for name, _ in sources.values()), None)
    if tensor is None:
        raise Unusable("no definition", "it has no tensor input")
    outputs = [
        f"{tensor}.new_empty({shape_code(spec, 'axes')}, dtype=torch.{spec['dtype']})"
        for spec in record["outputs"].values()
    ]
    return _TEMPLATE.format(
        sizes="".join(f"{name} = {cases[0][name]}\n" for name in variable),
        facts=facts,
        reference=_quoted(record["reference"]),
        axes="\n".join(f"    {line}" for line in axes),
        names=", ".join(record["inputs"]),
        variables=", ".join(f"{name}={name}" for name in variable),
        measured=", ".join(f"{name}={measured.get(name, name)}" for name in variable),
        custom=(f"    _scalars = {lookup}\n" if lookup else "")
        + (f"    custom = {custom}\n" if entry else ""),
        inputs="\n".join(f"        {code}," for code in inputs),
        outputs="\n".join(f"        {code}," for code in outputs),
    )
