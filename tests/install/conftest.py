"""One installation of the build, which the tests share."""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

BUILD = Path(os.environ["WARPSMITH_BIN"]).parent


@pytest.fixture(scope="session")
def scratch(tmp_path_factory):
    """Lies on the environment's file system. Without hard links, the installation copies 5 GB."""
    folder = tmp_path_factory.mktemp("images")
    if folder.stat().st_dev == Path(sys.prefix).stat().st_dev:
        yield folder
        return
    with tempfile.TemporaryDirectory(prefix=".images-", dir=Path(sys.prefix).parent) as beside:
        yield Path(beside)


@pytest.fixture(scope="session")
def prefix(scratch):
    """Returns the folder to which the installation was moved afterwards."""
    install = ["cmake", "--install", BUILD, "--prefix", scratch / "staged"]
    subprocess.run(install, check=True, stdout=subprocess.DEVNULL)
    return (scratch / "staged").rename(scratch / "moved prefix")
