"""The fixtures that the interface tests share. WARPSMITH_BINARIES names the programs' folder."""

import os
from pathlib import Path

import outputs
import pytest

from cluster import ROOT


@pytest.fixture(scope="session")
def binaries() -> Path:
    return Path(os.environ.get("WARPSMITH_BINARIES", ROOT / "build" / "release" / "bin")).resolve()


@pytest.fixture(scope="session")
def observed(binaries):
    return outputs.observe(binaries)
