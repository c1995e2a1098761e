"""Reads the releases of PyTorch that the client declares."""

from pathlib import Path

import tomllib
from packaging.requirements import Requirement

_PROJECT = tomllib.loads((Path(__file__).resolve().parents[1] / "pyproject.toml").read_text())
_TORCH = Requirement(_PROJECT["project"]["optional-dependencies"]["torch"][0])
_POSSIBLE = [f"{major}.{minor}" for major in range(1, 4) for minor in range(100)]

RELEASES = list(_TORCH.specifier.filter(_POSSIBLE))
