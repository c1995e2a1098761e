"""Tests the operations and the checks that the random kernels do not reach."""

import pytest
import torch
import triton
import triton.language as tl
from executor import SEEDS, ExecutorError, assert_same, launch, screen_for_gpu
from solution_source import HEADER, define
from triton.tools.tensor_descriptor import TensorDescriptor

NARROW = [torch.float16, torch.bfloat16, torch.float8_e4m3fn, torch.float8_e5m2]


@triton.jit
def convert(X, Y, n, ROUNDING: tl.constexpr = None):
    i = tl.program_id(0) * 1024 + tl.arange(0, 1024)
    x = tl.load(X + i, mask=i < n)
    tl.store(Y + i, x.to(Y.dtype.element_ty, fp_downcast_rounding=ROUNDING), mask=i < n)


def converted(x, dtype, **options):
    y = torch.empty(len(x), dtype=dtype)
    launch(convert, (triton.cdiv(len(x), 1024),), x, y, len(x), **options)
    return y


def every_value(dtype):
    integer = torch.int16 if dtype.itemsize == 2 else torch.int8
    return torch.arange(256**dtype.itemsize).to(integer).view(dtype)


@pytest.mark.parametrize("dtype", NARROW)
def test_conversions_of_every_value_and_every_tie(dtype):
    every = every_value(dtype)
    assert_same(converted(every, torch.float32), every)
    assert_same(converted(every, dtype), every)
    finite = every.float()[every.float().isfinite()].sort().values
    ties = finite[:-1] / 2 + finite[1:] / 2
    beyond = torch.tensor([3.4e38, -3.4e38, torch.inf, torch.nan, 1e-45])
    x = torch.cat([ties, ties.nextafter(ties * 2), ties.nextafter(ties * 0), beyond])
    # A GPU saturates in conversions to fp8, and PyTorch does not.
    largest = torch.finfo(dtype).max if dtype.itemsize == 1 else torch.inf
    assert_same(converted(x, dtype), x.clamp(-largest, largest).to(dtype))
    if dtype.itemsize == 2:
        assert torch.equal(converted(every, dtype).view(torch.int16), every.view(torch.int16))
        nearer_to_zero = torch.where(ties > 0, finite[:-1], finite[1:])
        assert_same(converted(ties, dtype, ROUNDING="rtz"), nearer_to_zero)


def test_conversions_to_integers_saturate_as_on_a_gpu():
    x = torch.tensor([-1.9, 2.9, 1e20, -1e20, torch.nan])
    assert converted(x, torch.int32).tolist() == [-1, 2, 2**31 - 1, -(2**31), 0]
    assert converted(x, torch.bool).tolist() == [True] * 5
    assert converted(torch.tensor([True, False]), torch.float64).tolist() == [1, 0]


@triton.jit
def matmul(A, B, C, m, n, k, PRECISION: tl.constexpr = None):
    top, left = tl.program_id(0) * 32, tl.program_id(1) * 16
    a = tl.make_block_ptr(A, (m, k), (k, 1), (top, 0), (32, 32), (1, 0))
    b = tl.make_block_ptr(B, (k, n), (n, 1), (0, left), (32, 16), (1, 0))
    total = tl.zeros((32, 16), C.dtype.element_ty)
    for _ in tl.range(0, k, 32, num_stages=2, loop_unroll_factor=2, disable_licm=True):
        x = tl.load(a, boundary_check=(0, 1), padding_option="zero")
        y = tl.load(b, boundary_check=(0, 1), padding_option="zero")
        total = tl.dot(x, y, total, input_precision=PRECISION, out_dtype=total.dtype)
        a, b = tl.advance(a, (0, 32)), tl.advance(b, (32, 0))
    c = tl.make_block_ptr(C, (m, n), (n, 1), (top, left), (32, 16), (1, 0))
    tl.store(c, total, boundary_check=(0, 1))


def product(a, b, dtype=torch.float32, **options):
    c = torch.empty(len(a), b.shape[1], dtype=dtype)
    launch(
        matmul,
        (triton.cdiv(len(a), 32), triton.cdiv(b.shape[1], 16)),
        a,
        b,
        c,
        *c.shape,
        len(b),
        **options,
    )
    return c


@pytest.mark.parametrize("dtype", [torch.float16, torch.bfloat16, torch.float64])
@pytest.mark.parametrize("seed", SEEDS)
def test_matrix_products_through_block_pointers(seed, dtype):
    torch.manual_seed(seed)
    m, n, k = torch.randint(2, 100, (3,)).tolist()
    a, b = torch.randn(m, k).to(dtype), torch.randn(k, n).to(dtype)
    c = product(a, b, torch.promote_types(dtype, torch.float32))
    torch.testing.assert_close(c.double(), a.double() @ b.double(), rtol=1e-5, atol=2e-5)


def test_float32_products_default_to_tf32():
    torch.manual_seed(0)
    a, b = torch.randn(40, 70), torch.randn(70, 20)
    chopped = [(x.view(torch.int32) & ~0x1FFF).view(torch.float32) for x in (a, b)]
    torch.testing.assert_close(product(a, b), chopped[0] @ chopped[1])
    for precision in ("ieee", "tf32x3"):
        torch.testing.assert_close(product(a, b, PRECISION=precision), a @ b)
    assert screen_for_gpu(matmul, a, b, a, 40, 20, 70) == ""


@triton.jit
def batched_dot(A, B, C):
    i = tl.reshape(tl.arange(0, 2048), (2, 32, 32))
    tl.store(C + i, tl.dot(tl.load(A + i), tl.load(B + i)))


@pytest.mark.parametrize("dtype", [torch.int8, torch.float8_e4m3fn, torch.float8_e5m2])
def test_batched_8_bit_products(dtype):
    torch.manual_seed(0)
    a, b = torch.randint(-100, 100, (2, 2, 32, 32)).to(dtype)
    c = torch.empty(2, 32, 32)
    launch(batched_dot, (1,), a, b, c)
    assert_same(c, a.double() @ b.double())


@triton.jit
def add_through_descriptors(source, Y, rows, columns):
    target = tl.make_tensor_descriptor(Y, [rows, columns], [columns, 1], [8, 16])
    place = [tl.program_id(0) * 8, tl.program_id(1) * 16]
    target.store(place, source.load(place) + target.load(place))
    target.atomic_add(place, source.load(place))


def test_host_and_device_tensor_descriptors():
    x, y = torch.arange(240.0).reshape(12, 20), torch.ones(12, 20)
    arguments = TensorDescriptor.from_tensor(x, [8, 16]), y, 12, 20
    launch(add_through_descriptors, (2, 2), *arguments)
    assert_same(y, 2 * x + 1)
    assert screen_for_gpu(add_through_descriptors, *arguments) == ""


@triton.jit
def leaky(x):
    if x > 0:
        y = tl.sqrt(x)
    else:
        y = x / 4
    return y


@triton.jit(noinline=True)
def store_mapped(X, Y):
    i = tl.cat(tl.arange(0, 4), tl.arange(4, 8), can_reorder=True)
    tl.store(Y + i, tl.map_elementwise(leaky, tl.load(X + i)))


@triton.jit
def call_twice(X, Y):
    store_mapped(X, Y)
    store_mapped(Y, Y + 8)


def test_a_branch_per_element_in_a_function_that_triton_does_not_inline():
    x, y = torch.tensor([16.0, -16, 81, 0, 1, -32, 256, -64]), torch.empty(16)
    launch(call_twice, (1,), x, y)
    assert y.tolist() == [4, -4, 9, 0, 1, -8, 16, -16, 2, -1, 3, 0, 1, -2, 4, -4]


@triton.jit
def through_e4b15(X):
    i = tl.arange(0, 128)
    tl.store(X + i, tl.load(X + i).to(tl.float8e4b15).to(tl.float16))


def test_the_screen_accepts_tritons_own_inline_assembly():
    assert screen_for_gpu(through_e4b15, torch.zeros(128, dtype=torch.float16)) == ""


SAME_NAMES = """abs acos asin asinh atan atanh ceil cos cosh erf erfc erfinv exp exp2 expm1 floor
    isinf isnan lgamma log log10 log1p log2 rsqrt signbit sin sinh sqrt tan tanh trunc"""
LIBDEVICE = {f"{name}(x)": getattr(torch, name) for name in SAME_NAMES.split()} | {
    "acosh(x + 2)": lambda x: (x + 2).acosh(),
    "atan2(x, x * x)": lambda x: x.atan2(x * x),
    "cospi(x * 4)": lambda x: (x * 4 * torch.pi).cos(),
    "erfcinv(x + 1)": lambda x: (-x).erfinv(),
    "fast_dividef(x, x + 2)": lambda x: x / (x + 2),
    "fast_expf(x)": torch.exp,
    "finitef(x)": torch.isfinite,
    "float2int_rn(x * 4)": lambda x: (x * 4).round(),
    "llrint(x * 4)": lambda x: (x * 4).round(),
    "normcdf(x)": torch.special.ndtr,
    "normcdfinv(x)": torch.special.ndtri,
    "popc((x * x * 3).to(tl.int32))": lambda x: (x * x * 3).floor().clamp(max=1) + (x.abs() == 1),
    "pow(x + 2, x)": lambda x: (x + 2) ** x,
    "pow(x, 3)": lambda x: x**3,
    "sinpi(x * 4)": lambda x: (x * 4 * torch.pi).sin(),
    "tanh(x.to(tl.float64))": torch.tanh,
}


def test_libdevice_functions():
    source = (
        HEADER + "from triton.language.extra import libdevice\n@triton.jit\ndef kernel(X, Y):\n"
    )
    source += "    i = tl.arange(0, 64)\n    x = tl.load(X + i)\n"
    for row, call in enumerate(LIBDEVICE):
        source += f"    tl.store(Y + {row * 64} + i, libdevice.{call})\n"
    x, y = torch.arange(-31, 33) / 32, torch.empty(len(LIBDEVICE), 64)
    launch(define(source).kernel, (1,), x, y)
    actual = dict(zip(LIBDEVICE, y, strict=True))
    expected = {call: function(x.double()).float() for call, function in LIBDEVICE.items()}
    torch.testing.assert_close(actual, expected, rtol=1e-6, atol=1e-7, equal_nan=True)


@triton.jit
def atomics(X, Y, Halves, Bits):
    i = tl.program_id(0) * 16 + tl.arange(0, 16)
    x = tl.load(X + i)
    tl.atomic_max(Y + i % 2, x)
    tl.atomic_min(Y + 2 + i % 2, x, mask=i < 40)
    tl.atomic_add(Halves + i * 0, 0.5)
    tl.atomic_or(Bits + i * 0, 1 << i % 7)
    tl.atomic_xor(Bits + 1, tl.program_id(0) + 1)
    tl.atomic_add(Bits + 3, tl.atomic_xchg(Bits + 2, 5))


@pytest.mark.parametrize("dtype", [torch.float16, torch.bfloat16])
def test_atomics(dtype):
    x, y = torch.randn(64, generator=torch.Generator().manual_seed(0)), torch.zeros(4)
    halves, bits = torch.zeros(1, dtype=dtype), torch.zeros(4, dtype=torch.int32)
    launch(atomics, (4,), x, y, halves, bits, threads=2)
    assert_same(y, torch.cat([x.view(-1, 2).amax(0), x[:40].view(-1, 2).amin(0)]))
    assert (halves.item(), bits.tolist()) == (32, [127, 4, 5, 15])


@triton.jit
def count_programs(Lock, Count, LOCKED: tl.constexpr):
    if LOCKED:
        while tl.atomic_cas(Lock, 0, 1) == 1:
            pass
    tl.store(Count, tl.load(Count) + 1)
    if LOCKED:
        tl.atomic_xchg(Lock, 0)


@pytest.mark.parametrize(("locked", "threads", "expected"), [(True, 3, 500), (False, 1, 1)])
def test_preemption_shows_a_lost_update(locked, threads, expected):
    lock, count = torch.zeros(1, dtype=torch.int32), torch.zeros(1, dtype=torch.int32)
    launch(count_programs, (500,), lock, count, LOCKED=locked, preempt=True, threads=threads)
    assert count.item() == expected


@triton.jit
def grid_barrier(Arrived, Seen):
    tl.atomic_add(Arrived, 1)
    while tl.load(Arrived, volatile=True) < tl.num_programs(0):
        pass
    tl.store(Seen + tl.program_id(0), tl.load(Arrived))


def test_programs_can_wait_for_each_other():
    arrived, seen = torch.zeros(1, dtype=torch.int32), torch.zeros(132, dtype=torch.int32)
    launch(grid_barrier, (132,), arrived, seen, reverse=True, preempt=True)
    assert seen.tolist() == [132] * 132


FAULTY = """
@triton.jit
def read(X, i):
    return tl.load(X + i)

@triton.jit
def kernel(X, n, CASE: tl.constexpr):
    i = tl.program_id(0) * 8 + tl.arange(0, 8)
    if CASE == "helper":
        tl.store(X, tl.sum(read(X, i)))
    if CASE == "block":
        tl.store(tl.make_block_ptr(X, (n,), (1,), (tl.program_id(0) * 8,), (8,), (0,)), 0.0)
    if CASE == "before":
        tl.atomic_add(X + i - 1, 1.0, mask=i < n)
    if CASE == "assertion":
        tl.device_assert(i < n, "beyond n")
    if CASE == "clock":
        tl.store(X, tl.extra.cuda.globaltimer())
    if CASE == "lacking":
        tl.store(X, tl.extra.libdevice.erfcx(tl.load(X)))
"""


@pytest.mark.parametrize(
    ("case", "error"),
    [
        ("helper", "line 6: access buffer 0 offset 40"),
        ("block", "line 14: access buffer 0 offset 40"),
        ("before", "line 16: access buffer 0 offset -4"),
        ("assertion", "line 18: assertion beyond n"),
        ("clock", r"uses `%globaltimer` \(line 20\)"),
        ("lacking", r"unsupported on the host device: .*erfcxf` \(line 22\)"),
    ],
)
def test_errors_name_the_authors_line(case, error):
    with pytest.raises(ExecutorError, match=error):
        launch(define(HEADER + FAULTY).kernel, (2,), torch.zeros(10), 10, CASE=case, debug=True)
