"""A model server whose replies follow a script, and a training engine that changes no weights."""

import contextlib
import json
import re
import shlex
import socket
import sys
import tempfile
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from random import Random

import uvicorn
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route, Router


@dataclass(frozen=True)
class Reply:
    text: str
    tokens: int
    entropy: float
    cut_off: bool = False


# It gets the learner step that will train on the reply, and the number of the reply's task.
Script = Callable[[int, int, Random], Reply]

# In place of the training engine, this links the engine's socket to the stand-in's.
_PYTHON = """#!/bin/sh
if [ "$2" = warpsmith_engine.train ]; then
  ln -s {socket} "$4" && exec sleep infinity
fi
exec {python} "$@"
"""


class ScriptedModel:
    """The run must have a staleness of 0, so that the adapter's name gives a reply's step."""

    def __init__(self) -> None:
        self.script: Script | None = None
        self._adapters: set[str] = set()
        self._updates = 0
        posts = {
            "/v1/chat/completions": self._complete,
            "/v1/load_lora_adapter": self._load_adapter,
            "/v1/unload_lora_adapter": self._unload_adapter,
            "/load": self._load,
            "/update": self._update,
            "/save": self._save,
            "/saved": self._saved,
            "/export": self._export,
        }
        routes = [Route(path, handler, methods=["POST"]) for path, handler in posts.items()]
        self._router = Router([*routes, Route("/v1/models", self._models)])

    @contextlib.contextmanager
    def serving(self, folder: Path) -> Iterator[None]:
        """Writes the folder's `models.toml`, and its `python` for WARPSMITH_PYTHON."""
        with (
            tempfile.TemporaryDirectory(dir="/tmp") as short_path,
            socket.socket(socket.AF_UNIX) as engine,
            socket.socket(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_TCP) as sampler,
        ):
            engine.bind(f"{short_path}/engine")
            sampler.bind(("127.0.0.1", 0))
            for listener in (engine, sampler):
                listener.listen(1024)
            (folder / "base").mkdir()
            url = f"http://127.0.0.1:{sampler.getsockname()[1]}/v1"
            (folder / "models.toml").write_text(
                f'[scripted]\nbase = "./base"\ndialect = "vllm"\nurl = "{url}"\n'
            )
            paths = {"socket": engine.getsockname(), "python": sys.executable}
            quoted = {name: shlex.quote(path) for name, path in paths.items()}
            (folder / "python").write_text(_PYTHON.format(**quoted))
            (folder / "python").chmod(0o755)
            server = uvicorn.Server(uvicorn.Config(self._router, lifespan="off", log_level="error"))
            thread = threading.Thread(target=server.run, args=([engine, sampler],))
            thread.start()
            try:
                yield
            finally:
                server.should_exit = True
                thread.join()

    async def _complete(self, http: Request) -> Response:
        assert self.script
        body = await http.json()
        step = int(body["model"].rpartition(".")[2]) + 1
        # The task numbered N multiplies by 1000 + N.
        task = int(re.findall(r"x \* 1(\d\d\d)", json.dumps(body["messages"]))[0])
        reply = self.script(step, task, Random(body["seed"]))
        choice = {
            "message": {"role": "assistant", "content": reply.text},
            "finish_reason": "length" if reply.cut_off else "stop",
            "token_ids": [7] * reply.tokens,
            "logprobs": {"content": [{"token": "a", "logprob": -reply.entropy}] * reply.tokens},
        }
        usage = {"prompt_tokens": 3, "completion_tokens": reply.tokens}
        return JSONResponse({"choices": [choice], "prompt_token_ids": [1, 2, 3], "usage": usage})

    async def _models(self, _: Request) -> Response:
        names = ("base", *self._adapters)
        return JSONResponse({"data": [{"id": name, "root": name} for name in names]})

    async def _load_adapter(self, http: Request) -> Response:
        self._adapters.add((await http.json())["lora_name"])
        return JSONResponse({})

    async def _unload_adapter(self, http: Request) -> Response:
        self._adapters.discard((await http.json())["lora_name"])
        return JSONResponse({})

    async def _load(self, http: Request) -> Response:
        self._updates = 0
        context = (await http.json())["context_tokens"]
        return JSONResponse({"step": 0, "updates": 0, "context_tokens": context})

    async def _update(self, http: Request) -> Response:
        await http.body()
        self._updates += 1
        return JSONResponse({"step": self._updates, "updates": self._updates})

    async def _save(self, http: Request) -> Response:
        return self._write(Path((await http.json())["path"]))

    async def _saved(self, _: Request) -> Response:
        return JSONResponse({"done": True})

    async def _export(self, http: Request) -> Response:
        folder = Path((await http.json())["path"])
        folder.mkdir(parents=True, exist_ok=True)
        return self._write(folder / "adapter_model.safetensors")

    def _write(self, path: Path) -> Response:
        path.write_text(f"step {self._updates}")
        return JSONResponse({"done": True})
