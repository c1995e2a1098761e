"""Compiles one of Inductor's Triton kernels for sm_90a. The caller provides the mock GPU."""

import functools
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from result_cache import ResultCache
from torch._inductor.codecache import PyCodeCache
from torch._inductor.runtime.triton_heuristics import GridExpr

_DTYPES = {
    "bf16": "bfloat16",
    "fp16": "float16",
    "fp32": "float32",
    "fp64": "float64",
    "fp8e4nv": "float8_e4m3fn",
    "fp8e5": "float8_e5m2",
    "i1": "bool",
    "u1": "bool",
}
_SCRATCH_BUFFERS = [{"dtype": "uint8"}] * 2  # Triton appends these to every kernel's parameters.


def _compile(kernel: Mapping[str, Any], index: int) -> dict[str, Any] | None:
    tuner = getattr(PyCodeCache.load(kernel["source"]), kernel["symbol"])
    if index == len(tuner.configs):
        return None
    config, sizes = tuner.configs[index], kernel["sizes"]
    compiled = tuner._precompile_config(config).kernel
    arguments: list[dict[str, Any]] = [
        {"dtype": _DTYPES.get(kind[1:], kind[1:])}
        if kind.startswith("*")
        else {"bytes": list(sizes[name].to_bytes(int(kind[1:]) // 8, "little"))}
        for name, kind in tuner.triton_meta["signature"].items()
        if kind != "constexpr"
    ]
    call = {
        "symbol": compiled.metadata.name,
        "grid": GridExpr.from_meta(tuner.inductor_meta, config).eval_slow(sizes),
        "block": [32 * compiled.metadata.num_warps, 1, 1],
        "arguments": arguments + _SCRATCH_BUFFERS,
    }
    return {"cubin": compiled.asm["cubin"].hex(), "call": call}


def configurations(
    cache: ResultCache, kernel: Mapping[str, Any]
) -> Iterator[tuple[bytes, dict[str, Any]]]:
    """Yields the cubin and the call of each configuration that Inductor's autotuner would time.

    `kernel` has the `source`, the `symbol` and the `sizes` among its arguments.
    """
    index = 0
    while found := cache.get(
        functools.partial(_compile, kernel, index), kernel, index, Path(__file__)
    ):
        yield bytes.fromhex(found["cubin"]), found["call"]
        index += 1
