"""The fork server. It imports PyTorch once, never initializes CUDA and never reads a request.

evaluator/shell/fork_server.h describes the protocol.
"""

from __future__ import annotations

import contextlib
import ctypes
import functools
import gc
import importlib
import json
import os
import select
import signal
import socket
import sys
import sysconfig
import types
from pathlib import Path
from typing import Any, NoReturn

import torch

from warpsmith import pytorch_releases
from warpsmith.recorder import bridge, session
from warpsmith.recorder.runtime import Discarding, Recording, describe
from warpsmith.recorder.tracer import Tracer

_CONTROL_DESCRIPTOR = 3
_MEMORY_BYTES = 2 << 30  # A process may add this much to the server's size.
_CPU_SECONDS = 120  # The worker's time limit is shorter. This one holds if the worker hangs.
_SET_PARENT_DEATH_SIGNAL = 1
_LIBRARY = "extensions.so"


def _postpone_dynamo() -> None:
    """Saves the second that PyTorch spends on importing TorchDynamo, only to disable it."""

    def real_attribute(name: str) -> Any:
        if name.startswith("__") and name != "__path__":
            raise AttributeError(name)
        if sys.modules.get(stub.__name__) is stub:
            del sys.modules[stub.__name__]
        return getattr(importlib.import_module(stub.__name__), name)

    def disable(function: Any = None, *args: Any, **kwargs: Any) -> Any:
        return disable if function is None else function

    stub = types.ModuleType("torch._dynamo")
    vars(stub).update(disable=disable, __getattr__=real_attribute)
    torch._dynamo = sys.modules.setdefault(stub.__name__, stub)


def _warm_up() -> None:
    """Triggers PyTorch's lazy imports, which each forked process would repeat."""
    with session.tracing(Tracer(Discarding(sys.exit))):
        layers = torch.nn.Conv2d(1, 2, 1), torch.nn.BatchNorm2d(2), torch.nn.Linear(2, 2)
        (torch.nn.Sequential(*layers)(torch.randn(2, 1, 2, 2)).relu() + 1).softmax(0).mean()


@functools.cache
def _load_triton() -> None:
    with contextlib.suppress(Exception):
        session.triton_launches().warm_up()
    gc.freeze()


def _library_directories() -> list[str]:
    """Returns where Python's own packages are. `sys.path` may also hold a project's directories."""
    paths = [sysconfig.get_path(name) for name in ("stdlib", "platstdlib", "purelib", "platlib")]
    paths.append(sysconfig.get_config_var("DESTSHARED") or paths[0])
    parent = Path(torch.__file__).parents[1]
    paths.append(str(parent if parent.name.endswith("-packages") else parent / "torch"))
    return sorted({*paths, *map(os.path.realpath, paths)})


class _Server:
    def __init__(self, programs: Path, share: Path) -> None:
        self._sandbox = ctypes.CDLL(str(programs / "warpsmith-sandbox.so"))
        self._runtime = Recording(share / "recorder" / "librecorder.so")
        self._support = bridge.load_support(programs / "warpsmith-extensions.so")
        self._readable = _library_directories()
        self._children: dict[int, int] = {}  # These are process ids by status descriptor.

    def run(self, control: socket.socket) -> None:
        poll = select.poll()
        poll.register(control, select.POLLIN)
        control.send(b"ready")
        while True:
            for descriptor, _ in poll.poll():
                if descriptor in self._children:
                    poll.unregister(descriptor)
                    self._end(descriptor)
                    continue
                folder, descriptors, _, _ = socket.recv_fds(control, 4096, 2)
                if not folder:
                    return
                data, status = descriptors
                triton = folder.endswith(b"\0")
                if triton:
                    _load_triton()
                path = Path(os.fsdecode(folder.rstrip(b"\0")))
                self._children[status] = self._fork(path, triton, data, status)
                os.close(data)
                poll.register(status, select.POLLIN)

    def _end(self, status: int) -> None:
        child = self._children.pop(status)
        os.kill(child, signal.SIGKILL)
        code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        with contextlib.suppress(OSError):  # The worker need not wait for the exit status.
            os.write(status, f"exit {code}".encode())
        os.close(status)

    def _fork(self, folder: Path, triton: bool, data: int, status: int) -> int:
        if child := os.fork():
            return child
        try:
            self._serve(folder, triton, data, status)
        finally:
            os._exit(1)

    def _serve(self, folder: Path, triton: bool, data: int, status: int) -> NoReturn:
        stage = "internal"

        def report(word: str) -> None:
            os.write(status, word.encode(errors="replace"))
            os.close(status)

        def started() -> None:
            nonlocal stage
            stage = ""
            report("started")

        try:
            if triton:  # A broken installation fails here again, and is reported.
                self._readable.append(str(Path(session.triton_launches().triton.__file__).parent))
            self._enter_sandbox(folder)
            with open(data, "rb", closefd=False) as stream:
                message = json.loads(stream.readline()) | {"triton": triton}
            stage = "problem"
            if not message["compiled"]:
                session.collect_sources(message, data, started)
            session.record(message, data, started, self._runtime, self._support, folder / _LIBRARY)
        except BaseException as error:
            if stage:
                report(f"{stage} {describe(error)}")
            raise

    def _enter_sandbox(self, folder: Path) -> None:
        ctypes.CDLL(None).prctl(_SET_PARENT_DEATH_SIGNAL, signal.SIGKILL, 0, 0, 0)
        null = os.open(os.devnull, os.O_RDWR)
        for standard in range(3):
            os.dup2(null, standard)
        for descriptor in (null, _CONTROL_DESCRIPTOR, *self._children):
            os.close(descriptor)
        if os.statvfs(folder).f_flag & os.ST_NOEXEC:
            raise OSError(f"{folder.parent} is mounted noexec; choose another scratch directory")
        readable = os.fsencode("\n".join([*self._readable, str(folder)]))
        report = ctypes.create_string_buffer(1024)
        limits = ctypes.c_uint64(_MEMORY_BYTES), ctypes.c_uint64(_CPU_SECONDS)
        enter = self._sandbox.warpsmith_enter_recorder_sandbox
        if (
            enter(readable, *limits, ctypes.c_bool(False), report, ctypes.c_size_t(len(report)))
            != 0
        ):
            raise OSError(f"the sandbox cannot be entered: {report.value.decode()}")


def serve(programs: Path, share: Path) -> None:
    """Forks a process for each message on descriptor 3, until the worker closes that socket."""
    pytorch_releases.require("2.11", "2.11")  # This covers all of the recorder's patches.
    torch.set_num_threads(1)
    server = _Server(programs, share)
    _postpone_dynamo()
    _warm_up()
    gc.freeze()  # A collection in a child would otherwise copy every page of the heap.
    with socket.socket(fileno=_CONTROL_DESCRIPTOR) as control:
        server.run(control)
