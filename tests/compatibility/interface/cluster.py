"""Runs a coordinator on a release's golden store, with a simulated worker and a gateway."""

import contextlib
import json
import os
import subprocess
import sys
import tarfile
import tempfile
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "tests" / "support"))
from processes import await_, die_with_parent  # noqa: E402

TIMEOUT_S = 60  # This only guards against a hang.


class Cluster:
    def __init__(self, binaries: Path, folder: Path, cleanup: contextlib.ExitStack) -> None:
        self.binaries, self.folder, self.cleanup = binaries, folder, cleanup
        self.address = f"ipc://{folder}/socket"
        self.environment = {k: v for k, v in os.environ.items() if not k.startswith("WARPSMITH_")}
        self.environment["WARPSMITH_COORDINATOR"] = self.address
        self.url = ""

    def start(self, service: str, ready: Callable[[], Any], *flags: str) -> None:
        """Starts the service and waits until it is ready."""
        process = subprocess.Popen(
            [self.binaries / f"warpsmith-{service}", *flags],
            cwd=self.folder,
            env=self.environment | {"WARPSMITH_LOG": "error"},
            preexec_fn=die_with_parent,
        )
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)
        await_(f"the {service}", lambda: process.poll() is not None or ready(), TIMEOUT_S)
        if process.poll() is not None:
            raise RuntimeError(f"warpsmith-{service} exited with status {process.returncode}")

    def start_worker_and_gateway(self) -> None:
        worker = ("--device=simulated", "--policies=", "--directory=worker")
        self.start("worker", lambda: self.record("status", "--json")["workers"], *worker)
        suites = f"--suites={ROOT / 'suites'}"
        address = self.folder / "gateway" / "address"
        self.start("gateway", address.exists, "--listen=127.0.0.1:0", "--directory=gateway", suites)
        self.url = address.read_text().strip()

    def output(self, *words: str) -> str:
        done = subprocess.run(
            [self.binaries / "warpsmith", *words],
            cwd=self.folder,
            env=self.environment,
            capture_output=True,
            text=True,
            timeout=TIMEOUT_S,
            check=False,
        )
        if not done.stdout:
            raise RuntimeError(f"warpsmith {' '.join(words)} printed nothing: {done.stderr}")
        return done.stdout

    def records(self, *words: str) -> list[Any]:
        return list(map(json.loads, self.output(*words).splitlines()))

    def record(self, *words: str) -> Any:
        return self.records(*words)[-1]

    def exported(self, run: str) -> list[Any]:
        """Returns the records that `best --export` writes, in the order of their tasks."""
        folder = Path(tempfile.mkdtemp(dir=self.folder))
        self.output("best", run, "--export", str(folder))
        return [json.loads(path.read_text()) for path in sorted(folder.glob("*.json"))]

    def request(self, path: str, body: Any = None) -> bytes:
        request = urllib.request.Request(
            self.url + path,
            data=None if body is None else json.dumps(body).encode(),
            headers={"Content-Type": "application/json", "Prefer": f"wait={TIMEOUT_S}"},
        )
        without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with without_proxy.open(request, timeout=2 * TIMEOUT_S) as response:
            return response.read()


@contextlib.contextmanager
def golden_cluster(binaries: Path, release: str) -> Iterator[Cluster]:
    """Yields a cluster with only a coordinator. No Redis server listens at its Redis address."""
    with contextlib.ExitStack() as cleanup:
        folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        with tarfile.open(ROOT / "tests/compatibility" / release / "up-directory.tar.xz") as tar:
            tar.extractall(folder)
        cluster = Cluster(binaries, folder, cleanup)
        address = folder / "house" / "coordinator" / "address"
        address.unlink()
        cluster.start(
            "coordinator",
            address.exists,
            f"--directory={address.parent}",
            f"--listen={cluster.address}",
            f"--redis=unix:{folder}/redis",
        )
        yield cluster
