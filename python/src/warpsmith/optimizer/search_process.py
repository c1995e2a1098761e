"""Sends the back end's graphs to a search process, which `search_server` implements.

One process serves all graphs of a program, because importing PyTorch takes seconds. It ends with
the program, after a failure, or when it has been idle for a while.

For each search, the program sends one byte and gets an empty line. It then sends a pickled
`Request` and each argument's pickled value, and gets a line that is empty or names the failure.
"""

from __future__ import annotations

import atexit
import contextlib
import io
import os
import pickle
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import torch

from warpsmith import installation
from warpsmith.backend import description, search_locks
from warpsmith.backend.internals import inductor
from warpsmith.backend.region import digest
from warpsmith.backend.store import Store, device_name
from warpsmith.optimizer.options import Options

# These limits only end a search that hangs.
_TIMEOUT_S, _TIMEOUT_PER_KERNEL_S = 1800, 120
_STOP_TIMEOUT_S = 60
_MAIN = (
    "import sys; sys.path[:] = sys.argv[3:]; "
    "from warpsmith._collector import collect_rarely; collect_rarely(); "
    "from warpsmith.optimizer.search_server import main; main(int(sys.argv[1]), sys.argv[2])"
)


@dataclass(frozen=True)
class Settings:
    """The program's global settings that change a region's task or its timing."""

    threads: int
    tf32_products: bool
    tf32_convolutions: bool
    fallback_random: bool

    @classmethod
    def current(cls, inductor_settings: Mapping[str, Any]) -> Settings:
        return cls(
            torch.get_num_threads(),
            torch.backends.cuda.matmul.fp32_precision == "tf32",
            torch.backends.cudnn.conv.fp32_precision == "tf32",
            inductor_settings.get("fallback_random", inductor.inductor_config.fallback_random),
        )

    def apply(self) -> None:
        torch.set_num_threads(self.threads)
        torch.backends.cuda.matmul.allow_tf32 = self.tf32_products
        torch.backends.cudnn.allow_tf32 = self.tf32_convolutions
        inductor.inductor_config.fallback_random = self.fallback_random


@dataclass(frozen=True)
class Request:
    """With `skips_nothing`, the regions that cannot beat Inductor get kernels too."""

    graphs: Sequence[description.Graph]
    store: Store
    options: Options
    skips_nothing: bool
    settings: Settings


def _serialized(tensor: Any) -> bytes | None:
    if tensor is None:
        return None
    buffer = io.BytesIO()
    torch.save(tensor.detach().to("cpu", copy=True), buffer)
    return buffer.getvalue()


class _Process:
    """A running search process. Its output goes to a log, and its files to a folder of its own."""

    def __init__(self) -> None:
        self._stack = contextlib.ExitStack()
        self._log = self._stack.enter_context(tempfile.TemporaryFile())
        self._socket, other = socket.socketpair()
        self._stack.enter_context(self._socket)
        self._replies = self._stack.enter_context(self._socket.makefile("rb"))
        folder = tempfile.mkdtemp(prefix="warpsmith-")
        self._stack.callback(shutil.rmtree, folder, ignore_errors=True)
        with other:
            try:
                self._process = subprocess.Popen(
                    [sys.executable, "-c", _MAIN, str(other.fileno()), folder, *map(str, sys.path)],
                    stdin=subprocess.DEVNULL,
                    stdout=self._log,
                    stderr=self._log,
                    pass_fds=[other.fileno()],
                    start_new_session=True,
                )
            except OSError:
                self._stack.close()
                raise

    def _send(self, data: bytes) -> None:
        # The program may have restored SIGPIPE's default action, which would kill it.
        self._socket.sendall(data, socket.MSG_NOSIGNAL)

    def is_ready(self) -> bool:
        """Returns whether the process is alive. It then waits for a request, however long."""
        self._socket.settimeout(_TIMEOUT_S)
        try:
            self._send(b"?")
            return bool(self._replies.readline())
        except OSError:
            return False

    def search(self, request: Request, values: Sequence[Any]) -> str:
        """Returns why the search failed, or an empty string."""
        kernels = sum(len(graph.regions) for graph in request.graphs)
        kernels += request.options.evaluations or 0
        timeout_s = _TIMEOUT_S + _TIMEOUT_PER_KERNEL_S * kernels
        self._socket.settimeout(timeout_s)
        try:
            self._send(pickle.dumps(request))
            for value in values:
                self._send(pickle.dumps(_serialized(value)))
            reply = self._replies.readline()
        except TimeoutError:
            return f"the search process did not finish within {timeout_s} s"
        except ConnectionError:
            reply = b""
        return reply.decode().strip() if reply else self.why_ended()

    def _wait(self) -> int:
        """Ends the process. It stops its cluster when the socket is shut down."""
        with contextlib.suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)
        try:
            return self._process.wait(_STOP_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            self._process.kill()
            return self._process.wait()

    def why_ended(self) -> str:
        status = self._wait()
        if status < 0:
            return f"the search process ended with signal {-status} ({signal.strsignal(-status)})"
        self._log.seek(0)
        last = self._log.read().decode(errors="replace").strip().rpartition("\n")[2]
        return f"the search process ended with status {status}{': ' if last else ''}{last}"

    def stop(self) -> None:
        with self._stack:
            self._wait()


# A forked program must not use its parent's process, so the key is the owner's process id. Dynamo
# compiles one graph at a time, so threads need no lock.
_processes: dict[int, _Process] = {}


@atexit.register
def stop() -> None:
    """Ends this program's search process, if it has one."""
    if process := _processes.pop(os.getpid(), None):
        process.stop()


def _search(request: Request, values: Sequence[Any]) -> None:
    process, failure = _processes.get(os.getpid()), ""
    try:
        if not (process and process.is_ready()):
            stop()
            installation.programs()  # Without the programs, a process would start in vain.
            process = _processes[os.getpid()] = _Process()
            failure = "" if process.is_ready() else process.why_ended()
        if failure := failure or process.search(request, values):
            raise RuntimeError(failure)
    except BaseException:
        stop()
        raise


def fill_store(request: Request, values: Sequence[Any]) -> None:
    """Finds kernels for the regions that the store lacks. Raises RuntimeError or OSError.

    `values` has a tensor or None for each argument of the graphs. They are only read.
    """
    store, options = request.store, request.options
    wanted = {
        (found.region, device_name(graph.layout_of(place.outputs[0].node).device))
        for graph in request.graphs
        for place, found in graph.places
        if found.is_generated
    }

    def is_complete() -> bool:
        return all(store.find(region, {}, device) for region, device in wanted)

    # A writable store may hold the kernels of a running search, whose verdicts are still missing.
    if not wanted or not os.access(store.path, os.W_OK) and is_complete():
        return
    regions = sorted((region.id, device) for region, device in wanted)
    name = digest([regions, options.compile_baseline, request.skips_nothing])
    with search_locks.claim(store, (f"{one.key} {device}" for one, device in wanted)) as claim:
        if not (claim.was_finished(name) or is_complete()):
            _search(request, values)
            claim.finish(name)
