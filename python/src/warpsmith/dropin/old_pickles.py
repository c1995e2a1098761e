"""Lets `pickle` load optimized modules that version 0.3 saved, whose classes no longer exist."""

from __future__ import annotations

import sys
import types
from collections.abc import Mapping
from typing import Any

from warpsmith.backend.modules import FunctionModule
from warpsmith.dropin.runner import Runner


class _Discarded:
    """Stands in for an object that only the old implementation needed."""


class _Replacement(Runner):
    def __setstate__(self, state: Mapping[str, Any]) -> None:
        super().__init__(state["_description"])


_CLASSES: dict[str, dict[str, type]] = {
    "arguments": {"Signature": _Discarded},
    "original": {"FunctionModule": FunctionModule, "Original": _Discarded},
    "replacement": {"Replacement": _Replacement},
    "snapshot": {"Snapshot": _Discarded},
}


def register() -> None:
    for name, classes in _CLASSES.items():
        module = types.ModuleType(f"warpsmith.dropin.{name}")
        vars(module).update(classes)
        sys.modules[module.__name__] = module
