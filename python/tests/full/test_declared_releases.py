"""Runs the client's tests on each declared release of PyTorch other than the installed one.

Each release has an environment in the user's cache directory, so it is downloaded only once.
"""

import pathlib
import subprocess
import sys

import pytest
from declared_releases import RELEASES

from warpsmith import installation, pytorch_releases

TESTS = pathlib.Path(__file__).resolve().parents[1]
PACKAGES = ["numpy", "pytest", "pyyaml", "httpx", "jinja2", "pydantic"]
# Together, these tests need every patch that names more than the installed release.
SELECTION = [
    "test_backend.py",
    "test_changing_scalars.py",
    "test_compiled_gradients.py",
    "test_pytorch_releases.py",
    "test_importers.py::test_masks_tuples_permutations_and_half_precision_are_converted",
    "test_importers.py::test_a_class_is_imported_with_sizes_and_arguments_from_flags",
    "test_references.py::test_a_refusal_names_the_operation_and_the_line",
    "full/test_backend_inductor.py",
]


@pytest.mark.parametrize(
    "release", [one for one in RELEASES if not pytorch_releases.is_within(one, one)]
)
def test_the_client_works_on(release):
    folder = installation.cache() / f"pytorch-{release}"
    python = folder / "bin" / "python"
    subprocess.run([sys.executable, "-m", "venv", folder], check=True)
    install = [python, "-m", "pip", "install", "--quiet", "--upgrade", f"torch=={release}.*"]
    subprocess.run([*install, *PACKAGES], check=True)
    tests = [TESTS / name for name in SELECTION]
    subprocess.run([python, "-m", "pytest", "--show-capture=no", *tests], check=True)
