"""The HTTP routes of vLLM 0.36 that Warpsmith calls, for one modelled server."""

import asyncio
import json
import math
import random
import re
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

from model_server import ModelServer, Request
from pacing import Pacer
from starlette.requests import Request as HttpRequest
from starlette.responses import JSONResponse, PlainTextResponse, Response
from starlette.routing import Route, Router
from workload import Episode, Reply

from devices import Devices

BASE_MODEL = "base"
# The first token id of a reply is its episode's number, from which the engine learns what it
# trains. A reply has few ids, whatever length it stands for.
_IDS = 16
_LOG_PROBS = {"content": [{"token": "a", "logprob": -1.0}] * _IDS}
# The simulated device times a kernel by its block size, vector width and items per thread.
_KERNEL = """/* warpsmith
launches: [{{kernel: k, block: {block}, grid: "ceil_div(n, {block})", args: "x, y, n"}}]
*/
constexpr int kVector = {vector};
constexpr int kItems = {items};
__global__ void k(const float* x, float* y, int n) {{ int episode_{episode} = {turn}; }}
"""
_Handler = Callable[[HttpRequest], Awaitable[Response]]


def _error(status: int, message: str) -> Response:
    return JSONResponse({"error": {"message": message, "code": status}}, status)


def _step_in(weights_name: str) -> int | None:
    """Returns the learner step in the name that a puller gave to the weights."""
    match = re.search(r"warpsmith-[^/]*\.(\d+)$", weights_name)
    return int(match[1]) if match else None


class VllmRoutes:
    def __init__(
        self, devices: Devices, server: ModelServer, pacer: Pacer, choices: random.Random
    ) -> None:
        self._devices, self._server, self._pacer, self._choices = devices, server, pacer, choices
        self._adapters: set[str] = set()
        self._served = "default"
        self._names: dict[int, str] = {0: self._served}
        posts: dict[str, _Handler] = {
            "/v1/chat/completions": self._complete,
            "/v1/load_lora_adapter": self._load_adapter,
            "/v1/unload_lora_adapter": self._unload_adapter,
            "/pause": self._pause,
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

        async def handle(http: HttpRequest) -> Response:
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
            return _error(400, f"Invalid pause mode: {mode}")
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
        if (step := _step_in(self._served)) is not None:
            self._server.version, self._names[step] = step, self._served
        return JSONResponse({})

    async def _complete(self, http: HttpRequest) -> Response:
        text = await http.body()
        body = json.loads(text)
        model = body.get("model") or BASE_MODEL
        if model != BASE_MODEL and model not in self._adapters:
            return _error(404, f"The model `{model}` does not exist.")
        if self._server.rejects_requests:
            return _error(503, "Generation is paused. Please retry after it resumes.")
        if self._server.fails:
            return _error(500, "Internal server error")
        episode_number, episode = self._episode_of(text)
        reply = self._devices.workload.next_reply(episode)
        delivered = asyncio.Event()

        def on_done(request: Request) -> None:
            if not request.aborted:
                episode.replies.append(reply)
            delivered.set()

        async def abort_on_disconnect() -> None:
            await http.receive()
            self._server.abort(lambda one: one is request)

        request = Request(reply, on_done, _step_in(model), body.get("cache_salt"))
        self._server.submit(request)
        watcher = asyncio.create_task(abort_on_disconnect())
        try:
            await delivered.wait()
        finally:
            watcher.cancel()
        if self._server.fails:
            return _error(500, "Internal server error")
        return JSONResponse(self._completion(body, request, episode_number))

    def _episode_of(self, request_text: bytes) -> tuple[int, Episode]:
        """A prompt names its task, and its episode's earlier kernels name the episode."""
        episodes = self._devices.episodes
        if known := re.search(rb"episode_(\d+)", request_text):
            return int(known[1]), episodes[int(known[1])]
        task = int(re.findall(rb"task_(\d+)", request_text)[0])
        return len(episodes), self._devices.new_episode(task)

    def _completion(self, body: dict[str, Any], request: Request, episode: int) -> dict[str, Any]:
        reply = request.reply
        kernel = _KERNEL.format(
            block=32 << self._choices.randrange(4),
            vector=1 << self._choices.randrange(3),
            items=1 << self._choices.randrange(3),
            episode=episode,
            turn=len(reply.episode.replies),
        )
        if not self._devices.workload.draw_correctness(reply.episode.task):
            kernel += "#error The kernel is wrong.\n"
        message: dict[str, Any] = {"role": "assistant", "content": f"```cuda\n{kernel}```"}
        finish_reason = "abort" if request.aborted else "stop"
        if body.get("tool_choice") == "auto" and not request.aborted:
            function = {"name": "measure", "arguments": json.dumps({"candidate": kernel})}
            message |= {"content": "", "tool_calls": [{"type": "function", "function": function}]}
            finish_reason = "tool_calls"
        choice = {
            "message": message,
            "finish_reason": finish_reason,
            "token_ids": [episode] + [7] * (_IDS - 1),
            "logprobs": _LOG_PROBS,
        }
        if body.get("return_weight_versions"):
            choice["weight_versions"] = self._weight_versions(reply)
        usage = {"prompt_tokens": reply.prompt_tokens, "completion_tokens": round(request.sampled)}
        return {"choices": [choice], "prompt_token_ids": [1, 2, 3], "usage": usage}

    def _weight_versions(self, reply: Reply) -> list[dict[str, Any]]:
        """Scales the reply's spans to its ids. The first id keeps the oldest version."""
        starts = {
            min(_IDS - 1, math.ceil(_IDS * first / reply.tokens)): version
            for version, first in reply.spans
        }
        ends = [*list(starts)[1:], _IDS]
        return [
            {"version": self._names.get(version, self._served), "start": start, "end": end}
            for (start, version), end in zip(starts.items(), ends, strict=False)
        ]
