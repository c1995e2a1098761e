"""Runs the fork server. The arguments are the directories of the programs and of shared files."""

import ctypes
import importlib.util
import sys
import warnings
from pathlib import Path
from typing import Any

from warpsmith._collector import collect_rarely

_MISSING = 3  # This is the exit status that `warpsmith --help` lists for a missing program.


def _import_torch() -> None:
    """Imports PyTorch without making NVIDIA's libraries global.

    An extension's CUDA calls would otherwise reach them instead of the recording runtime.
    """
    load = ctypes.CDLL.__init__

    def load_locally(self: Any, name: Any, mode: int = 0, *args: Any, **kwargs: Any) -> None:
        load(self, name, mode & ~ctypes.RTLD_GLOBAL, *args, **kwargs)

    ctypes.CDLL.__init__ = load_locally  # type: ignore[method-assign]
    importlib.import_module("torch")
    ctypes.CDLL.__init__ = load  # type: ignore[method-assign]


def main() -> int:
    if not importlib.util.find_spec("torch"):
        return _MISSING
    collect_rarely()
    warnings.simplefilter("ignore")
    _import_torch()
    from warpsmith.recorder import server

    server.serve(Path(sys.argv[1]), Path(sys.argv[2]))
    return 0


if __name__ == "__main__":
    sys.exit(main())
