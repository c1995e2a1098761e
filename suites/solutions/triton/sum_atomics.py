"""Each program adds its partial sum to the output, which a hook zeroes."""

import triton
import triton.language as tl


def clear(arguments):
    arguments["y"].zero_()


@triton.autotune([triton.Config({"BLOCK": size}, pre_hook=clear) for size in (1024, 4096)], ["n"])
@triton.jit
def sum_kernel(x, y, n, BLOCK: tl.constexpr):
    i = tl.program_id(0) * BLOCK + tl.arange(0, BLOCK)
    tl.atomic_add(y, tl.sum(tl.load(x + i, mask=i < n, other=0.0)))


def solve(input, output, N):
    sum_kernel[lambda meta: (triton.cdiv(N, meta["BLOCK"]),)](input, output, N)
