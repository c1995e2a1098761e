"""What tests of whole programs share: children that go with the test, and waiting without a fixed time."""
import contextlib
import ctypes
import errno
import os
import signal
import socket
import time
from pathlib import Path

_PORTS = range(10000, 30000)  # Well-known services use lower ports, and Kubernetes uses higher ones.
_reservations = contextlib.ExitStack()  # These sockets stay open until the process exits.


def die_with_parent():
    """As preexec_fn: the child goes with this script, however that ends."""
    ctypes.CDLL(None).prctl(1, signal.SIGKILL)  # PR_SET_PDEATHSIG


def ephemeral_ports() -> range:
    """Returns the ports that the kernel gives to outgoing connections and to servers that bind port 0."""
    low, high = map(int, Path("/proc/sys/net/ipv4/ip_local_port_range").read_text().split())
    return range(low, high + 1)


def _reserve(ports: range, ephemeral: range) -> bool:
    """Reserves all of the ports, or returns False if one is reserved or in use."""
    with contextlib.ExitStack() as stack:
        for port in ports:
            # An abstract socket is a lock that has the scope of a port, which is the network namespace.
            lock, probe = stack.enter_context(socket.socket(socket.AF_UNIX)), stack.enter_context(socket.socket())
            try:
                lock.bind(f"\0warpsmith-test-port-{port}")
                probe.bind(("", port))
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    raise
                return False
            if port in ephemeral:
                # The kernel does not assign a bound port, but a server that sets SO_REUSEADDR can listen on it.
                probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            else:
                probe.close()
        _reservations.push(stack.pop_all())
        return True


def free_port(count: int = 1) -> int:
    """Returns the first of `count` consecutive TCP ports, which stay reserved until this process exits.

    Neither the kernel nor a call in another process assigns a reserved port, so a server can bind it at any
    time, also after a restart. The ports lie outside the ephemeral range unless that range leaves no room.
    """
    ephemeral = ephemeral_ports()
    # Processes start at different offsets, so that a test rarely gets the port of one that has just ended.
    offset = os.getpid() * 64 % len(_PORTS)
    for first in sorted([*_PORTS[offset:], *_PORTS[:offset]], key=lambda port: port in ephemeral):
        if _reserve(range(first, first + count), ephemeral):
            return first
    raise OSError(errno.EADDRINUSE, f"no {count} consecutive ports are free in {_PORTS}")


def await_(what, condition, patience_s=180):
    """The first true value of the condition. The patience is only a guard against hanging."""
    end = time.monotonic() + patience_s
    while time.monotonic() < end:
        value = condition()
        if value:
            return value
        time.sleep(0.05)
    raise AssertionError(f"waited in vain for {what}")


@contextlib.contextmanager
def stopped_when(pid, what, condition):
    """Runs a process in short slices until the condition is true, and keeps it stopped inside the context.

    The condition is evaluated while the process is stopped, so a slow test cannot miss a passing state.
    The context yields the condition's value.
    """
    def look():
        os.kill(pid, signal.SIGSTOP)
        if not (value := condition()):
            os.kill(pid, signal.SIGCONT)
        return value

    try:
        yield await_(what, look)
    finally:
        with contextlib.suppress(ProcessLookupError):  # The test may have killed the process.
            os.kill(pid, signal.SIGCONT)
