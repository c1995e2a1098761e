"""Has the cluster judge candidates, and keeps the verdicts in a log that a later call reuses."""

import hashlib
import json
import os
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from warpsmith_engine.distill.tasks import Task, write_suite
from warpsmith_engine.errors import InputError

_CANDIDATES_PER_BATCH = 256  # `warpsmith batch` polls one job per task, which costs CPU time.
_ATTEMPTS = 3

Outcome = dict[str, Any]
"""This is the part of a record's outcome that prompts show, as in {"correct": {"speedup": 2}}."""


class CommandError(Exception):
    """The command cannot continue, and ends with `status`."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(message)
        self.status = status


def speedup_of(outcome: Outcome) -> float:
    """Returns 0 unless the candidate is correct."""
    return float(outcome.get("correct", {}).get("speedup", 0))


@dataclass(frozen=True)
class Judge:
    program: str
    device: str
    coordinator: str

    def resolve_device(self, task: Task) -> str:
        """Returns `cuda` or `host`, whichever has the cases on which the cluster would judge."""
        kind = self.device
        if kind == "auto":  # Even the record of an empty candidate names the device.
            [(_, record)] = self._batch([(task, "")])
            kind = record["device"]["kind"]
        return "cuda" if kind == "cuda" else "host"

    def outcomes(self, candidates: Sequence[tuple[Task, str]], log: Path) -> list[Outcome | None]:
        """Returns None for a candidate whose evaluations were all masked."""
        keys = [
            hashlib.sha256(json.dumps([self.device, *one], default=str).encode()).hexdigest()
            for one in candidates
        ]
        known = _read_log(log)
        for _ in range(_ATTEMPTS):
            left = [at for at, key in enumerate(keys) if key not in known]
            for first in range(0, len(left), _CANDIDATES_PER_BATCH):
                some = left[first : first + _CANDIDATES_PER_BATCH]
                for index, record in self._batch([candidates[at] for at in some]):
                    [(kind, details)] = record["outcome"].items()
                    if kind != "infrastructure":
                        key, (task, source) = keys[some[index]], candidates[some[index]]
                        shown = {name: details[name] for name in {"speedup", "log"} & set(details)}
                        known[key] = {kind: shown}
                        row = {"key": key, "task": task["id"], "outcome": kind, "source": source}
                        _append(log, {**row, "details": shown})
        return [known.get(key) for key in keys]

    def _batch(self, candidates: Sequence[tuple[Task, str]]) -> Iterator[tuple[int, Any]]:
        """Yields each candidate's index and record as soon as the cluster has judged it."""
        with tempfile.TemporaryDirectory(prefix="warpsmith-distill-") as scratch:
            suite, lines = Path(scratch, "sample.yaml"), Path(scratch, "candidates.jsonl")
            messages = Path(scratch, "messages")
            write_suite(suite, list({task["id"]: task for task, _ in candidates}.values()))
            rows = ({"task": task["id"], "candidate": source} for task, source in candidates)
            lines.write_text("\n".join(map(json.dumps, rows)), encoding="utf-8")
            command = [self.program, "batch", "-", f"--suite={suite}", "--depth=screen"]
            command += [f"--device={self.device}"]
            command += [f"--coordinator={self.coordinator}"] if self.coordinator else []
            judged = False
            with (
                lines.open("rb") as source,
                messages.open("wb") as log,
                subprocess.Popen(
                    command, stdin=source, stdout=subprocess.PIPE, stderr=log
                ) as batch,
            ):
                for record in map(json.loads, batch.stdout or []):
                    if "outcome" in record:
                        judged = True
                        yield record["index"], record
            if not judged:
                cause = messages.read_text(encoding="utf-8", errors="replace").strip()
                raise CommandError(batch.returncode or 4, f"no kernel was judged:\n{cause}")


def _append(log: Path, row: dict[str, Any]) -> None:
    log.parent.mkdir(parents=True, exist_ok=True)
    with log.open("a", encoding="utf-8") as file:
        file.write(json.dumps(row) + "\n")


def _read_log(log: Path) -> dict[str, Outcome]:
    """Returns the outcomes by key, and removes a last line that an interruption has cut off."""
    data = log.read_bytes() if log.exists() else b""
    whole = data[: data.rfind(b"\n") + 1]
    if whole != data:
        os.truncate(log, len(whole))
    try:
        rows = map(json.loads, whole.splitlines())
        return {row["key"]: {row["outcome"]: row.get("details", {})} for row in rows}
    except (ValueError, KeyError, TypeError) as error:
        raise InputError(f"{log} is corrupt; delete it to judge the kernels again") from error
