"""Runs pytest, and forks its training engines, model servers and exports from one process.

    run_pytest.py PYTEST_ARGUMENT...

Each of those programs would spend about ten seconds on importing PyTorch, transformers and PEFT.
The fork server imports them once, and none of our own packages. Variables that those libraries read
on import keep the values that they have here. Manual.ExamplesRun covers the programs' normal start.
"""

import contextlib
import gc
import importlib
import json
import multiprocessing
import os
import runpy
import signal
import socket
import sys
import tempfile
from multiprocessing.connection import wait
from multiprocessing.process import BaseProcess
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent))
from processes import die_with_parent  # noqa: E402

LIBRARIES = (
    "torch.distributed.checkpoint",
    "torch.distributed.fsdp",
    "transformers.models.llama.modeling_llama",
    "peft",
)
_MAX_REQUEST_BYTES = 1 << 20
_FORK = multiprocessing.get_context("fork")


def _run_program(request: dict[str, Any], outputs: list[int]) -> None:
    die_with_parent()
    for target, output in enumerate(outputs, 1):
        os.dup2(output, target)
        os.close(output)
    os.chdir(request["folder"])
    os.environ.clear()
    os.environ.update(request["environment"])
    sys.path[:], sys.argv[:] = request["path"], request["argv"]
    runpy.run_module(sys.argv[0], run_name="__main__", alter_sys=True)


def _start_program(proxy: socket.socket) -> BaseProcess | None:
    """Returns None if the proxy was killed before it sent its request."""
    request, outputs, _, _ = socket.recv_fds(proxy, _MAX_REQUEST_BYTES, 2)
    if not request:
        return None
    program = _FORK.Process(target=_run_program, args=(json.loads(request), outputs))
    program.start()
    for output in outputs:
        os.close(output)
    return program


def _serve(listener: socket.socket) -> None:
    """Runs one program for each proxy. A program is killed when its proxy disconnects."""
    die_with_parent()
    programs: dict[socket.socket, BaseProcess] = {}
    while True:
        ready = wait([listener, *programs, *(one.sentinel for one in programs.values())])
        for proxy, program in list(programs.items()):
            if program.sentinel in ready:
                programs.pop(proxy).join()
                with proxy, contextlib.suppress(ConnectionError):
                    proxy.send(str(program.exitcode).encode())
            elif proxy in ready:
                number = proxy.recv(1)
                os.kill(program.pid, number[0] if number else signal.SIGKILL)
        if listener in ready:
            proxy, _ = listener.accept()
            if started := _start_program(proxy):
                programs[proxy] = started


def main() -> int:
    # The default check initializes CUDA, which a forked process could then not use.
    os.environ["PYTORCH_NVML_BASED_CUDA_CHECK"] = "1"
    gc.disable()
    for name in LIBRARIES:
        importlib.import_module(name)
    gc.freeze()
    gc.enable()
    with (
        tempfile.TemporaryDirectory() as folder,
        socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener,
    ):
        listener.bind(f"{folder}/socket")
        listener.listen()
        server = _FORK.Process(target=_serve, args=(listener,))
        server.start()
        os.environ["WARPSMITH_TEST_FORK_SERVER"] = listener.getsockname()
        listener.close()
        paths = [str(HERE), os.environ.get("PYTHONPATH")]
        os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, paths))
        try:
            return int(importlib.import_module("pytest").main())
        finally:
            server.kill()
            server.join()


if __name__ == "__main__":
    sys.exit(main())
