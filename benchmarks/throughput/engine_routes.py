"""The routes of the training engine, with a trainer that only takes its time."""

import json
import struct
from functools import partial
from pathlib import Path

from pacing import Pacer
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route, Router

from devices import Devices

# engine/warpsmith_engine/train/__init__.py describes the records of an update.
_REPLY = struct.Struct("<ddiii")
_ID = struct.Struct("<i")
_LOG_PROB = struct.Struct("<f")


def _episode_numbers(body: bytes) -> list[int]:
    """Returns the first id of a reply for each episode of an update."""
    line, _, records = body.partition(b"\n")
    numbers: dict[int, int] = {}
    offset = 0
    for episode, ids, replies, reply_ids in json.loads(line)["sequences"]:
        start = _REPLY.unpack_from(records, offset)[2]
        offset += replies * _REPLY.size
        numbers[episode] = _ID.unpack_from(records, offset + start * _ID.size)[0]
        offset += ids * _ID.size + reply_ids * _LOG_PROB.size
    return list(numbers.values())


class EngineRoutes:
    def __init__(self, devices: Devices, pacer: Pacer) -> None:
        self._devices, self._pacer = devices, pacer
        self._weights_file = ""
        self._steps = [0] * devices.runs
        handlers = {
            "/load": self._load,
            "/update": self._update,
            "/save": self._save,
            "/saved": self._saved,
            "/export": self._export,
        }
        self.router = Router([Route(path, one, methods=["POST"]) for path, one in handlers.items()])

    async def _load(self, http: Request) -> Response:
        body = await http.json()
        self._weights_file = "model.safetensors" if body["full"] else "adapter_model.safetensors"
        return JSONResponse({"step": 0, "updates": 0, "context_tokens": body["context_tokens"]})

    async def _update(self, http: Request) -> Response:
        devices = self._devices
        episodes = [devices.episodes[number] for number in _episode_numbers(await http.body())]
        await self._pacer.wait_for(partial(devices.train, episodes))
        tokens = sum(r.prompt_tokens + r.tokens for one in episodes for r in one.replies)
        run = episodes[0].task % devices.runs if episodes else 0
        step = self._steps[run] = self._steps[run] + 1
        return JSONResponse({"step": step, "updates": step, "tokens": tokens})

    async def _save(self, http: Request) -> Response:
        return self._write(Path((await http.json())["path"]))

    async def _saved(self, _: Request) -> Response:
        return JSONResponse({"done": True})

    async def _export(self, http: Request) -> Response:
        folder = Path((await http.json())["path"])
        folder.mkdir(parents=True, exist_ok=True)
        return self._write(folder / self._weights_file)

    def _write(self, path: Path) -> Response:
        path.write_text(f"step {len(self._devices.steps)}", encoding="utf-8")
        return JSONResponse({"done": True})
