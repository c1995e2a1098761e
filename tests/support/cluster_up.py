"""The fixture that runs `warpsmith up` for a test."""

import contextlib
import os
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from processes import await_, die_with_parent

_STOP_TIMEOUT_S = 180  # This only guards against hangs.


@dataclass(frozen=True)
class RunningCluster:
    process: subprocess.Popen[bytes]
    directory: Path

    @property
    def address(self) -> str:
        return (self.directory / "address").read_text().strip()

    @property
    def url(self) -> str:
        return (self.directory / "gateway/address").read_text().strip()


@contextlib.contextmanager
def cluster_up(
    program: str | Path,
    folder: Path,
    *flags: str | Path,
    directory: str | Path = "runs/default",
    log: Path | None = None,
    variables: Mapping[str, str] | None = None,
    prefix: Sequence[str | Path] = (),
) -> Iterator[RunningCluster]:
    """Starts a cluster from `folder`, yields once it serves, and stops it at the end.

    The output goes to `log` or to standard error. `prefix` is a command that wraps the program.
    """
    address = folder / directory / "address"
    address.unlink(missing_ok=True)  # A cluster that was killed leaves its address behind.
    with contextlib.ExitStack() as stack:
        output = stack.enter_context(log.open("w")) if log else 2
        process = subprocess.Popen(
            [*prefix, program, "up", "--directory", directory, *flags],
            cwd=folder,
            env={**os.environ, **(variables or {})},
            stdout=output,
            stderr=output,
            preexec_fn=die_with_parent,
        )
        stack.callback(process.kill)
        stack.callback(process.wait, _STOP_TIMEOUT_S)
        stack.callback(process.terminate)
        await_("the cluster", lambda: address.exists() or process.poll() is not None)
        if process.returncode is not None:
            why = log.read_text() if log else "see its output"
            raise AssertionError(f"`warpsmith up` exited with status {process.returncode}: {why}")
        yield RunningCluster(process, folder / directory)
