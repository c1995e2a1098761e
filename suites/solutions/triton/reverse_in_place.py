"""Each program swaps one block with its mirror image."""

import triton
import triton.language as tl


@triton.jit
def reverse_kernel(x, n, BLOCK: tl.constexpr):
    i = tl.program_id(0) * BLOCK + tl.arange(0, BLOCK)
    inside = i < n // 2
    front, back = tl.load(x + i, mask=inside), tl.load(x + n - 1 - i, mask=inside)
    tl.store(x + i, back, mask=inside)
    tl.store(x + n - 1 - i, front, mask=inside)


def solve(x):
    reverse_kernel[(triton.cdiv(len(x), 2048),)](x, len(x), BLOCK=1024)
