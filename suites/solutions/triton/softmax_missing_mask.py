"""The store has no mask, so it overruns the last row."""

import triton
import triton.language as tl


@triton.jit
def softmax_kernel(x, y, x_stride, y_stride, cols, BLOCK: tl.constexpr):
    row, i = tl.program_id(0), tl.arange(0, BLOCK)
    values = tl.load(x + row * x_stride + i, mask=i < cols, other=-float("inf"))
    weights = tl.exp(values - tl.max(values, 0))
    tl.store(y + row * y_stride + i, weights / tl.sum(weights, 0))


def solve(x, y):
    rows, cols = x.shape
    block = triton.next_power_of_2(cols)
    softmax_kernel[(rows,)](x, y, x.stride(0), y.stride(0), cols, BLOCK=block)
