"""Replays the corpus's correct launchers and ModelNews in PyTorch, as an optimized module does.

    replay.py WARPSMITH DEVICE [NAME...]

A NAME selects the files whose path contains it. Each result is compared with the task's reference.
"""

import json
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import torch

ROOT = Path(__file__).resolve().parents[2]
CORPUS = ROOT / "suites/solutions"
sys.path.append(str(ROOT / "python/src"))

from warpsmith.execution.executor import Executor  # noqa: E402
from warpsmith.execution.recorded_plan import unsupported_feature  # noqa: E402


def evaluate(warpsmith: Path, row: dict[str, Any], *flags: str) -> Any:
    task = [row["problem"]] if "problem" in row else ["tasks.yaml", row["task"]]
    command = [warpsmith, "eval", *task, row["file"], *row.get("arguments", []), *flags, "--json"]
    return json.loads(subprocess.run(command, cwd=CORPUS, stdout=subprocess.PIPE).stdout)


def replay(warpsmith: Path, device: str, row: dict[str, Any]) -> str:
    """Returns "ok" or the reason for a skip. Raises an exception if the replay is wrong."""
    record = evaluate(warpsmith, row, f"--device={device}", "--depth=verify")
    assert "correct" in record["outcome"], record["describe"]
    with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
        print(json.dumps(record), file=file, flush=True)
        record["program"] = evaluate(warpsmith, row, f"--compile-for={file.name}")["program"]
    if feature := unsupported_feature(record["program"]):
        return f"skipped for {feature}"
    torch.manual_seed(0)
    place = "cuda" if device == "cuda" else "cpu"
    inputs = [
        (2 * torch.rand(spec["shape"])).to(place, getattr(torch, spec["dtype"]))
        for spec in record["program"]["plan"]["buffers"]
        if spec["role"] == "input"
    ]
    executor = Executor({"evaluation": record, **record["judged"]})
    specs = record["program"]["plan"]["buffers"]
    for _ in range(2):
        expected = executor.reference(inputs, "")
        torch.testing.assert_close(executor.run(inputs, ""), expected, rtol=1e-2, atol=1e-2)
        # This changes the weights without a new address or version.
        for tensor, spec in zip(inputs, specs, strict=False):
            if spec["weight"] and tensor.is_floating_point():
                tensor.data.mul_(0.5)
    return "ok"


def main() -> int:
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    warpsmith, device, names = Path(sys.argv[1]).resolve(), sys.argv[2], sys.argv[3:] or [""]
    results = []
    for row in json.loads((CORPUS / "corpus.json").read_text()):
        runs = row["ends"] == ["correct"] and (device == "cuda" or "host_rejects" not in row)
        has_host_code = not row["file"].startswith("plan/") and not row.get("as_folder")
        if not (runs and has_host_code and any(name in row["file"] for name in names)):
            continue
        try:
            results.append(replay(warpsmith, device, row))
        except Exception as error:
            results.append(f"FAILED: {error!r}")
        print(f"{row['file']:<48}{results[-1]}", flush=True)
    failures = sum(result.startswith("FAILED") for result in results)
    print(f"{results.count('ok')} of {len(results)} were replayed, and {failures} failed")
    return 1 if failures or "ok" not in results else 0


if __name__ == "__main__":
    sys.exit(main())
