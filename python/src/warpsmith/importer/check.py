"""Whether a task's reference computes what the problem does: both run in PyTorch, on fresh inputs, at several sizes."""
import types

import torch
from torch.utils._pytree import tree_leaves

from warpsmith.importer import packing, weights
from warpsmith.importer.instance import Instance
from warpsmith.importer.problem import Unusable
from warpsmith.importer.suite_text import draw_function, reference
from warpsmith.importer.tracing import located
from warpsmith.plans import arithmetic

# `torch` in a reference has ATen's operators and the dtypes of tasks, as in evaluator/oracle/reference.cc.
_DTYPES = """uint8 int8 int16 int32 int64 float16 float32 float64 bool bfloat16 short int long half float double
             float8_e5m2 float8_e4m3fn uint16 uint32 uint64""".split()
_TORCH = types.ModuleType("torch")
vars(_TORCH).update({name: getattr(torch, name) for name in _DTYPES},
                    __getattr__=lambda name: getattr(torch.ops.aten, name))
MAX_PROBED_ELEMENTS = 1 << 25  # Probing runs the reference in fp64 once for each weight.


def compiled(text, sources=()):
    """The function, resolved as the oracle resolves it: operations of `torch`, and nothing of Python.
    `sources` holds the author's source line for each of its last lines."""
    unit = torch.jit.CompilationUnit()
    try:
        unit.define(text.rstrip("\n") + "\n", {"torch": _TORCH, "Tensor": torch.Tensor}.get)
    except Exception as error:
        lines = [line.strip() for line in str(error).splitlines() if line.strip()] or [""]
        marked = [before for before, line in zip(lines, lines[1:]) if line.endswith("<--- HERE")]
        written = [line.strip() for line in reversed(text.splitlines())]
        source = dict(zip(written, reversed(sources))).get(marked[0], "") if marked else ""
        what = f"`{marked[0]}`" if marked else "it"
        raise Unusable("reference", located(f"{what} does not compile as TorchScript: {lines[0]}", source)) from None
    return unit.reference


def run(function, arguments):
    """Returns the outputs of a compiled reference, which takes those of `arguments` that it names."""
    wanted = {argument.name for argument in function.schema.arguments}
    try:
        with torch.no_grad(), torch.jit.optimized_execution(False):
            return weights.call(function, {name: value for name, value in arguments.items() if name in wanted})
    except (RuntimeError, torch.jit.Error) as error:
        lines = [line for line in str(error).splitlines() if line.strip()]
        raise Unusable("reference", f"it fails: {lines[-1] if lines else error}") from None


def _compare(name, told, want, got, dims):
    where = f"output {name} with {dims}"
    if list(want.shape) != arithmetic.values(told["shape"], dims) or want.shape != got.shape:
        raise Unusable("not the same", f"{where}: shape {list(want.shape)}, the reference gives {list(got.shape)}")
    if want.dtype != got.dtype:
        raise Unusable("not the same", f"{where}: dtype {want.dtype}, the reference gives {got.dtype}")
    if not weights.close(want.detach(), got, 1e-5):
        raise Unusable("not the same", f"{where}: off by {(want.double() - got.double()).abs().max().item():.2g}")


def check_draws(task):
    """Raises Unusable unless each `draw` function runs and gives its input's shape."""
    dims = task["cases"]["host"]["train"][0]
    for name, spec in task["inputs"].items():
        if isinstance(spec["init"].get("then"), list):
            function = compiled(draw_function(task, spec["init"]["then"]).replace("def draw", "def reference", 1))
            [drawn] = run(function, {**dims, "x": torch.empty(0), "seed": 1})
            if list(drawn.shape) != arithmetic.values(spec["shape"], dims):
                raise Unusable("content", f"{name}: its computation gives the shape {list(drawn.shape)} with {dims}")


def check(problem, task, seed=0):
    """Raises Unusable if the reference does not compile, fails or differs from the module. Weights without effect
    become constants, which a kernel may ignore. Weights beyond the limit on inputs are packed."""
    check_draws(task)
    native = compiled(reference(task), task["sources"])
    wide = compiled(reference(task, wide=True), task["sources"])
    idle = None  # weights that no case needs
    is_large = len(task["inputs"]) > packing.MAX_INPUTS
    for cases in task["cases"]["host"].values():
        for dims in cases:
            torch.manual_seed(seed + 1)
            with torch.no_grad():
                instance = Instance(problem, task["sizes"](dims))
            values = {label: value.detach() if isinstance(value, torch.Tensor) else value
                      for label, value in instance.values.items()}
            arguments = {name: values[label] for name, label in task["labels"].items()}
            arguments = {name: value.contiguous().clone() if isinstance(value, torch.Tensor)
                         and task["labels"][name] not in problem.strided else value
                         for name, value in arguments.items()} | dims
            arguments |= weights.redraw(task, lambda **given: run(native, given), arguments, dims)
            got = run(native, arguments)
            is_costly = sum(v.numel() for v in arguments.values() if isinstance(v, torch.Tensor)) > MAX_PROBED_ELEMENTS
            found = set() if is_large or is_costly else weights.without_effect(task, lambda **given: run(wide, given), arguments, dims)
            idle = found if idle is None else idle & found
            # The module runs last, because it may update the arguments in place.
            want = tree_leaves(instance.call(values | {label: arguments[name] for name, label in task["labels"].items()}))
            for (name, told), one, other in zip(task["outputs"].items(), want, got):
                _compare(name, told, one, other, dims)
    for name in idle or ():
        task["inputs"][name]["init"] = {"kind": "constant", "value": task["initial"].get(name, 0.0)}
    if is_large:
        arguments = packing.pack(task, arguments)
        for (name, told), one, other in zip(task["outputs"].items(), got, run(compiled(reference(task)), arguments)):
            _compare(name, told, one, other, dims)
        wide = compiled(reference(task, wide=True))
        for name in () if is_costly else weights.without_effect(task, lambda **given: run(wide, given), arguments, dims):
            init = task["inputs"][name]["init"]
            task["inputs"][name]["init"] = {"kind": "constant", "value": (init.get("low", 0) + init.get("high", 0)) / 2}
