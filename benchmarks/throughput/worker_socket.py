"""The socket from which a worker's simulated evaluator takes its time.

evaluator/simulated/external_clock.h describes the protocol.
"""

import asyncio
import socket
import struct
from functools import partial

import psutil
from pacing import Pacer

from devices import Devices

_CREDENTIALS = struct.Struct("3i")


def _command_of_peer(connection: asyncio.StreamWriter) -> list[str]:
    peer = connection.get_extra_info("socket").getsockopt(
        socket.SOL_SOCKET, socket.SO_PEERCRED, _CREDENTIALS.size
    )
    return list(psutil.Process(_CREDENTIALS.unpack(peer)[0]).cmdline())


async def serve_worker(
    devices: Devices,
    pacer: Pacer,
    commands: list[list[str]],
    requests: asyncio.StreamReader,
    replies: asyncio.StreamWriter,
) -> None:
    """`commands` lists the workers that have connected, so a restarted one keeps its GPUs."""
    if (command := _command_of_peer(replies)) not in commands:
        commands.append(command)
    worker = devices.workers[commands.index(command)]

    def reply(number: bytes) -> None:
        pacer.note_activity()
        if not replies.is_closing():
            replies.write(number + (b" failed\n" if worker.fails else b"\n"))

    try:
        async for line in requests:
            pacer.note_activity()
            number, kind, gpu, task_id = line.split()
            task, done = int(task_id.rpartition(b"_")[2]), partial(reply, number)
            if kind == b"build":
                worker.build(task, done)
            else:
                worker.occupy(int(gpu), task, kind == b"evaluate", done)
    except ConnectionError:
        pass  # The worker has stopped with open orders.
    finally:
        replies.close()
