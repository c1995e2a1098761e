"""The autotuner zeroes the tensor that the kernel adds to."""

import torch
import triton
import triton.language as tl


@triton.autotune(
    [triton.Config({"BLOCK": 128}), triton.Config({"BLOCK": 512})], key=["n"], reset_to_zero=["y"]
)
@triton.jit
def add_kernel(x, y, n, BLOCK: tl.constexpr):
    i = tl.program_id(0) * BLOCK + tl.arange(0, BLOCK)
    values = tl.load(x + i, mask=i < n)
    tl.atomic_add(y + i, values * tl.sigmoid(values), mask=i < n)


class ModelNew(torch.nn.Module):
    def forward(self, x):
        y, n = torch.zeros_like(x), x.numel()
        add_kernel[lambda meta: (triton.cdiv(n, meta["BLOCK"]),)](x, y, n)
        return y
