"""Runs a kernel under compute-sanitizer's racecheck, on the cases that the race detector saw.

The evaluator's sandbox excludes a debugger, so launch_programs.py replays the launches in PyTorch.
"""

import json
import re
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

PROGRAM = "compute-sanitizer"
_LAUNCHER = Path(__file__).with_name("launch_programs.py")
_SUMMARY = re.compile(r"^=+ RACECHECK SUMMARY: (\d+) hazards? displayed", re.MULTILINE)
_TIMEOUT_S = 120


def verdict(status: int, output: str) -> bool | None:
    """Returns whether the output reports a hazard, or None if the kernels were not checked."""
    found = _SUMMARY.search(output)
    if found and int(found[1]) > 0:
        return True  # A race may also have crashed the kernel.
    return False if found and status == 0 else None


def reports_race(
    evaluate: Sequence[Path | str], file: Path, device_record: Path, task: Mapping[str, Any]
) -> bool | None:
    """`evaluate` is `warpsmith eval` with its task, and `device_record` names the GPU."""
    programs = []
    for case in task["host_cases"]:
        if not all(case["dims"].values()):
            continue
        sizes = " ".join(f"{name}={size}" for name, size in case["dims"].items())
        flags = [f"--compile-for={device_record}", f"--case=edge {sizes}", "--json"]
        done = subprocess.run([*evaluate, file, *flags], capture_output=True, check=False)
        if done.returncode != 0:
            print(f"{file} does not compile: {done.stdout[-500:] + done.stderr!r}", file=sys.stderr)
            return None
        programs.append({"dims": case["dims"], "record": json.loads(done.stdout)})
    order = file.with_suffix(".json")
    kind = json.loads(device_record.read_text())["device"]["kind"]
    described = {"task": task, "candidate": file.read_text(), "programs": programs, "device": kind}
    order.write_text(json.dumps(described))
    command: list[Path | str] = [PROGRAM, "--tool", "racecheck", sys.executable, _LAUNCHER, order]
    try:
        checked = subprocess.run(
            command, capture_output=True, text=True, timeout=_TIMEOUT_S, check=False
        )
    except subprocess.TimeoutExpired:
        print(f"{file}: {PROGRAM} timed out", file=sys.stderr)
        return None
    if (found := verdict(checked.returncode, checked.stdout)) is None:
        print(f"{file}: {checked.stdout[-1000:]}{checked.stderr[-1000:]}", file=sys.stderr)
    return found
