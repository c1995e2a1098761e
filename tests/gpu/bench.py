"""Runs one part of tests/gpu/run under a deadline, and records its log and its result."""

import argparse
import contextlib
import json
import os
import signal
import subprocess
import tempfile
import threading
import time
import traceback
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, TextIO, TypeVar

_LOCKS = "WARPSMITH_DEVICE_LOCKS"
_Job = TypeVar("_Job")
_Result = TypeVar("_Result")


class Bench:
    """Starts a part's programs, writes their output to its log, and kills them at its deadline."""

    def __init__(self, args: argparse.Namespace, deadline: float, log: TextIO) -> None:
        self.args, self._deadline, self.log = args, deadline, log

    def seconds_left(self) -> float:
        return self._deadline - time.monotonic()

    def run(self, *command: object, at_most: float = 600) -> tuple[int | None, str]:
        """Returns the exit status, which is None after a timeout, and the standard output."""
        words, began = [str(word) for word in command], time.monotonic()
        self.log.write(f"$ {' '.join(words)}\n")
        self.log.flush()
        process = subprocess.Popen(
            words,
            stdout=subprocess.PIPE,
            stderr=self.log,
            text=True,
            errors="replace",
            cwd=self.args.out,
            env=os.environ | {"PYTHONUNBUFFERED": "1", "PYTHONFAULTHANDLER": "1"},
            start_new_session=True,
        )
        status, output = None, ""
        try:
            output, _ = process.communicate(timeout=max(min(self.seconds_left(), at_most), 1))
            status = process.returncode
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            # A process that left the group can keep the pipe open.
            with contextlib.suppress(subprocess.TimeoutExpired):
                output, _ = process.communicate(timeout=5)
        end = "killed at its time limit" if status is None else f"exit status {status}"
        self.log.write(f"{output}[{end} after {time.monotonic() - began:.0f} s]\n")
        self.log.flush()
        return status, output


# A part returns whether it passed and one line of text. A part that measures also returns its
# figures and whether they are complete, because it does not pass if a figure misses its goal.
Part = Callable[[Bench], tuple[Any, ...]]


def last_line(status: int | None, output: str) -> tuple[bool, str]:
    """Returns the result of a part that is one program, whose last line is its summary."""
    line = (output.strip().splitlines() or ["the program printed nothing: see the log"])[-1]
    return status == 0, f"timed out after: {line}" if status is None else line


@contextlib.contextmanager
def device_locks() -> Iterator[None]:
    """Makes the programs that start meanwhile take turns on the GPU, unless they already do."""
    with tempfile.TemporaryDirectory() as locks:
        os.environ.setdefault(_LOCKS, locks)
        try:
            yield
        finally:
            if os.environ[_LOCKS] == locks:
                del os.environ[_LOCKS]


def concurrently(work: Callable[[_Job], _Result], jobs: Iterable[_Job]) -> list[_Result]:
    """Overlaps the jobs' compilation, which takes most of their time, on half of the cores."""
    with device_locks(), ThreadPoolExecutor(max(len(os.sched_getaffinity(0)) // 2, 1)) as pool:
        return list(pool.map(work, jobs))


class Summary:
    """The results in summary.json of the output folder. Parts may run in several threads."""

    def __init__(self, args: argparse.Namespace) -> None:
        """Raises ValueError if the folder has the results of another device."""
        self._args, self._path, self._lock = args, args.out / "summary.json", threading.Lock()
        self.folder: Path = args.out
        self._results = json.loads(self._path.read_text()) if self._path.exists() else {}
        if (device := self._results.setdefault("device", args.device)) != args.device:
            raise ValueError(f"{args.out} has figures of device {device}: name another folder")

    def passed(self, name: str) -> bool:
        return bool(self._results.get(name, {}).get("good"))

    def is_complete(self, name: str) -> bool:
        """Returns whether the part has passed, or has all of its figures."""
        return self.passed(name) or bool(self._results.get(name, {}).get("complete"))

    def text(self, name: str) -> str:
        return str(self._results.get(name, {}).get("said", ""))

    def run(self, name: str, part: Part, deadline: float) -> None:
        """Runs a part unless it has passed or its time is up. An exception fails only this part."""
        began = time.monotonic()
        if self.passed(name) or deadline - began < 5:
            return
        with (self._args.out / f"{name}.log").open("a", encoding="utf-8") as log:
            try:
                good, said, *figures = part(Bench(self._args, deadline, log))
            except Exception as error:
                traceback.print_exc(file=log)
                good, said, figures = False, f"{error!r}: see the log", []
        seconds = round(time.monotonic() - began)
        with self._lock:
            self._results[name] = {"good": good, "said": said, "seconds": seconds}
            if figures:
                self._results[name] |= dict(zip(("figures", "complete"), figures, strict=True))
            self._path.write_text(json.dumps(self._results, indent=1) + "\n")
            print(f"{'ok  ' if good else 'FAIL'} {name:<16} {seconds:>5} s  {said}", flush=True)
