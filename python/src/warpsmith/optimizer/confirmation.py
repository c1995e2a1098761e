"""Builds the `torch.compile` baseline, and evaluates candidates at depth `confirm`."""

from __future__ import annotations

import json
import os
import pathlib
from collections.abc import Mapping
from typing import Any

from warpsmith import installation
from warpsmith.optimizer.workspace import ProgramFailed, Workspace

SUITE = "suite.yaml"
_ATTEMPTS = 3


def _packages(workspace: Workspace) -> pathlib.Path:
    named = os.environ.get("WARPSMITH_BASELINES")
    return pathlib.Path(named).absolute() if named else workspace.path / "baselines"


def build_compile_baseline(workspace: Workspace, device: str) -> str:
    """Returns why the AOTInductor package could not be built, or an empty string."""
    done = workspace.run([workspace.programs / "warpsmith-oracle", "--packages", device, SUITE])
    for order in done.stdout.splitlines() if done.returncode == 0 else []:
        wanted = json.loads(order)
        package = _packages(workspace) / wanted["folder"]
        if wanted["baseline"] == "compile" and not package.exists():
            package.parent.mkdir(parents=True, exist_ok=True)
            script = installation.share() / "inductor/compile.py"
            done = workspace.run([workspace.python, script, package], order)
    if done.returncode == 0:
        return ""
    return (done.stderr.strip() or f"exit status {done.returncode}").splitlines()[-1]


def confirm(workspace: Workspace, task: str, source: str, device: str) -> dict[str, Any]:
    """Returns the evaluation's record. Infrastructure outcomes and noisy timings are retried."""
    (workspace.path / "candidate.cu").write_text(source, encoding="utf-8")
    packages = _packages(workspace)
    words = ["eval", SUITE, task, "candidate.cu", "--depth=confirm", f"--device={device}", "--json"]
    words += [f"--baselines={packages}"] if packages.exists() else []
    result: dict[str, Any] = {}
    for _ in range(_ATTEMPTS):
        done = workspace.warpsmith(*words)
        if not done.stdout.strip():
            raise ProgramFailed(done.stderr, done.returncode)
        record = json.loads(done.stdout)
        if "infrastructure" in record["outcome"]:
            result = result or record
            continue
        result = record
        timings = record["outcome"].get("correct", {}).get("measurements", [])
        if all(timing["validity"] == "valid" for timing in timings):
            break
    return result


def recorded_program(workspace: Workspace, task: str, record: Mapping[str, Any]) -> Any:
    """Returns the device code and the steps of a candidate with host code, or its error."""
    (workspace.path / "candidate.cu").write_text(record["judged"]["candidate"], encoding="utf-8")
    (workspace.path / "record.json").write_text(json.dumps(record), encoding="utf-8")
    words = ["eval", SUITE, task, "candidate.cu", "--compile-for=record.json", "--json"]
    done = workspace.warpsmith(*words)
    if not done.stdout.strip():
        raise ProgramFailed(done.stderr, done.returncode)
    report = json.loads(done.stdout)
    return report["program"] or report["describe"]


def measurement(record: Mapping[str, Any], baseline: str) -> Any:
    """Returns the valid measurement of the task's only case against a baseline, or None."""
    found = record["outcome"]["correct"]["measurements"]
    return next((m for m in found if (m["baseline"], m["validity"]) == (baseline, "valid")), None)
