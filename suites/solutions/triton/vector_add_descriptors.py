"""The host makes two tensor descriptors, and the kernel makes the third."""

import torch
import triton
import triton.language as tl
from triton.tools.tensor_descriptor import TensorDescriptor

triton.set_allocator(lambda size, *_: torch.empty(size, dtype=torch.int8, device="cuda"))


@triton.jit
def add_kernel(a_tiles, b, c_tiles, c, n, BLOCK: tl.constexpr):
    b_tiles = tl.make_tensor_descriptor(b, [n], [1], [BLOCK])
    start = tl.program_id(0) * BLOCK
    total = a_tiles.load([start]) + b_tiles.load([start])
    if start + BLOCK <= n:
        c_tiles.store([start], total)
    else:
        # TMA stores whole 16-byte chunks, so it would write past the end of the last tile.
        offsets = start + tl.arange(0, BLOCK)
        tl.store(c + offsets, total, offsets < n)


def solve(a, b, c, n):
    a_tiles, c_tiles = (TensorDescriptor.from_tensor(tensor, [256]) for tensor in (a, c))
    add_kernel[(triton.cdiv(n, 256),)](a_tiles, b, c_tiles, c, n, BLOCK=256)
