"""The MCP server's `evaluate` neither waits for a missing device nor leaves a job behind."""

import asyncio
import contextlib
import json
import os
import signal
import subprocess

import pytest
from conftest import BINARIES
from mcp import Client

from processes import await_, die_with_parent, free_port

TASK = "starter/softmax_rows"


def pending_jobs(gateway):
    return gateway.cluster.status(BINARIES)["lists"]


@pytest.fixture
def busy(gateway):
    """A cluster that has the device but starts no job."""
    await_("the worker", lambda: gateway.cluster.status(BINARIES)["workers"])
    gateway.cluster.command(BINARIES, "quota", "default", "--cap", "0").check_returncode()
    yield gateway
    gateway.cluster.command(BINARIES, "quota", "default", "--cap", "none").check_returncode()


@contextlib.contextmanager
def mcp_server(gateway, *flags):
    with subprocess.Popen(
        [BINARIES / "warpsmith", "mcp", *flags],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        env={**os.environ, "WARPSMITH_URL": gateway.url},
        preexec_fn=die_with_parent,
    ) as server:
        try:
            yield server
        finally:
            server.kill()


def send(server, method, params, **number):
    message = {"jsonrpc": "2.0", "method": method, "params": params, **number}
    print(json.dumps(message), file=server.stdin, flush=True)


def initialize(server):
    client = {"name": "test", "version": "1"}
    hello = {"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": client}
    send(server, "initialize", hello, id=0)
    assert "result" in json.loads(server.stdout.readline())
    send(server, "notifications/initialized", {})


def call_evaluate(server, number, candidate, device):
    arguments = {"task": TASK, "candidate": candidate, "device": device}
    send(server, "tools/call", {"name": "evaluate", "arguments": arguments}, id=number)


def test_a_missing_device_is_an_error_and_leaves_no_job(gateway, starter):
    with mcp_server(gateway) as server:
        initialize(server)
        call_evaluate(server, 1, starter, "cuda")
        result = json.loads(server.stdout.readline())["result"]
    assert result["isError"] and "a device of kind cuda" in result["content"][0]["text"]
    assert not pending_jobs(gateway)


@pytest.mark.parametrize(
    "leave",
    [
        lambda server: send(server, "notifications/cancelled", {"requestId": 1}),
        lambda server: server.stdin.close(),
        lambda server: server.send_signal(signal.SIGTERM),
    ],
    ids=["cancels", "closes_stdin", "terminates_the_server"],
)
def test_the_job_is_cancelled_when_the_client(busy, starter, leave):
    with mcp_server(busy) as server:
        initialize(server)
        call_evaluate(server, 1, starter, "simulated")
        await_("the job", lambda: pending_jobs(busy))
        leave(server)
        await_("the cancellation", lambda: not pending_jobs(busy), 60)


def test_the_job_is_cancelled_when_an_http_client_disconnects(busy, starter):
    port = free_port()

    async def call_and_leave():
        while True:
            with contextlib.suppress(ConnectionRefusedError):
                (await asyncio.open_connection("127.0.0.1", port))[1].close()
                break
            await asyncio.sleep(0.05)
        async with Client(f"http://127.0.0.1:{port}/mcp") as client:
            arguments = {"task": TASK, "candidate": starter, "device": "simulated"}
            call = asyncio.create_task(client.call_tool("evaluate", arguments))
            await asyncio.to_thread(await_, "the job", lambda: pending_jobs(busy))
            call.cancel()

    with mcp_server(busy, f"--http={port}"):
        asyncio.run(asyncio.wait_for(call_and_leave(), 180))
        await_("the cancellation", lambda: not pending_jobs(busy), 60)
