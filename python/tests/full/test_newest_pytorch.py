"""Runs the back end's tests on the newest release of PyTorch, in an environment of its own.

The environment lies in the user's cache directory, so only a new release is downloaded again.
"""

import pathlib
import subprocess
import sys

from warpsmith import installation

TESTS = pathlib.Path(__file__).resolve().parents[1]
PACKAGES = ["torch", "numpy", "pytest", "pyyaml", "httpx", "jinja2", "pydantic"]


def test_the_back_end_works_on_the_newest_pytorch():
    folder = installation.cache() / "newest-pytorch"
    python = folder / "bin" / "python"
    subprocess.run([sys.executable, "-m", "venv", folder], check=True)
    subprocess.run([python, "-m", "pip", "install", "--quiet", "--upgrade", *PACKAGES], check=True)
    files = [TESTS / "test_backend.py", TESTS / "full" / "test_backend_inductor.py"]
    subprocess.run([python, "-m", "pytest", "--show-capture=no", *files], check=True)
