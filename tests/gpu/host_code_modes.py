"""The part `modes` evaluates the corpus's Python solutions both recorded and directly.

modes.json keeps each result, so a later call evaluates only the missing ones.
"""

import itertools
import json
import statistics
import threading
from collections.abc import Mapping
from typing import Any

from bench import Bench, concurrently
from judging import ROOT, figure, held

_CORPUS = ROOT / "suites/solutions"
_SMALL = "triton/half_axpy.py half_axpy"
_MODES = ("recorded", "direct")
_Record = dict[str, Any]


def _solutions(device: str) -> dict[str, list[str]]:
    """Returns the arguments of `warpsmith eval` for each solution that has both modes."""
    found = {}
    for row in json.loads((_CORPUS / "corpus.json").read_text()):
        if row["file"].endswith(".py") and not row.get("as_folder"):
            task = [row["task"]] if "task" in row else []
            files = [_CORPUS / row.get("problem", "tasks.yaml"), *task, _CORPUS / row["file"]]
            name = " ".join([row["file"], *task, *row.get("arguments", [])])
            found[name] = [*map(str, files), *row.get("arguments", [])]
    # The host device interprets Triton in Python, so one small solution tries this part there.
    return found if device == "cuda" else {_SMALL: found[_SMALL]}


def _result(record: _Record) -> _Record:
    timed = record["outcome"].get("correct", {}).get("measurements", [])
    times = [one["candidate_us"] for one in timed if one["baseline"] == "eager"]
    return {"outcome": next(iter(record["outcome"])), "describe": record["describe"], "us": times}


def figures(results: Mapping[str, Mapping[str, _Record]]) -> list[_Record]:
    """Compares the solutions that have a result in both modes. Times are paired by case."""
    pairs = [
        (one["recorded"], one["direct"]) for one in results.values() if len(one) == len(_MODES)
    ]
    differing = [(a["outcome"], b["outcome"]) for a, b in pairs if a["outcome"] != b["outcome"]]
    times = [case for a, b in pairs for case in zip(a["us"], b["us"], strict=False)]
    apart = [100 * abs(direct / recorded - 1) for recorded, direct in times]
    added = [direct - recorded for recorded, direct in times]
    return [
        figure(f"{len(pairs)} solutions: verdicts that differ", len(differing), most=0),
        figure("of those, the recorder rejects", sum(one == "rejected" for one, _ in differing)),
        figure("times apart, in the median", statistics.median(apart) if apart else None, "%"),
        figure("times apart, at most", max(apart, default=None), "%", most=5),
        figure("direct adds, in the median", statistics.median(added) if added else None, "us"),
    ]


def modes(bench: Bench) -> tuple[Any, ...]:
    kept, solutions = bench.args.out / "modes.json", _solutions(bench.args.device)
    results = json.loads(kept.read_text()) if kept.exists() else {}
    lock = threading.Lock()

    def evaluate(job: tuple[str, str]) -> None:
        name, mode = job
        if mode in results.get(name, {}) or bench.seconds_left() < 10:
            return
        flags = (f"--host-code={mode}", f"--device={bench.args.device}", "--depth=screen", "--json")
        status, output = bench.run(ROOT / "warpsmith", "eval", *solutions[name], *flags)
        if status is None or not output:
            return
        with lock:
            results.setdefault(name, {})[mode] = _result(json.loads(output))
            kept.write_text(json.dumps(results, indent=1) + "\n")

    jobs = list(itertools.product(solutions, _MODES))
    concurrently(evaluate, jobs)
    complete = all(mode in results.get(name, {}) for name, mode in jobs)
    return tuple(held(figures(results), complete))
