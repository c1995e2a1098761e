"""The search process of the back end. `search_process` starts it and defines the protocol."""

from __future__ import annotations

import contextlib
import gc
import io
import os
import pickle
import select
import shutil
import signal
import socket
import threading
from collections.abc import Sequence
from typing import IO, Any, NoReturn

import torch

from warpsmith.backend.description import Layout
from warpsmith.optimizer.graph_calls import GraphCalls, capture_graphs
from warpsmith.optimizer.progress import Progress
from warpsmith.optimizer.region_search import RegionSearch
from warpsmith.optimizer.search_process import Request

# An idle process ends, because it holds memory and perhaps a CUDA context.
_IDLE_S = 120


def _argument(layout: Layout, serialized: bytes | None) -> Any:
    if serialized is None:
        return layout.drawn()
    return torch.load(io.BytesIO(serialized)).to(layout.device)


@torch.no_grad()  # type: ignore[untyped-decorator]
def _fill_store(request: Request, arguments: Sequence[Any], folder: str) -> None:
    graphs, store, silent = request.graphs, request.store, Progress(enabled=False)
    search = RegionSearch("graph", request.options, silent, request.skips_nothing)
    search.take(capture_graphs(graphs, arguments))
    search.targets = [
        one
        for one in search.targets
        if not all(store.find(one.region, s.dims, search.device) for s in one.sizes.samples)
    ]
    search.find_kernels(store, folder)
    compile = request.options.compile_baseline
    search.select(GraphCalls(graphs, arguments, search.captured, search.device, compile), store)


def _handle(requests: IO[bytes], folder: str) -> None:
    request: Request = pickle.load(requests)
    request.settings.apply()
    layouts = [layout for graph in request.graphs for layout in graph.arguments.values()]
    if gpu := next((one.device for one in layouts if one.device.type == "cuda"), None):
        torch.cuda.set_device(gpu)
    torch.manual_seed(0)
    _fill_store(request, [_argument(one, pickle.load(requests)) for one in layouts], folder)


def _serve(connection: socket.socket, folder: str) -> None:
    """Returns after a failure too, because it may have broken the CUDA context."""
    requests = connection.makefile("rb")
    while _wait_for(connection, select.POLLIN, _IDLE_S) and requests.read(1):
        connection.sendall(b"\n")
        try:
            _handle(requests, folder)
        except Exception as error:  # PyTorch's failures have no common type.
            cause = str(error).strip().partition("\n")[0] or type(error).__name__
            connection.sendall(f"{cause}\n".encode(errors="replace"))
            return
        if torch.cuda.is_initialized():
            gc.collect()
            torch.cuda.empty_cache()
        connection.sendall(b"\n")


def _wait_for(connection: socket.socket, event: int, timeout_s: int | None = None) -> bool:
    poll = select.poll()
    poll.register(connection, event)
    return bool(poll.poll(timeout_s and 1000 * timeout_s))


def _interrupt_at_hangup(connection: socket.socket) -> None:
    _wait_for(connection, select.POLLRDHUP)
    signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGTERM)


def main(descriptor: int, folder: str) -> NoReturn:
    """Serves the program at the other end of a socket, and then removes `folder`."""
    connection, status = socket.socket(fileno=descriptor), 128 + signal.SIGTERM
    connection.setblocking(True)
    connection.set_inheritable(False)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with contextlib.suppress(KeyboardInterrupt, ConnectionError):
        try:
            threading.Thread(target=_interrupt_at_hangup, args=[connection], daemon=True).start()
            _serve(connection, folder)
            status = 0
        finally:
            signal.signal(signal.SIGTERM, signal.SIG_IGN)
    shutil.rmtree(folder, ignore_errors=True)
    os._exit(status)  # The program waits for this exit, and PyTorch's finalizers take a second.
