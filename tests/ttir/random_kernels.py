"""Generates float32 kernels from a seed.

A kernel computes a chain of tiles and stores every one of them. Float tiles stay within [-2, 2],
and only integers and the inputs decide branches, so rounding differences stay small.
"""

import random

import numpy as np
from solution_source import HEADER

STEPS = 10

HELPERS = """
@triton.jit
def linear_recurrence(a1, b1, a2, b2):
    return a1 * a2, b1 * a2 + b2

@triton.jit
def welford(mean1, squares1, count1, mean2, squares2, count2):
    delta, count = mean2 - mean1, count1 + count2
    share = count2 / count
    return mean1 + delta * share, squares1 + squares2 + delta * delta * count1 * share, count

@triton.jit
def larger(a, b):
    if a > b:
        result = a
    else:
        result = b
    return result

@triton.jit
def pick(a, b, k):
    if k % 3 == 0:
        return a
    if k % 3 == 1:
        return b * 0.5
    return a - b
"""

# {a}, {b} and {c} are float tiles, {i} and {j} integer tiles, and {k} is a small integer.
FLOAT_STEPS = [
    "f = {a} + {b} * {c} - {k}",
    "f = tl.fma({a}, {b}, -{c}) / (1.5 + tl.abs({b}))",
    "f = tl.exp({a}) - tl.exp2({b}) + tl.log({c} + 3) - tl.log2({a} + 3)",
    "f = tl.sin({a}) * tl.cos({b}) + tl.erf({c}) + tl.sigmoid({a})",
    "f = tl.sqrt({a} + 3) - tl.rsqrt({b} + 3) + tl.div_rn({c}, tl.sqrt_rn({a} + 3))",
    "f = tl.maximum({a}, {b}) - tl.minimum({b}, {c})",
    "f = tl.floor(x) - tl.ceil(x * {k}) + x % 0.75",
    "f = tl.where((x > 0.25) | ({i} <= {j}) & (x != 0), {a}, {b})",
    "f = {i}.to(tl.float32) / 64 + ({j} > 0).to(tl.float32)",
    "f = {a} - tl.sum({b}, {axis}, keep_dims=True) / 8",
    "f = {a} * tl.max({b}, {axis}, keep_dims=True) + tl.min({c})",
    "f = {a} + tl.reduce({b}, {axis}, larger, keep_dims=True)",
    "f = tl.cumsum({a}, {axis}, reverse={flag}) / 4",
    "f = tl.associative_scan(({a} / 2, {b}), {axis}, linear_recurrence, reverse={flag})[1]",
    "f = {a} + tl.expand_dims(tl.reduce(({b}, zero, zero + 1), {axis}, welford)[1], {axis}) / 16",
    "f = tl.softmax({a}, {axis}, keep_dims=True)",
    "f = tl.reshape(tl.trans({a}), (M, N))",
    "f = tl.reshape(tl.permute(tl.reshape({a}, (M, 2, N // 2)), (2, 0, 1)), (M, N))",
    "f = tl.split(tl.reshape(tl.permute(tl.join({a}, {b}), (2, 0, 1)), (M, N, 2)))[{axis}]",
    "f = tl.gather({a}, {i} & ((M, N)[{axis}] - 1), {axis})",
    "f = tl.flip({a}, {axis}) + tl.sort(x, 1, descending={flag})",
    "f = tl.dot({a}, tl.dot(tl.trans(tall), tall, input_precision='ieee') / 64, {b},"
    " input_precision='ieee')",
    "f = tl.rand({k}, index) + tl.randn(pid, index) / 4",
    "f = {a} + tl.load(X + index % (rows * columns), mask={i} > 0, other={k})",
    "f = {a} + tl.load(X + row, mask=row < rows, other=0.5) * tl.load(X + pid)",
    "f = {a}\nfor t in range(pid + {k}):\n    f = pick(f, {b}, t) * 0.5",
    # If f and g started as one value, Triton's front end would not carry f through the loop.
    "f, g = {a}, -{b}\nfor t in range({k}, -pid, -2):\n    f, g = g, f * 0.5 + t / 8",
    "f = {a}\nfor t in range({k}):\n    for u in range(t, columns, 7):\n"
    "        f = f * 0.5 + {b} * tl.load(X + u)",
    "f, t = {a}, pid\nwhile t < {k}:\n    f, t = tl.sin(f + {b}), t + 1",
    "if (pid + {k}) % 3 == 0:\n    f = {a} * {b}\nelif pid < {k}:\n    f = zero + 1\n"
    "else:\n    f = {c}",
]

INTEGER_STEPS = [
    "n = {i} + {j} * {k} - pid",
    "n = {i} // (tl.abs({j}) + 1) + {j} % ({k} + 1)",
    "n = ({i} & {j}) ^ (~{i} | {k})",
    "n = ({i} << {k}) + ({j} >> ({i} & 7))",
    "n = (({i}.to(tl.uint32) >> {k}) // 7 % 1000).to(tl.int32)",
    "n = ({i}.to(tl.int8) * {j}.to(tl.int8) >> 1).to(tl.int32)",
    "n = ({i}.to(tl.uint8) // ({j}.to(tl.uint8) | 1) + ({i}.to(tl.uint8) >> 2)).to(tl.int32)",
    "n = ({i}.to(tl.uint16) < {j}.to(tl.uint16)).to(tl.int32) + tl.maximum({i}, {j})",
    "n = ({i}.to(tl.int64) * 3000000000 // 7 >> 20).to(tl.int32)",
    "n = tl.umulhi({i}.to(tl.uint32), {j}.to(tl.uint32)).to(tl.int32)",
    "n = (x * 40).to(tl.int32) + (x.to(tl.int32, bitcast=True) >> 23)",
    "n = {i} + tl.argmax(x, {axis}, keep_dims=True) - tl.argmin({j}, {axis}, keep_dims=True)",
    "n = tl.cumsum({i}, {axis}) + tl.xor_sum({j}, {axis}, keep_dims=True)",
    "n = {i} + tl.histogram(tl.ravel({j}) & (N - 1), N)[None, :]",
    "n = tl.randint({k}, index).to(tl.int32)",
]

KERNEL = """
@triton.jit
def kernel(X, Floats, Integers, Total, rows, columns, M: tl.constexpr, N: tl.constexpr):
    pid = tl.program_id(0) * tl.num_programs(1) + tl.program_id(1)
    if tl.program_id(0) * M >= rows:
        return
    row = tl.program_id(0) * M + tl.arange(0, M)[:, None]
    column = tl.program_id(1) * N + tl.arange(0, N)[None, :]
    index, inside = row * columns + column, (row < rows) & (column < columns)
    x = tl.load(X + index, mask=inside, other=0.0)
    tall = tl.load(X + (tl.arange(0, 16)[:, None] * 5 + column) % columns)
    zero = tl.zeros((M, N), tl.float32)
    f0, n0 = x, index % 97 - 40
"""


def generate(seed):
    """Returns the source, the grid and the arguments of a launch."""
    choose = random.Random(seed)
    lines = []
    for step in range(1, STEPS + 1):
        for templates in (FLOAT_STEPS, INTEGER_STEPS):
            # Consecutive seeds go through all templates, in a new order each time.
            cycle, turn = divmod(seed * STEPS + step - 1, len(templates))
            template = random.Random(cycle).sample(templates, len(templates))[turn]
            names = {name: f"f{choose.randrange(step)}" for name in "abc"}
            names |= {name: f"n{choose.randrange(step)}" for name in "ij"}
            flag, axis, k = choose.random() < 0.5, choose.randrange(2), choose.randrange(1, 7)
            lines += template.format(**names, flag=flag, axis=axis, k=k).split("\n")
        place = f"{step - 1} * rows * columns + index"
        lines += [
            f"f{step}, n{step} = tl.clamp(f, -2.0, 2.0), n % 101",
            f"tl.store(Floats + {place}, f, mask=inside)",
            f"tl.store(Integers + {place}, n, mask=inside)",
        ]
    lines.append(f"tl.atomic_add(Total + n{STEPS} % 4 + 4, f{STEPS}, mask=inside)")
    source = HEADER + HELPERS + KERNEL + "".join(f"    {line}\n" for line in lines)

    m, n = choose.choice([2, 4, 16]), choose.choice([16, 32])
    rows, columns = choose.randrange(2, 2 * m + 1), choose.randrange(9, 2 * n)
    x = np.random.default_rng(seed).uniform(-2, 2, (rows, columns)).astype(np.float32)
    floats, integers = (np.zeros((STEPS, rows, columns), t) for t in (np.float32, np.int32))
    grid = (rows // m + 1, -(-columns // n))
    return source, grid, [x, floats, integers, np.zeros(8, np.float32), rows, columns, m, n]
