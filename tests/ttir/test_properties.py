"""Compares the executor with Triton's interpreter and with PyTorch, on seeded random kernels."""

import pickle
import random
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest
import random_kernels
import torch
from executor import SEEDS, assert_same, launch
from solution_source import HEADER, define

KERNELS = range(6 * len(SEEDS))


@pytest.fixture(scope="module")
def interpreted():
    launches = pickle.dumps([random_kernels.generate(seed) for seed in KERNELS])
    command = [sys.executable, Path(__file__).with_name("interpret.py")]
    result = subprocess.run(command, input=launches, stdout=subprocess.PIPE, check=True)
    return pickle.loads(result.stdout)


@pytest.mark.parametrize("seed", KERNELS)
def test_float32_kernels_agree_with_the_interpreter(seed, interpreted):
    source, grid, arguments = random_kernels.generate(seed)
    tensors = [torch.from_numpy(a) if isinstance(a, np.ndarray) else a for a in arguments]
    kernel = define(source).kernel
    launch(kernel, grid, *tensors, threads=1 + seed % 3, reverse=seed % 2, preempt=seed % 4 == 0)
    _, floats, integers, total = interpreted[seed][:4]
    for step in range(random_kernels.STEPS):
        note = f"step {step + 1} of {source}"
        np.testing.assert_array_equal(arguments[2][step], integers[step], note)
        np.testing.assert_allclose(arguments[1][step], floats[step], 1e-4, 1e-4, err_msg=note)
    np.testing.assert_allclose(arguments[3], total, 1e-4, 1e-2)


# PyTorch rounds each of these once, so the results must be equal to the last bit.
EXACT = {
    "{a} + {b}": lambda a, b: a + b,
    "{a} - {b}": lambda a, b: a - b,
    "{a} * {b}": lambda a, b: a * b,
    "{a} / {b}": lambda a, b: a / b,
    "({a} + {b}) * {a} - {b}": lambda a, b: (a + b) * a - b,
    "tl.abs({a}) - {b}": lambda a, b: a.abs() - b,
    "tl.maximum({a}, {b})": lambda a, b: torch.where((a > b) | b.isnan(), a, b),
    "tl.minimum({a}, {b}, propagate_nan=tl.PropagateNan.ALL)": torch.minimum,
    "tl.where({a} < {b}, {a}, {b} * {b})": lambda a, b: torch.where(a < b, a, b * b),
    "tl.where({a} != {b}, {b}, {a} + {a})": lambda a, b: torch.where(a != b, b, a + a),
    "{a}.to(tl.float32) * {b} + 0.1": lambda a, b: a.float() * b.float() + 0.1,
    "{a}.to(tl.bfloat16).to(tl.float16)": lambda a, b: a.bfloat16().half(),
}


@pytest.mark.parametrize("dtype", [torch.float16, torch.bfloat16])
@pytest.mark.parametrize("seed", range(3 * len(SEEDS)))
def test_16_bit_kernels_agree_with_pytorch(seed, dtype):
    choose, size = random.Random(seed), 4096
    torch.manual_seed(seed)
    # Half of the inputs are ordinary numbers. The others have random bits, which include NaN,
    # infinities and subnormal numbers.
    bits = torch.randint(-(2**15), 2**15, (2, size // 2), dtype=torch.int16)
    x = torch.cat([torch.randn(2, size // 2).to(dtype), bits.view(dtype)], 1)
    values = list(x)
    lines = ["i = tl.program_id(0) * 256 + tl.arange(0, 256)"]
    lines += [f"v{k} = tl.load(X + {k * size} + i)" for k in range(2)]
    for step, expression in enumerate(choose.sample(list(EXACT), len(EXACT))):
        a, b = choose.sample(range(len(values)), 2)
        text = expression.format(a=f"v{a}", b=f"v{b}")
        lines += [f"v{len(values)} = ({text}).to(v0.dtype)"]
        lines += [f"tl.store(Y + {step * size} + i, v{len(values)})"]
        values.append(EXACT[expression](values[a], values[b]).to(dtype))
    source = HEADER + "@triton.jit\ndef kernel(X, Y):\n" + "".join(f"    {x}\n" for x in lines)
    y = torch.empty(len(EXACT), size, dtype=dtype)
    launch(define(source).kernel, (size // 256,), x, y)
    assert_same(y, torch.stack(values[2:]), source)
