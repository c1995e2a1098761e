"""Keeps the result of each step of a benchmark, so that a later call continues after the last."""

import json
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any


def once(folder: Path, name: str, compute: Callable[[], Any]) -> Any:
    """Returns the step's result as JSON stores it, and computes it unless `folder` has it."""
    path = folder / "steps" / f"{name}.json"
    if not path.exists():
        print(f"step: {name}", file=sys.stderr, flush=True)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.with_suffix(".partial").write_text(json.dumps(compute()), encoding="utf-8")
        path.with_suffix(".partial").replace(path)
    return json.loads(path.read_bytes())
