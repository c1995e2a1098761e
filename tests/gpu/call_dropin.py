"""Calls the module that `warpsmith optimize` wrote for norm_module.py, beside the original.

    call_dropin.py FOLDER ROWS

The checks cover a plain call, two derivatives, `torch.compile`, the back end with the store
FOLDER-store and, on a GPU, CUDA graphs. A failed check prints its traceback, and the others still
run.
"""

import importlib
import json
import sys
import traceback
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import torch

_CLOSE: dict[str, Any] = {"rtol": 1e-3, "atol": 1e-3}
Inputs = Sequence[torch.Tensor]


@torch.no_grad()
def call(fast: Any, original: Any, inputs: Inputs) -> None:
    torch.testing.assert_close(fast(*inputs), original(*inputs), **_CLOSE)


def gradients(fast: Any, original: Any, inputs: Inputs) -> None:
    weights = torch.randn_like(original(*inputs))
    ours, theirs = (
        torch.autograd.grad(module(*inputs), list(module.parameters()), weights)
        for module in (fast, original)
    )
    torch.testing.assert_close(ours, theirs, **_CLOSE)


def second_derivatives(fast: Any, original: Any, inputs: Inputs) -> None:
    weights = torch.randn_like(inputs[0])

    def second(module: Any) -> Any:
        [first] = torch.autograd.grad(module(*inputs), module.bias, weights, create_graph=True)
        return torch.autograd.grad(first.square().sum(), module.bias)[0]

    ours, theirs = second(fast), second(original)
    assert (ours - theirs).norm() <= _CLOSE["rtol"] * theirs.norm()


@torch.no_grad()
def compiled(fast: Any, original: Any, inputs: Inputs) -> None:
    backend = "inductor" if inputs[0].is_cuda else "aot_eager"
    module = torch.compile(fast, fullgraph=True, backend=backend)
    torch.testing.assert_close(module(*inputs), original(*inputs), **_CLOSE)


def _from_store(original: Any, on_gpu: bool, cuda_graphs: bool = False) -> Any:
    options = {"store": f"{sys.argv[1]}-store", "keep_slower": True, "compile": on_gpu}
    options["triton.cudagraphs"] = cuda_graphs
    return torch.compile(original, backend="warpsmith", options=options)


@torch.no_grad()
def back_end(fast: Any, original: Any, inputs: Inputs) -> None:
    # optimized.py has put the package on the path.
    kernel_calls = importlib.import_module("warpsmith.backend").kernel_calls
    module = _from_store(original, inputs[0].is_cuda)
    for rows in (len(inputs[0]), len(inputs[0]) - 1):
        given = [tensor[:rows] for tensor in inputs]
        before = kernel_calls()
        torch.testing.assert_close(module(*given), original(*given), **_CLOSE)
        assert kernel_calls() > before, f"no kernel for {rows} rows"


@torch.no_grad()
def inductor_cuda_graphs(fast: Any, original: Any, inputs: Inputs) -> None:
    module = _from_store(original, True, cuda_graphs=True)
    for _ in range(3):  # Inductor warms up, records and replays.
        inputs[0].normal_()
        torch.testing.assert_close(module(*inputs), original(*inputs), **_CLOSE)


@torch.no_grad()
def cuda_graph(fast: Any, original: Any, inputs: Inputs) -> None:
    fast(*inputs)
    graph = torch.cuda.CUDAGraph()
    with torch.cuda.graph(graph):
        output = fast(*inputs)
    inputs[0].normal_()
    graph.replay()
    torch.testing.assert_close(output, original(*inputs), **_CLOSE)


def main() -> int:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    folder = Path(sys.argv[1])
    on_gpu = json.loads((folder / "report.json").read_text())["device"] == "cuda"
    device = "cuda" if on_gpu else "cpu"
    sys.path.insert(0, str(folder))
    optimized = importlib.import_module("optimized")
    optimized.original.rows = int(sys.argv[2])
    original = optimized.Model(*optimized.get_init_inputs()).to(device)
    for parameter in original.parameters():
        torch.nn.init.normal_(parameter)
    fast = optimized.ModelNew(*optimized.get_init_inputs()).to(device)
    fast.load_state_dict(original.state_dict())
    inputs = [tensor.to(device) for tensor in optimized.get_inputs()]
    if reason := optimized.dropin.fallback_reason(fast, *inputs):
        print(f"the original runs instead of the kernel: {reason}")
        return 1
    checks, failed = [call, gradients, second_derivatives, compiled, back_end], []
    checks += [cuda_graph, inductor_cuda_graphs] if on_gpu else []
    for check in checks:
        try:
            check(fast, original, inputs)
        except Exception:
            traceback.print_exc()
            failed.append(f"; FAILED: {check.__name__}")
    print(f"{len(checks) - len(failed)} of {len(checks)} checks passed" + "".join(failed))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
