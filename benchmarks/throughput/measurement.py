"""Runs the real programs against the stand-ins for the model servers and the training engine."""

import asyncio
import contextlib
import json
import os
import random
import resource
import socket
import statistics
import subprocess
import tempfile
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, TypeVar

import uvicorn
from cluster_files import CLOCK_SOCKET, ENGINE_SOCKET, STATE, run_file_name, server_url, write_files
from engine_routes import EngineRoutes
from pacing import Pacer, ProcessTree
from results import MeasurementError, Result, summarize
from scenarios import Scenario
from starlette.routing import Router
from starlette.types import Receive, Scope, Send
from vllm_routes import VllmRoutes
from worker_socket import serve_worker
from workload import Reply

from cluster_up import RunningCluster, cluster_up
from devices import Devices

_BACKLOG = 4096
Command = Callable[..., Awaitable[str]]
_Figures = TypeVar("_Figures")


@dataclass(frozen=True)
class Measurement:
    result: Result
    status: dict[str, Any]  # This is the output of `warpsmith status RUN --json` at the end.


@dataclass(frozen=True)
class Completion:
    """A whole run, including the first replies and the last ones, which leave the GPUs idle."""

    seconds: float
    mean_age: float
    replies: list[Reply]


class _StandIns:
    """One ASGI application that serves each stand-in on a socket of its own."""

    def __init__(self, devices: Devices, pacer: Pacer, seed: int, engine_socket: Path) -> None:
        self._pacer = pacer
        self._engine = EngineRoutes(devices, pacer).router
        self._servers: dict[int, Router] = {}
        self.sockets = [socket.socket(socket.AF_UNIX)]
        self.sockets[0].bind(str(engine_socket))
        choices = random.Random(seed)
        for server, puller in zip(devices.servers, devices.pullers, strict=True):
            # asyncio turns off Nagle's algorithm only for a socket that names its protocol.
            listener = socket.socket(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_TCP)
            listener.bind(("127.0.0.1", 0))
            self.sockets.append(listener)
            puller.server_url = server_url(listener.getsockname()[1])
            routes = VllmRoutes(devices, server, puller, pacer, choices)
            self._servers[listener.getsockname()[1]] = routes.router
        for listener in self.sockets:
            listener.listen(_BACKLOG)

    @property
    def ports(self) -> list[int]:
        return list(self._servers)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        # The programs repeat their GET requests on timers, which must not hold the clock back.
        is_activity = scope["method"] != "GET"
        if is_activity:
            self._pacer.note_activity()
        await self._servers.get(scope["server"][1], self._engine)(scope, receive, send)
        if is_activity:
            self._pacer.note_activity()


class _HttpServer(uvicorn.Server):
    @contextlib.contextmanager
    def capture_signals(self) -> Iterator[None]:
        """Ctrl-C must stop the benchmark, and not only this server."""
        yield


def _command(program: Path, cluster: RunningCluster, *words: str) -> str:
    done = subprocess.run(
        [program, *words],
        cwd=cluster.directory.parent,
        env={**os.environ, "WARPSMITH_COORDINATOR": cluster.address},
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode != 0:
        raise MeasurementError(f"`warpsmith {words[0]}` failed: {done.stdout}{done.stderr}")
    return done.stdout


async def pace(command: Command, cluster: RunningCluster, pacer: Pacer, devices: Devices) -> None:
    try:
        with contextlib.closing(ProcessTree(cluster.process.pid)) as programs:
            await pacer.run(programs, lambda: bool(devices.end_of_step(pacer.timing.last_step)))
    except MeasurementError as error:
        raise MeasurementError(f"{error}:\n{await command('status', '1')}") from error


async def _rates(
    command: Command, cluster: RunningCluster, pacer: Pacer, devices: Devices
) -> Measurement:
    await pace(command, cluster, pacer, devices)
    report = await command("status") + await command("status", "1")
    (cluster.directory.parent / "status.txt").write_text(report, encoding="utf-8")
    status: dict[str, Any] = json.loads(await command("status", "1", "--json"))
    await command("cancel", "1")  # The worker would otherwise wait for its episodes.
    masked = status["infrastructure_evaluations"] / max(status["judged_evaluations"], 1)
    result = summarize(devices, pacer.timing, status["trajectories_stale"], masked)
    return Measurement(result, status)


async def await_completion(
    command: Command, cluster: RunningCluster, pacer: Pacer, devices: Devices
) -> Completion | None:
    following = asyncio.ensure_future(command("run", "--follow", "1"))
    pacing = asyncio.create_task(pace(command, cluster, pacer, devices))
    await asyncio.wait((following, pacing), return_when=asyncio.FIRST_COMPLETED)
    if pacing.done():
        await command("cancel", "1")
        await asyncio.gather(following, return_exceptions=True)
        await pacing
        return None
    pacing.cancel()
    await following
    ages = [
        number - episode.oldest_version
        for number, step in enumerate(devices.steps)
        for episode in step.episodes
    ]
    replies = [reply for episode in devices.episodes for reply in episode.replies]
    return Completion(devices.clock.now, statistics.fmean(ages), replies)


async def observe_run(
    scenario: Scenario,
    seed: int,
    program: Path,
    folder: Path,
    observe: Callable[[Command, RunningCluster, Pacer, Devices], Awaitable[_Figures]],
) -> _Figures:
    """Submits the runs, and returns what `observe` then finds."""
    # Each open request and each thread of the programs takes a file descriptor.
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(most_files, 65536), most_files))
    devices = Devices(scenario, seed)
    pacer = Pacer(devices.clock, scenario.timing)
    with contextlib.ExitStack() as stack:
        # The path of a Unix socket must be short, which `folder` need not be.
        sockets = Path(stack.enter_context(tempfile.TemporaryDirectory(dir="/tmp")))
        stand_ins = _StandIns(devices, pacer, seed, sockets / ENGINE_SOCKET)
        write_files(folder, scenario, seed, stand_ins.ports, sockets)
        workers = await asyncio.start_unix_server(
            partial(serve_worker, devices, pacer, []), sockets / CLOCK_SOCKET
        )
        config = uvicorn.Config(
            stand_ins,
            interface="asgi3",
            lifespan="off",
            log_level="error",
            access_log=False,
            proxy_headers=False,
            server_header=False,
            date_header=False,
            backlog=_BACKLOG,
            timeout_keep_alive=3600,
        )
        server = _HttpServer(config)
        serving = asyncio.create_task(server.serve(stand_ins.sockets))
        up = cluster_up(
            program,
            folder,
            *("--device=simulated", "--listen=tcp://127.0.0.1:0", "--models=models.toml"),
            f"--workers={scenario.hardware.workers}",
            directory=STATE,
            log=folder / "up.log",
            variables={"WARPSMITH_PYTHON": str(folder / "python")},
        )
        try:
            try:
                cluster = stack.enter_context(up)
            except AssertionError as error:
                raise MeasurementError(error) from error
            command = partial(asyncio.to_thread, partial(_command, program, cluster))
            for tenant, weight in enumerate(scenario.tenant_weights):
                await command("quota", f"tenant-{tenant}", f"--weight={weight}")
            for tenant in range(scenario.runs):
                await command("run", "--detach", run_file_name(tenant))
            return await observe(command, cluster, pacer, devices)
        finally:
            # The programs stop only when their open calls to the stand-ins have ended.
            stopping = asyncio.create_task(asyncio.to_thread(stack.close))
            while not stopping.done() or server.server_state.tasks:
                devices.victim.set_silent(False)
                devices.clock.advance(60)
                await asyncio.sleep(0.01)
            workers.close()
            server.should_exit = True
            await asyncio.gather(stopping, serving)


def measure(scenario: Scenario, seed: int, programs: Path, folder: Path) -> Measurement:
    """Runs a cluster in `folder`, which must be empty."""
    return asyncio.run(observe_run(scenario, seed, programs / "warpsmith", folder, _rates))


def complete(scenario: Scenario, seed: int, programs: Path, folder: Path) -> Completion | None:
    """Runs until the budget is spent. Returns None if `timing.hours` pass first."""
    return asyncio.run(
        observe_run(scenario, seed, programs / "warpsmith", folder, await_completion)
    )
