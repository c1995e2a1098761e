"""A right Triton solution of each problem, and edits that make it wrong at the problem's sizes."""

import textwrap

from problems import PROBLEMS

MODULE = """import torch
import triton
import triton.language as tl
from torch import nn


@triton.jit
{kernel}


class ModelNew(nn.Module):
    def __init__(self{parameters}):
        super().__init__()
        {state}

    def forward(self, {arguments}):
{host}
        return y
"""


def solution(name, kernel, host, **mistakes):
    host = textwrap.indent(host, " " * 8)
    return name, (MODULE.format(kernel=kernel, host=host, **vars(PROBLEMS[name])), mistakes)


TILES = """def product(a, b, c, m, k, n):
    row = tl.program_id(0) * 64 + tl.arange(0, 64)[:, None]
    col = tl.program_id(1) * 64 + tl.arange(0, 64)[None, :]
    total = tl.zeros((64, 64), tl.float32)
    for t in range(tl.cdiv(k, 32)):
        i = t * 32 + tl.arange(0, 32)
        left = tl.load(a + row * k + i[None, :], {left_mask}, 0.0)
        right = tl.load(b + i[:, None] * n + col, {right_mask}, 0.0)
        total += tl.dot(left, right, input_precision="ieee")
    tl.store(c + row * n + col, total{store_mask})"""
LAUNCH_TILES = """(m, k), n = x.shape, z.shape[1]
y = x.new_empty(m, n)
product[(triton.cdiv(m, 64), triton.cdiv(n, 64))](x, z, y, m, k, n)"""

SOLUTIONS = dict(
    [
        solution(
            "swish",
            """def swish(x, y, n):
    i = tl.program_id(0).to(tl.int64) * 1024 + tl.arange(0, 1024)
    v = tl.load(x + i, i < n)
    tl.store(y + i, v * tl.sigmoid(v), i < n)""",
            """y, blocks = torch.empty_like(x), triton.cdiv(x.numel(), 1024)
swish[(blocks,)](x, y, x.numel())""",
            capped_grid=("[(blocks,)]", "[(min(blocks, 4096),)]"),
            grid_capped_beyond_reach=("[(blocks,)]", "[(min(blocks, 1 << 20),)]"),
        ),
        solution(
            "axpy",
            """def axpy(x, z, y, n):
    for first in range(tl.program_id(0) * 1024, n, tl.num_programs(0) * 1024):
        i = first + tl.arange(0, 1024)
        tl.store(y + i, 2 * tl.load(x + i, i < n) + tl.load(z + i, i < n), i < n)""",
            """y = torch.empty_like(x)
axpy[(1056,)](x, z, y, x.numel())""",
            dropped_loop=("n, tl.num_programs(0) * 1024)", "n, n)"),
            dropped_tail=("1024, n, tl", "1024, tl.maximum(n - 1023, 1), tl"),
            wrong_stride=("num_programs(0) * 1024", "num_programs(0) * 2048"),
        ),
        solution(
            "softmax",
            """def softmax(x, y, cols):
    row = tl.program_id(0) * cols
    most, total = -1e30, 0.0
    for first in range(0, cols, 2048):
        i = first + tl.arange(0, 2048)
        v = tl.load(x + row + i, i < cols, float("-inf"))
        larger = tl.maximum(most, tl.max(v))
        total = total * tl.exp(most - larger) + tl.sum(tl.exp(v - larger))
        most = larger
    for start in range(0, cols, 2048):
        i = start + tl.arange(0, 2048)
        tl.store(y + row + i, tl.exp(tl.load(x + row + i, i < cols) - most) / total, i < cols)""",
            """y, (rows, cols) = torch.empty_like(x), x.shape
softmax[(rows,)](x, y, cols)""",
            missing_rescale=("total * tl.exp(most - larger)", "total"),
            dropped_loop=("first in range(0, cols", "first in range(0, 1"),
            dropped_store_loop=("start in range(0, cols", "start in range(0, 1"),
            capped_grid=("[(rows,)]", "[(min(rows, 2048),)]"),
        ),
        solution(
            "rms_norm",
            """def rms(x, w, y, cols, BLOCK: tl.constexpr):
    i = tl.arange(0, BLOCK)
    at = tl.program_id(0) * cols + i
    v = tl.load(x + at, i < cols, 0.0)
    scale = tl.rsqrt(tl.sum(v * v) / cols + 1e-6)
    tl.store(y + at, v * scale * tl.load(w + i, i < cols), i < cols)""",
            """y, (rows, cols) = torch.empty_like(x), x.shape
rms[(rows,)](x, self.weight, y, cols, triton.next_power_of_2(cols))""",
            one_tile=("triton.next_power_of_2(cols)", "1024"),
            missing_epsilon=(" + 1e-6", ""),
            wrong_stride=("program_id(0) * cols", "program_id(0) * tl.minimum(cols, 2048)"),
            capped_grid=("[(rows,)]", "[(min(rows, 4096),)]"),
        ),
        solution(
            "product",
            TILES.format(left_mask="i[None, :] < k", right_mask="i[:, None] < k", store_mask=""),
            LAUNCH_TILES,
            dropped_tail=("range(tl.cdiv(k, 32))", "range(k // 32)"),
            wrong_stride=("a + row * k", "a + row * tl.minimum(k, n)"),
            capped_grid=("triton.cdiv(n, 64)", "min(triton.cdiv(n, 64), 32)"),
        ),
        solution(
            "square_product",
            TILES.format(
                left_mask="(row < m) & (i[None, :] < k)",
                right_mask="(i[:, None] < k) & (col < n)",
                store_mask=", (row < m) & (col < n)",
            ),
            LAUNCH_TILES,
            dropped_loop=("range(tl.cdiv(k, 32))", "range(tl.minimum(tl.cdiv(k, 32), 32))"),
            capped_grid=("triton.cdiv(m, 64)", "min(triton.cdiv(m, 64), 16)"),
        ),
        solution(
            "middle_sum",
            """def sums(x, y, rows, cols):
    batch = tl.program_id(1).to(tl.int64)
    c = tl.program_id(0) * 128 + tl.arange(0, 128)
    total = tl.zeros((128,), tl.float32)
    for first in range(0, rows, 128):
        r = first + tl.arange(0, 128)[:, None]
        inside = (r < rows) & (c[None, :] < cols)
        total += tl.sum(tl.load(x + (batch * rows + r) * cols + c[None, :], inside, 0.0), 0)
    tl.store(y + batch * cols + c, total, c < cols)""",
            """batch, rows, cols = x.shape
y = x.new_empty(batch, cols)
sums[(triton.cdiv(cols, 128), batch)](x, y, rows, cols)""",
            dropped_loop=("range(0, rows, 128)", "range(0, 1, 128)"),
            overwritten_sum=("total += ", "total = "),
            dropped_tail=("triton.cdiv(cols, 128)", "max(1, cols // 128)"),
        ),
        solution(
            "transpose",
            """def flip(x, y, rows, cols):
    r = tl.program_id(0) * 32 + tl.arange(0, 32)[:, None]
    c = tl.program_id(1) * 32 + tl.arange(0, 32)[None, :]
    tl.store(y + c * rows + r, tl.load(x + r * cols + c, c < cols) + 1, c < cols)""",
            """rows, cols = x.shape
y = x.new_empty(cols, rows)
flip[(rows // 32, triton.cdiv(cols, 32))](x, y, rows, cols)""",
            dropped_tail=("triton.cdiv(cols, 32)", "max(1, cols // 32)"),
            wrong_stride=("x + r * cols", "x + r * tl.minimum(rows, cols)"),
            capped_grid=("[(rows // 32", "[(min(rows // 32, 64)"),
        ),
        solution(
            "dot",
            """def dots(x, z, parts, cols):
    total = tl.zeros((1024,), tl.float32)
    for first in range(0, cols, 1024):
        i = first + tl.arange(0, 1024)
        at = tl.program_id(0) * cols + i
        total += tl.load(x + at, i < cols, 0.0) * tl.load(z + at, i < cols, 0.0)
    tl.store(parts + tl.program_id(0), tl.sum(total))""",
            """rows, cols = x.shape
parts = x.new_zeros(rows)
dots[(rows,)](x, z, parts, cols)
y = parts.sum()""",
            dropped_loop=("range(0, cols, 1024)", "range(0, 1, 1024)"),
            capped_grid=("[(rows,)]", "[(min(rows, 1024),)]"),
        ),
        solution(
            "channel_bias",
            """def bias(x, w, y, channels, n):
    plane = tl.program_id(0)
    for first in range(0, n, 4096):
        i = first + tl.arange(0, 4096)
        v = tl.load(x + plane * n + i, i < n) + tl.load(w + plane % channels)
        tl.store(y + plane * n + i, tl.maximum(v, 0.0), i < n)""",
            """y, (batch, channels, height, width) = torch.empty_like(x), x.shape
bias[(batch * channels,)](x, self.weight, y, channels, height * width)""",
            dropped_loop=("range(0, n, 4096)", "range(0, 1, 4096)"),
            capped_grid=("[(batch * channels,)]", "[(min(batch * channels, 4096),)]"),
        ),
        solution(
            "running_sum",
            """def scan(x, y, cols):
    carry = 0.0
    for first in range(0, cols, 1024):
        i = first + tl.arange(0, 1024)
        v = tl.load(x + tl.program_id(0) * cols + i, i < cols, 0.0)
        tl.store(y + tl.program_id(0) * cols + i, carry + tl.cumsum(v, 0), i < cols)
        carry += tl.sum(v)""",
            """y, (rows, cols) = torch.empty_like(x), x.shape
scan[(rows,)](x, y, cols)""",
            dropped_carry=("carry += ", "carry = "),
            dropped_tail=("range(0, cols, 1024)", "range(0, tl.maximum(cols - 1023, 1), 1024)"),
            capped_grid=("[(rows,)]", "[(min(rows, 16384),)]"),
        ),
    ]
)
