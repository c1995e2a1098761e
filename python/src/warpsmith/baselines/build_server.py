"""Builds packages for workers and for tools/baselines, and imports PyTorch only once.

    build_server.py SCRATCH

Each line of the standard input is a JSON request:

    order    a line of `warpsmith-oracle --packages`
    folder   the package to make
    gpu      the index of the GPU that autotunes (default: 0)
    code     if true, `folder` is a file that gets torch.compile's code instead of a package
    log      a file that keeps the output of a failed build (optional)
    lock     the GPU's lock files without their suffix; the build holds that lock (optional)
    sandbox  warpsmith-sandbox.so, which confines the build (optional)

The server forks one process per request, so a crash or a hang affects only that build. When the
process ends, the server prints a line with `folder`, and with `error` after a failure. It exits at
the end of its input, or with an error if it cannot import PyTorch.
"""

import contextlib
import gc
import importlib
import json
import os
import select
import shutil
import signal
import sys
import tempfile
import traceback
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TextIO
from unittest import mock

# The files of this folder are also installed without the package around them.
sys.path.insert(0, str(Path(__file__).resolve().parent))
compiler = importlib.import_module("compile")
isolation = importlib.import_module("isolation")
precompiled = importlib.import_module("precompiled")
pytorch_releases = importlib.import_module("pytorch_releases")

LIMIT_S = 1800  # The limit for one package. Autotuning takes a minute or two.
_NO_TORCH = 3
_WARM_UP = {
    "baseline": "compile",
    "device": "cpu",
    "reference": "def reference(x: Tensor):\n    return torch.softmax(x * x + 1, -1), x.var(0)\n",
    "inputs": [{"name": "x", "dtype": "float32", "shape": [64, 100]}],
    "numbers": {},
    "tf32_matmul": False,
    "tf32_cudnn": False,
}


def select_gpu(index: int) -> None:
    """Makes the GPU with this index the only visible one. CUDA must not have started yet."""
    visible = os.environ.get("CUDA_VISIBLE_DEVICES")
    os.environ["CUDA_VISIBLE_DEVICES"] = visible.split(",")[index] if visible else str(index)


def _use_scratch(scratch: Path) -> None:
    os.environ.update(
        TORCHINDUCTOR_CACHE_DIR=str(scratch / "inductor"), TRITON_CACHE_DIR=str(scratch / "triton")
    )


@dataclass(frozen=True)
class _Build:
    pid: int
    folder: str
    scratch: Path
    log: Path


class Server:
    def __init__(self, scratch: Path, replies: TextIO) -> None:
        self._scratch = scratch
        self._replies = replies
        self._threads = 0  # PyTorch's default number of threads, once the server is warm.
        self._builds: dict[int, _Build] = {}  # The key is a pipe that closes with the process.

    def serve(self) -> None:
        pending, inputs = b"", [0]
        while inputs or self._builds:
            for ready in select.select([*inputs, *self._builds], [], [])[0]:
                if ready in self._builds:
                    self._finish(ready)
                elif received := os.read(ready, 1 << 16):
                    *lines, pending = (pending + received).split(b"\n")
                    for line in lines:
                        self._start(json.loads(line))
                else:
                    inputs = []

    def _warm_up(self) -> None:
        """Generates code for one graph, because Inductor sets much of itself up on first use."""
        gc.disable()
        os.environ["CUDA_VISIBLE_DEVICES"] = ""
        scratch = Path(tempfile.mkdtemp(dir=self._scratch))
        _use_scratch(scratch)
        # A fork copies no threads, so neither tqdm's monitor nor OpenMP's pool may start.
        sys.modules["tqdm"] = None  # type: ignore[assignment]
        import torch

        self._threads = torch.get_num_threads()
        torch.set_num_threads(1)
        try:
            pytorch_releases.require("2.11", "2.11")
            compiler.prepare_inductor()
            from torch._inductor.cpp_builder import CppBuilder

            with mock.patch.object(
                CppBuilder, "build", lambda self: Path(self.get_target_file_path()).touch()
            ):
                compiler.build(torch, _WARM_UP, scratch)
        except Exception:  # Each build reports the cause again, such as a missing g++.
            traceback.print_exc()
        gc.freeze()
        gc.enable()

    def _start(self, request: dict[str, Any]) -> None:
        # CUDA does not survive a fork, so the process of a GPU's package imports PyTorch itself.
        if request["order"]["device"] == "cpu" and not (self._threads or request.get("code")):
            self._warm_up()
        scratch = Path(tempfile.mkdtemp(dir=self._scratch))
        log = Path(request.get("log", scratch / "log"))
        ended, running = os.pipe()
        pid = os.fork()
        if pid == 0:
            status = 1
            try:
                status = self._build(request, scratch, log)
            except SystemExit as error:
                print(error, file=sys.stderr)
            except Exception:
                traceback.print_exc()
            finally:
                with contextlib.suppress(OSError):
                    sys.stderr.flush()
                os._exit(status)
        os.close(running)
        self._builds[ended] = _Build(pid, request["folder"], scratch, log)

    def _build(self, request: dict[str, Any], scratch: Path, log: Path) -> int:
        signal.alarm(LIMIT_S)
        self._replies.close()
        with open(os.devnull) as nothing, log.open("w") as output:
            for file, descriptor in ((nothing, 0), (output, 1), (output, 2)):
                os.dup2(file.fileno(), descriptor)
        _use_scratch(scratch)
        order = request["order"]
        if order["device"] == "cuda":
            select_gpu(request.get("gpu", 0))
        lock = isolation.GpuLock(request["lock"]) if request.get("lock") else None
        cache = self._scratch / "precompiled"
        if self._threads:
            cache = precompiled.cache_folder(otherwise=cache)
        if "sandbox" in request:
            os.environ["TMPDIR"] = tempfile.tempdir = str(scratch)
            os.chdir(scratch)
            writable = [self._scratch, cache, Path(request["folder"]).parent]
            isolation.enter_sandbox(request["sandbox"], writable)
        try:
            import torch
        except Exception:
            traceback.print_exc()
            return _NO_TORCH
        # This covers the patches of Inductor in compile.py, isolation.py and precompiled.py.
        pytorch_releases.require("2.11", "2.11")
        if lock:
            lock.hold_except_for_compiler(torch)
        if request.get("code"):
            Path(request["folder"]).write_text(compiler.generated_code(torch, order))
            return 0
        if self._threads:
            torch.set_num_threads(self._threads)
            precompiled.SharedFiles(torch, cache).install()
        else:
            compiler.prepare_inductor()
        compiler.make_package(torch, order, Path(request["folder"]), scratch)
        return 0

    def _finish(self, ended: int) -> None:
        build = self._builds.pop(ended)
        os.close(ended)
        status = os.waitstatus_to_exitcode(os.waitpid(build.pid, 0)[1])
        reply = {"folder": build.folder}
        if status == 0:
            build.log.unlink(missing_ok=True)
        else:
            reply["error"] = _why_it_failed(status, build.log)
        shutil.rmtree(build.scratch, ignore_errors=True)
        if status == _NO_TORCH:
            sys.exit(reply["error"])
        print(json.dumps(reply), file=self._replies, flush=True)


def _why_it_failed(status: int, log: Path) -> str:
    if status == -signal.SIGALRM:
        return f"not done after {LIMIT_S} s"
    if status < 0:
        return f"killed by signal {-status}"
    lines = log.read_text(errors="replace").strip().splitlines() if log.exists() else []
    return lines[-1][:400] if lines else f"exited with status {status}"


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    for variable in [name for name in os.environ if name.startswith("TORCHINDUCTOR_")]:
        del os.environ[variable]  # It would change a package, but not the package's name.
    replies = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)  # Libraries print to the standard output.
    with contextlib.suppress(KeyboardInterrupt):
        Server(Path(sys.argv[1]).absolute(), replies).serve()


if __name__ == "__main__":
    main()
