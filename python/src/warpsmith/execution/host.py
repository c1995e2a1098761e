"""Compiles a candidate with g++ and the host device's shim, and runs it in this process."""

from __future__ import annotations

import contextlib
import ctypes
import functools
import hashlib
import os
import pathlib
import shutil
import struct
import subprocess
import tempfile
import uuid
from collections.abc import Callable, Sequence
from typing import Any

import torch

from warpsmith import installation
from warpsmith.execution.plan import Launch

# These are kMaxHostShared and kReservedSharedBytes of devices/host/runtime/protocol.h. A kernel
# treats any access to the margin as a fault, so no tensor may lie there.
_MAX_SHARED_BYTES = 99 * 1024
_RESERVED_SHARED_BYTES = _MAX_SHARED_BYTES + 1024
# These flags of devices/host/host_compiler.cc decide what a kernel computes and how fast it runs.
_FLAGS = (
    "-std=c++20 -O2 -fvect-cost-model=dynamic -fno-strict-aliasing -fwrapv -fno-exceptions "
    "-fno-rtti -fno-extern-tls-init -fno-stack-protector -fno-threadsafe-statics "
    "-fcf-protection=none -ffp-contract=off -fno-math-errno -fno-trapping-math -nostdinc "
    "-nostdinc++ -finline-limit=1000 -w -fPIC -fvisibility=hidden"
).split()
# These are the flags of HostVectorFlags in devices/host/toolchain.cc.
_VECTOR_FLAGS = {
    "AVX2": ["-march=x86-64-v3", "-mmove-max=256"],
    "AVX512": ["-march=x86-64-v4", "-mprefer-vector-width=512", "-mmove-max=512"],
}
_UNIT = """#include "parts.h"
#include "entry.h"
#include "barred.h"
namespace {{
#include "candidate.cu"
}}
extern "C" {{
extern const warpsmith_kernel warpsmith_kernels[];
const warpsmith_kernel warpsmith_kernels[] = {{{entries}}};
}}
"""
_RUNTIME = "runtime/in_process.o"


@functools.lru_cache(maxsize=4096)
def _c_array(sizes: tuple[int, ...]) -> Any:
    return (ctypes.c_uint * 3)(*sizes)


def _run(command: Sequence[Any], folder: pathlib.Path) -> str:
    try:
        done = subprocess.run(command, cwd=folder, capture_output=True, text=True, errors="replace")
    except FileNotFoundError:
        raise RuntimeError(f"running a kernel on the CPU needs {command[0]} on PATH") from None
    if done.returncode != 0:
        raise RuntimeError(f"the kernel does not compile for the CPU:\n{done.stderr}")
    return done.stdout


def _flags(host: pathlib.Path, folder: pathlib.Path) -> list[str]:
    # Unrolling keeps a kernel's short vectors in registers, and changes no result.
    flags = [*_FLAGS, "-fpeel-loops", f"-I{host / 'shim'}", f"-I{host / 'include'}"]
    flags += _VECTOR_FLAGS.get(torch.backends.cpu.get_cpu_capability(), [])
    plugin = [f"-fplugin={host / 'runtime/gcc_plugin.so'}", "-fplugin-arg-gcc_plugin-in_process"]
    try:
        _run(["g++", *plugin, "-fsyntax-only", "-nostdinc", "-x", "c++", "/dev/null"], folder)
    except RuntimeError:
        return flags  # The plugin loads only into the g++ that it was built for.
    return flags + plugin


def _dynamic_shared_memory(symbols: Sequence[str]) -> str:
    """Returns assembly that puts all `extern __shared__` arrays at one thread-local address."""
    lines = ['.section .tbss, "awT", @nobits', ".balign 128"]
    for name in symbols:
        lines += [f".globl {name}", f".hidden {name}", f".type {name}, @tls_object", f"{name}:"]
    lines += [f".zero {_RESERVED_SHARED_BYTES}", '.section .note.GNU-stack, "", @progbits']
    return "\n".join(lines) + "\n"


def _build(candidate: str, names: Sequence[str], folder: pathlib.Path) -> bool:
    """Writes kernels.so to `folder`. Returns whether a kernel has barriers or warp operations."""
    host = installation.share() / "host"
    runtime = host / _RUNTIME
    entries = ", ".join(f"WARPSMITH_KERNEL({name})" for name in names)
    (folder / "candidate.cu").write_text(candidate, encoding="utf-8")
    (folder / "unit.cc").write_text(_UNIT.format(entries=entries), encoding="utf-8")
    _run(["g++", *_flags(host, folder), "-c", "unit.cc"], folder)
    listing = _run(["nm", "--undefined-only", "--format=sysv", "unit.o"], folder)
    rows = [[cell.strip() for cell in line.split("|")] for line in listing.splitlines()]
    types = {row[0]: row[3] for row in rows if len(row) > 3}
    shared = [name for name, kind in types.items() if kind == "TLS"]
    (folder / "shared.s").write_text(_dynamic_shared_memory(shared))
    objects = ["unit.o", runtime, *(["shared.s"] if shared else [])]
    _run(["g++", "-shared", "-fopenmp", "-Wl,-z,defs", *objects, "-o", "kernels.so"], folder)
    return "warpsmith_barrier" in types or "warpsmith_warp" in types


@functools.cache
def _toolchain_digest(host: pathlib.Path) -> str:
    """Identifies the runtime, the headers and the flags with which kernels are built."""
    if not (runtime := host / _RUNTIME).exists():
        raise FileNotFoundError(f"{runtime} does not exist: build Warpsmith, or set WARPSMITH_BIN")
    files = sorted(path for path in host.rglob("*") if path.is_file())
    digest = hashlib.sha256(pathlib.Path(__file__).read_bytes())
    for path in files:
        digest.update(path.read_bytes())
    return f"{digest.hexdigest()} {torch.backends.cpu.get_cpu_capability()}"


def _load(candidate: str, names: Sequence[str], folder: pathlib.Path) -> tuple[Any, bool]:
    """Returns the library and whether it needs fibers. The user's cache keeps each build."""
    identity = repr([_toolchain_digest(installation.share() / "host"), candidate, list(names)])
    stem = installation.cache() / "host-kernels" / hashlib.sha256(identity.encode()).hexdigest()
    library = folder / "kernels.so"
    for needs_fibers in (False, True):
        with contextlib.suppress(OSError):
            # A fault is permanent in a loaded library, so each user loads its own copy.
            shutil.copyfile(f"{stem}-{needs_fibers:d}.so", library)
            return ctypes.CDLL(str(library)), needs_fibers
    needs_fibers = _build(candidate, names, folder)
    with contextlib.suppress(OSError):  # The cache may be read-only.
        stem.parent.mkdir(parents=True, exist_ok=True)
        partial = shutil.copyfile(library, f"{stem}.{uuid.uuid4().hex}")
        os.replace(partial, f"{stem}-{needs_fibers:d}.so")
    return ctypes.CDLL(str(library)), needs_fibers


class HostKernels:
    """A candidate's kernels on the CPU. Each of PyTorch's threads counts as one SM."""

    def __init__(self, candidate: str, names: Sequence[str]) -> None:
        self._indices = {name: index for index, name in enumerate(names)}
        if not names:
            return
        with tempfile.TemporaryDirectory(prefix="warpsmith-kernel-") as folder:
            library, self.needs_fibers = _load(candidate, names, pathlib.Path(folder))
        self._launch = library.warpsmith_launch
        self._launch.restype = ctypes.c_bool
        self._fault = library.warpsmith_fault
        self._fault.restype = ctypes.c_char_p
        self._run = library.warpsmith_run

    def index(self, launch: Launch) -> int:
        return self._indices[launch.kernel]

    def fault_of(self, launch: Launch) -> RuntimeError:
        return RuntimeError(f"{launch.kernel} faulted: {self._fault().decode(errors='replace')}")

    def facts(self) -> dict[str, int]:
        threads = torch.get_num_threads()
        return {"sm_count": threads, "warp_size": 32, "max_shared": _MAX_SHARED_BYTES}

    def launch(self, launch: Launch, arguments: Any) -> None:
        succeeded = self._launch(
            self.index(launch),
            _c_array(launch.grid),
            _c_array(launch.block),
            arguments,
            torch.get_num_threads(),
            self.needs_fibers,
        )
        if not succeeded:
            raise self.fault_of(launch)

    def native(self, launches: Sequence[Launch], buffers: Sequence[str]) -> Callable[[bytes], None]:
        """Encodes the words that `warpsmith_run` of devices/host/runtime/in_process.cc reads."""
        words = [len(launches), self.needs_fibers]
        for launch in launches:
            words += [self.index(launch), *launch.grid, *launch.block, len(launch.arguments)]
            words += launch.encoded_arguments(buffers)
        plan, count = struct.pack(f"{len(words)}Q", *words), len(launches)
        run_plan, threads = self._run, torch.get_num_threads

        def run(addresses: bytes) -> None:
            if (done := run_plan(plan, addresses, threads())) < count:
                raise self.fault_of(launches[done])

        return run
