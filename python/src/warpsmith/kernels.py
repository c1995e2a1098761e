"""A kernel that Warpsmith found, as a function on PyTorch's tensors:

    champion = client.champion(run, "starter/softmax_rows")   # or a record that `warpsmith best --export` wrote
    softmax = warpsmith.load_kernel(champion)
    y = softmax(x)

It is compiled for the GPU at hand by NVRTC and launched through the CUDA driver, in PyTorch's current stream: CUDA
graphs capture it. Needs PyTorch for CUDA 13, PyYAML, and CUDA's headers (CUDA_HOME, or the wheels nvidia-cuda-crt and
nvidia-cuda-cccl). Nothing here needs the rest of the package.
"""
from __future__ import annotations

import ast
import functools
import importlib.util
import json
import operator
import os
import pathlib
import re
from collections.abc import Callable, Mapping
from typing import Any

TEXTS = pathlib.Path(__file__).with_name("texts")


def _quotient(a: int, b: int) -> int:
    """As C divides: towards zero."""
    whole = abs(a) // abs(b)
    return whole if (a < 0) == (b < 0) else -whole


OPERATORS: dict[type[ast.AST], Callable[..., Any]] = {
    ast.Add: operator.add, ast.Sub: operator.sub, ast.Mult: operator.mul, ast.Div: _quotient,
    ast.Mod: lambda a, b: a - b * _quotient(a, b), ast.USub: operator.neg, ast.LShift: operator.lshift,
    ast.RShift: operator.rshift, ast.Eq: operator.eq, ast.NotEq: operator.ne, ast.Lt: operator.lt, ast.LtE: operator.le,
    ast.Gt: operator.gt, ast.GtE: operator.ge}
FUNCTIONS: dict[str, Callable[..., int]] = {"ceil_div": lambda a, b: -(-a // b), "min": min, "max": max}


def _value(node: ast.expr, names: Mapping[str, Any]) -> Any:
    if isinstance(node, ast.Constant):
        return node.value
    if isinstance(node, ast.Name) and node.id in names:
        return names[node.id]
    if isinstance(node, ast.UnaryOp) and type(node.op) in OPERATORS:
        return OPERATORS[type(node.op)](_value(node.operand, names))
    if isinstance(node, ast.BinOp) and type(node.op) in OPERATORS:
        return OPERATORS[type(node.op)](_value(node.left, names), _value(node.right, names))
    if isinstance(node, ast.Compare) and type(node.ops[0]) in OPERATORS:
        return OPERATORS[type(node.ops[0])](_value(node.left, names), _value(node.comparators[0], names))
    if isinstance(node, ast.IfExp):
        return _value(node.body if _value(node.test, names) else node.orelse, names)
    if isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id in FUNCTIONS:
        return FUNCTIONS[node.func.id](*(_value(argument, names) for argument in node.args))
    raise ValueError(f"`{ast.unparse(node)}` is undefined; the known names are {', '.join(names)}")


def _group_as_python(tokens: list[str]) -> str:
    """Rewrites C's conditionals, logic and comparisons as Python. A part in parentheses is one token."""
    if "," in tokens:
        at = tokens.index(",")
        return f"{_group_as_python(tokens[:at])}, {_group_as_python(tokens[at + 1:])}"
    if "?" in tokens:
        at = tokens.index("?")
        for end in range(at, len(tokens)):
            if tokens[:end + 1].count("?") == tokens[:end + 1].count(":"):
                test, if_true, if_false = map(_group_as_python, (tokens[:at], tokens[at + 1:end], tokens[end + 1:]))
                return f"({if_true} if {test} else {if_false})"
    for operators, form in ((("||",), "(1 if {a} else 1 if {b} else 0)"), (("&&",), "((1 if {b} else 0) if {a} else 0)"),
                            (("==", "!="), "(1 if {a} {op} {b} else 0)"),
                            (("<", "<=", ">", ">="), "(1 if {a} {op} {b} else 0)")):
        for at in reversed(range(len(tokens))):
            if tokens[at] in operators:
                return form.format(a=_group_as_python(tokens[:at]), op=tokens[at], b=_group_as_python(tokens[at + 1:]))
    rest: list[str] = []
    for token in reversed(tokens):
        if token == "!" and rest:
            end = next((at for at, part in enumerate(rest) if part != "-"), 0) + 1
            rest[:end] = [f"(0 if {' '.join(rest[:end])} else 1)"]
        else:
            rest.insert(0, token)
    return " ".join(rest)


def _as_python(text: str) -> str:
    """Returns a plan's comma-separated expressions in Python's syntax."""
    groups: list[list[str]] = [[]]
    for token in re.findall(r"[\d.]+[eE][-+]\d+|\w*\s*\(|[\w.]+|\|\||&&|[<>=!]=|<<|>>|\*\*|\S", text):
        if token.endswith("("):
            groups.append([token])
        elif token == ")" and len(groups) > 1:
            opening, *inside = groups.pop()
            groups[-1].append(f"{opening}{_group_as_python(inside)})")
        else:
            groups[-1].append(token)
    return _group_as_python([token for group in groups for token in group])


def expressions(field: Any) -> list[ast.expr]:
    """Parses a plan's field, which holds its expressions in one string or in a list."""
    text = ",".join(map(str, field)) if isinstance(field, list) else str(field)
    found = ast.parse(f"[{_as_python(text)}]", mode="eval").body
    assert isinstance(found, ast.List)
    return found.elts


def values(field: Any, names: Mapping[str, Any]) -> list[Any]:
    """Of a plan's field: expressions in one text or in a list."""
    return [_value(part, names) for part in expressions(field)]


# Inside an expression, private-use characters stand in for the characters that YAML would interpret.
_MASKS = {"?": "\ue000", ":": "\ue001", ",": "\ue002", "!": "\ue003"}


def _masked(body: str) -> str:
    """Returns a plan as valid YAML, by the rules of common/suite/plan_comment.cc."""
    if all(line.lstrip().startswith("*") for line in body.split("\n")[1:] if line.strip()):
        body = re.sub(r"(\n\s*)\*", r"\1 ", body)
    masked, conditionals, parentheses, line_start = [], 0, 0, True
    for c in body:
        parentheses = 0 if c in "\n\"'" else max(parentheses + (c == "(") - (c == ")"), 0)
        if c in "\n\"'" or (c == "," and not parentheses):
            conditionals = 0
        in_expression = {"?": not line_start, "!": True, ":": conditionals > 0, ",": parentheses > 0}.get(c, False)
        conditionals += in_expression * ((c == "?") - (c == ":"))
        line_start = line_start if c == " " else c == "\n"
        masked.append(_MASKS[c] if in_expression else c)
    return "".join(masked)


def _unmasked(node: Any) -> Any:
    if isinstance(node, dict):
        return {key: _unmasked(value) for key, value in node.items()}
    if isinstance(node, list):
        return [_unmasked(item) for item in node]
    return str(node).translate({ord(mask): c for c, mask in _MASKS.items()})


def plan_of(candidate: str) -> dict[str, Any]:
    """Returns the plan in the first block comment that starts with `warpsmith`."""
    import yaml
    comments_and_literals = r"""//[^\n]*|"(?:\\.|[^"\\\n])*"?|'(?:\\.|[^'\\\n])*'?|/\*(.*?)\*/"""
    for comment in re.findall(comments_and_literals, candidate, re.DOTALL):
        if found := re.match(r"[\s*]*warpsmith(.*)", comment, re.DOTALL):
            # BaseLoader keeps every scalar a string, because `no` may be a name.
            return dict(_unmasked(yaml.load(_masked(found[1]), Loader=yaml.BaseLoader)))
    raise ValueError("the source does not begin with a launch plan: /* warpsmith ... */")


def dims_of(task: Mapping[str, Any], shapes: Mapping[str, tuple[int, ...]], **given: Any) -> dict[str, Any]:
    """What is given and the sizes that the inputs' shapes tell. ValueError: a shape is not the task's."""
    dims = dict(given)
    for spec in task["inputs"]:
        if len(spec["shape"]) != len(shapes[spec["name"]]):
            raise ValueError(f"{spec['name']} is {list(shapes[spec['name']])}; the task has {spec['shape']}")
        for text, size in zip(spec["shape"], shapes[spec["name"]], strict=True):
            if text.isidentifier():
                dims.setdefault(text, size)
    for spec in task["inputs"]:
        if values(spec["shape"], dims) != list(shapes[spec["name"]]):
            raise ValueError(f"{spec['name']} is {list(shapes[spec['name']])}; with {dims} the task has {spec['shape']}")
    return dims


def _checked(answer: tuple[Any, ...]) -> Any:
    """What a call of the driver or of NVRTC gives, without its status."""
    status, *rest = answer
    if status.value:
        raise RuntimeError(f"CUDA says {status.name}")
    return rest[0] if len(rest) == 1 else rest


def cuda_headers() -> pathlib.Path:
    """The folder of CUDA's headers, found as the programs find it."""
    wheels = importlib.util.find_spec("nvidia")
    places = [os.environ.get("WARPSMITH_CUDA_ROOT"), os.environ.get("CUDA_HOME"), "/usr/local/cuda",
              *(f"{folder}/cu13" for folder in (wheels and wheels.submodule_search_locations) or [])]
    for place in places:
        if place and (pathlib.Path(place) / "include" / "crt" / "host_config.h").exists():
            return pathlib.Path(place) / "include"
    raise FileNotFoundError("no CUDA headers: name a toolkit by CUDA_HOME, or install nvidia-cuda-crt and nvidia-cuda-cccl")


def compile_kernels(candidate: str, kernels: list[str], architecture: str) -> tuple[bytes, list[bytes]]:
    """The machine code, and each kernel's name in it."""
    from cuda.bindings import nvrtc
    headers = {f"warpsmith/{path.name}": path.read_bytes() for path in TEXTS.glob("*.cuh")}
    standard = re.findall(r'WARPSMITH_HEADER\("(.+)"\)', (TEXTS / "standard_headers.inc").read_text())
    headers |= dict.fromkeys(standard, b"\n")
    text = ('#include "warpsmith/nvrtc_prelude.cuh"\n#include "warpsmith/prelude.cuh"\n#line 1 "candidate.cu"\n'
            + candidate).encode()
    program = _checked(nvrtc.nvrtcCreateProgram(text, b"candidate.cu", len(headers), list(headers.values()),
                                                [name.encode() for name in headers]))
    for kernel in kernels:
        _checked(nvrtc.nvrtcAddNameExpression(program, kernel.encode()))
    include = cuda_headers()
    options = [f"--gpu-architecture={architecture}", "--std=c++20", "--device-int128",
               "--device-as-default-execution-space", f"--include-path={include}", f"--include-path={include}/cccl"]
    [status] = nvrtc.nvrtcCompileProgram(program, len(options), [option.encode() for option in options])
    if status.value:
        log = b" " * _checked(nvrtc.nvrtcGetProgramLogSize(program))
        _checked(nvrtc.nvrtcGetProgramLog(program, log))
        raise RuntimeError(f"the kernel does not compile for {architecture}:\n{log.decode(errors='replace')}")
    code = b" " * _checked(nvrtc.nvrtcGetCUBINSize(program))
    _checked(nvrtc.nvrtcGetCUBIN(program, code))
    names = [_checked(nvrtc.nvrtcGetLoweredName(program, kernel.encode())) for kernel in kernels]
    _checked(nvrtc.nvrtcDestroyProgram(program))
    return code, names


class Kernel:
    """Takes the task's inputs in their order, and gives its output, or a tuple of several. Scalars of the task and
    sizes that no input's shape tells are taken by name; a scalar that is not given has the task's value."""

    def __init__(self, champion: Mapping[str, Any]) -> None:
        self.task, self.candidate = champion["task"], champion["candidate"]
        self.plan = plan_of(self.candidate)
        self._parameters = {kernel["name"]: kernel["parameters"] for kernel in champion["evaluation"]["kernels"]}
        self._functions = functools.cache(self._load)

    def _load(self, device: int) -> tuple[dict[str, Any], dict[str, int]]:
        """Each kernel's function, and what a plan may ask of a device."""
        import torch
        from cuda.bindings import driver
        facts = torch.cuda.get_device_properties(device)
        architecture = f"sm_{facts.major}{facts.minor}" + ("a" if facts.major >= 9 else "")
        max_shared = _checked(driver.cuDeviceGetAttribute(
            driver.CUdevice_attribute.CU_DEVICE_ATTRIBUTE_MAX_SHARED_MEMORY_PER_BLOCK_OPTIN, device))
        code, names = compile_kernels(self.candidate, list(self._parameters), architecture)
        module = _checked(driver.cuModuleLoadData(code))
        attribute = driver.CUfunction_attribute.CU_FUNC_ATTRIBUTE_MAX_DYNAMIC_SHARED_SIZE_BYTES
        functions = {}
        for kernel, name in zip(self._parameters, names, strict=True):
            functions[kernel] = function = _checked(driver.cuModuleGetFunction(module, name))
            fixed = _checked(driver.cuFuncGetAttribute(
                driver.CUfunction_attribute.CU_FUNC_ATTRIBUTE_SHARED_SIZE_BYTES, function))
            _checked(driver.cuFuncSetAttribute(function, attribute, max_shared - fixed))
        return functions, {"sm_count": facts.multi_processor_count, "warp_size": facts.warp_size,
                           "max_shared": max_shared}

    def __call__(self, *inputs: Any, **named: Any) -> Any:
        import torch
        specs = self.task["inputs"]
        if len(inputs) != len(specs):
            raise TypeError(f"{self.task['id']} takes {', '.join(spec['name'] for spec in specs)}; {len(inputs)} given")
        names: dict[str, Any] = {}
        for spec, tensor in zip(specs, inputs, strict=True):
            if not tensor.is_cuda or tensor.device != inputs[0].device or tensor.dtype != getattr(torch, spec["dtype"]):
                raise TypeError(f"{spec['name']} is {tensor.dtype} on {tensor.device}; give {spec['dtype']} on one GPU")
            whole = tensor.contiguous()
            names[spec["name"]] = whole if whole.data_ptr() % 16 == 0 else whole.clone()
        scope = dims_of(self.task, {name: tuple(tensor.shape) for name, tensor in names.items()}, **named)
        for scalar in self.task["scalars"]:
            value = values(scalar["expression"], scope)[0] if scalar["expression"] else scalar["value"]
            scope.setdefault(scalar["name"], value if "float" in scalar["dtype"] else int(value))
        with torch.cuda.device(inputs[0].device):
            functions, facts = self._functions(inputs[0].device.index)
            scope |= facts
            for name, text in self.plan.get("let", {}).items():
                [scope[name]] = values(text, scope)
            zero = re.findall(r"\w+", str(self.plan.get("zero", "")))
            buffers = {spec["name"]: spec for spec in self.task["outputs"]}
            for name, spec in (buffers | self.plan.get("temps", {})).items():
                if name in names:  # updated in place; the caller's own stays as it is
                    names[name] = names[name].clone()
                    continue
                make = torch.zeros if name in zero else torch.empty
                names[name] = make(values(spec["shape"], scope), dtype=getattr(torch, spec["dtype"]),
                                   device=inputs[0].device)
            for step in self.plan["launches"]:
                if "op" in step:
                    self._call_library(step, scope | names)
                else:
                    self._launch(functions[step["kernel"]], step, scope | names)
        results = tuple(names[name] for name in buffers)
        return results[0] if len(results) == 1 else results

    def _call_library(self, step: dict[str, Any], scope: dict[str, Any]) -> None:
        """PyTorch's own routine, which rounds float32 to TF32 only where the task does."""
        import torch
        routine = getattr(torch, step["op"], None) or getattr(torch.nn.functional, step["op"])
        settings = {name: values(text, scope) for name, text in step.items() if name not in ("op", "args", "out")}
        if "groups" in settings:
            [settings["groups"]] = settings["groups"]
        tf32 = self.task["precision"] == "tf32"
        products, torch.backends.cuda.matmul.allow_tf32 = torch.backends.cuda.matmul.allow_tf32, tf32
        try:
            with torch.no_grad(), torch.backends.cudnn.flags(enabled=True, allow_tf32=tf32):
                scope[step["out"]].copy_(routine(*values(step["args"], scope), **settings))
        finally:
            torch.backends.cuda.matmul.allow_tf32 = products

    def _launch(self, function: Any, launch: dict[str, Any], scope: dict[str, Any]) -> None:
        import torch
        from cuda.bindings import driver
        grid, block, cluster = ((values(launch.get(field, 1), scope) + [1, 1])[:3] for field in ("grid", "block", "cluster"))
        if 0 in grid:
            return
        config = driver.CUlaunchConfig()
        config.gridDimX, config.gridDimY, config.gridDimZ = grid
        config.blockDimX, config.blockDimY, config.blockDimZ = block
        [config.sharedMemBytes] = values(launch.get("shared", 0), scope)
        config.hStream = torch.cuda.current_stream().cuda_stream
        if cluster != [1, 1, 1]:
            attribute = driver.CUlaunchAttribute()
            attribute.id = driver.CUlaunchAttributeID.CU_LAUNCH_ATTRIBUTE_CLUSTER_DIMENSION
            attribute.value.clusterDim.x, attribute.value.clusterDim.y, attribute.value.clusterDim.z = cluster
            config.attrs, config.numAttrs = [attribute], 1
        # Each argument as the driver wants it: where its bytes lie, for the time of the call.
        types = self._parameters[launch["kernel"]]
        arguments = [torch.tensor(value.data_ptr(), dtype=torch.int64) if kind == "pointer"
                     else torch.tensor(value, dtype=getattr(torch, kind))
                     for value, kind in zip(values(launch["args"], scope), types, strict=True)]
        places = torch.tensor([argument.data_ptr() for argument in arguments], dtype=torch.int64)
        _checked(driver.cuLaunchKernelEx(config, function, places.data_ptr(), 0))


def load_kernel(champion: Mapping[str, Any] | str | os.PathLike[str]) -> Kernel:
    """`champion`: of `Client.champion`, or the path of a record that `warpsmith best --export` wrote. Its text is
    compiled as it stands: load what you would run."""
    if not isinstance(champion, Mapping):
        record = json.loads(pathlib.Path(champion).read_text(encoding="utf-8"))
        champion = {"evaluation": record, **record["judged"]}
    return Kernel(champion)
