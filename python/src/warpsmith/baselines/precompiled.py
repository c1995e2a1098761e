"""Compiles once what all CPU packages share: two headers, and AOTInductor's runtime.

g++ needs far longer for these than for a package's own code. This module intercepts Inductor's
commands and adds the shared files to them. It changes neither a kernel nor a compiler flag.

Inductor's own `precompile_headers` is not enough. It preprocesses both headers for each package,
and g++ instantiates the templates that a precompiled header uses in every file that includes it.
"""

import contextlib
import fcntl
import hashlib
import os
import re
import shlex
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

_UNUSED_FOR_S = 30 * 24 * 3600

_WRAPPER_HEADER = "#include <torch/csrc/inductor/aoti_include/cpu.h>\n#include <iostream>\n"
_KERNEL_HEADER = "#include <torch/csrc/inductor/cpp_prefix.h>\n"

# These replacements keep two headers from instantiating templates that a package does not need. The
# first avoids std::regex. The second defers the GEMM helpers until a kernel calls them.
_HEADER_EDITS = {
    "torch/csrc/inductor/aoti_runtime/model_base.h": (
        r"(?ms)^(inline void parse_device_str\(.*?\) \{).*?^\}",
        r'\1 AOTI_RUNTIME_CHECK(device_str == "cpu", "Invalid device: " + device_str);'
        r" device_type = aoti_torch_device_type_cpu(); device_idx = -1; }",
    ),
    "torch/csrc/inductor/cpp_prefix.h": (
        r"(?m)^(?=inline [^(]*\b_?(get_factors|mm_get_thread_blocking)\()",
        "template <typename = void> ",
    ),
}
# These checks run only with AOTI_RUNTIME_CHECK_INPUTS. Without the calls, g++ drops them early.
_INPUT_CHECK = re.compile(r"(?m)^ +check_input_\d+\(input_handles\);\n")


def cache_folder(otherwise: Path) -> Path:
    """Returns a folder in the user's cache, or `otherwise` if the cache is not writable."""
    with contextlib.suppress(OSError, RuntimeError):
        cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
        folder = cache.absolute() / "warpsmith" / "precompiled"
        folder.mkdir(parents=True, exist_ok=True)
        if os.access(folder, os.W_OK):
            return folder
    return otherwise


class SharedFiles:
    """Runs the compiler commands of one package. Any number of processes may share `cache`."""

    def __init__(self, torch: Any, cache: Path) -> None:
        self._torch = Path(torch.__file__).parent
        self._version = f"{torch.__version__} {torch.version.git_version}"
        self._cache = cache
        self._runtime = (self._torch / "_inductor/codegen/aoti_runtime/interface.cpp").read_text()
        self._runtime_object: Path | None = None

    def install(self) -> None:
        from torch._inductor import cpp_builder

        run_unchanged = cpp_builder._run_compile_cmd

        def run(cmd_line: str, cwd: str) -> None:
            command = shlex.split(cmd_line)
            try:
                if self._compile(command):
                    return
            except (OSError, subprocess.CalledProcessError) as error:
                print(f"compiling without precompiled files: {error}", file=sys.stderr)
            if "-shared" in command and self._runtime_object:
                command.insert(2, str(self._runtime_object))
            run_unchanged(shlex.join(command), cwd)

        cpp_builder._run_compile_cmd = run

    def _compile(self, command: list[str]) -> bool:
        """Returns whether `command` was for a wrapper or a kernel, which it has then compiled."""
        if command[-3:-1] != ["-c", "-o"]:
            return False
        source, compiler, output = Path(command[1]), [command[0], *command[2:-3]], command[-1]
        if source.name.endswith(".kernel.cpp"):
            entry = self._entry(compiler, self._prepare_kernel)
            _run(compiler, entry, "-include", entry / "shared.h", "-c", source, "-o", output)
            return True
        if source.name.endswith(".wrapper.cpp") and self._runtime in (text := source.read_text()):
            entry = self._entry(compiler, self._prepare_wrapper)
            model = source.with_suffix(".model.cpp")
            model.write_text(_INPUT_CHECK.sub("", text.replace(self._runtime, "")))
            _run(compiler, entry, "-include", entry / "shared.h", "-c", model, "-o", output)
            self._runtime_object = entry / "runtime.o"
            return True
        return False

    def _entry(self, compiler: list[str], prepare: Callable[[list[str], Path], None]) -> Path:
        """Returns the folder of the files for this compiler, these flags and this PyTorch."""
        identity = [self._version, prepare.__name__, Path(__file__).read_text(), *compiler[1:]]
        for query in (["--version"], ["-march=native", "-###", "-S", "-xc++", os.devnull, "-o-"]):
            answer = subprocess.run([compiler[0], *query], capture_output=True, check=True)
            identity.append(repr(answer.stdout + answer.stderr))
        entry = self._cache / hashlib.sha256("\0".join(identity).encode()).hexdigest()[:24]
        entry.mkdir(parents=True, exist_ok=True)
        with open(entry / "lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            os.utime(entry)
            if not (entry / "complete").exists():
                self._remove_unused()
                prepare(compiler, entry)
                (entry / "complete").touch()
        return entry

    def _remove_unused(self) -> None:
        for entry in self._cache.iterdir():
            with contextlib.suppress(OSError):
                if entry.stat().st_mtime < time.time() - _UNUSED_FOR_S:
                    shutil.rmtree(entry)

    def _precompile(self, compiler: list[str], entry: Path, header: str) -> None:
        for name, (pattern, replacement) in _HEADER_EDITS.items():
            original = (self._torch / "include" / name).read_text()
            (entry / name).parent.mkdir(parents=True, exist_ok=True)
            (entry / name).write_text(re.sub(pattern, replacement, original))
        (entry / "shared.h").write_text(header)
        _run(compiler, entry, "-xc++-header", entry / "shared.h", "-o", entry / "shared.h.gch")

    def _prepare_kernel(self, compiler: list[str], entry: Path) -> None:
        self._precompile(compiler, entry, _KERNEL_HEADER)

    def _prepare_wrapper(self, compiler: list[str], entry: Path) -> None:
        self._precompile(compiler, entry, _WRAPPER_HEADER)
        source, output = entry / "runtime.cpp", entry / "runtime.o"
        source.write_text(self._runtime)
        _run(compiler, entry, "-include", entry / "shared.h", "-c", source, "-o", output)


def _run(compiler: list[str], entry: Path, *arguments: str | Path) -> None:
    subprocess.run([compiler[0], "-w", f"-I{entry}", *compiler[1:], *arguments], check=True)
