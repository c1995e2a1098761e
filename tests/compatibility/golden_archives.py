"""Gives tests the unpacked archives of earlier releases. WARPSMITH_BINARIES names the programs."""

import os
import tarfile
from pathlib import Path
from typing import Any

import pytest

HERE = Path(__file__).resolve().parent
PROGRAM = Path(os.environ["WARPSMITH_BINARIES"]).resolve() / "warpsmith"


def unpacked(name: str) -> Any:
    """Returns a fixture that unpacks this archive of each release, and gives its folder."""
    archives = sorted(HERE.glob(f"*/{name}.tar.xz"))
    assert archives, f"no release has {name}.tar.xz"

    @pytest.fixture(params=archives, ids=lambda path: path.parent.name)
    def fixture(request: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Any:
        monkeypatch.delenv("WARPSMITH_COORDINATOR", raising=False)
        monkeypatch.setenv("WARPSMITH_BIN", str(PROGRAM.parent))
        with tarfile.open(request.param) as archive:
            archive.extractall(tmp_path)
        return request.param.parent

    return fixture
