"""Evaluates kernels with GNU ld, which is the only linker of a wheel's machine and of the image."""

import json
import os
import shutil
import subprocess
from pathlib import Path

import pytest

WARPSMITH = Path(os.environ["WARPSMITH_BIN"], "warpsmith")
SUITES = Path(__file__).parents[2] / "suites"


@pytest.fixture(scope="module")
def path_without_mold(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("bin")
    for program in Path("/usr/bin").iterdir():
        if "mold" not in program.name:
            (folder / program.name).symlink_to(program)
    assert shutil.which("ld", path=folder)
    return folder


@pytest.mark.parametrize(
    ("suite", "task", "kernel"),
    [
        ("starter.yaml", "softmax_rows", "starter/softmax_rows.cu"),
        ("solutions/tasks.yaml", "transpose", "solutions/launcher/transpose_dynamic_shared.cu"),
    ],
)
def test_a_kernel_links_without_mold(path_without_mold: Path, tmp_path: Path, suite, task, kernel):
    command = [WARPSMITH, "eval", suite, task, kernel, "--device=host", "--depth=verify", "--json"]
    env = os.environ | {"PATH": str(path_without_mold), "XDG_CACHE_HOME": str(tmp_path)}
    done = subprocess.run(command, cwd=SUITES, env=env, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "correct" in json.loads(done.stdout)["outcome"]
