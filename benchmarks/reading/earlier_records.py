"""Compares `warpsmith.records` with that of an earlier build, on the same run."""

import json
import shutil
import tempfile
from pathlib import Path
from typing import Any

from measurement import PACKAGE, Costs, least, measure
from readers import Reader
from stores import filled

READ = Reader("call", "for _ in warpsmith.records(client, 1): pass")
WRITE = Reader("call", "warpsmith.to_jsonl('{file}', warpsmith.records(client, 1))")


def keeps(earlier: Any, later: Any) -> bool:
    """Returns whether two JSON values are equal, apart from members that only `later` has."""
    if isinstance(earlier, dict) and isinstance(later, dict):
        return all(name in later and keeps(value, later[name]) for name, value in earlier.items())
    if isinstance(earlier, list) and isinstance(later, list):
        return len(earlier) == len(later) and all(map(keeps, earlier, later))
    return bool(earlier == later)


def compare(
    installation: Path, binaries: Path, stores: Path, size: int, repetitions: int
) -> tuple[Costs, Costs]:
    """Returns the earlier and the current costs. Raises ValueError if the records differ."""
    # An earlier coordinator cannot open a store that the current one has migrated.
    (stores / "earlier").mkdir(exist_ok=True)
    original = filled(stores / "earlier", installation / "bin", "evaluations", size)
    with tempfile.TemporaryDirectory(dir=stores) as folder:
        copy = Path(shutil.copytree(original, Path(folder, "store")))
        builds = [
            (original, installation / "bin", installation / "share/warpsmith/python"),
            (copy, binaries, PACKAGE),
        ]
        files = [Path(folder, "earlier.jsonl"), Path(folder, "current.jsonl")]
        for file, (store, programs, package) in zip(files, builds, strict=True):
            measure(WRITE, store, {"file": file}, programs, package)
        with files[0].open() as earlier, files[1].open() as current:
            for number, lines in enumerate(zip(earlier, current, strict=True), 1):
                if not keeps(*map(json.loads, lines)):
                    raise ValueError(f"record {number} differs from the earlier build's")
        rounds = [
            [measure(READ, store, {}, programs, package) for store, programs, package in builds]
            for _ in range(repetitions)
        ]
    return least([one[0] for one in rounds]), least([one[1] for one in rounds])
