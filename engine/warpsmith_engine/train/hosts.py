"""Starts the torchrun nodes of other hosts through a remote shell, and ties their lives to ours."""

import contextlib
import os
import shlex
import socket
import subprocess
import sys
import threading
from dataclasses import dataclass

import psutil

from warpsmith_engine.errors import InputError

NODE_VARIABLE = "WARPSMITH_ENGINE_NODE"
SECRET_VARIABLE = "WARPSMITH_ENGINE_SECRET"
SECRET_BYTES = 32
_CONNECT_TIMEOUT_S = 30


@dataclass(frozen=True)
class Node:
    """One host's torchrun. Node 0 is the launcher, which admits the others on `port`."""

    index: int
    port: int

    @staticmethod
    def of_remote_host() -> "Node | None":
        """Returns the node of this process or rank, or None on the launcher's host."""
        value = os.environ.get(NODE_VARIABLE)
        return Node(*map(int, value.split(":"))) if value else None


def start_remote_nodes(
    hosts: list[str], remote_shell: list[str], port: int, arguments: list[str], secret: bytes
) -> list[threading.Thread]:
    """Starts a node on each host. This process exits with status 1 as soon as one of them ends.

    Each node reads `secret` from its standard input, because other users see a command line.
    Returns the threads that wait for the nodes.
    """
    folders = os.environ.get("PYTHONPATH", "").split(os.pathsep)
    path = os.pathsep.join(os.path.abspath(each) for each in folders if each)
    watchers = []
    for index, host in enumerate(hosts, start=1):
        node = f"{NODE_VARIABLE}={index}:{port}"
        words = ["exec", "env", f"PYTHONPATH={path}", node, sys.executable]
        command = shlex.join([*words, "-m", "warpsmith_engine.train", *arguments])
        try:
            # The kernel closes the pipe when this process dies.
            shell = subprocess.Popen([*remote_shell, host, command], stdin=subprocess.PIPE)
        except OSError as error:
            raise InputError(
                f"cannot start the remote shell for host {host}: {error}; check --remote-shell"
            ) from error
        assert shell.stdin
        with contextlib.suppress(BrokenPipeError):  # The watcher reports the shell's end.
            os.write(shell.stdin.fileno(), secret.hex().encode() + b"\n")
        watchers.append(threading.Thread(target=_exit_with, args=(shell, host), daemon=True))
        watchers[-1].start()
    return watchers


def read_secret() -> bytes:
    """Returns the secret that `start_remote_nodes` wrote to this process's standard input."""
    with open(0, "rb", buffering=0, closefd=False) as stream:
        line = stream.readline(2 * SECRET_BYTES + 2)
    with contextlib.suppress(ValueError):
        if len(secret := bytes.fromhex(line.decode())) == SECRET_BYTES:
            return secret
    raise InputError("the launcher's secret did not arrive; the remote shell must forward stdin")


def exit_when_stdin_closes() -> None:
    """Ends this remote node when the launcher dies, even by SIGKILL."""

    def watch() -> None:
        try:
            while os.read(0, 4096):
                pass
        finally:
            os._exit(1)

    threading.Thread(target=watch, daemon=True).start()


def route_to(address: str, port: int) -> tuple[str, str]:
    """Returns the local IPv4 address and the interface through which the launcher is reached."""
    try:
        with socket.socket() as probe:
            probe.settimeout(_CONNECT_TIMEOUT_S)
            probe.connect((address, port))
            local: str = probe.getsockname()[0]
    except OSError as error:
        raise InputError(
            f"cannot reach the launcher at {address}:{port}: {error}; check --address and the "
            "firewall"
        ) from error
    for interface, entries in psutil.net_if_addrs().items():
        if any(each.address == local for each in entries):
            return local, interface
    raise InputError(f"no network interface has the address {local}; choose another --address")


def _exit_with(shell: subprocess.Popen[bytes], host: str) -> None:
    status = shell.wait()
    try:
        message = f"error: the ranks on host {host} ended or could not start (status {status})"
        print(message, file=sys.stderr, flush=True)
    finally:
        # The kernel then kills the local ranks, and closes the other nodes' stdin.
        os._exit(1)
