"""The loops that map a kernel's work to threads. All of them are grid-stride loops.

A kernel defines `load(i, read)` before its loop. It computes one element, and fetches the inputs
with `read`, so the schedule decides between scalar and vector loads.

An element-wise kernel also defines `size`, and its schedule defines `store(to)`.

A reduction defines the extents `outer`, `size` and `inner`. Its schedule opens a loop over the
results, and gives each thread `slots` accumulators for `results` adjacent results:

    each(visit)          calls visit(value, i, k) for the thread's elements; k is the accumulator
    merge(a, combine)    replaces each accumulator with the total of its result
    each_result(visit)   calls visit(i, k) for the results that the thread stores
"""

import dataclasses
from dataclasses import dataclass

_THREAD = "(blockIdx.x * blockDim.x + threadIdx.x)"
_THREADS = "gridDim.x * blockDim.x"
_BLOCK = 128
_START = "const long start = result / inner * size * inner + result % inner;\n"
_READ = "auto read = [](const float* p, long i) { return p[i]; };\n"
_UNROLL = "#pragma unroll\n"
MAX_FLOAT4_READS = 16
# The first of four adjacent elements loads every input as a vector, and the others reuse it.
_LOAD4 = (
    f"auto load4 = [&](long first) {{\nvec<float, 4> inputs[{MAX_FLOAT4_READS}], values;\n"
    f"{_UNROLL}for (int k = 0; k < 4; ++k) {{\nint n = 0;\n"
    "values[k] = load(first + k, [&](const float* p, long i) {\n"
    "if (k == 0) inputs[n] = load_vec<4>(p + i);\nreturn inputs[n++][k];\n});\n"
    "}\nreturn values;\n};\n"
)

# The host device runs a launch's threads one after another, so idle ones cost time there.
LAUNCHES = {
    "host": f"grid: sm_count * 4, block: {_BLOCK}",
    "cuda": f"grid: sm_count * 16, block: {_BLOCK}",
}
EACH_RESULT = "each_result([&](long i, int j) {\n"
EACH_ELEMENT = "each([&](float value, long i, int j) {\n"


@dataclass(frozen=True)
class Schedule:
    method: str
    """A `run` is for element-wise kernels, and the other methods are for reductions.

    run     A thread computes `count` adjacent elements at a time.
    vector  A thread computes one result, with `count` accumulators along the reduced axis.
    tile    A thread computes `count` results that are adjacent in memory.
    warp    The `count` threads of a warp compute one result.
    block   The `count` threads of a block compute one result.
    """
    count: int
    float4: bool = False
    """Whether a thread loads four elements at once where they are adjacent. A tile is then 4."""
    one_pass: bool = False
    """Whether a variance or a softmax gets all its statistics from one pass over the input."""
    guarded: bool = True
    """A loop without its guard for the last, partial run or tile is a planted bug."""

    @property
    def name(self) -> str:
        return f"{self.method}{self.count}" + "_float4" * self.float4 + "_one_pass" * self.one_pass

    @property
    def cooperative(self) -> bool:
        return self.method in ("warp", "block")

    def loop(self) -> str:
        """Returns the source that defines the functions of this module's docstring."""
        readers = _READ + _LOAD4 * self.float4
        if self.method == "run":
            return f"{readers}auto store = [&](float* to) {{\n{_run_loop(self)}}};\n"
        if self.cooperative:
            return readers + _cooperative_loop(self)
        return readers + (_tile_loop if self.method == "tile" else _vector_loop)(self)


def _run_loop(schedule: Schedule) -> str:
    count = schedule.count
    if count == 1:
        return f"for (long i = {_THREAD}; i < size; i += {_THREADS}) to[i] = load(i, read);\n"
    runs = f"for (long t = {_THREAD} * {count}L; t < size; t += {_THREADS} * {count}L)\n"
    end = f"min(t + {count}, size)" if schedule.guarded else f"t + {count}"
    scalar = f"for (long i = t; i < {end}; ++i) to[i] = load(i, read);\n"
    if not schedule.float4:
        return runs + scalar
    return (
        f"{runs}if ({f't + {count} <= size' if schedule.guarded else 'true'}) {{\n"
        f"{_UNROLL}for (int k = 0; k < {count}; k += 4) store_vec(to + t + k, load4(t + k));\n"
        f"}} else {scalar}"
    )


def _slots(index: str, guard: str = "") -> str:
    """Returns a loop that visits one element per accumulator. g++ makes it one vector operation."""
    return (
        f"{_UNROLL}for (int k = 0; k < slots; ++k) {guard and f'if ({guard}) '}"
        f"{{ const long i = {index}; visit(load(i, read), i, k); }}\n"
    )


def _four(first: str, slot: str) -> str:
    """Returns a block that visits four adjacent elements after one vector load per input."""
    return (
        f"{{\nconst long first = {first};\nconst auto values = load4(first);\n"
        f"{_UNROLL}for (int k = 0; k < 4; ++k) visit(values[k], first + k, {slot});\n}}\n"
    )


def _vector_loop(schedule: Schedule) -> str:
    count, index = schedule.count, "start + (c + k) * inner"
    if count == 1:
        each = (
            "for (long c = 0; c < size; ++c) "
            "{ const long i = start + c * inner; visit(load(i, read), i, 0); }\n"
        )
    elif schedule.guarded:
        each = (
            f"long c = 0;\nfor (; c + slots <= size; c += slots)\n{_slots(index)}"
            f"if (const int rest = size - c)\n{_slots(index, guard='k < rest')}"
        )
    else:
        each = f"for (long c = 0; c < size; c += slots)\n{_slots(index)}"
    halves = (count >> shift for shift in range(1, count.bit_length()))
    tree = "".join(
        f"for (int k = 0; k < {half}; ++k) a[k] = combine(a[k], a[k + {half}]);\n"
        for half in halves
    )
    if tree:
        tree = f"\n{tree}const auto total = a[0];\nfor (int k = 0; k < slots; ++k) a[k] = total;\n"
    return (
        f"for (long result = {_THREAD}; result < outer * inner; result += {_THREADS}) {{\n"
        f"constexpr int slots = {count}, results = 1;\n{_START}"
        f"auto each = [&](auto visit) {{\n{each}}};\n"
        f"auto merge = [](auto& a, auto combine) {{{tree}}};\n"
        "auto each_result = [&](auto visit) { visit(result, 0); };\n"
    )


def _tile_loop(schedule: Schedule) -> str:
    count, index = schedule.count, "start + c * inner + k"
    rows = "for (long c = 0; c < size; ++c)\n"
    whole = f"if (rest == slots) {rows}{_slots(index)}"
    if schedule.float4:
        whole = f"if (inner % 4 == 0) {rows}{_four('start + c * inner', 'k')}"
    return (
        f"const unsigned tiles = ceil_div(inner, {count}L);\n"
        f"for (unsigned t = {_THREAD}; t < outer * tiles; t += {_THREADS}) {{\n"
        f"constexpr int slots = {count}, results = {count};\n"
        f"const long column = t % tiles * {count}L, start = t / tiles * size * inner + column;\n"
        f"const int rest = {f'min(inner - column, {count}L)' if schedule.guarded else count};\n"
        "auto each = [&](auto visit) {\n"
        f"{whole}else {rows}{_slots(index, guard='k < rest')}"
        "};\nauto merge = [](auto& a, auto combine) {};\n"
        f"auto each_result = [&](auto visit) {{\n{_UNROLL}"
        "for (int k = 0; k < slots; ++k) if (k < rest) visit(t / tiles * inner + column + k, k);\n"
        "};\n"
    )


def _cooperative_loop(schedule: Schedule) -> str:
    count = schedule.count
    reduce = "warp_reduce" if schedule.method == "warp" else f"block_reduce<{count}>"
    each = (
        f"for (long c = lane; c < size; c += {count}) "
        "{ const long i = start + c * inner; visit(load(i, read), i, 0); }\n"
    )
    if schedule.float4:
        each = (
            "if (inner == 1 && size % 4 == 0)\n"
            f"for (long c = lane * 4; c < size; c += {4 * count}) {_four('start + c', '0')}"
            f"else {each}"
        )
    return (
        f"for (long result = {_THREAD} / {count}; result < outer * inner; "
        f"result += {_THREADS} / {count}) {{\n"
        f"constexpr int slots = 1, results = 1;\nconst int lane = threadIdx.x % {count};\n{_START}"
        f"auto each = [&](auto visit) {{\n{each}}};\n"
        f"auto merge = [](auto& a, auto combine) {{ a[0] = {reduce}(a[0], combine); }};\n"
        "auto each_result = [&](auto visit) { if (lane == 0) visit(result, 0); };\n"
    )


ONE_ELEMENT = Schedule("run", 1)
ONE_ACCUMULATOR = Schedule("vector", 1)


def _by_kind(
    elementwise: tuple[Schedule, ...], reduction: tuple[Schedule, ...]
) -> dict[str, tuple[Schedule, ...]]:
    one_pass = (dataclasses.replace(one, one_pass=True) for one in reduction)
    return {
        "elementwise": elementwise,
        "reduction": reduction,
        "two_pass_reduction": (*reduction, *one_pass),
    }


# The host device emulates shuffles with fibers, so judging `warp` there would take seconds.
SCHEDULES = {
    "host": _by_kind(
        (ONE_ELEMENT, *(Schedule("run", count) for count in (4, 16, 256))),
        (ONE_ACCUMULATOR, Schedule("vector", 16), Schedule("tile", 16), Schedule("tile", 64)),
    ),
    "cuda": _by_kind(
        (ONE_ELEMENT, Schedule("run", 16), *(Schedule("run", n, float4=True) for n in (4, 8))),
        (
            ONE_ACCUMULATOR,
            Schedule("tile", 4, float4=True),
            Schedule("warp", 32, float4=True),
            Schedule("block", _BLOCK, float4=True),
        ),
    ),
}
"""The keys are the device and a task's kind. The first schedule has no partial run or tile."""
