"""The routes of vLLM 0.36 that sample, for one modelled server.

A reply has few ids, whatever length it stands for, and each stands for an equal part. The first is
its episode's number, from which the engine learns what it trains.
"""

import asyncio
import json
import math
import random
import re
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

from model_server import ModelServer, Request
from starlette.requests import Request as HttpRequest
from starlette.responses import JSONResponse, Response
from starlette.types import ASGIApp, Receive, Scope, Send
from workload import Episode, Reply

from devices import Devices

BASE_MODEL = "base"
_IDS = 16
_PROMPT_IDS = [1, 2, 3]
# The simulated device times a kernel by its block size, vector width and items per thread.
_KERNEL = """/* warpsmith
launches: [{{kernel: k, block: {block}, grid: "ceil_div(n, {block})", args: "x, y, n"}}]
*/
constexpr int kVector = {vector};
constexpr int kItems = {items};
__global__ void k(const float* x, float* y, int n) {{ int episode_{episode} = {turn}; }}
"""
_STREAM_START = {
    "type": "http.response.start",
    "status": 200,
    "headers": [(b"content-type", b"text/event-stream")],
}


def error(status: int, message: str) -> Response:
    return JSONResponse({"error": {"message": message, "code": status}}, status)


def step_in(weights_name: str) -> int | None:
    """Returns the learner step in the name that a puller gave to the weights."""
    match = re.search(r"warpsmith-[^/]*\.(\d+)$", weights_name)
    return int(match[1]) if match else None


def _events(*chunks: Any) -> bytes:
    return "".join(f"data: {json.dumps(chunk)}\n\n" for chunk in chunks).encode()


def _ids_in(reply: Reply, tokens: float) -> int:
    return min(_IDS - 1, int(_IDS * tokens / reply.tokens))


class CompletionRoutes:
    def __init__(
        self,
        devices: Devices,
        server: ModelServer,
        choices: random.Random,
        name_of_version: Callable[[int], str],
    ) -> None:
        self._devices, self._server, self._choices = devices, server, choices
        self._name_of_version = name_of_version
        self.adapters: set[str] = set()

    async def abort(self, http: HttpRequest) -> ASGIApp:
        names = (await http.json())["request_ids"]
        self._server.abort(lambda one: one.name in names)
        return JSONResponse({"status": "aborted"})

    async def detokenize(self, http: HttpRequest) -> ASGIApp:
        episode = (await http.json())["tokens"][0]
        return JSONResponse({"prompt": f"```cuda\n{self._kernel(episode)}```"})

    async def complete(self, http: HttpRequest) -> ASGIApp:
        """Serves the Chat API, and the Completions API for the rest of a reply."""
        text = await http.body()
        body = json.loads(text)
        model = body.get("model") or BASE_MODEL
        if model != BASE_MODEL and model not in self.adapters:
            return error(404, f"The model `{model}` does not exist.")
        if self._server.rejects_requests:
            return error(503, "Generation is paused. Please retry after it resumes.")
        if self._server.fails:
            return error(500, "Internal server error")
        if known := body.get("prompt", [])[len(_PROMPT_IDS) :]:
            number, reply = known[0], self._devices.episodes[known[0]].unfinished
            assert reply is not None
            sampled = reply.tokens * len(known) / _IDS
            reply = replace(reply, spans=[span for span in reply.spans if span[1] < sampled])
            name = f"cmpl-{body.get('request_id')}-0"
        else:
            number, episode = self._episode_of(text)
            reply, sampled = self._devices.workload.next_reply(episode), 0
            name = f"chatcmpl-{body.get('request_id')}"
        request = Request(reply, lambda _: None, step_in(model), body.get("cache_salt"))
        request.sampled, request.name = sampled, name
        return partial(self._sample, body, request, number, len(known))

    async def _sample(
        self,
        body: dict[str, Any],
        request: Request,
        episode: int,
        first: int,
        scope: Scope,
        receive: Receive,
        send: Send,
    ) -> None:
        reply = request.reply
        progress: asyncio.Queue[float | None] = asyncio.Queue()

        def on_done(_: Request) -> None:
            if not request.aborted:
                reply.episode.replies.append(reply)
            progress.put_nowait(None)

        async def abort_on_disconnect() -> None:
            await receive()
            self._server.abort(lambda one: one is request)

        request.done = on_done
        request.progressed = progress.put_nowait if body.get("stream") else None
        self._server.submit(request)
        watcher, sent = asyncio.create_task(abort_on_disconnect()), first
        try:
            while (tokens := await progress.get()) is not None:
                if (end := _ids_in(reply, tokens)) > sent:
                    if sent == first:
                        await send(_STREAM_START)
                    chunk = self._part(body, reply, episode, range(first, end), sent)
                    await send(
                        {"type": "http.response.body", "body": _events(chunk), "more_body": True}
                    )
                    reply.episode.unfinished, sent = reply, end
        finally:
            watcher.cancel()
        if self._server.fails and sent == first:
            await error(500, "Internal server error")(scope, receive, send)
            return
        if request.aborted and not body.get("stream"):
            reply.episode.unfinished = reply
        end = max(sent, _ids_in(reply, request.sampled)) if request.aborted else _IDS
        last = self._part(body, reply, episode, range(first, end), sent)
        last["choices"][0] |= self._ending(body, request, episode)
        if not body.get("stream"):
            await JSONResponse(last)(scope, receive, send)
            return
        last["choices"][0]["delta"] = last["choices"][0].pop("message")
        if sent == first:
            await send(_STREAM_START)
        ending = b"" if self._server.fails else _events(last) + b"data: [DONE]\n\n"
        await send({"type": "http.response.body", "body": ending})

    def _episode_of(self, request_text: bytes) -> tuple[int, Episode]:
        """A prompt names its task, and its episode's earlier kernels name the episode."""
        episodes = self._devices.episodes
        if known := re.search(rb"episode_(\d+)", request_text):
            return int(known[1]), episodes[int(known[1])]
        task = int(re.findall(rb"task_(\d+)", request_text)[0])
        return len(episodes), self._devices.new_episode(task)

    def _part(
        self, body: dict[str, Any], reply: Reply, episode: int, ids: range, sent: int
    ) -> dict[str, Any]:
        """The request has sampled `ids` of the reply, and the client has those before `sent`."""
        new = ([episode] + [7] * (_IDS - 1))[sent : ids.stop]
        choice = {"token_ids": new, "logprobs": {"content": [{"logprob": -1.0}] * len(new)}}
        if body.get("return_weight_versions"):
            choice["weight_versions"] = self._weight_versions(reply, ids)
        # The workers take a reply's length from the total.
        total = reply.prompt_tokens + round(reply.tokens * len(ids) / _IDS)
        usage = {"prompt_tokens": reply.prompt_tokens, "completion_tokens": len(ids)}
        return {
            "choices": [choice],
            "prompt_token_ids": body.get("prompt", _PROMPT_IDS),
            "usage": usage | {"total_tokens": total},
        }

    def _kernel(self, number: int) -> str:
        episode = self._devices.episodes[number]
        kernel = _KERNEL.format(
            block=32 << self._choices.randrange(4),
            vector=1 << self._choices.randrange(3),
            items=1 << self._choices.randrange(3),
            episode=number,
            turn=len(episode.replies),
        )
        is_correct = self._devices.workload.draw_correctness(episode.task)
        return kernel if is_correct else kernel + "#error The kernel is wrong.\n"

    def _ending(self, body: dict[str, Any], request: Request, episode: int) -> dict[str, Any]:
        kernel = self._kernel(episode)
        message: dict[str, Any] = {"role": "assistant", "content": f"```cuda\n{kernel}```"}
        finish_reason = "abort" if request.aborted else "stop"
        if body.get("tool_choice") == "auto" and not request.aborted:
            function = {"name": "measure", "arguments": json.dumps({"candidate": kernel})}
            message |= {"content": "", "tool_calls": [{"type": "function", "function": function}]}
            finish_reason = "tool_calls"
        return {"message": message, "finish_reason": finish_reason}

    def _weight_versions(self, reply: Reply, ids: range) -> list[dict[str, Any]]:
        """Scales the reply's spans to its ids. The first id keeps the oldest version."""
        starts = {
            max(0, min(_IDS - 1, math.ceil(_IDS * first / reply.tokens)) - ids.start): version
            for version, first in reply.spans
        }
        ends = [*list(starts)[1:], len(ids)]
        return [
            {"version": self._name_of_version(version), "start": start, "end": end}
            for (start, version), end in zip(starts.items(), ends, strict=False)
        ]
