"""Measures the training engine's ranks while they receive a batch. It loads no model."""

import json
import multiprocessing
import os
import socket
import time
from collections.abc import Iterator
from itertools import chain, repeat
from multiprocessing.connection import Connection
from pathlib import Path

import torch
from torch.distributed import TCPStore  # type: ignore[attr-defined]

from warpsmith_engine.train import micro_batches
from warpsmith_engine.train.delivery import Batch, Delivery
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.protocol import Fields

_VOCABULARY = 150_000
_HIDDEN_SIZE = 4096
_MICRO_BATCH_TOKENS = 8192


def measure_ranks(request: Path, copies: int, ranks: int, context: int) -> list[dict[str, float]]:
    """Streams `copies` of the learner's request to real ranks, and returns each rank's figures."""
    listener = socket.create_server(("127.0.0.1", 0))
    port = listener.getsockname()[1]
    forking = multiprocessing.get_context("fork")
    readers, processes = [], []
    for rank in range(ranks):
        reader, writer = forking.Pipe(duplex=False)
        arguments = (request, copies, context, rank, ranks, port, writer)
        processes.append(forking.Process(target=_run_rank, args=arguments, daemon=True))
        processes[-1].start()
        writer.close()
        readers.append(reader)
    store = TCPStore("127.0.0.1", port, is_master=True, master_listen_fd=listener.detach())
    figures = [each.recv() for each in readers]
    for process in processes:
        process.join()
    del store
    return figures


def _run_rank(
    request: Path, copies: int, context: int, rank: int, ranks: int, port: int, out: Connection
) -> None:
    os.environ |= {
        "MASTER_ADDR": "127.0.0.1",
        "MASTER_PORT": str(port),
        "TORCHELASTIC_USE_AGENT_STORE": "True",
        "GLOO_SOCKET_IFNAME": "lo",
        "RANK": str(rank),
        "WORLD_SIZE": str(ranks),
        "LOCAL_WORLD_SIZE": str(ranks),
    }
    torch.set_num_threads(1)
    group = Group(torch.device("cpu"), distributed=True)
    delivery = Delivery(group, 1, _VOCABULARY, _HIDDEN_SIZE)
    with request.open("rb") as file:
        shapes = json.loads(file.readline())["sequences"]

    def records(count: int) -> Iterator[bytearray]:
        for path in repeat(request, count):
            with path.open("rb") as file:
                yield from Batch.of_stream(
                    Fields.parse(file.readline()), file.read, context
                ).records

    def batch(count: int) -> Batch:
        header = Fields({"sequences": shapes * count})
        return Batch(Batch.of_stream(header, bytes, context).shapes, records(count))

    # A first delivery touches the code and the buffers that every later one reuses.
    first = delivery.deliver(batch(1))
    Path("/proc/self/clear_refs").write_text("5")  # This resets the peak.
    before, start = _resident_bytes("VmRSS"), time.process_time()
    share = [*chain(*delivery.deliver(batch(copies)))]
    figures = {"bytes": _resident_bytes("VmHWM") - before, "seconds": time.process_time() - start}
    del first
    packed = micro_batches.split(share, _MICRO_BATCH_TOKENS)
    figures["tokens"] = sum(len(micro_batches.pack(each, "policy").ids) for each in packed)
    out.send(figures)


def _resident_bytes(name: str) -> int:
    lines = Path("/proc/self/status").read_text(encoding="ascii").splitlines()
    return next(1024 * int(line.split()[1]) for line in lines if line.startswith(name))
