"""Writes a candidate as a solution of flashinfer-bench or SOL-ExecBench, which stands alone.

A launch plan becomes CUDA with PyTorch's binding, and a function `solve` becomes Triton. Both are
in destination-passing style. A ModelNew returns its outputs.
"""

from __future__ import annotations

import ast
import json
import pathlib
import re
from collections.abc import Mapping
from typing import Any

from warpsmith.importer import sandbox, solution
from warpsmith.importer import task as tasks
from warpsmith.importer.definition_files import DefinitionFiles
from warpsmith.importer.definition_problem import axis_sources, problem_source
from warpsmith.importer.definitions import Definition
from warpsmith.importer.problem import Unusable
from warpsmith.plans import solve

_CPP_FORMS = {"integer": "int64_t{{{}}}", "?": "({} ? {} : {})"}
_CPP_FORMS |= {shift: f"(int64_t({{}}) {shift} {{}})" for shift in ("<<", ">>")}
_CPP_FORMS |= {name: f"plan::{name}({{}}, {{}})" for name in ("ceil_div", "min", "max")}
_TORCH_TYPES = {"bfloat16": "kBFloat16", "bool": "kBool", "uint8": "kUInt8"}
_RUN = """
#include <torch/extension.h>

namespace plan {{
inline int64_t ceil_div(int64_t a, int64_t b) {{ return a / b + (a % b && (a < 0) == (b < 0)); }}
inline int64_t min(int64_t a, int64_t b) {{ return a < b ? a : b; }}
inline int64_t max(int64_t a, int64_t b) {{ return a < b ? b : a; }}
}}  // namespace plan

void run({parameters}) {{
{body}}}

PYBIND11_MODULE(TORCH_EXTENSION_NAME, m) {{ m.def("run", &run); }}
"""
# flashinfer-bench takes no compiler options, and PyTorch's own forbid these conversions.
_UNDEFINE = "".join(f"#undef {flag[2:]}\n" for flag in solution.NVCC_FLAGS if flag[:2] == "-U")
_DEVICE_SIZES = {
    "sm_count": "cudaDevAttrMultiProcessorCount",
    "max_shared": "cudaDevAttrMaxSharedMemoryPerBlockOptin",
    "warp_size": "cudaDevAttrWarpSize",
}


def _dimensions(task: Mapping[str, Any], problem: Definition, size: str) -> dict[str, str]:
    """Returns the code of each dimension. `size` formats an input's name and an axis."""
    sources = axis_sources(problem.files)
    return {
        name: size.format(*sources[name]) if name in sources else str(problem.sizes[name])
        for name in task["dims"]
    }


def unmarked(source: str) -> str:
    """Removes the marker of a plan's comment, which would make an export a launch plan again."""
    return re.sub(r"/\*\s*warpsmith\b", "/* The launch plan that the host code follows:", source)


def _cuda_sources(task: Mapping[str, Any], problem: Definition, kernel: str) -> dict[str, str]:
    plan, record = solution.full_plan(kernel, _CPP_FORMS), problem.files.record
    solution.check_names(task, solution.full_plan(kernel))
    places = {name: f"in_{label}" for name, label in task["labels"].items()}
    places |= {name: f"out_{name}" for name in task["outputs"]}
    lines = [
        f"const int64_t {name} = {code};"
        for name, code in _dimensions(task, problem, "in_{}.size({})").items()
    ]
    for name, attribute in _DEVICE_SIZES.items():
        if name in json.dumps(plan):
            device = "c10::cuda::current_device()"
            lines += [f"int {name};", f"cudaDeviceGetAttribute(&{name}, {attribute}, {device});"]
    lines += [f"const int64_t {let['name']} = {let['text']};" for let in plan["let"]]
    for temp in plan["temps"]:
        dtype = _TORCH_TYPES.get(temp["dtype"], "k" + temp["dtype"].capitalize())
        options = f"{places[next(iter(task['inputs']))]}.options().dtype(torch::{dtype})"
        places[temp["name"]] = place = f"temp_{temp['name']}"
        sizes = ", ".join(temp["shape"])
        lines.append(f"auto {place} = torch::empty({{{sizes}}}, {options});")
    lines += [f"{places[name]}.zero_();" for name in plan["zero"]]
    buffers = [*task["inputs"], *task["outputs"], *(temp["name"] for temp in plan["temps"])]
    whole, real, launches = solution.launch_calls(task, plan, buffers, places)
    tensors = (places[name] + ".contiguous()" * (name in task["inputs"]) for name in buffers)
    numbers = (number for own in whole for number in own)
    lists = (f"{{{', '.join(items)}}}" for items in (tensors, numbers, real))
    lines.append(f"launch({', '.join(lists)});")

    def parameter(name: str, spec: Mapping[str, Any]) -> str:
        if spec.get("shape") is None:
            return f"{'double' if 'float' in spec['dtype'] else 'int64_t'} in_{name}"
        is_omitted = name not in task["labels"].values()
        return f"{'std::optional<torch::Tensor>' if is_omitted else 'torch::Tensor'} in_{name}"

    parameters = [parameter(*item) for item in record["inputs"].items()]
    parameters += [f"torch::Tensor out_{name}" for name in task["outputs"]]
    body = "".join(f"  {line}\n" for line in lines)
    run = _RUN.format(parameters=", ".join(parameters), body=body)
    return {"main.cu": _UNDEFINE + solution.cuda_source(unmarked(kernel), launches) + run}


def _triton_sources(task: Mapping[str, Any], problem: Definition, kernel: str) -> dict[str, str]:
    values = {name: task["labels"][name] for name in task["inputs"]}
    values |= {name: name for name in task["outputs"]}
    values |= _dimensions(task, problem, "{}.shape[{}]")
    values |= {name: task["labels"][name] for name in task["scalars"]}
    parameters = ", ".join([*problem.files.record["inputs"], *task["outputs"]])
    entries = ", ".join(f'"{name}": {code}' for name, code in values.items())
    outputs = list(task["outputs"])
    run = f"""

def run({parameters}):
    values = {{{entries}}}
    results = call_solve(find_solve(globals()), values, {outputs!r})
    for name, result in zip({outputs!r}, [results] if hasattr(results, "shape") else results):
        if result is not values[name]:
            values[name].copy_(result)
"""
    helpers = pathlib.Path(solve.__file__).read_text(encoding="utf-8").partition("annotations\n")[2]
    return {"main.py": kernel + helpers + run}


def top_level_names(kernel: str) -> set[str]:
    """Returns the names that a Python candidate defines or assigns. CUDA source has none."""
    try:
        body = ast.parse(kernel).body
    except (SyntaxError, ValueError):
        return set()
    names = {node.name for node in body if isinstance(node, ast.FunctionDef | ast.ClassDef)}
    return names | {ast.unparse(node.targets[0]) for node in body if isinstance(node, ast.Assign)}


def after_problem(problem: str, kernel: str) -> str:
    """Returns one file with both sources, because a ModelNew sees its problem's names."""
    future = "".join(re.findall(r"(?m)^from __future__ .*\n", kernel))
    return future + problem + kernel.replace(future, "", 1)


def _module_sources(files: DefinitionFiles, kernel: str) -> dict[str, str]:
    names = ", ".join(files.record["inputs"])
    run = f"\n\n_model = ModelNew()\n\n\ndef run({names}):\n    return _model({names})\n"
    return {"main.py": after_problem(problem_source(files), kernel) + run}


def write(
    definition: pathlib.Path, kernel: str, for_sol_execbench: bool, library: str | None = None
) -> str:
    """Returns the solution's JSON. Raises Unusable if the candidate has none.

    The definition's code runs in the sandbox `library`, if one is given.
    """
    problem = Definition(definition)
    name = problem.files.record.get("name") or definition.stem
    return str(sandbox.call(library, lambda: _solution(problem, name, kernel, for_sol_execbench)))


def _solution(problem: Definition, name: str, kernel: str, for_sol_execbench: bool) -> str:
    names = top_level_names(kernel)
    is_module = "ModelNew" in names
    if is_module and for_sol_execbench and "cpp_extension" in kernel:
        text = "SOL-ExecBench forbids `load_inline` and `load`; export a launch plan or Triton"
        raise Unusable("form", text)
    if is_module:
        sources = _module_sources(problem.files, kernel)
        language = "triton" if "triton" in kernel else "python"
    elif names & {"solve", "solution"}:
        sources, language = _triton_sources(tasks.make(problem), problem, kernel), "triton"
    else:
        sources, language = _cuda_sources(tasks.make(problem), problem, kernel), "cuda"
    spec: dict[str, Any] = {
        "target_hardware": ["LOCAL" if for_sol_execbench else "cuda"],
        "entry_point": f"{next(iter(sources))}::run",
        "destination_passing_style": not is_module,
        "binding": "torch" if language == "cuda" else None,
    }
    if for_sol_execbench:
        spec["languages"] = [{"cuda": "cuda_cpp", "python": "pytorch"}.get(language, language)]
    else:
        spec["language"] = language
    if for_sol_execbench and language == "cuda":
        spec["compile_options"] = {"cuda_cflags": solution.NVCC_FLAGS}
    files = [{"path": path, "content": text} for path, text in sources.items()]
    record = {"name": f"{name}_warpsmith", "definition": name, "author": "warpsmith"}
    return json.dumps(record | {"spec": spec, "sources": files}, indent=1) + "\n"
