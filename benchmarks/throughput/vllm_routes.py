"""The HTTP routes of vLLM 0.36 that Warpsmith calls, for one modelled server."""

import asyncio
import random
from collections.abc import Awaitable, Callable
from functools import partial

from completion_routes import BASE_MODEL, CompletionRoutes, error, step_in
from model_server import ModelServer
from pacing import Pacer
from sickness import Puller
from starlette.requests import Request as HttpRequest
from starlette.responses import JSONResponse, PlainTextResponse, Response
from starlette.routing import Route, Router
from starlette.types import ASGIApp

from devices import Devices

_ADAPTER_DOWNLOAD_S = 1
_Handler = Callable[[HttpRequest], Awaitable[ASGIApp]]


class VllmRoutes:
    def __init__(
        self,
        devices: Devices,
        server: ModelServer,
        puller: Puller,
        pacer: Pacer,
        choices: random.Random,
    ) -> None:
        self._devices, self._server, self._puller, self._pacer = devices, server, puller, pacer
        self._served = "default"
        self._names: dict[int, str] = {0: self._served}
        completions = CompletionRoutes(
            devices, server, choices, lambda version: self._names.get(version, self._served)
        )
        self._adapters = completions.adapters
        posts: dict[str, _Handler] = {
            "/v1/chat/completions": completions.complete,
            "/v1/completions": completions.complete,
            "/abort_requests": completions.abort,
            "/detokenize": completions.detokenize,
            "/v1/load_lora_adapter": self._after_download(self._load_adapter, _ADAPTER_DOWNLOAD_S),
            "/v1/unload_lora_adapter": self._unload_adapter,
            "/pause": self._after_download(self._pause, devices.hardware.reload_s),
            "/resume": self._resume,
            "/collective_rpc": self._reload,
            "/update_weight_version": self._name_weights,
        }
        gets = {
            "/metrics": self._metrics,
            "/v1/models": self._models,
            "/weight_info": self._weight_info,
        }
        self.router = Router(
            [Route(path, self._audible(one), methods=["POST"]) for path, one in posts.items()]
            + [Route(path, self._audible(one)) for path, one in gets.items()]
        )

    def _audible(self, handler: _Handler) -> _Handler:
        """Holds a silent server's requests, and drops those whose client leaves."""

        async def handle(http: HttpRequest) -> ASGIApp:
            if not self._server.is_silent:
                return await handler(http)
            await http.body()
            audible = asyncio.Event()
            self._server.when_audible(audible.set)
            left = asyncio.ensure_future(http.receive())
            waits = [left, asyncio.ensure_future(audible.wait())]
            done, pending = await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
            for one in pending:
                one.cancel()
            return Response() if left in done else await handler(http)

        return handle

    def _after_download(self, handler: _Handler, download_s: float) -> _Handler:
        """Delays or fails the first call of a sick puller's update."""

        async def handle(http: HttpRequest) -> ASGIApp:
            if self._puller.fails:
                return error(500, "Internal server error")
            if delay_s := (self._puller.slowdown - 1) * download_s:
                await self._pacer.wait_for(partial(self._devices.clock.after, delay_s))
            return await handler(http)

        return handle

    async def _metrics(self, _: HttpRequest) -> Response:
        server, labels = self._server, f'engine="0",model_name="{BASE_MODEL}"'
        metrics = (
            ("num_requests_running", "gauge", server.running),
            ("num_requests_waiting", "gauge", server.waiting),
            ("kv_cache_usage_perc", "gauge", server.kv_usage()),
            ("num_preemptions_total", "counter", server.preemptions),
        )
        return PlainTextResponse(
            "".join(
                f"# TYPE vllm:{name} {kind}\nvllm:{name}{{{labels}}} {float(value)}\n"
                for name, kind, value in metrics
            )
        )

    async def _models(self, _: HttpRequest) -> Response:
        names = (BASE_MODEL, *self._adapters)
        return JSONResponse({"data": [{"id": name, "root": name} for name in names]})

    async def _weight_info(self, _: HttpRequest) -> Response:
        return JSONResponse({"weight_version": self._served})

    async def _load_adapter(self, http: HttpRequest) -> Response:
        self._adapters.add((await http.json())["lora_name"])
        return JSONResponse({})

    async def _unload_adapter(self, http: HttpRequest) -> Response:
        self._adapters.discard((await http.json())["lora_name"])
        return JSONResponse({})

    async def _pause(self, http: HttpRequest) -> Response:
        mode = http.query_params.get("mode", "abort")
        if mode not in ("keep", "wait", "abort"):
            return error(400, f"Invalid pause mode: {mode}")
        clear_cache = http.query_params.get("clear_cache", "true").lower() not in ("false", "0")
        await self._pacer.wait_for(partial(self._server.pause, mode, clear_cache))
        return JSONResponse({"status": "paused"})

    async def _resume(self, _: HttpRequest) -> Response:
        self._server.resume()
        return JSONResponse({"status": "resumed"})

    async def _reload(self, _: HttpRequest) -> Response:
        devices = self._devices
        await self._pacer.wait_for(partial(devices.clock.after, devices.hardware.reload_s))
        return JSONResponse({})

    async def _name_weights(self, http: HttpRequest) -> Response:
        self._served = (await http.json())["new_version"]
        if (step := step_in(self._served)) is not None:
            self._server.version, self._names[step] = step, self._served
        return JSONResponse({})
