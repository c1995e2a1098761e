"""A real coordinator with its store on disk and encrypted connections, and jobs that do nothing for it."""
import contextlib
import json
import os
import pathlib
import struct
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "support"))
from cluster import Cluster  # noqa: E402
from meter import peak_memory  # noqa: E402


class House:
    def __init__(self, programs, cluster):
        self.programs, self.folder, self.address = programs, cluster.house, cluster.address
        self.process = cluster.processes["coordinator"]

    def load(self, *words):
        """What dispatch_load prints."""
        done = subprocess.run([self.programs / "dispatch_load", "--coordinator", self.address, "--keys",
                               self.folder / "keys", "--pid", str(self.process.pid), *map(str, words)], check=True,
                              stdout=subprocess.PIPE, text=True, env=os.environ | {"WARPSMITH_LOG": "error"})
        return json.loads(done.stdout)

    def memory_mib(self):
        return peak_memory(self.process.pid)

    def store_mib(self):
        return sum(file.stat().st_size for file in (self.folder / "coordinator").glob("store.sqlite*")) / 2**20


@contextlib.contextmanager
def house(programs, disk, *options, sync_ms=0):
    """A `House` in a folder of its own on `disk`; `options` are the coordinator's. Each sync of the store takes
    `sync_ms` more."""
    programs = pathlib.Path(programs).resolve()
    with tempfile.TemporaryDirectory(dir=disk) as name:
        folder = pathlib.Path(name).resolve()
        subprocess.run([programs / "warpsmith", "keys", "create", folder / "keys"], check=True,
                       stdout=subprocess.DEVNULL)
        environment = {"WARPSMITH_LOG": "error"}
        if sync_ms:
            (folder / "slow").write_bytes(struct.pack("qq", 1000 * sync_ms, 0))
            environment |= {"LD_PRELOAD": str(programs / "libdisturb.so"), "DISTURB": str(folder / "slow")}
        with Cluster(folder, {"coordinator": ""}, redis=False) as cluster:
            cluster.start(programs, "coordinator", environment=environment,
                          flags=["--keys", folder / "keys" / "coordinator.key", *options])
            yield House(programs, cluster)
            cluster.stop()
