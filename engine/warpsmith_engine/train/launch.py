"""Starts the ranks under torchrun, and ties their lives to the launcher's."""

import argparse
import contextlib
import ctypes
import os
import secrets
import signal
import socket
import sys
import tempfile
import threading
import time
from collections.abc import Iterator

from warpsmith_engine.errors import InputError
from warpsmith_engine.train import hosts, site_variables, store_relay

_LAUNCHER_PID = "WARPSMITH_ENGINE_LAUNCHER_PID"
_RENDEZVOUS_DIRECTORY = "WARPSMITH_RENDEZVOUS_DIRECTORY"
_PR_SET_PDEATHSIG = 1
# A rank that loses a peer exits with status 1. The launcher then waits this long for the peer's
# node to end, so that the last error names its host.
_BLAME_TIMEOUT_S = 5


def is_launched_rank() -> bool:
    return _LAUNCHER_PID in os.environ


def die_with_launcher() -> None:
    """Has the kernel kill this rank when the launcher dies, even by SIGKILL.

    torchrun starts each rank in its own session, so no signal to the launcher's group reaches it.
    """
    if ctypes.CDLL(None, use_errno=True).prctl(_PR_SET_PDEATHSIG, int(signal.SIGKILL)) != 0:
        raise OSError(ctypes.get_errno(), "prctl(PR_SET_PDEATHSIG) failed")
    if os.getppid() != int(os.environ[_LAUNCHER_PID]):
        sys.exit(1)


@contextlib.contextmanager
def _rendezvous_arguments(options: argparse.Namespace) -> Iterator[list[str]]:
    """Yields the option that names a private file for the ranks' addresses, if they share a disk.

    Without that file they use torchrun's store, which any local user can read and write.
    """
    folder = os.environ.get(_RENDEZVOUS_DIRECTORY) if options.hosts else options.socket.parent
    if not folder:
        yield []
        return
    try:
        descriptor, path = tempfile.mkstemp(prefix="rendezvous-", dir=folder)
    except OSError as error:
        raise InputError(
            f"cannot create the ranks' rendezvous file in {folder}: {error}"
        ) from error
    os.close(descriptor)
    try:
        yield [f"--rendezvous-file={path}"]
    finally:
        with contextlib.suppress(OSError):
            os.unlink(path)


def run_launcher(options: argparse.Namespace, arguments: list[str]) -> int:
    """Runs the ranks of all hosts until one dies, and returns the exit status."""
    with _rendezvous_arguments(options) as rendezvous:
        return _run_all_nodes(options, [*arguments, *rendezvous])


def _run_all_nodes(options: argparse.Namespace, arguments: list[str]) -> int:
    try:
        listener = socket.create_server((options.address, 0))
    except OSError as error:
        raise InputError(
            f"cannot listen on {options.address}: {error}; --address must be an IPv4 address or a "
            "name of this machine"
        ) from error
    address, port = listener.getsockname()
    if address == "0.0.0.0":
        raise InputError("--address must be the one address at which the other hosts connect")
    # A remote shell starts in another working directory.
    arguments = [*arguments, f"--loss-library={options.loss_library.absolute()}"]
    remote = [*arguments, *(f"--forwarded={each}" for each in site_variables.forwarded(os.environ))]
    secret = secrets.token_bytes(hosts.SECRET_BYTES)
    watchers = hosts.start_remote_nodes(options.hosts, options.remote_shell, port, remote, secret)
    os.environ[hosts.SECRET_VARIABLE] = secret.hex()

    from torch.distributed import TCPStore  # type: ignore[attr-defined]

    # A TCPStore listens on all interfaces unless it is given a socket.
    local = socket.create_server((store_relay.LOOPBACK, 0))
    host, store_port = local.getsockname()
    # torchrun's own store is multi-tenant, so it shares this server while `store` is alive.
    store = TCPStore(
        host, store_port, is_master=True, multi_tenant=True, master_listen_fd=local.detach()
    )
    store_relay.admit(listener, store_port, secret)
    return run_node(options, hosts.Node(0, port), arguments, watchers, store.port)


def run_node(
    options: argparse.Namespace,
    node: hosts.Node,
    arguments: list[str],
    watchers: list[threading.Thread],
    store_port: int | None = None,
) -> int:
    """Runs torchrun in this process until one of its ranks dies, and returns the exit status.

    Only the launcher has the store, and passes its loopback port.
    """
    local_address, interface = hosts.route_to(options.address, node.port)
    if store_port is None:
        secret = bytes.fromhex(os.environ[hosts.SECRET_VARIABLE])
        store_port = store_relay.local_port(options.address, node.port, secret)

    from torch.distributed import run
    from torch.distributed.elastic.multiprocessing.api import SignalException
    from torch.distributed.elastic.multiprocessing.errors import ChildFailedError

    os.environ[_LAUNCHER_PID] = str(os.getpid())
    os.environ["OMP_NUM_THREADS"] = str(options.threads)
    os.environ.update(
        site_variables.for_ranks(os.environ, options.forwarded, interface, not options.hosts)
    )
    torchrun_options = [
        f"--nnodes={1 + len(options.hosts)}",
        f"--node-rank={node.index}",
        f"--nproc-per-node={options.ranks}",
        f"--master-addr={store_relay.LOOPBACK}",
        f"--master-port={store_port}",
        f"--local-addr={local_address}",
        f"--log-dir={os.devnull}",
    ]
    try:
        run.main([*torchrun_options, "--module", "warpsmith_engine.train", *arguments])
    except ChildFailedError as error:
        rank, failure = error.get_first_failure()
        host = [options.address, *options.hosts][node.index]
        place = f" on host {host}" if options.hosts else ""
        print(f"error: rank {rank}{place} exited with status {failure.exitcode}", file=sys.stderr)
        if failure.exitcode == 1:
            deadline = time.monotonic() + _BLAME_TIMEOUT_S
            for watcher in watchers:
                watcher.join(max(deadline - time.monotonic(), 0))
    except SignalException as error:
        return 128 + error.sigval
    return 1
