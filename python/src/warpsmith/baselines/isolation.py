"""Keeps a worker's build away from the network, from foreign files and from timed kernels."""

import contextlib
import ctypes
import fcntl
import os
import shutil
import sys
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any


def enter_sandbox(library: str, writable: list[Path]) -> None:
    """Confines this thread and all that it starts. `library` is warpsmith-sandbox.so."""
    readable = [sys.prefix, sys.base_prefix, *sys.path, *os.get_exec_path()]
    readable += [os.environ.get(name, "") for name in ("CUDA_HOME", "CUDA_PATH")]
    for compiler in filter(None, map(shutil.which, ("nvcc", os.environ.get("CXX", "g++")))):
        prefix = Path(compiler).resolve().parent.parent
        readable.append(str(prefix) if (prefix / "include").is_dir() else compiler)
    os.environ["CCACHE_DISABLE"] = "1"  # Its cache is not writable.
    report = ctypes.create_string_buffer(1024)
    if ctypes.CDLL(library).warpsmith_enter_build_sandbox(
        os.fsencode("\n".join(path for path in readable if os.path.isabs(path))),
        os.fsencode("\n".join(map(str, writable))),
        report,
        ctypes.c_size_t(len(report)),
    ):
        sys.exit(f"the build cannot be confined: {report.value.decode(errors='replace')}")


class GpuLock:
    """The exclusive lock of common/runtime/device_lock.h, on the files STEM.gate and STEM.lock.

    The constructor opens both files, so the lock also works after `enter_sandbox`.
    """

    def __init__(self, stem: str) -> None:
        self._gate, self._lock = (
            os.open(stem + suffix, os.O_RDONLY | os.O_CREAT, 0o666) for suffix in (".gate", ".lock")
        )

    def hold_except_for_compiler(self, torch: Any) -> None:
        """Holds the lock until the process ends, except while Inductor waits for g++.

        Inductor uses the GPU at many points of a build, but g++ takes most of the time.
        """
        self._acquire()
        from torch._inductor import cpp_builder

        run = cpp_builder._run_compile_cmd

        def run_unlocked(cmd_line: str, cwd: str) -> None:
            with self._released(torch):
                run(cmd_line, cwd)

        cpp_builder._run_compile_cmd = run_unlocked

    def _acquire(self) -> None:
        fcntl.flock(self._gate, fcntl.LOCK_EX)
        fcntl.flock(self._lock, fcntl.LOCK_EX)
        fcntl.flock(self._gate, fcntl.LOCK_UN)

    @contextlib.contextmanager
    def _released(self, torch: Any) -> Iterator[None]:
        # The main thread may use the GPU while another one compiles.
        if threading.current_thread() is not threading.main_thread():
            yield
            return
        torch.cuda.synchronize()
        torch.cuda.empty_cache()
        fcntl.flock(self._lock, fcntl.LOCK_UN)
        try:
            yield
        finally:
            self._acquire()
