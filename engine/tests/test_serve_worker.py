"""Tests events during a request. The tests hold the worker's thread to fix the order of events."""

import asyncio
import json
import logging
import threading
import weakref
from collections.abc import Callable, MutableMapping
from pathlib import Path
from typing import Any, TypeVar

import torch
from peft import LoraConfig, get_peft_model
from spanning_replies import TOLERANCE, assert_one_update, largest_error, perturb, spans_of

from warpsmith_engine.models import load_model
from warpsmith_engine.serve.app import Api
from warpsmith_engine.serve.protocol import Json, ServerOptions
from warpsmith_engine.serve.runner import ModelRunner
from warpsmith_engine.serve.worker import Worker

T = TypeVar("T")
CHAT = "/v1/chat/completions"
RPC = "/collective_rpc"
REQUEST = {"messages": [{"role": "user", "content": "Go."}], "seed": 0, "ignore_eos": True}
TIMEOUT_S = 300


class GatedWorker(Worker):
    """A worker that counts its device calls, and runs a test's hook before one of them."""

    calls = 0
    hook: tuple[int, Callable[[], None]] | None = None

    def _on_device(self, work: Callable[[], T]) -> T:
        self.calls += 1
        if self.hook is not None and self.hook[0] == self.calls:
            self.hook[1]()
        return super()._on_device(work)


class Server:
    """Calls the ASGI application directly. Its batch has one slot."""

    def __init__(self, base: Path) -> None:
        options = ServerOptions(str(base), "tiny", device="cpu", max_batch=1)
        self.worker = GatedWorker(options)
        self.api = Api(options, self.worker)
        self.resume = threading.Event()

    async def post(
        self, path: str, body: Json, disconnect: asyncio.Event | None = None
    ) -> tuple[int, bytes]:
        unread = [{"type": "http.request", "body": json.dumps(body).encode()}]
        sent: list[MutableMapping[str, Any]] = []

        async def receive() -> MutableMapping[str, Any]:
            if unread:
                return unread.pop()
            await (disconnect or asyncio.Event()).wait()
            return {"type": "http.disconnect"}

        async def send(message: MutableMapping[str, Any]) -> None:
            sent.append(message)

        path, _, query = path.partition("?")
        scope = {"type": "http", "method": "POST", "path": path, "headers": []}
        scope["query_string"] = query.encode()
        await asyncio.wait_for(self.api.app()(scope, receive, send), TIMEOUT_S)
        return sent[0]["status"], sent[1]["body"]

    async def begin_pause(self) -> asyncio.Task[tuple[int, bytes]]:
        """Returns when the worker has the request for a pause in its queue."""
        pause = asyncio.create_task(self.post("/pause?mode=keep", {}))
        while self.api._running.is_set():
            assert not pause.done()
            await asyncio.sleep(0)
        return pause

    def pause_soon(self) -> asyncio.Event:
        """Holds the worker at its third next device call until `resume`. The event reports that."""
        loop, paused = asyncio.get_running_loop(), asyncio.Event()

        def pause() -> None:
            loop.call_soon_threadsafe(paused.set)
            self.resume.wait(TIMEOUT_S)

        self.worker.hook = (self.worker.calls + 3, pause)
        return paused


def test_disconnect_frees_the_slot(tiny_base: Path) -> None:
    async def story() -> None:
        server = Server(tiny_base)
        disconnect = server.pause_soon()
        status, _ = await server.post(CHAT, REQUEST | {"max_tokens": 400}, disconnect)
        assert status == 499
        await asyncio.sleep(0)
        server.resume.set()
        assert (await server.post(CHAT, REQUEST | {"max_tokens": 1}))[0] == 200
        assert server.worker.calls == 4

    asyncio.run(story())


def test_failed_step_fails_its_requests_and_not_the_server(tiny_base: Path) -> None:
    def fail() -> None:
        raise torch.OutOfMemoryError("out of memory")

    async def story() -> None:
        server = Server(tiny_base)
        server.worker.hook = (3, fail)
        status, body = await server.post(CHAT, REQUEST | {"max_tokens": 5})
        assert (status, b"out of memory" in body) == (500, True)
        assert (await server.post(CHAT, REQUEST | {"max_tokens": 5}))[0] == 200

    asyncio.run(story())


def test_failed_step_releases_its_memory(tiny_base: Path, monkeypatch: Any) -> None:
    tensors, alive_at_release = [], []

    def fail() -> None:
        activations = torch.empty(1)
        tensors.append(weakref.ref(activations))
        raise torch.OutOfMemoryError("out of memory")

    def release(_: object) -> None:
        alive_at_release.extend(each() is not None for each in tensors)
        if tensors:
            raise RuntimeError("the device has failed")

    monkeypatch.setattr(ModelRunner, "release", release)
    # pytest would keep the logged traceback, and with it the tensor.
    monkeypatch.setattr(logging.getLogger(Worker.__module__), "disabled", True)
    server = Server(tiny_base)
    server.worker.hook = (3, fail)
    assert asyncio.run(server.post(CHAT, REQUEST | {"max_tokens": 5}))[0] == 500
    assert alive_at_release == [False]


def test_request_outlives_its_unloaded_adapter(tiny_base: Path, tmp_path: Path) -> None:
    config = LoraConfig(r=4, target_modules="all-linear", init_lora_weights=False)
    model = load_model(str(tiny_base), "auto", torch.device("cpu"))
    get_peft_model(model, config).save_pretrained(str(tmp_path))
    adapter = {"lora_name": "v1", "lora_path": str(tmp_path)}
    request = REQUEST | {"model": "v1", "max_tokens": 8, "logprobs": True}

    async def story() -> None:
        server = Server(tiny_base)
        await server.post("/v1/load_lora_adapter", adapter)
        loaded = weakref.ref(server.api._adapters["v1"])
        _, undisturbed = await server.post(CHAT, request)
        paused = server.pause_soon()
        under_way = asyncio.create_task(server.post(CHAT, request))
        await asyncio.wait_for(paused.wait(), TIMEOUT_S)
        assert (await server.post("/v1/unload_lora_adapter", adapter))[0] == 200
        server.resume.set()
        _, body = await under_way
        assert json.loads(body)["choices"] == json.loads(undisturbed)["choices"]
        await server.post(CHAT, REQUEST | {"max_tokens": 1})
        assert loaded() is None

    asyncio.run(story())


def test_reply_that_spans_an_update_has_the_right_versions(tiny_base: Path, tmp_path: Path) -> None:
    old, new = (load_model(str(tiny_base), "auto", torch.device("cpu")) for _ in range(2))
    perturb(new, 1).save_pretrained(tmp_path)
    models = {"default": old, "step-1": new}
    request = REQUEST | {"max_tokens": 8, "logprobs": True}
    request |= {"return_token_ids": True, "return_weight_versions": True}

    async def story() -> None:
        server = Server(tiny_base)
        held = server.pause_soon()
        under_way = asyncio.create_task(server.post(CHAT, request))
        await asyncio.wait_for(held.wait(), TIMEOUT_S)
        pause = await server.begin_pause()
        server.resume.set()
        await pause
        queued = asyncio.create_task(server.post(CHAT, request))
        for path, body in [
            ("/update_weight_version", {"new_version": "loading"}),
            (RPC, {"method": "reload_weights", "kwargs": {"weights_path": str(tmp_path)}}),
            ("/update_weight_version", {"new_version": "step-1"}),
        ]:
            assert (await server.post(path, body))[0] == 200
        assert not under_way.done() and not queued.done()
        await server.post("/resume", {})
        spanning, later = [json.loads((await task)[1]) for task in (under_way, queued)]
        assert_one_update(spanning, "default", "step-1", models, keeps_cache=True)
        assert spans_of(later) == [{"version": "step-1", "start": 0, "end": 8}]
        assert largest_error(later, spans_of(later), models, keeps_cache=False) < TOLERANCE

    asyncio.run(story())


def test_reply_with_an_adapter_ends_before_a_pause(tiny_base: Path, tmp_path: Path) -> None:
    model = load_model(str(tiny_base), "auto", torch.device("cpu"))
    get_peft_model(model, LoraConfig(r=4, target_modules="all-linear")).save_pretrained(tmp_path)

    async def story() -> None:
        server = Server(tiny_base)
        await server.post("/v1/load_lora_adapter", {"lora_name": "v1", "lora_path": str(tmp_path)})
        held = server.pause_soon()
        request = REQUEST | {"model": "v1", "max_tokens": 8}
        under_way = asyncio.create_task(server.post(CHAT, request))
        await asyncio.wait_for(held.wait(), TIMEOUT_S)
        pause = await server.begin_pause()
        server.resume.set()
        assert [(await task)[0] for task in (pause, under_way)] == [200, 200]

    asyncio.run(story())
