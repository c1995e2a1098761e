"""Reads the kernels that a user hands to an optimization: workspaces, records and source files."""

from __future__ import annotations

import json
import pathlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from warpsmith.importer.source_file import read_source
from warpsmith.optimizer.workspace import BAD_INPUT, ProgramFailed, Workspace

# A signature has the name and the dtype of each input and output of a task.
Signature = frozenset[tuple[str, str]]


class WrongKernel(ValueError):
    """A given kernel is correct for none of the module's regions."""

    def __init__(self, kernel: GivenKernel, why: str) -> None:
        super().__init__(f"{kernel.path} is correct for no region of the module: {why}")


@dataclass(frozen=True, eq=False)
class GivenKernel:
    """A source file has no task, so it has no signature and may be meant for any region."""

    path: pathlib.Path
    source: str
    signature: Signature | None = None


def _exported(workspace_folder: pathlib.Path) -> str:
    """Returns the record of an agent's workspace's best kernel."""
    with Workspace() as scratch:
        done = scratch.warpsmith("kernel", workspace_folder.absolute(), "--out=kernel.json")
        if done.returncode != 0:
            raise ProgramFailed(done.stderr, max(done.returncode, BAD_INPUT))
        return (scratch.path / "kernel.json").read_text(encoding="utf-8")


def _of_record(path: pathlib.Path, text: str) -> GivenKernel:
    try:
        judged: Mapping[str, Any] = json.loads(text)["judged"]
        specs: Sequence[Any] = judged["task"]["inputs"] + judged["task"]["outputs"]
        signature = frozenset((spec["name"], spec["dtype"]) for spec in specs)
        return GivenKernel(path, str(judged["candidate"]), signature)
    except (ValueError, LookupError, TypeError, RecursionError):
        raise ValueError(f"{path} is no kernel's record; `warpsmith kernel` writes one") from None


def read(path: pathlib.Path) -> GivenKernel:
    """Raises ValueError for an unreadable file, and ProgramFailed for a folder without a kernel."""
    if path.is_dir():
        return _of_record(path, _exported(path))
    try:
        text = read_source(path)
    except OSError as error:
        raise ValueError(f"the kernel {path} cannot be read: {error.strerror}") from None
    return _of_record(path, text) if path.suffix.lower() == ".json" else GivenKernel(path, text)
