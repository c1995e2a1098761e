"""The destinations of a trace: the recording runtime, or nothing while sources are collected."""

from __future__ import annotations

import ctypes
import json
import sys
import traceback
from collections.abc import Callable, Iterable
from pathlib import Path
from types import FrameType
from typing import Any, Literal, NoReturn, Protocol

# The solution's code is compiled under this directory, which tells its frames from others.
SOLUTION_DIRECTORY = "/solution/"
_MAX_MESSAGE = 2000

# "unsupported" stands for valid code that meets a limit of the recorder.
RejectionKind = Literal["mistake", "cheat", "unsupported"]


def _first_line(frames: Iterable[tuple[FrameType, int]]) -> int:
    lines = (n for frame, n in frames if frame.f_code.co_filename.startswith(SOLUTION_DIRECTORY))
    return next(lines, 0) or 0


def current_line() -> int:
    """Returns the innermost line of the solution's Python on the stack, or 0."""
    return _first_line(traceback.walk_stack(sys._getframe()))


def located(message: str, line: int) -> str:
    """Prefixes a message with its line, if that is known."""
    return (f"line {line}: {message}" if line else message)[:_MAX_MESSAGE]


def describe(error: BaseException) -> str:
    """Returns an exception's type and message, with the solution's line that raised it."""
    if isinstance(error, SyntaxError):
        return located(f"{type(error).__name__}: {error.msg}", error.lineno or 0)
    line = _first_line(reversed(list(traceback.walk_tb(error.__traceback__))))
    return located(f"{type(error).__name__}: {error}", line)


class Runtime(Protocol):
    """`reject` ends the process, so that a solution's `except` clause cannot hide the reason."""

    def allocate(self, size: int, dtype: str) -> int: ...
    def append(self, step: dict[str, Any]) -> None: ...
    def read_input(self, index: int) -> None: ...
    def has_room(self) -> bool: ...
    def next_call(self, results: list[dict[str, Any]], arguments: list[int]) -> None: ...
    def print(self, text: str) -> None: ...
    def new_graph(self) -> int: ...
    def capture(self, graph: int) -> int: ...
    def replay(self, graph: int) -> None: ...
    def reject(self, problem: str, kind: RejectionKind = "unsupported") -> NoReturn: ...


class Discarding:
    """Drops all steps, and calls `stop` on a rejection, which a later recording repeats."""

    def __init__(self, stop: Callable[[], NoReturn]) -> None:
        self._stop = stop

    def allocate(self, size: int, dtype: str) -> int:
        return 1 << 44

    def append(self, step: dict[str, Any]) -> None:
        pass

    def read_input(self, index: int) -> None:
        pass

    def has_room(self) -> bool:
        return True

    def next_call(self, results: list[dict[str, Any]], arguments: list[int]) -> None:
        pass

    def print(self, text: str) -> None:
        pass

    def new_graph(self) -> int:
        return 1

    def capture(self, graph: int) -> int:
        return 0

    def replay(self, graph: int) -> None:
        pass

    def reject(self, problem: str, kind: RejectionKind = "unsupported") -> NoReturn:
        self._stop()


def _utf8(text: str) -> bytes:
    return text.encode(errors="replace")


class Recording:
    """Wraps evaluator/recorder/standin/warpsmith_recorder.h, which also records the launches."""

    def __init__(self, path: Path) -> None:
        self._library = ctypes.CDLL(str(path), ctypes.RTLD_GLOBAL)
        self._library.warpsmith_allocate.restype = ctypes.c_uint64
        self.config: dict[str, int] = {}  # Steps belong to this configuration of an autotuner.

    def begin(self, request: dict[str, Any], reply_descriptor: int) -> None:
        self._library.warpsmith_begin_case(_utf8(json.dumps(request)), reply_descriptor)

    def allocate(self, size: int, dtype: str) -> int:
        allocate = self._library.warpsmith_allocate
        return int(allocate(ctypes.c_uint64(size), _utf8(dtype), current_line()))

    def append(self, step: dict[str, Any]) -> None:
        self._library.warpsmith_append_step(_utf8(json.dumps(step | self.config)))

    def append_triton_kernel(self, kernel: dict[str, Any]) -> None:
        self._library.warpsmith_append_triton_kernel(_utf8(json.dumps(kernel)))

    def set_tunings(self, tunings: list[dict[str, Any]]) -> None:
        self._library.warpsmith_set_tunings(_utf8(json.dumps(tunings)))

    def read_input(self, index: int) -> None:
        self._library.warpsmith_read_input(index)

    def has_room(self) -> bool:
        return bool(self._library.warpsmith_has_room())

    def next_call(self, results: list[dict[str, Any]], arguments: list[int]) -> None:
        self._library.warpsmith_next_call(_utf8(json.dumps(results)), _utf8(json.dumps(arguments)))

    def print(self, text: str) -> None:
        data = _utf8(text)
        self._library.warpsmith_print(data, ctypes.c_size_t(len(data)))

    def new_graph(self) -> int:
        return int(self._library.warpsmith_new_graph())

    def capture(self, graph: int) -> int:
        """Sends later steps to a graph, or with 0 to the call. Returns where they went before."""
        return int(self._library.warpsmith_capture(graph))

    def replay(self, graph: int) -> None:
        self._library.warpsmith_replay(graph)

    def reject(self, problem: str, kind: RejectionKind = "unsupported") -> NoReturn:
        # The runtime adds the line itself while an extension is on the stack.
        line = 0 if self._library.warpsmith_source_line() else current_line()
        self._end(self._library.warpsmith_reject, located(problem, line), kind)

    def fail(self, error: str) -> NoReturn:
        self._end(self._library.warpsmith_fail, error)

    def fail_compilation(self, error: str) -> NoReturn:
        self._end(self._library.warpsmith_fail_compilation, error)

    def finish(self, results: list[dict[str, Any]]) -> NoReturn:
        self._end(self._library.warpsmith_finish_case, json.dumps(results))

    @staticmethod
    def _end(function: Any, *arguments: str) -> NoReturn:
        function(*map(_utf8, arguments))
        raise AssertionError("the recording runtime did not end the process")
