"""Compares the training engine's attention and adapters on experts with the CPU's in float32.

    engine_kernels.py --device cuda|host

Ring attention runs on two ranks, and is skipped on a machine with one GPU.
"""

import argparse
import os
import sys
from pathlib import Path

import torch
from transformers import AttentionInterface, AttentionMaskInterface

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "engine"))
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))

from processes import free_port
from warpsmith_engine.expert_lora import Routing
from warpsmith_engine.train.context_parallel import ContextGroup
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.packed_row import IMPLEMENTATION, PackedRow
from warpsmith_engine.train.sequences import MicroBatch

CPU = torch.device("cpu")
LENGTHS = [301, 1, 64, 130]
TOKENS = sum(LENGTHS)
# Each token's id is its index, so a row's ids select its part of the inputs.
BATCH = MicroBatch(torch.arange(TOKENS), LENGTHS, torch.arange(TOKENS))
TOLERANCE = {torch.float32: 1e-4, torch.bfloat16: 3e-2}


def leaves(device, dtype, *shapes):
    generator = torch.Generator().manual_seed(0)
    values = [torch.randn(each, generator=generator) for each in shapes]
    return [each.to(device, dtype).requires_grad_() for each in values]


def attend(row, window, device, dtype):
    """Returns the output and the gradients for grouped queries, narrow values and sinks."""
    inputs = leaves(device, dtype, (TOKENS, 8, 192), (TOKENS, 2, 192), (TOKENS, 2, 128), (8,))
    (output,), _ = AttentionInterface()[IMPLEMENTATION](
        None,
        *(each[row.ids].transpose(0, 1)[None] for each in inputs[:3]),
        AttentionMaskInterface()[IMPLEMENTATION](local_size=window),
        packed_row=row,
        s_aux=inputs[3],
    )
    whole = output.new_zeros(TOKENS, 8, 128).index_put((row.owned.to(device),), output[row.outputs])
    return [whole.detach(), *torch.autograd.grad(whole.square().sum(), inputs)]


def adapt(device, dtype):
    """Applies factors of an unaligned rank. The second expert has no row."""
    inputs = leaves(device, dtype, (37, 64), (3, 4, 64), (3, 32, 4))
    ends = torch.tensor([5, 5, 37], dtype=torch.int32, device=device)
    output = Routing(torch.arange(37, device=device), ends).low_rank(*inputs)
    return [output.detach(), *torch.autograd.grad(output.square().sum(), inputs)]


def check(name, actual, expected):
    for index, (got, wanted) in enumerate(zip(actual, expected, strict=True)):
        error = float((got.float().cpu() - wanted).norm() / wanted.norm())
        if not error < TOLERANCE[got.dtype]:
            raise SystemExit(f"{name} in {got.dtype}: result {index} has the error {error:.2g}")


def run_ring(rank, on_gpu, port):
    address = {"MASTER_ADDR": "127.0.0.1", "MASTER_PORT": str(port), "GLOO_SOCKET_IFNAME": "lo"}
    os.environ.update(address, RANK=str(rank), WORLD_SIZE="2", LOCAL_WORLD_SIZE="2")
    group = Group(torch.device("cuda", rank) if on_gpu else CPU, distributed=True)
    context = ContextGroup(group, 2)
    for dtype in TOLERANCE:
        results = attend(context.share(BATCH), None, group.device, dtype)
        for each in results:
            group.sum(each)
        check("ring attention", results, attend(PackedRow(BATCH), None, CPU, torch.float32))
    total = torch.ones(1)
    context.sum(total)
    check("the sum over the ring", [total], [torch.tensor([2.0])])
    torch.distributed.destroy_process_group()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--device", choices=["cuda", "host"], required=True)
    on_gpu = parser.parse_args().device == "cuda"
    device = torch.device("cuda") if on_gpu else CPU
    for dtype in TOLERANCE:
        for window in (None, 100):
            expected = attend(PackedRow(BATCH), window, CPU, torch.float32)
            check("attention", attend(PackedRow(BATCH), window, device, dtype), expected)
        check("the experts' adapter", adapt(device, dtype), adapt(CPU, torch.float32))
    if on_gpu and torch.cuda.device_count() < 2:
        print("packed attention and the experts' adapter agree; ring attention needs two GPUs")
        return
    torch.multiprocessing.spawn(run_ring, (on_gpu, free_port()), nprocs=2)
    print("packed attention, the experts' adapter and ring attention agree")


if __name__ == "__main__":
    main()
