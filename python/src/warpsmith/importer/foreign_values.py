"""Notices when a problem uses a random generator other than PyTorch's.

The importer sees only PyTorch's draws. Numbers from another seeded generator look like constants,
so they would become part of the reference, and a solution could ignore their argument.
"""

from __future__ import annotations

import contextlib
import importlib
import sys
import sysconfig
import types
from collections.abc import Iterator
from typing import Any

# Libraries such as SciPy and scikit-learn get their generators from these modules.
_GENERATOR_MODULES = ("random", "secrets", "numpy.random")
_LIBRARY_FOLDERS = tuple(sysconfig.get_path(name) for name in ("stdlib", "purelib", "platlib"))


def _is_for_the_problem(frame: types.FrameType | None) -> bool:
    """Returns False for library code that runs as part of an import or of a PyTorch operation."""
    while frame is not None:
        package = str(frame.f_globals.get("__name__")).partition(".")[0]
        if package in ("importlib", "_frozen_importlib", "torch"):
            return False
        if not frame.f_code.co_filename.startswith(_LIBRARY_FOLDERS):
            break
        frame = frame.f_back
    return True


@contextlib.contextmanager
def watching_generators(used: list[str]) -> Iterator[None]:
    """Appends to `used` each function or class that code looks up in a module of generators.

    NumPy's generators are compiled classes, so their calls cannot be observed.
    """

    class Watched(types.ModuleType):
        def __getattribute__(self, name: str) -> Any:
            # Many problems seed every generator and then draw only with PyTorch.
            is_candidate = not name.startswith("_") and name != "seed"
            if is_candidate and _is_for_the_problem(sys._getframe(1)):
                used.append(f"{self.__name__}.{name}")
            return super().__getattribute__(name)

    with contextlib.ExitStack() as stack:
        for name in _GENERATOR_MODULES:
            with contextlib.suppress(ImportError):  # PyTorch also runs without NumPy.
                module = importlib.import_module(name)
                stack.callback(setattr, module, "__class__", type(module))
                module.__class__ = Watched
        yield
