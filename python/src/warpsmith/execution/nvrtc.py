"""Compiles a candidate with NVRTC. Importing this module loads neither CUDA nor PyTorch."""

from __future__ import annotations

import importlib.util
import os
import pathlib
import re
from collections.abc import Sequence
from typing import Any

from warpsmith.installation import TEXTS


def _checked(answer: tuple[Any, ...]) -> Any:
    """What a call of the driver or of NVRTC gives, without its status."""
    status, *rest = answer
    if status.value:
        raise RuntimeError(f"CUDA says {status.name}")
    return rest[0] if len(rest) == 1 else rest


def cuda_headers() -> pathlib.Path:
    """The folder of CUDA's headers, found as the programs find it."""
    wheels = importlib.util.find_spec("nvidia")
    places = [
        os.environ.get("WARPSMITH_CUDA_ROOT"),
        os.environ.get("CUDA_HOME"),
        "/usr/local/cuda",
        *(f"{folder}/cu13" for folder in (wheels and wheels.submodule_search_locations) or []),
    ]
    for place in places:
        if place and (pathlib.Path(place) / "include" / "crt" / "host_config.h").exists():
            return pathlib.Path(place) / "include"
    raise FileNotFoundError(
        "no CUDA headers: name a toolkit by CUDA_HOME, "
        "or install nvidia-cuda-crt and nvidia-cuda-cccl"
    )


def compile_kernels(
    candidate: str, kernels: list[str], architecture: str, flags: Sequence[str] = ()
) -> tuple[bytes, list[bytes]]:
    """The machine code, and each kernel's name in it."""
    from cuda.bindings import nvrtc

    headers = {f"warpsmith/{path.name}": path.read_bytes() for path in TEXTS.glob("*.cuh")}
    standard = re.findall(
        r'WARPSMITH_HEADER\("(.+)"\)', (TEXTS / "standard_headers.inc").read_text()
    )
    headers |= dict.fromkeys(standard, b"\n")
    text = (
        '#include "warpsmith/nvrtc_prelude.cuh"\n#include "warpsmith/prelude.cuh"\n'
        '#line 1 "candidate.cu"\n' + candidate
    ).encode()
    program = _checked(
        nvrtc.nvrtcCreateProgram(
            text,
            b"candidate.cu",
            len(headers),
            list(headers.values()),
            [name.encode() for name in headers],
        )
    )
    for kernel in kernels:
        _checked(nvrtc.nvrtcAddNameExpression(program, kernel.encode()))
    include = cuda_headers()
    options = [
        f"--gpu-architecture={architecture}",
        "--std=c++20",
        "--device-int128",
        "--device-as-default-execution-space",
        f"--include-path={include}",
        f"--include-path={include}/cccl",
        *flags,
    ]
    [status] = nvrtc.nvrtcCompileProgram(
        program, len(options), [option.encode() for option in options]
    )
    if status.value:
        log = b" " * _checked(nvrtc.nvrtcGetProgramLogSize(program))
        _checked(nvrtc.nvrtcGetProgramLog(program, log))
        raise RuntimeError(
            f"the kernel does not compile for {architecture}:\n{log.decode(errors='replace')}"
        )
    code = b" " * _checked(nvrtc.nvrtcGetCUBINSize(program))
    _checked(nvrtc.nvrtcGetCUBIN(program, code))
    names = [_checked(nvrtc.nvrtcGetLoweredName(program, kernel.encode())) for kernel in kernels]
    _checked(nvrtc.nvrtcDestroyProgram(program))
    return code, names
