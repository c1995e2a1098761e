"""Writes the curves of runs as TensorBoard event files, in one folder per run.

    python -m warpsmith.tensorboard LOGDIR [RUN ...] [--follow]

`train/*` has every number of the learner's step reports, by step. `throughput/*` has the rates and
busy shares, and the bottleneck as a text. `evaluations/*` has the reward, correct rate and speed-up
of each 32 evaluations, by evaluation count, so it also covers runs that do not learn.
`validation/*` has the scores on held-out tasks, by step, and the ends of their 95 % intervals as
`*_low` and `*_high`. The text `configuration` has the run's settings. A later call adds only new
points.
"""

import argparse
import functools
import importlib.util
import json
import re
import struct
import sys
import textwrap
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from warpsmith import run_metrics
from warpsmith.client import Client
from warpsmith.run_metrics import EVALUATION_REWARD, RunCurves, export_command

# A TFRecord is the data's length, that length's checksum, the data and the data's checksum.
_LENGTH, _CHECKSUM = struct.Struct("<Q"), struct.Struct("<I")

Point = run_metrics.Point
"""A tag, a step and a value."""


class EventFile:
    """An append-only event file with at most one value per tag and step.

    tensorboardX's own writers cannot append. The file must have one writer at a time.
    """

    def __init__(self, path: Path) -> None:
        """Creates the file or indexes its events. A partly written last record is cut off."""
        from tensorboardX.proto.event_pb2 import Event

        self._path = path
        self._written: set[tuple[str, int]] = set()
        with path.open("a+b") as file:
            file.seek(0)
            data, end = file.read(), 0
            while (start := end + _LENGTH.size + _CHECKSUM.size) <= len(data):
                stop = start + _LENGTH.unpack_from(data, end)[0]
                if stop + _CHECKSUM.size > len(data):
                    break
                event = Event.FromString(data[start:stop])
                self._written.update((value.tag, event.step) for value in event.summary.value)
                end = stop + _CHECKSUM.size
            file.truncate(end)
            if end == 0:
                file.write(_record(file_version="brain.Event:2"))

    def last_step(self, tag: str) -> int:
        """Returns the highest step of `tag`, or 0 if it has no value."""
        return max((step for own, step in self._written if own == tag), default=0)

    def add(self, points: Sequence[Point]) -> None:
        """Appends the points that the file lacks."""
        from tensorboardX.summary import scalar, text

        with self._path.open("ab") as file:
            for tag, step, value in points:
                if (tag, step) not in self._written:
                    summary = text(tag, value) if isinstance(value, str) else scalar(tag, value)
                    summary.value[0].tag = tag  # tensorboardX adds a suffix to the tag of a text.
                    file.write(_record(step=step, summary=summary))
                    self._written.add((tag, step))


def _record(**fields: object) -> bytes:
    from tensorboardX.proto.event_pb2 import Event
    from tensorboardX.record_writer import masked_crc32c

    data = Event(wall_time=time.time(), **fields).SerializeToString()
    parts = (_LENGTH.pack(len(data)), data)
    return b"".join(part + _CHECKSUM.pack(masked_crc32c(part)) for part in parts)


class Exporter(RunCurves):
    """Copies new points of runs to `logdir`."""

    def __init__(self, client: Client, logdir: Path) -> None:
        super().__init__(client)
        self._logdir = logdir
        self._files: dict[int, EventFile] = {}

    def _begin(self, history: Mapping[str, Any]) -> int:
        status = history["status"]
        if status["run"] not in self._files:
            self._files[status["run"]] = self._open(status)
        return self._files[status["run"]].last_step(EVALUATION_REWARD)

    def _write(self, history: Mapping[str, Any], points: Sequence[Point]) -> None:
        file = self._files[history["status"]["run"]]
        if spec := history.get("spec"):
            # TensorBoard renders text as Markdown, where an indented block is code.
            file.add([("configuration", 0, textwrap.indent(json.dumps(spec, indent=2), "    "))])
        file.add(points)

    def _open(self, status: Mapping[str, Any]) -> EventFile:
        name = re.sub(r"[^A-Za-z0-9_.-]", "_", status["name"])
        folder = self._logdir / f"{status['run']}-{name}"
        folder.mkdir(parents=True, exist_ok=True)
        # Run numbers repeat between clusters, so the start time identifies the run.
        path = folder / f"events.out.tfevents.{status['started_at_ms']}.warpsmith"
        if any(other != path for other in folder.glob("*tfevents*")):
            raise FileExistsError(f"{folder} holds the events of another run; name a new LOGDIR")
        return EventFile(path)


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python -m warpsmith.tensorboard",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("logdir", type=Path, metavar="LOGDIR")
    parser.add_argument("runs", nargs="*", type=int, metavar="RUN", help="default: all runs")
    parser.add_argument(
        "--follow",
        action="store_true",
        help="keep adding points until the named runs have ended, or until Ctrl-C",
    )
    given = parser.parse_intermixed_args()
    if importlib.util.find_spec("tensorboardX") is None:
        problem = "tensorboardX is missing; install it with `pip install tensorboardX`"
        print(f"warpsmith.tensorboard: {problem}", file=sys.stderr)
        return 2
    make = functools.partial(Exporter, logdir=given.logdir)
    return export_command("warpsmith.tensorboard", make, given.runs, follow=given.follow)


if __name__ == "__main__":
    sys.exit(main())
