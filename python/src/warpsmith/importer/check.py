"""Whether a task's reference computes what the problem does: both run in PyTorch, on fresh inputs, at several sizes."""
import re

import torch

from warpsmith.importer.problem import Unusable
from warpsmith.importer.suite_text import reference

# As the oracle numbers them (worker/oracle/reference.cc).
NUMBERS = {"uint8": 0, "int8": 1, "int16": 2, "int32": 3, "int64": 4, "float16": 5, "float32": 6, "float64": 7,
           "bool": 11, "bfloat16": 15}


def compiled(text):
    """The function, resolved as the oracle resolves it: operations of `torch`, and nothing of Python."""
    text = re.sub(r"\btorch\.(" + "|".join(NUMBERS) + r")\b(?!\s*[.(])", lambda m: str(NUMBERS[m[1]]), text)
    unit = torch.jit.CompilationUnit()
    try:
        unit.define(text, {"torch": torch.ops.aten, "Tensor": torch.Tensor}.get)
    except Exception as error:
        lines = [line for line in str(error).splitlines() if line.strip()]
        raise Unusable("reference", f"it does not compile: {lines[0] if lines else error}") from None
    return unit.reference


def _sizes(shape, dims):
    names = {**dims, "__builtins__": {}}
    return [eval(str(size).replace("/", "//"), names) for size in shape]  # our own expressions


def _listed(result):
    return list(result) if isinstance(result, (tuple, list)) else [result]


def _close(want, got, tolerance):
    """Within a share of the values' own size."""
    want, got = want.double(), got.double()
    finite = want[want.isfinite()]
    scale = finite.square().mean().sqrt().item() if finite.numel() else 0
    return torch.allclose(want, got, rtol=tolerance, atol=tolerance * scale + 1e-30, equal_nan=True)


def _without_effect(function, arguments, inputs, weights):
    """The weights that no output depends on: a bias that a normalisation takes away again. None where outputs do not
    depend on the inputs either: then a limit hides what matters. In fp64, where no rounding passes for an effect."""
    wide = {name: value.double() if isinstance(value, torch.Tensor) and value.is_floating_point() else value
            for name, value in arguments.items()}

    def run(given):  # which it may update in place
        return _listed(function(**{name: value.clone() if isinstance(value, torch.Tensor) else value
                                   for name, value in given.items()}))

    got = run(wide)

    def matters(name):
        return not all(_close(one, two, 1e-9)
                       for one, two in zip(got, run({**wide, name: torch.randn_like(wide[name])})))

    return [name for name in weights if not matters(name)] if any(map(matters, inputs)) else []


def _compare(name, told, want, got, dims):
    where = f"output {name} with {dims}"
    if list(want.shape) != _sizes(told["shape"], dims) or want.shape != got.shape:
        raise Unusable("not the same", f"{where}: shape {list(want.shape)}, the reference gives {list(got.shape)}")
    if want.dtype != got.dtype:
        raise Unusable("not the same", f"{where}: dtype {want.dtype}, the reference gives {got.dtype}")
    if not _close(want, got, 1e-5):
        raise Unusable("not the same", f"{where}: off by {(want.double() - got.double()).abs().max().item():.2g}")


def check(problem, task, seed=0):
    """Unusable: the reference does not compile, fails, or computes something else. Weights without effect become
    zeros: whoever writes a kernel may leave them out, and lint need not wonder."""
    function = compiled(reference(task))
    idle = None  # weights that no case needs
    for cases in task["cases"]["host"].values():
        for dims in cases:
            torch.manual_seed(seed + 1)
            names = problem.build(task["sizes"](dims))
            model = names["Model"](*names["get_init_inputs"]())
            given = names["get_inputs"]()
            known = {**dict(model.named_parameters()), **dict(model.named_buffers()),
                     **dict(zip(task["parameters"], given))}
            known = {label: value.detach().clone() if isinstance(value, torch.Tensor) else value
                     for label, value in known.items()}
            arguments = {name: known[label] for name, label in task["labels"].items()}
            wanted = {a.name for a in function.schema.arguments}
            arguments.update({name: size for name, size in dims.items() if name in wanted})
            with torch.no_grad():
                want = model(*given)
                try:
                    got = function(**arguments)
                except Exception as error:
                    lines = [line for line in str(error).splitlines() if line.strip()]
                    raise Unusable("reference", f"it fails: {lines[-1] if lines else error}") from None
            want, got = _listed(want), _listed(got)
            for (name, told), one, other in zip(task["outputs"].items(), want, got):
                _compare(name, told, one, other, dims)
            drawn = [name for name, spec in task["inputs"].items() if spec["init"]["kind"] in ("normal", "uniform")]
            inputs = [name for name in drawn if task["labels"][name] in task["parameters"]]
            weights = [name for name in drawn if name not in inputs]
            with torch.no_grad():
                found = set(_without_effect(function, arguments, inputs, weights))
            idle = found if idle is None else idle & found
    for name in idle or ():
        task["inputs"][name]["init"] = {"kind": "constant", "value": 0.0}
