"""Serves the GraphTracer class on descriptor 3: one task in and one trace out, as lines of JSON."""

import importlib.util
import json
import socket
import sys
import warnings

from warpsmith._collector import collect_rarely

_DESCRIPTOR = 3
_MISSING = 3  # This is the exit status that `warpsmith --help` lists for a missing program.


def main() -> int:
    if not importlib.util.find_spec("torch"):
        return _MISSING
    warnings.simplefilter("ignore")
    collect_rarely()
    from warpsmith.graphs import tracer

    with socket.socket(fileno=_DESCRIPTOR).makefile("rw", encoding="utf-8") as stream:
        # The first line tells the caller that the time limit of a task can start.
        print("ready", file=stream, flush=True)
        while line := stream.readline():
            print(json.dumps(tracer.trace(json.loads(line))), file=stream, flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
