"""Imports one KernelBench problem for `warpsmith eval` or for the gateway.

The process writes a suite with one task to descriptor 3 and exits with status 0. Otherwise it
writes the reason, and the status is 2 for an unusable problem or 3 for a missing dependency.
"""

from __future__ import annotations

import argparse
import contextlib
import functools
import hashlib
import importlib.util
import os
import pathlib
import sys

from warpsmith._collector import collect_rarely
from warpsmith.importer import casts, conversion, protocols, sandbox
from warpsmith.importer import main as command
from warpsmith.importer.problem import Unusable
from warpsmith.importer.source_file import decode_source

_ANSWER_DESCRIPTOR = 3
_MEMORY_BYTES = 8 << 30
_CPU_SECONDS = 300
_DIGEST_CHARACTERS = 12
# A problem that is refused for one of these reasons may still become a task with constant shapes.
_SIZE_REFUSALS = ("no size", "sizes")


def _suite_of(source: str, given: argparse.Namespace) -> str:
    from warpsmith.importer import kernelbench, suite_text

    task_of = functools.partial(kernelbench.task_of, protocol=given.protocol, dtype=given.dtype)
    try:
        made = task_of(source, "problem.py", exact_sizes=given.exact_sizes)
    except Unusable as why:
        if given.exact_sizes or why.kind not in _SIZE_REFUSALS:
            raise
        try:
            made = task_of(source, "problem.py", exact_sizes=True)
        except Unusable:
            raise why from None
    if given.allow_trivial:
        made["allow_trivial"] = True
    name = "problem-" + hashlib.sha256(source.encode()).hexdigest()[:_DIGEST_CHARACTERS]
    entry = suite_text.entry(made | {"id": name, "tags": ["kernelbench"]})
    return str(suite_text.suite("kernelbench", [entry], "warpsmith import kernelbench"))


def _answer(given: argparse.Namespace) -> tuple[int, str]:
    if not importlib.util.find_spec("torch"):
        advice = "run tools/setup, or set WARPSMITH_PYTHON"
        return command.MISSING, f"{sys.executable} has no PyTorch: {advice}"
    data = given.problem.read_bytes()
    conversion.begin()
    from warpsmith.importer import tracing

    try:
        if given.sandbox:
            sandbox.enter(given.sandbox, *((_MEMORY_BYTES, _CPU_SECONDS) if given.shared else ()))
    except sandbox.UnavailableError as why:
        advice = "run `warpsmith import kernelbench` yourself and send its suite"
        return command.MISSING, f"{why}; {advice if given.shared else sandbox.TRUST_ADVICE}"
    try:
        return 0, _suite_of(decode_source(data), given)
    except (Exception, SystemExit) as error:  # The problem's own code may raise anything.
        refusal = tracing.refusal(error)
        return command.BAD_INPUT, f"{refusal.kind}: {refusal}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("problem", type=pathlib.Path)
    parser.add_argument("--exact-sizes", action="store_true")
    parser.add_argument("--allow-trivial", action="store_true")
    parser.add_argument("--protocol", choices=protocols.PROTOCOLS, default=protocols.DEFAULT)
    parser.add_argument("--dtype", choices=casts.DTYPES)
    parser.add_argument("--sandbox", metavar="LIBRARY", help="path of warpsmith-sandbox.so")
    parser.add_argument("--shared", action="store_true", help="limit memory and CPU time")
    collect_rarely()
    status, text = _answer(parser.parse_args())
    with contextlib.suppress(OSError), open(_ANSWER_DESCRIPTOR, "wb") as answer:
        answer.write(text.encode(errors="replace"))
    os._exit(status)  # Unloading PyTorch would take most of a second.


if __name__ == "__main__":
    main()
