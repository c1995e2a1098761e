"""Tests the load that the server reports, with a worker that never replies."""

import asyncio
from concurrent.futures import Future
from typing import Any

import httpx

from warpsmith_engine.serve.app import Api
from warpsmith_engine.serve.protocol import ServerOptions


class StalledWorker:
    def __init__(self) -> None:
        self.arrivals = asyncio.Semaphore(0)

    def complete(self, *_: object) -> Future[Any]:
        self.arrivals.release()
        return Future()


async def metrics_with_open_requests(count: int) -> list[str]:
    worker: Any = StalledWorker()
    app = Api(ServerOptions("base", "tiny", max_batch=4), worker).app()
    request = {"messages": [{"role": "user", "content": "Add x."}]}
    async with httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://s") as client:
        chat = "/v1/chat/completions"
        requests = [asyncio.create_task(client.post(chat, json=request)) for _ in range(count)]
        for _ in requests:
            await asyncio.wait_for(worker.arrivals.acquire(), 60)
        return (await client.get("/metrics")).text.splitlines()


def test_requests_beyond_the_batch_size_count_as_waiting() -> None:
    lines = asyncio.run(metrics_with_open_requests(7))
    assert {"vllm:num_requests_running 4", "vllm:num_requests_waiting 3"} <= set(lines)
