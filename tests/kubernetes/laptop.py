"""A researcher's machine, which knows only the gateway's address, its certificate and a token."""

import json
import os
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from helm_release import TIMEOUT_S
from rendering import Object

import warpsmith
from processes import await_

_BEGAN = time.monotonic()


def report(text: str) -> None:
    print(f"{time.monotonic() - _BEGAN:6.0f} s  {text}", flush=True)


class Laptop:
    def __init__(self, program: Path, folder: Path, variables: dict[str, str]):
        self.program, self.folder, self.url = program, folder, variables["WARPSMITH_URL"]
        for name in ("WARPSMITH_COORDINATOR", "WARPSMITH_KEYS"):
            os.environ.pop(name, None)
        os.environ.update(variables)
        self.client = warpsmith.Client()

    def call(self, *words: object, statuses: tuple[int, ...] = (0,)) -> str:
        command = [self.program, *map(str, words)]
        done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, check=False)
        assert done.returncode in statuses, f"{command}\n{done.stdout}{done.stderr}"
        return done.stdout

    def await_run(self, run: int, what: str, condition: Callable[[Object], object]) -> Object:
        def reached() -> Object | None:
            time.sleep(1)
            # Status 4 means that the coordinator is restarting.
            status = json.loads(self.call("status", run, "--json", statuses=(0, 4)) or "{}")
            if "state" not in status:
                return None
            assert condition(status) or not status["ended_at_ms"], f"no {what}: {status}"
            return status if condition(status) else None

        return await_(what, reached, TIMEOUT_S)
