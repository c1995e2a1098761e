"""The kernel takes a scalar, and computes float16 in float32."""

import triton
import triton.language as tl


@triton.jit
def axpy_kernel(x, y, z, alpha, n, BLOCK: tl.constexpr):
    i = tl.program_id(0) * BLOCK + tl.arange(0, BLOCK)
    product = alpha * tl.load(x + i, mask=i < n).to(tl.float32)
    tl.store(z + i, product + tl.load(y + i, mask=i < n), mask=i < n)


def solve(x, y, z, n, alpha):
    axpy_kernel[(triton.cdiv(n, 1024),)](x, y, z, alpha, n, BLOCK=1024)
