"""Starts the ranks under torchrun, and ties their lives to the launcher's."""

import ctypes
import os
import signal
import socket
import sys

_LAUNCHER_PID = "WARPSMITH_ENGINE_LAUNCHER_PID"
_PR_SET_PDEATHSIG = 1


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


def run_ranks(ranks: int, threads: int, arguments: list[str]) -> int:
    """Runs torchrun in this process until a rank dies, and returns the exit status."""
    from torch.distributed import TCPStore, run  # type: ignore[attr-defined]
    from torch.distributed.elastic.multiprocessing.api import SignalException
    from torch.distributed.elastic.multiprocessing.errors import ChildFailedError

    os.environ[_LAUNCHER_PID] = str(os.getpid())
    os.environ["OMP_NUM_THREADS"] = str(threads)
    os.environ["GLOO_SOCKET_IFNAME"] = os.environ["NCCL_SOCKET_IFNAME"] = "lo"
    # A TCPStore listens on all interfaces unless it is given a socket. torchrun's own store is
    # multi-tenant, so it shares this server while `store` is alive.
    listener = socket.create_server(("127.0.0.1", 0))
    host, port = listener.getsockname()
    store = TCPStore(
        host, port, is_master=True, multi_tenant=True, master_listen_fd=listener.detach()
    )
    options = [
        f"--nproc-per-node={ranks}",
        f"--master-addr={host}",
        f"--master-port={store.port}",
        f"--local-addr={host}",
        f"--log-dir={os.devnull}",
    ]
    try:
        run.main([*options, "--module", "warpsmith_engine.train", *arguments])
    except ChildFailedError as error:
        rank, failure = error.get_first_failure()
        print(f"error: rank {rank} exited with status {failure.exitcode}", file=sys.stderr)
    except SignalException as error:
        return 128 + error.sigval
    return 1
