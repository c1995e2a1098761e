#!/usr/bin/env python3
"""Kernels that a run found, called from PyTorch as `warpsmith.load_kernel` gives them.

    load_kernels.py FOLDER      of `warpsmith best --export`, for tasks over numbers that are drawn alike

Each must equal its task's reference on every case, directly and replayed in a CUDA graph. Prints the time of a call,
which is mostly Python's, and of a replay, beside eager PyTorch's.
"""
import pathlib
import statistics
import sys

import torch

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "python/src"))
from warpsmith import kernels  # noqa: E402
from warpsmith.plans.arithmetic import values  # noqa: E402


def microseconds(call, repeat=20):
    """The median time of a call, each over a full L2 cache's worth of other bytes."""
    other, times = torch.empty(1 << 28, dtype=torch.int8, device="cuda"), []
    for _ in range(repeat):
        other.zero_()
        begin, end = (torch.cuda.Event(enable_timing=True) for _ in range(2))
        begin.record()
        call()
        end.record()
        end.synchronize()
        times.append(1000 * begin.elapsed_time(end))
    return statistics.median(times)


def check(kernel, case):
    task, dims = kernel.task, case["dims"]
    inputs = [torch.randn(values(i["shape"], dims), device="cuda").to(getattr(torch, i["dtype"]))
              for i in task["inputs"]]
    named = dims | {s["name"]: s["value"] for s in task["scalars"]} | {
        i["name"]: tensor for i, tensor in zip(task["inputs"], inputs, strict=True)}
    unit = torch.jit.CompilationUnit()
    unit.define(task["reference"] + "\n", {"torch": torch.ops.aten, "Tensor": torch.Tensor}.get)  # as the oracle reads it
    reference = unit.reference
    arguments = [named[argument.name] for argument in reference.schema.arguments]
    [output] = task["outputs"]
    expected = reference(*arguments)
    close = {"rtol": output["rtol"], "atol": output["rtol"] * expected.double().square().mean().sqrt().nan_to_num().item()}
    torch.testing.assert_close(kernel(*inputs), expected, **close)
    if case["role"] != "train":
        return None
    graph = torch.cuda.CUDAGraph()
    with torch.cuda.graph(graph):
        replayed = kernel(*inputs)
    replayed.zero_()
    graph.replay()
    torch.testing.assert_close(replayed, expected, **close)
    call, replay, eager = map(microseconds, (lambda: kernel(*inputs), graph.replay, lambda: reference(*arguments)))
    return f"{task['id']}: call {call:.0f} us, replay {replay:.0f} us, eager {eager:.0f} us"


def main():
    records = sorted(pathlib.Path(sys.argv[1]).glob("*.json"))
    assert records, f"there are no records in {sys.argv[1]}"
    said = []
    for record in records:
        kernel = kernels.load_kernel(record)
        said += filter(None, (check(kernel, case) for case in kernel.task["cuda_cases"]))
        print(said[-1])
    print(f"{len(records)} kernels equal their references; " + "; ".join(said))


if __name__ == "__main__":
    main()
