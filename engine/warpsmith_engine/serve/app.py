"""The HTTP routes. They run on the event loop and hand all model work to the worker thread."""

import asyncio
import json
import os
import time
from typing import TYPE_CHECKING, Any

from starlette.applications import Starlette
from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response
from starlette.routing import Route

from warpsmith_engine.json_limits import MAX_JSON_BYTES
from warpsmith_engine.serve.protocol import (
    ApiError,
    Json,
    ServerOptions,
    field,
    parse_body,
    parse_chat_request,
)
from warpsmith_engine.serve.worker import Worker

if TYPE_CHECKING:
    from warpsmith_engine.serve.lora import Adapter

_CLIENT_CLOSED_REQUEST = 499


class Api:
    """Holds the names of the loaded adapters, and the requests that arrive during a pause.

    A request keeps the adapter that it found on arrival.
    """

    def __init__(self, options: ServerOptions, worker: Worker) -> None:
        self._options = options
        self._worker = worker
        self._adapters: dict[str, Adapter] = {}
        self._adapters_lock = asyncio.Lock()
        self._running = asyncio.Event()
        self._running.set()
        self._under_way: set[asyncio.Future[Json]] = set()
        self._prompt_tokens = 0
        self._generated_tokens = 0

    def app(self) -> Starlette:
        """Returns the ASGI application."""
        return Starlette(
            routes=[
                Route("/v1/chat/completions", self._chat, methods=["POST"]),
                Route("/v1/load_lora_adapter", self._load_adapter, methods=["POST"]),
                Route("/v1/unload_lora_adapter", self._unload_adapter, methods=["POST"]),
                Route("/v1/models", self._models),
                Route("/weight_info", self._weight_info),
                Route("/pause", self._pause, methods=["POST"]),
                Route("/collective_rpc", self._reload_weights, methods=["POST"]),
                Route("/update_weight_version", self._update_weight_version, methods=["POST"]),
                Route("/resume", self._resume, methods=["POST"]),
                Route("/health", self._health),
                Route("/metrics", self._metrics),
            ],
            exception_handlers={ApiError: _error, ClientDisconnect: _error},
        )

    async def _health(self, request: Request) -> Response:
        return Response()

    async def _metrics(self, request: Request) -> Response:
        running = min(len(self._under_way), self._options.max_batch)
        metrics = [
            ("num_requests_running", "gauge", running),
            ("num_requests_waiting", "gauge", len(self._under_way) - running),
            ("prompt_tokens_total", "counter", self._prompt_tokens),
            ("generation_tokens_total", "counter", self._generated_tokens),
        ]
        lines = (f"# TYPE vllm:{name} {kind}\nvllm:{name} {n}\n" for name, kind, n in metrics)
        return Response("".join(lines), media_type="text/plain; version=0.0.4")

    async def _models(self, request: Request) -> Response:
        name = self._options.name
        cards: list[Json] = [{"id": name, "root": self._options.base, "parent": None}]
        # The model loads on first use, so a plain listing cannot know its context.
        if "load" in request.query_params:
            cards[0]["max_model_len"] = await asyncio.wrap_future(self._worker.context_length())
        cards += [{"id": key, "root": a.path, "parent": name} for key, a in self._adapters.items()]
        common = {"object": "model", "created": int(time.time()), "owned_by": "warpsmith"}
        return _json({"object": "list", "data": [card | common for card in cards]})

    async def _chat(self, request: Request) -> Response:
        chat = parse_chat_request(await _read_body(request), self._options.name)
        adapter = self._adapters.get(chat.model)
        if adapter is None and chat.model != self._options.name:
            raise _not_found(f"The model `{chat.model}` does not exist.", "model")
        await self._running.wait()
        reply = asyncio.wrap_future(self._worker.complete(chat, adapter))
        self._under_way.add(reply)
        # After the body, the only message that can arrive is the client's disconnect.
        disconnect: asyncio.Future[Any] = asyncio.ensure_future(request.receive())
        try:
            await asyncio.wait([reply, disconnect], return_when=asyncio.FIRST_COMPLETED)
            if not reply.done():
                raise ClientDisconnect
            body = reply.result()
            self._prompt_tokens += body["usage"]["prompt_tokens"]
            self._generated_tokens += body["usage"]["completion_tokens"]
            return _json(body)
        finally:
            self._under_way.remove(reply)
            reply.cancel()
            disconnect.cancel()

    async def _load_adapter(self, request: Request) -> Response:
        body = await _read_body(request)
        name, path = field(body, "lora_name", str), field(body, "lora_path", str)
        if not name or not path:
            raise _invalid("Both 'lora_name' and 'lora_path' must be provided.")
        if name == self._options.name:
            raise _invalid(f"{name!r} is the name of the base model; choose another 'lora_name'.")
        async with self._adapters_lock:
            if name in self._adapters:
                raise _invalid(f"The lora adapter {name!r} has already been loaded.")
            if not os.path.isdir(path):
                raise _not_found(f"Loading lora {name} failed: No adapter found for {path}")
            self._adapters[name] = await asyncio.wrap_future(self._worker.load_adapter(path))
        return Response(f"Success: LoRA adapter {name!r} added successfully.")

    async def _unload_adapter(self, request: Request) -> Response:
        name = field(await _read_body(request), "lora_name", str)
        if not name:
            raise _invalid("'lora_name' needs to be provided to unload a LoRA adapter.")
        async with self._adapters_lock:
            if self._adapters.pop(name, None) is None:
                raise _not_found(f"The lora adapter {name!r} cannot be found.")
        return Response(f"Success: LoRA adapter {name!r} removed successfully.")

    async def _weight_info(self, request: Request) -> Response:
        return _json({"weight_version": self._worker.weight_version})

    async def _pause(self, request: Request) -> Response:
        if request.query_params.get("mode") != "keep":
            raise ApiError("The embedded server pauses only with `mode=keep`.", "mode")
        self._running.clear()
        await asyncio.wrap_future(self._worker.set_paused(True))
        return _json({"status": "paused"})

    async def _reload_weights(self, request: Request) -> Response:
        body = await _read_body(request)
        if field(body, "method", str) != "reload_weights":
            raise ApiError('`method` must be "reload_weights".', "method")
        path = field(field(body, "kwargs", dict) or {}, "weights_path", str)
        if not path:
            raise ApiError("`kwargs` must have a `weights_path`.", "weights_path")
        # transformers would look any other name up on the hub.
        if path != self._options.base and not os.path.isdir(path):
            raise ApiError(f"The folder {path!r} does not exist.", "weights_path")
        await asyncio.wrap_future(self._worker.reload_weights(path))
        return _json({"results": [None]})

    async def _update_weight_version(self, request: Request) -> Response:
        version = field(await _read_body(request), "new_version", str)
        if version is None:
            raise ApiError("`new_version` must be a string.", "new_version")
        await asyncio.wrap_future(self._worker.set_weight_version(version))
        return _json({"success": True, "new_version": version})

    async def _resume(self, request: Request) -> Response:
        self._running.set()
        await asyncio.wrap_future(self._worker.set_paused(False))
        return _json({"status": "resumed"})


async def _read_body(request: Request) -> Json:
    data = bytearray()
    async for chunk in request.stream():
        data += chunk
        if len(data) > MAX_JSON_BYTES:
            raise ApiError(f"The request body exceeds {MAX_JSON_BYTES >> 20} MiB.", status=413)
    return parse_body(bytes(data))


def _invalid(message: str) -> ApiError:
    return ApiError(message, kind="InvalidUserInput")


def _not_found(message: str, param: str | None = None) -> ApiError:
    return ApiError(message, param, status=404, kind="NotFoundError")


def _json(body: Json, status: int = 200) -> Response:
    return Response(json.dumps(body, separators=(",", ":")), status, media_type="application/json")


async def _error(request: Request, error: Exception) -> Response:
    if isinstance(error, ApiError):
        return _json(error.body, error.status)
    return Response(status_code=_CLIENT_CLOSED_REQUEST)
