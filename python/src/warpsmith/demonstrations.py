"""Writes the episodes of runs as demonstrations for a supervised stage.

    python -m warpsmith.demonstrations RUN [RUN ...] > FILE

Each line is one episode: {"task": "SUITE/ID", "candidates": [KERNEL, ...]}, with the kernels in the
order of their turns. Episodes without a correct kernel and duplicates are left out.
"""

import argparse
import json
import re
import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Any

from warpsmith import run_pages
from warpsmith.client import Client
from warpsmith.errors import WarpsmithError

# The grammar lists its choices after the launch plan, as in `// vec=4 threads=256`. A model that
# learned to write this comment would spend tokens on it for nothing.
_SLOTS_COMMENT = re.compile(r"(?<=^\*/\n)//(?: \w+=\S+){2,}\n", re.MULTILINE)


def _episodes(client: Client, run: int) -> Iterator[tuple[str, tuple[str, ...]]]:
    """Yields the task and the kernels of each episode that has a correct kernel."""
    points = run_pages.history(client, run)["evaluations"]
    # A reply without a kernel has an empty candidate, and a refused one counts as such.
    sources = {
        one["number"] - 1: "" if (one["generation"] or {}).get("refusal") else one["candidate"]
        for one in run_pages.retained_evaluations(client, run, len(points))
    }
    turns: dict[tuple[str, int, int], dict[int, int]] = defaultdict(dict)
    for index, point in enumerate(points):
        turns[point["task"], point["group"], point["episode"]][point["turn"]] = index
    for (task, _, _), by_turn in turns.items():
        indices = [by_turn[turn] for turn in sorted(by_turn)]
        is_retained = all(index in sources for index in indices)
        if is_retained and any(points[index]["outcome"] == "correct" for index in indices):
            kernels = (sources[index] for index in indices)
            yield task, tuple(_SLOTS_COMMENT.sub("", one, 1) for one in kernels if one.strip())


def demonstrations(client: Client, runs: Iterable[int]) -> Iterator[dict[str, Any]]:
    """Yields each distinct episode of `runs` that has a correct kernel."""
    seen = set()
    for run in runs:
        for task, kernels in _episodes(client, run):
            if kernels and (task, kernels) not in seen:
                seen.add((task, kernels))
                yield {"task": task, "candidates": list(kernels)}


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python -m warpsmith.demonstrations",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("runs", nargs="+", type=int, metavar="RUN")
    given = parser.parse_args()
    try:
        with Client() as client:
            # Nothing is printed before all runs are read, so a failure leaves no partial file.
            lines = [json.dumps(episode) for episode in demonstrations(client, given.runs)]
    except WarpsmithError as error:
        print(f"warpsmith.demonstrations: {error}", file=sys.stderr)
        return 2
    if not lines:
        problem = "no episode has a correct kernel; name another run"
        print(f"warpsmith.demonstrations: {problem}", file=sys.stderr)
        return 1
    print(*lines, sep="\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
