"""A private directory, and the Warpsmith programs that run in it."""

from __future__ import annotations

import contextlib
import ctypes
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator, Sequence
from typing import Any

from warpsmith import installation

# These are exit statuses of the `warpsmith` command.
BAD_INPUT, MISSING, UNAVAILABLE = 2, 3, 4
_STOP_TIMEOUT_S = 40
_PR_SET_PDEATHSIG = 1
# These variables would direct the programs to another cluster or change their output.
_IGNORED = ("COORDINATOR", "KEYS", "URL", "JSON", "METRICS")
_PATHS = ("MODELS", "BASELINES", "SHARE")


class ProgramFailed(RuntimeError):
    """`status` is an exit status of the `warpsmith` command."""

    def __init__(self, message: str, status: int) -> None:
        super().__init__(message.strip().removeprefix("warpsmith: "))
        self.status = status if 2 <= status <= 6 else 70


@contextlib.contextmanager
def _uninterrupted() -> Iterator[None]:
    """Keeps a second Ctrl-C from aborting the cleanup."""
    is_main = threading.current_thread() is threading.main_thread()
    signals = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP) if is_main else ()
    handlers = {number: signal.signal(number, signal.SIG_IGN) for number in signals}
    try:
        yield
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler or signal.SIG_DFL)


def _device_locks() -> str:
    """Returns this user's folder of device locks, or an empty string if it cannot be made."""
    folder = installation.cache() / "device-locks"
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except OSError:
        return ""
    return str(folder)


class Workspace:
    """Leaving the context removes the directory, which also holds the programs' temporary files."""

    def __init__(self, gpu: str = "", parent: str | None = None) -> None:
        """`gpu` is the UUID of the only GPU that the programs may use.

        The directory is made in `parent`, or else among the temporary files.
        """
        self.programs = installation.programs()
        self._environment = dict(os.environ)
        for name in _IGNORED:
            self._environment.pop(f"WARPSMITH_{name}", None)
        for name in _PATHS:
            if path := os.environ.get(f"WARPSMITH_{name}"):
                self._environment[f"WARPSMITH_{name}"] = os.path.abspath(path)
        if gpu:
            # The evaluators of several private clusters take turns on a GPU that they share.
            self._environment["CUDA_VISIBLE_DEVICES"] = gpu
            self._environment.setdefault("WARPSMITH_DEVICE_LOCKS", _device_locks())
        self.python = os.environ.get("WARPSMITH_PYTHON") or sys.executable
        self.path = pathlib.Path(tempfile.mkdtemp(prefix="warpsmith-optimize-", dir=parent))
        self._environment |= {"TMPDIR": str(self.path), "WARPSMITH_PYTHON": self.python}

    def __enter__(self) -> Workspace:
        return self

    def __exit__(self, *exception: object) -> None:
        with _uninterrupted():
            shutil.rmtree(self.path, ignore_errors=True)

    @contextlib.contextmanager
    def start(self, command: Sequence[Any], **streams: Any) -> Iterator[subprocess.Popen[str]]:
        """Starts a process, which is stopped when the context or this process ends."""
        prctl = ctypes.CDLL(None).prctl

        def end_with_parent() -> None:
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
            prctl(_PR_SET_PDEATHSIG, signal.SIGTERM)

        process = subprocess.Popen(
            list(map(str, command)),
            cwd=self.path,
            env=self._environment,
            encoding="utf-8",
            errors="replace",
            start_new_session=True,
            preexec_fn=end_with_parent,
            **{"stdin": subprocess.DEVNULL, **streams},
        )
        try:
            yield process
        finally:
            with _uninterrupted():
                if process.poll() is None:
                    process.terminate()
                    with contextlib.suppress(subprocess.TimeoutExpired):
                        process.wait(_STOP_TIMEOUT_S)
                    # The group also holds helpers that ignore their parent's end, such as g++.
                    with contextlib.suppress(ProcessLookupError):
                        os.killpg(process.pid, signal.SIGKILL)
                with process:
                    pass

    def run(self, command: Sequence[Any], given: str = "") -> subprocess.CompletedProcess[str]:
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        with self.start(command, **pipes) as process:
            output, errors = process.communicate(given)
        return subprocess.CompletedProcess(command, process.returncode, output, errors)

    def warpsmith(self, *words: Any) -> subprocess.CompletedProcess[str]:
        return self.run([self.programs / "warpsmith", *words])
