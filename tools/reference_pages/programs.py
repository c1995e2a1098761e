"""Runs the built programs in an empty environment, so that their output is reproducible."""

import http.client
import json
import subprocess
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

TIMEOUT_S = 60


class ProgramError(Exception):
    """A program failed, or printed something that the generator cannot read."""


@dataclass(frozen=True)
class Programs:
    """The `bin` folder of a build."""

    folder: Path

    def help(self, program: str, *arguments: str) -> str:
        command = [str(self.folder / program), *arguments, "--help"]
        done = subprocess.run(
            command, env={}, capture_output=True, encoding="utf-8", timeout=TIMEOUT_S, check=False
        )
        if done.returncode != 0:
            raise ProgramError(f"`{' '.join(command)}` failed: {done.stderr.strip()}")
        return done.stdout

    def openapi(self) -> dict[str, Any]:
        """Starts a gateway on a free loopback port and returns its OpenAPI document."""
        with tempfile.TemporaryDirectory() as scratch:
            # The gateway serves this document without suites and without a coordinator.
            command = [str(self.folder / "warpsmith-gateway"), "--listen", "127.0.0.1:0"]
            command += ["--directory", scratch, "--suites", scratch, "--import-processes", "0"]
            command += ["--coordinator", f"ipc://{scratch}/none"]
            address, log = Path(scratch, "address"), Path(scratch, "log")
            with log.open("w") as output, subprocess.Popen(command, env={}, stderr=output) as child:
                try:
                    deadline = time.monotonic() + TIMEOUT_S
                    while not address.exists():
                        if child.poll() is not None or time.monotonic() > deadline:
                            raise ProgramError(f"the gateway did not start:\n{log.read_text()}")
                        time.sleep(0.02)
                    return _get_json(int(address.read_text().rpartition(":")[2]), "/openapi.json")
                finally:
                    child.kill()


def _get_json(port: int, path: str) -> dict[str, Any]:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_S)
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        if response.status != 200:
            raise ProgramError(f"GET {path} returned status {response.status}")
        document: dict[str, Any] = json.load(response)
        return document
    finally:
        connection.close()
