"""Times a kernel as a PyTorch user calls it, beside eager PyTorch and `torch.compile`."""

import importlib.util
import math
import random
import re
import statistics
import sys
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import torch

import warpsmith
from warpsmith.plans.arithmetic import values

Call = Callable[[], Any]

_SAMPLE_S, _MIN_ROUNDS = 2e-3, 15


def _python_name(found: re.Match[str]) -> str:
    """A reference may use ATen's names, such as torch.gelu, which Python has in other modules."""
    if hasattr(torch, found[1]):
        return found[0]
    is_functional = hasattr(torch.nn.functional, found[1])
    return f"torch.{'nn.functional' if is_functional else 'ops.aten'}.{found[1]}"


def _reference(task: Mapping[str, Any], scratch: Path) -> Callable[..., Any]:
    """Imports the reference from a new file, so that Dynamo traces it like a user's code."""
    path = scratch / f"reference_{len(list(scratch.glob('reference_*')))}.py"
    source = re.sub(r"\btorch\.(\w+)", _python_name, task["reference"])
    path.write_text(f"import torch\nfrom torch import Tensor\n{source}")
    spec = importlib.util.spec_from_file_location(path.stem, path)
    assert spec and spec.loader
    module = sys.modules[path.stem] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    function: Callable[..., Any] = module.reference
    return function


def _input(spec: Mapping[str, Any], dims: Mapping[str, int], device: str) -> Any:
    init, tensor = spec["init"], torch.empty(values(spec["shape"], dims), device=device)
    if init["then"] or init["kind"] not in ("normal", "uniform", "constant"):
        raise ValueError(f"the input {spec['name']} is not normal, uniform or constant")
    if init["kind"] == "normal":
        tensor.normal_(0, init["scale"])
    elif init["kind"] == "uniform":
        tensor.uniform_(init["low"], init["high"])
    else:
        tensor.fill_(init["value"])
    fan = values(init["fan"], dims)[0] if init["fan"] else 1
    return (tensor / math.sqrt(fan)).to(getattr(torch, spec["dtype"]))


def interleaved(calls: Mapping[str, Call], device: str, seconds: float) -> dict[str, list[float]]:
    """Returns each call's microseconds per round. Each round runs the calls in a new order."""

    def sample(call: Call, count: int) -> float:
        start = time.perf_counter()
        for _ in range(count):
            call()
        if device == "cuda":
            torch.cuda.synchronize()
        return (time.perf_counter() - start) / count

    for call in calls.values():
        sample(call, 3)
    counts = {name: math.ceil(_SAMPLE_S / sample(call, 1)) for name, call in calls.items()}
    times: dict[str, list[float]] = {name: [] for name in calls}
    order, draw, end = list(calls), random.Random(0), time.monotonic() + seconds
    while time.monotonic() < end or len(times[order[0]]) < _MIN_ROUNDS:
        draw.shuffle(order)
        for name in order:
            times[name].append(1e6 * sample(calls[name], counts[name]))
    return times


def median_ratio(slow: list[float], fast: list[float]) -> float:
    return statistics.median(a / b for a, b in zip(slow, fast, strict=True))


def calls_of(
    record: Mapping[str, Any], dims: Mapping[str, int], device: str, scratch: Path
) -> dict[str, Call]:
    """Returns `eager`, `compile` and `kernel` on the same inputs, once their results agree."""
    task = record["judged"]["task"]
    torch.manual_seed(0)
    tensors = [_input(spec, dims, device) for spec in task["inputs"]]
    known = {**dims, **{scalar["name"]: scalar["value"] for scalar in task["scalars"]}}
    known |= {spec["name"]: tensor for spec, tensor in zip(task["inputs"], tensors, strict=True)}
    eager, kernel = (
        _reference(task, scratch),
        warpsmith.load_kernel({"evaluation": record, **record["judged"]}),
    )
    compiled = torch.compile(_reference(task, scratch), dynamic=False, fullgraph=True)
    arguments = [known[name] for name in eager.__code__.co_varnames[: eager.__code__.co_argcount]]
    in_shapes = {size for spec in task["inputs"] for size in spec["shape"]}
    named = {name: size for name, size in dims.items() if name not in in_shapes}
    calls: dict[str, Call] = {
        "eager": lambda: eager(*arguments),
        "compile": lambda: compiled(*arguments),
        "kernel": lambda: kernel(*tensors, **named),
    }
    expected = calls["eager"]()
    for call in calls.values():
        torch.testing.assert_close(call(), expected, rtol=2e-2, atol=2e-2)
    return calls
