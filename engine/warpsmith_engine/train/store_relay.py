"""Lets only the holders of the launcher's secret reach torchrun's store.

The store has no authentication, and holds the addresses and NCCL ids with which a process joins
the ranks. It therefore listens on the loopback interface. Each other host gets a loopback port of
its own, whose connections are relayed after both sides have proved that they know the secret.
"""

import contextlib
import multiprocessing
import os
import socket
import threading
from collections.abc import Callable
from multiprocessing import connection

LOOPBACK = "127.0.0.1"
_CHUNK_BYTES = 1 << 16
_HANDSHAKE_TIMEOUT_S = 30


def admit(listener: socket.socket, store_port: int, secret: bytes) -> None:
    """Relays each authenticated connection of `listener` to the local store, in the background."""

    def relay(peer: socket.socket) -> None:
        _authenticate(peer, secret, connection.deliver_challenge, connection.answer_challenge)
        with socket.create_connection((LOOPBACK, store_port)) as store:
            _exchange(peer, store)

    _serve(listener, relay)


def local_port(address: str, port: int, secret: bytes) -> int:
    """Returns a loopback port that leads to the launcher's store."""

    def relay(client: socket.socket) -> None:
        with socket.create_connection((address, port)) as launcher:
            steps = connection.answer_challenge, connection.deliver_challenge
            _authenticate(launcher, secret, *steps)
            _exchange(client, launcher)

    listener = socket.create_server((LOOPBACK, 0))
    _serve(listener, relay)
    return int(listener.getsockname()[1])


def _authenticate(peer: socket.socket, secret: bytes, *steps: Callable[..., None]) -> None:
    timer = threading.Timer(_HANDSHAKE_TIMEOUT_S, _shut_down, [peer])
    timer.daemon = True
    timer.start()
    try:
        with connection.Connection(os.dup(peer.fileno())) as channel:
            for step in steps:
                step(channel, secret)
    finally:
        timer.cancel()


def _serve(listener: socket.socket, relay: Callable[[socket.socket], None]) -> None:
    def handle(peer: socket.socket) -> None:
        # A malformed challenge fails an assertion.
        errors = OSError, EOFError, AssertionError, multiprocessing.AuthenticationError
        with peer, contextlib.suppress(*errors):
            relay(peer)

    def accept() -> None:
        while True:
            with contextlib.suppress(ConnectionError):
                threading.Thread(target=handle, args=[listener.accept()[0]], daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()


def _shut_down(peer: socket.socket) -> None:
    with contextlib.suppress(OSError):
        peer.shutdown(socket.SHUT_RDWR)


def _exchange(one: socket.socket, other: socket.socket) -> None:
    def copy(source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while chunk := source.recv(_CHUNK_BYTES):
                target.sendall(chunk)
        _shut_down(target)

    replies = threading.Thread(target=copy, args=(other, one), daemon=True)
    replies.start()
    copy(one, other)
    replies.join()
