"""A remote shell for hosts without ssh, such as Kubernetes pods. It starts only training ranks.

    python -m warpsmith_engine.train.agent --token-file FILE listen HOST
    python -m warpsmith_engine.train.agent --token-file FILE connect HOST COMMAND

`listen` runs on each training host. `connect`, without its two arguments, is the model's
`remote_shell`. The agent sends a nonce, and the client answers with the command and an HMAC of
both, so the token never crosses the network. It adds the ranks' secret, encrypted with the token.
The connection then becomes the standard input and output of the host's node, and each end exits
when the other one is lost.
"""

import argparse
import contextlib
import hmac
import json
import os
import secrets
import shlex
import socket
import subprocess
import sys
import threading
from pathlib import Path
from typing import NoReturn

from warpsmith_engine.errors import InputError
from warpsmith_engine.train import hosts

_NONCE_BYTES = 32
_MAX_REQUEST_BYTES = 1 << 16
_HANDSHAKE_TIMEOUT_S = 30
# A peer whose machine vanishes is noticed after about a minute.
_KEEPALIVE = {socket.TCP_KEEPIDLE: 30, socket.TCP_KEEPINTVL: 10, socket.TCP_KEEPCNT: 3}


def _signature(token: bytes, nonce: bytes, command: str) -> str:
    return hmac.new(token, nonce + command.encode(), "sha256").hexdigest()


def _masked(token: bytes, nonce: bytes, secret: bytes) -> bytes:
    """Encrypts or decrypts the ranks' secret, with a key stream that is new for each nonce."""
    stream = hmac.digest(b"mask " + token, nonce, "sha256")
    return bytes(a ^ b for a, b in zip(secret, stream, strict=True))


def _end_handshake(connection: socket.socket) -> None:
    connection.settimeout(None)
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option, value in _KEEPALIVE.items():
        connection.setsockopt(socket.IPPROTO_TCP, option, value)


def _read_request(connection: socket.socket, token: bytes) -> tuple[str, bytes] | None:
    """Returns an authentic command with the ranks' secret, or None for a probe's silence."""
    nonce = secrets.token_bytes(_NONCE_BYTES)
    connection.settimeout(_HANDSHAKE_TIMEOUT_S)
    connection.sendall(nonce)
    with connection.makefile("rb") as stream:
        line = stream.readline(_MAX_REQUEST_BYTES)
    if not line:
        return None
    try:
        command, signature, masked = json.loads(line)
        secret = _masked(token, nonce, bytes.fromhex(masked))
        authentic = hmac.compare_digest(signature, _signature(token, nonce, command))
    except (ValueError, TypeError, AttributeError, RecursionError):
        authentic = False
    if not authentic:
        raise InputError("the agent rejected the token; give both ends the same --token-file")
    return str(command), secret


def _run_node(connection: socket.socket, command: str, secret: bytes) -> int:
    """Runs this host's node with the agent's own interpreter and packages. Returns its status."""
    module = ["-m", "warpsmith_engine.train"]
    try:
        words = shlex.split(command)
        start = words.index(module[0])
        (node,) = (each for each in words[:start] if each.startswith(f"{hosts.NODE_VARIABLE}="))
    except ValueError:
        words, start, node = [], 0, ""
    if words[start : start + 2] != module:
        raise InputError("the agent starts only the ranks of warpsmith_engine.train")
    _end_handshake(connection)
    variables = {hosts.NODE_VARIABLE: node.partition("=")[2], hosts.SECRET_VARIABLE: secret.hex()}
    return subprocess.call(
        [sys.executable, *words[start:]],
        env=os.environ | variables,
        stdin=connection.fileno(),
        stdout=connection.fileno(),
        stderr=connection.fileno(),
    )


def _serve(connection: socket.socket, peer: str, token: bytes) -> None:
    with connection, contextlib.suppress(OSError):
        try:
            if (request := _read_request(connection, token)) is None:
                return
            print(f"received a command from {peer}", file=sys.stderr)
            message = f"the node ended with status {_run_node(connection, *request)}"
        except InputError as error:
            message = f"error: {error}"
        print(f"{peer}: {message}", file=sys.stderr)
        connection.sendall(f"{message}\n".encode())
        # A rank that outlives its node still holds the socket, so closing it would not suffice.
        connection.shutdown(socket.SHUT_RDWR)


def _listen(address: tuple[str, int], token: bytes) -> NoReturn:
    with socket.create_server(address) as listener:
        print("listening on {}:{}".format(*listener.getsockname()), file=sys.stderr)
        while True:
            connection, (peer, _) = listener.accept()
            threading.Thread(target=_serve, args=(connection, peer, token), daemon=True).start()


def _connect(address: tuple[str, int], token: bytes, command: str) -> NoReturn:
    """Relays the node's output. A node never ends by itself, so the status is always 1."""
    secret = hosts.read_secret()
    hosts.exit_when_stdin_closes()
    with socket.create_connection(address, _HANDSHAKE_TIMEOUT_S) as connection:
        stream = connection.makefile("rb")
        nonce = stream.read(_NONCE_BYTES)
        request = [command, _signature(token, nonce, command), _masked(token, nonce, secret).hex()]
        connection.sendall(json.dumps(request).encode() + b"\n")
        _end_handshake(connection)
        while output := stream.read1():
            sys.stderr.buffer.write(output)
            sys.stderr.buffer.flush()
    sys.exit(1)


def main() -> NoReturn:
    parser = argparse.ArgumentParser(
        prog="python -m warpsmith_engine.train.agent",
        description="Starts training ranks on another host without ssh.",
    )
    parser.add_argument("--token-file", type=Path, required=True, help="secret of both ends")
    parser.add_argument("--port", type=int, default=7413, help="the agent's port (default: 7413)")
    roles = parser.add_subparsers(dest="role", required=True)
    roles.add_parser("listen", help="run the agent").add_argument("host", help="IPv4 address")
    connect = roles.add_parser("connect", help="start ranks through an agent")
    connect.add_argument("host")
    connect.add_argument("command")
    options = parser.parse_args()
    try:
        token = options.token_file.read_bytes().strip()
    except OSError as error:
        parser.error(f"cannot read --token-file {options.token_file}: {error.strerror}")
    if not token:
        parser.error(f"--token-file {options.token_file} is empty")
    address = options.host, options.port
    try:
        if options.role == "listen":
            _listen(address, token)
        _connect(address, token, options.command)
    except (OSError, OverflowError, InputError) as error:
        sys.exit(f"error: agent {options.host}:{options.port}: {error}")


if __name__ == "__main__":
    main()
