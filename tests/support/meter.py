"""Counts the bytes that pass between the programs of a test, holds them up, and looks at memory."""
import ctypes
import pathlib
import socket
import threading
import time


class Meter:
    """Stands before a TCP address `tcp://host:port` and passes everything on, in both directions."""

    def __init__(self, address):
        host, port = address.removeprefix("tcp://").split(":")
        self.behind = (host, int(port))
        self.sent = {"in": 0, "out": 0}  # towards the address, and from it
        self.whole = threading.Event()
        self.whole.set()
        self.door = socket.create_server(("127.0.0.1", 0))
        self.address = f"tcp://127.0.0.1:{self.door.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def cut(self):
        """Nothing passes any more, and nobody is told: what was sent comes when it is mended."""
        self.whole.clear()

    def mend(self):
        self.whole.set()

    def _accept(self):
        while True:
            outer, _ = self.door.accept()
            self.whole.wait()
            try:
                inner = socket.create_connection(self.behind)
            except OSError:
                outer.close()
                continue
            for source, sink, way in ((outer, inner, "in"), (inner, outer, "out")):
                threading.Thread(target=self._pass, args=(source, sink, way), daemon=True).start()

    def _pass(self, source, sink, way):
        buffer = bytearray(1 << 20)
        try:
            while count := source.recv_into(buffer):
                self.whole.wait()
                sink.sendall(memoryview(buffer)[:count])
                self.sent[way] += count  # one thread a direction of a connection; the test has few
        except OSError:
            pass
        for end in (source, sink):
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass


def peak_memory(pid):
    """The most resident memory that a process has had, in MiB."""
    for line in pathlib.Path(f"/proc/{pid}/status").read_text().splitlines():
        if line.startswith("VmHWM:"):
            return int(line.split()[1]) / 1024
    raise AssertionError(f"process {pid} is gone")


def cpu_ms(pid):
    """What a process has had of all cores so far."""
    clock = ctypes.c_int()
    assert ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)) == 0, f"process {pid} is gone"
    return round(1000 * time.clock_gettime(clock.value))
