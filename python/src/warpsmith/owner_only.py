"""Keeps other users of the machine out of an HTTP server on a loopback address that has no tokens.

`PeerIsOwner` in common/net/peer_user.h applies the same rule.
"""

from __future__ import annotations

import ipaddress
import os
import struct

from starlette.responses import PlainTextResponse
from starlette.types import ASGIApp, Receive, Scope, Send

_USER_COLUMN, _INODE_COLUMN = 7, 9


def _notation(host: str, port: int) -> str:
    words = struct.iter_unpack("=I", ipaddress.ip_address(host).packed)
    return "".join(f"{word:08X}" for (word,) in words) + f":{port:04X}"


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:  # The server listens on a Unix socket.
        return False


def _is_owner(client: tuple[str, int], server: tuple[str, int]) -> bool:
    # An IPv6 socket that connects to an IPv4 address is listed with the mapped address.
    tables = {"tcp6": ""} if ":" in server[0] else {"tcp": "", "tcp6": "::ffff:"}
    for name, prefix in tables.items():
        if not os.path.exists(path := f"/proc/self/net/{name}"):
            continue
        ends = [_notation(prefix + host, port) for host, port in (client, server)]
        with open(path, encoding="ascii") as table:
            for columns in map(str.split, table):
                # A closed socket has no inode and seems to be root's.
                if columns[1:3] == ends and columns[_INODE_COLUMN] != "0":
                    return int(columns[_USER_COLUMN]) in (os.geteuid(), 0)
    return False


def _is_admitted(scope: Scope) -> bool:
    if not scope.get("server") or not _is_loopback(scope["server"][0]):
        return True
    # uvicorn takes the client's address from this header, which any local process can send.
    if b"x-forwarded-for" in dict(scope["headers"]) or not scope["client"]:
        return False
    return _is_owner(scope["client"], scope["server"])


def owner_only(app: ASGIApp) -> ASGIApp:
    """Wraps `app`. It checks only the connections to a loopback address."""

    async def guarded(scope: Scope, receive: Receive, send: Send) -> None:
        if _is_admitted(scope):
            await app(scope, receive, send)
        else:
            refusal = PlainTextResponse("This server serves only the user who started it.\n", 403)
            await refusal(scope, receive, send)

    return guarded
