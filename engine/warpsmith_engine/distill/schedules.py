"""The loops that map a kernel's work to threads. All of them are grid-stride loops.

A kernel defines `load(i)` before its loop. An element-wise kernel also defines `size`, and a
reduction the extents `outer`, `size` and `inner`. A reduction's loop gives each thread, or each
warp, `results` adjacent results from `result` on. It defines `fold`, which reduces their elements.
"""

from dataclasses import dataclass

_THREAD = "(blockIdx.x * blockDim.x + threadIdx.x)"
_THREADS = "gridDim.x * blockDim.x"
_FOLD = "auto fold = [&](float initial, auto combine, auto term) {\n"
_START = "start = result / inner * size * inner + result % inner"

LAUNCH = "grid: sm_count * 16, block: 128"
EACH_RESULT = "for (long j = lane; j < results; ++j) {\nconst long i = result + j;\n"
EACH_ELEMENT = (
    "for (long c = lane; c < size; c += lanes)\nfor (long j = 0; j < results; ++j) {\n"
    "long i = start + c * inner + j;\nconst float value = load(i);\n"
)


@dataclass(frozen=True)
class Schedule:
    method: str
    """A `run` is for element-wise kernels, and the other methods are for reductions.

    run     A thread computes `count` adjacent elements at a time.
    vector  A thread computes one result, with `count` accumulators along the reduced axis.
    tile    A thread computes `count` results that are adjacent in memory.
    warp    The `count` threads of a warp compute one result.
    """
    count: int
    guarded: bool = True
    """A loop without its guard for the last, partial run or tile is a planted bug."""

    @property
    def name(self) -> str:
        return f"{self.method}{self.count}"

    def loop(self) -> str:
        """Returns the source up to the opening of the loop's body."""
        count = self.count
        if self.method == "run":
            end = f"min(t + {count}, size)" if self.guarded else f"t + {count}"
            return (
                f"for (long t = {_THREAD} * {count}L; t < size; t += {_THREADS} * {count}L)\n"
                f"for (long i = t; i < {end}; ++i) "
            )
        if self.method == "warp":
            return _warp_loop()
        return (_tile_loop if self.method == "tile" else _vector_loop)(count, self.guarded)


def _vector_loop(count: int, guarded: bool) -> str:
    whole = f"c + {count} <= size" if guarded else "c < size"
    return (
        f"for (long result = {_THREAD}; result < outer * inner; result += {_THREADS}) {{\n"
        f"const long {_START}, results = 1, lane = 0, lanes = 1;\n{_FOLD}"
        f"vec<float, {count}> a;\n"
        f"for (long k = 0; k < {count}; ++k) a[k] = initial;\n"
        f"long c = 0;\nfor (; {whole}; c += {count})\n"
        f"for (long k = 0; k < {count}; ++k) "
        "a[k] = combine(a[k], term(load(start + (c + k) * inner), 0));\n"
        f"for (long k = 1; k < {count}; ++k) a[0] = combine(a[0], a[k]);\n"
        "for (; c < size; ++c) a[0] = combine(a[0], term(load(start + c * inner), 0));\n"
        "return a;\n};\n"
    )


def _tile_loop(count: int, guarded: bool) -> str:
    results = f"min(inner - column, {count}L)" if guarded else str(count)
    return (
        f"const long tiles = ceil_div(inner, {count}L);\n"
        f"for (long t = {_THREAD}; t < outer * tiles; t += {_THREADS}) {{\n"
        f"const long column = t % tiles * {count}, result = t / tiles * inner + column;\n"
        f"const long {_START}, results = {results}, lane = 0, lanes = 1;\n{_FOLD}"
        f"vec<float, {count}> a;\n"
        f"for (long j = 0; j < {count}; ++j) a[j] = initial;\n"
        "for (long c = 0; c < size; ++c)\nfor (long j = 0; j < results; ++j) "
        "a[j] = combine(a[j], term(load(start + c * inner + j), j));\n"
        "return a;\n};\n"
    )


def _warp_loop() -> str:
    return (
        f"for (long result = {_THREAD} / 32; result < outer * inner; "
        f"result += {_THREADS} / 32) {{\n"
        f"const long {_START}, results = 1, lane = lane_id(), lanes = 32;\n{_FOLD}"
        "vec<float, 1> a;\na[0] = initial;\n"
        "for (long c = lane; c < size; c += 32) "
        "a[0] = combine(a[0], term(load(start + c * inner), 0));\n"
        "a[0] = warp_reduce(a[0], combine);\nreturn a;\n};\n"
    )


ONE_ELEMENT = Schedule("run", 1)
ONE_ACCUMULATOR = Schedule("vector", 1)

# The host device emulates shuffles with fibers, so judging `warp` there would take seconds.
SCHEDULES = {
    "host": {
        "elementwise": (ONE_ELEMENT, *(Schedule("run", count) for count in (4, 16, 256))),
        "reduction": (
            ONE_ACCUMULATOR,
            Schedule("vector", 8),
            Schedule("vector", 32),
            Schedule("tile", 32),
        ),
    },
    "cuda": {
        "elementwise": (ONE_ELEMENT, *(Schedule("run", count) for count in (2, 4, 16))),
        "reduction": (
            ONE_ACCUMULATOR,
            Schedule("vector", 8),
            Schedule("tile", 4),
            Schedule("warp", 32),
        ),
    },
}
"""The keys are the device and a task's kind. The first schedule has no partial run or tile."""
