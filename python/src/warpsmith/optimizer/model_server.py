"""Checks that a language model's server is up. It sends no request, and does not load PyTorch."""

from __future__ import annotations

import os

from warpsmith.optimizer.workspace import UNAVAILABLE, ProgramFailed, Workspace


def outage(workspace: Workspace, model: str) -> str:
    """Returns why the server is down, or an empty string if it accepts connections."""
    models = os.path.abspath(os.environ["WARPSMITH_MODELS"])
    check = workspace.warpsmith("doctor", f"--models={models}", f"--connect={model}")
    if check.returncode not in (0, UNAVAILABLE):
        raise ProgramFailed(check.stderr, check.returncode)
    return check.stderr.strip().removeprefix("warpsmith: ") if check.returncode else ""


def require(model: str | None) -> None:
    """Raises ProgramFailed if a model is named and its server is down."""
    if model is None:
        return
    with Workspace() as workspace:
        if why := outage(workspace, model):
            raise ProgramFailed(why, UNAVAILABLE)
