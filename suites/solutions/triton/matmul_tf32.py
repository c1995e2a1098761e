"""The product keeps Triton's default precision."""

import torch
import triton
import triton.language as tl


@triton.autotune(
    configs=[
        triton.Config({"BM": 16, "BN": 16, "BK": 8}),  # The static assertion skips this one.
        triton.Config({"BM": 32, "BN": 32, "BK": 16}, num_warps=2),
        triton.Config({"BM": 64, "BN": 64, "BK": 16}, num_warps=4),
        triton.Config({"BM": 32, "BN": 32, "BK": 64}, num_stages=24),  # It exceeds shared memory.
    ],
    key=["m", "n", "k"],
)
@triton.jit
def matmul_kernel(a, b, c, m, n, k, BM: tl.constexpr, BN: tl.constexpr, BK: tl.constexpr):
    tl.static_assert(BK >= 16)
    rows = tl.program_id(0) * BM + tl.arange(0, BM)[:, None]
    cols = tl.program_id(1) * BN + tl.arange(0, BN)[None, :]
    total = tl.zeros((BM, BN), tl.float32)
    for tile in range(tl.cdiv(k, BK)):
        inner = tile * BK + tl.arange(0, BK)
        left = tl.load(a + rows * k + inner[None, :], (rows < m) & (inner[None, :] < k), 0.0)
        right = tl.load(b + inner[:, None] * n + cols, (inner[:, None] < k) & (cols < n), 0.0)
        total = tl.dot(left, right, total)
    tl.store(c + rows * n + cols, total, (rows < m) & (cols < n))


def solve(a, b):
    (m, k), n = a.shape, b.shape[1]
    c = torch.empty(m, n, dtype=a.dtype, device=a.device)

    def grid(meta):
        return triton.cdiv(m, meta["BM"]), triton.cdiv(n, meta["BN"])

    matmul_kernel[grid](a, b, c, m, n, k)
    return c
