"""A Model Context Protocol server that lets a coding assistant evaluate and look up kernels. `warpsmith mcp` starts it.
It needs `warpsmith up`, and finds the gateway on each call in the same way as `Client`.
"""
from __future__ import annotations

import argparse
import json
import math
import re
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

import uvicorn
from mcp.server import MCPServer
from mcp.server.mcpserver.exceptions import ResourceError
from starlette.datastructures import Headers
from starlette.responses import PlainTextResponse
from starlette.types import ASGIApp, Receive, Scope, Send

from warpsmith.client import Client
from warpsmith.errors import WarpsmithError
from warpsmith.installation import TEXTS
from warpsmith.judging import text_of
from warpsmith.mcp_evaluation import PendingEvaluations
from warpsmith.owner_only import owner_only

server = MCPServer("warpsmith", log_level="WARNING", instructions="""\
Warpsmith evaluates GPU kernels: it compiles a candidate, checks it against a reference, and times it against PyTorch.
A candidate is CUDA device code with a launch plan, CUDA with a host function that launches it, Python with Triton kernels
and a function `solve`, or, for an imported KernelBench problem, Python with a class `ModelNew`.
Read `how_to_write` before the first kernel, and list the tasks with `tasks`. Then call `evaluate`, fix the problems
that it reports, and call it again. `profile` shows the bottleneck of a correct kernel. `baseline` gives the times
to beat, and `inductor` and `generate` give code to start from.""")
program = "warpsmith"
_MAX_HTTP_BYTES = 4 << 20
_pending = PendingEvaluations()


@contextmanager
def gateway() -> Iterator[Client]:
    """Errors that say what to do reach the assistant; all others stay in the log."""
    try:
        with Client() as client:
            yield client
    except (WarpsmithError, LookupError, ValueError, OSError) as error:
        raise ResourceError(str(error)) from error


def in_words(evaluation: Mapping[str, Any], **judged: Any) -> str:
    """As `warpsmith explain` tells it."""
    record = {**evaluation, "judged": judged}
    done = subprocess.run([program, "explain", "/dev/stdin"], input=json.dumps(record), capture_output=True, text=True)
    if done.returncode:
        raise ValueError(done.stderr)
    return done.stdout


@server.tool()
@server.resource("warpsmith://how_to_write", mime_type="text/markdown")
def how_to_write() -> str:
    """Returns the guide to writing a candidate: launch plans, launchers, KernelBench solutions and Triton,
    with examples and the available helper functions."""
    return "\n".join((TEXTS / name).read_text(encoding="utf-8") for name in ("kernels.md", "prelude.md"))


@server.resource("warpsmith://tasks")
def list_tasks() -> str:
    """Lists the tasks."""
    with gateway() as client:
        return "\n".join(client.tasks())


@server.resource("warpsmith://tasks/{suite}/{task}", mime_type="application/json")
def show_task(suite: str, task: str) -> str:
    """Returns a task's reference, shapes, dtypes, tolerances, sizes and starter kernel."""
    with gateway() as client:
        return json.dumps(client.request("GET", f"/v1/suites/{suite}/{task}"), indent=1)


@server.tool()
def tasks(task: str = "") -> str:
    """Lists the tasks. Given a task's name, returns its reference, shapes, dtypes, tolerances, sizes and
    starter kernel."""
    return show_task(*task.split("/", 1)) if "/" in task else list_tasks()


@server.tool()
def evaluate(task: str, candidate: str, suite: str | None = None, device: str = "auto", profile: bool = False) -> str:
    """Compiles, checks and benchmarks a candidate. Returns its errors or its speed-up, and optimization advice.

    candidate: a file's path, or its source, in one of these forms:
    - CUDA device code whose first comment is a launch plan;
    - CUDA with a host function `solve` that launches its kernels;
    - Python with Triton kernels and a function `solve`;
    - Python with a class `ModelNew` and CUDA or Triton kernels, for a task that is a KernelBench problem.
    Several files are one source in which each starts with the comment `file: NAME`.
    suite: path or contents of a suite file, for a custom task.
    device: auto, cuda or host. profile: also show each launch's time, work and bottleneck."""
    with gateway() as client:
        [text] = client.candidates([text_of(candidate)])
        request = {"task": task, "candidates": [text], "device": device, "profile": profile}
        result = _pending.evaluate(client, {**request, "suite": "" if suite is None else text_of(suite)})
        if result.error:
            raise ValueError(f"the candidate was not evaluated: {result.error}")
        record = result.model_dump()
        advice = f"\nadvice: {record['advice']}\n" if record.get("advice") else ""
        report = in_words(record, candidate=text, task={})
        if "\n" not in candidate:  # Source locations name the caller's file.
            report = re.sub(r"candidate\.cu(?=[:(])", lambda _: candidate, report)
        return report + advice


@server.tool()
def profile(task: str, candidate: str, suite: str | None = None, device: str = "auto") -> str:
    """Evaluates a correct kernel, with each launch's time, work and bottleneck. Takes the arguments of `evaluate`."""
    return evaluate(task, candidate, suite, device, profile=True)


def _query(name: str, task: str, suite: str | None, device: str, baselines: tuple[str, ...] = ()) -> str:
    request = {"task": task, "candidates": [name], "device": device, "depth": "verify", "compile_only": True,
               "query": name, "baselines": baselines, "suite": "" if suite is None else text_of(suite)}
    with gateway() as client:
        result = _pending.evaluate(client, request)
        record = result.model_dump()
        if "correct" not in (record.get("outcome") or {}):
            raise ValueError(result.error or in_words(record, candidate="", task={}).partition("\n")[0])
        return str(record["log"])


@server.tool()
def baseline(task: str, suite: str | None = None, device: str = "auto") -> str:
    """Returns the times of eager PyTorch and torch.compile that a kernel for the task must beat."""
    return _query("baseline", task, suite, device, ("compile",))


@server.tool()
def inductor(task: str, suite: str | None = None, device: str = "auto") -> str:
    """Returns the code that torch.compile generates for the task."""
    return _query("inductor", task, suite, device)


@server.tool()
def generate(task: str, suite: str | None = None, device: str = "auto") -> str:
    """Returns the kernel generator's candidate for the task, as a starting point."""
    return _query("generate", task, suite, device)


@server.tool()
def explain(run: int, evaluation: int) -> str:
    """Explains one evaluation of a training run and returns its candidate. Evaluations are numbered from 1."""
    with gateway() as client:
        judged = client.request("GET", f"/v1/runs/{run}/evaluations/{evaluation}")
        return in_words(**judged) + f"\n```cuda\n{judged['candidate']}```\n"


@server.tool()
def best_kernel(task: str, dims: dict[str, int] | None = None) -> str:
    """The fastest confirmed kernel for a task on each device, at the measured sizes nearest to `dims`, for instance
    {"rows": 4096, "cols": 1024}."""
    def away(timed: Mapping[str, Any]) -> tuple[float, float]:
        sizes = timed["timed_case"]["dims"]
        steps = (math.log(max(sizes.get(name, 1), 1) / max(size, 1)) for name, size in (dims or {}).items())
        return sum(map(abs, steps)), timed["candidate_us"]

    found: dict[str, str] = {}  # by device: the newest board, since older ones may be of an older definition
    with gateway() as client:
        for board in client.leaderboard(task):
            if board["device"] in found:
                continue
            timed, kernel = min(((timed, kernel) for kernel in board["kernels"][:None if dims else 1]
                                 for timed in kernel["evaluation"]["outcome"]["correct"]["measurements"]),
                                key=lambda one: away(one[0]))
            sizes = " ".join(f"{name}={size}" for name, size in timed["timed_case"]["dims"].items())
            found[board["device"]] = (
                f"{timed['candidate_us']:.2f} us at {sizes} on {board['device']}, {timed['speedup']:.2f} times as fast as "
                f"{timed['baseline']} PyTorch\n```cuda\n{kernel['candidate']}```\n")
        if not found:
            raise LookupError(f"no kernel of {task} was confirmed yet: `tasks` lists the tasks, "
                              "and `evaluate` checks your own")
    return "\n".join(found.values())


@server.prompt()
def write_kernel(task: str) -> str:
    """Write a fast kernel for a task, and evaluate and optimize it until it stops improving."""
    return (f"Write the fastest correct CUDA or Triton kernel that you can for the task {task}:\n\n{tasks(task)}\n\n{how_to_write()}\n"
            "Check each version with the tool `evaluate`, and continue from the fastest correct one.")


def with_size_limit(app: ASGIApp) -> ASGIApp:
    """Refuses a long message before the SDK does, whose refusal does not name the limit."""
    async def limited(scope: Scope, receive: Receive, send: Send) -> None:
        too_long = scope["type"] == "http" and int(Headers(scope=scope).get("content-length", 0)) > _MAX_HTTP_BYTES
        refusal = f"a message may have {_MAX_HTTP_BYTES >> 20} MiB; pass a file's path instead of its contents"
        await (PlainTextResponse(refusal, 413) if too_long else app)(scope, receive, send)
    return limited


def main() -> None:
    global program
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", default=program, help="the command `warpsmith`, which formats the records")
    parser.add_argument("--http", type=int, metavar="PORT",
                        help="serve HTTP on 127.0.0.1 at /mcp instead of using stdio")
    given = parser.parse_args()
    program = given.program
    _pending.cancel_on_signals()
    if given.http is None:
        server.run()
    else:
        app = owner_only(with_size_limit(server.streamable_http_app(max_request_body_size=_MAX_HTTP_BYTES)))
        uvicorn.run(app, host="127.0.0.1", port=given.http, log_level="warning")


if __name__ == "__main__":
    main()
