"""Checks what tools/setup installs with and without a GPU or root. The tests install nothing."""

import os
import re
import shutil
import subprocess
from importlib import metadata
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

ROOT = Path(__file__).resolve().parents[2]
COMMON, FOR_GPUS = "tools/requirements.txt", "tools/requirements-gpu.txt"
# The distributions behind these extras of cuda-toolkit are not named nvidia-EXTRA.
TOOLKIT_EXTRAS = {"cudart": "cuda-runtime", "cupti": "cuda-cupti", "nvrtc": "cuda-nvrtc"}


class Machine:
    """Runs a copy of tools/setup, with scripts in place of the package managers and nvidia-smi."""

    def __init__(self, folder: Path):
        self.folder = folder
        (folder / "tools").mkdir()
        for file in ("tools/setup", COMMON, FOR_GPUS):
            shutil.copy(ROOT / file, folder / file)
        (folder / "dashboard/node_modules").mkdir(parents=True)
        (folder / "dashboard/node_modules/.package-lock.json").touch()
        self.script("stubs/dpkg-query", "printf 'install ok installed'")
        self.script("stubs/micromamba", "exit 1")
        self.script("stubs/nvidia-smi", "echo 'No devices were found'; exit 6")
        self.script(".venv/bin/python3", 'echo "$@" >>pip.log')

    def script(self, name: str, text: str) -> None:
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"#!/bin/sh\n{text}\n")
        path.chmod(0o755)

    def setup(self, *flags: str) -> int:
        environment = {"PATH": f"{self.folder}/stubs:{os.environ['PATH']}"}
        command = [str(self.folder / "tools/setup"), *flags]
        return subprocess.run(command, env=environment, check=False).returncode

    def installed(self) -> list[str]:
        return re.findall(r"--no-deps -r (\S+)", (self.folder / "pip.log").read_text())


@pytest.mark.skipif(Path("/dev/nvidiactl").exists(), reason="this machine has a GPU")
def test_gpu_flag_adds_the_gpu_packages_once(tmp_path: Path):
    machine = Machine(tmp_path)
    assert machine.setup() == 0
    assert machine.installed() == [COMMON]
    assert (machine.setup("--check"), machine.setup("--check", "--gpu")) == (0, 1)
    assert machine.setup("--gpu") == machine.setup("--gpu") == 0
    assert machine.installed() == [COMMON, FOR_GPUS]
    assert machine.setup("--gpu", "--check") == 0
    assert machine.setup("--gpus") == 2


def test_machine_with_a_gpu_needs_no_flag(tmp_path: Path):
    machine = Machine(tmp_path)
    machine.script("stubs/nvidia-smi", "echo 'GPU 0: NVIDIA H200 (UUID: GPU-0)'")
    assert machine.setup() == 0
    assert machine.installed() == [COMMON, FOR_GPUS]


def lacking_packages(folder: Path, *packages: str) -> Machine:
    """Returns the machine of a user who is not root. Its apt-get only logs its arguments."""
    machine = Machine(folder)
    machine.script("stubs/id", "echo 1000")
    machine.script("stubs/apt-get", 'echo "$@" >>apt.log')
    query = f"case $3 in {'|'.join(packages)}) ;; *) printf 'install ok installed' ;; esac"
    machine.script("stubs/dpkg-query", query)
    return machine


def test_without_root_it_prints_one_command_and_installs_the_rest(tmp_path: Path, capfd):
    machine = lacking_packages(tmp_path, "mold", "ccache")
    machine.script("stubs/sudo", "echo 'This user may not run sudo.' >&2; exit 1")
    assert machine.setup() == 3
    assert COMMON in machine.installed()
    assert not (tmp_path / "apt.log").exists()
    command = capfd.readouterr().err.splitlines()[-1]

    # The printed command does what the script does for a user who may run sudo.
    machine.script("stubs/sudo", 'exec "$@"')
    path = {"PATH": f"{tmp_path}/stubs:{os.environ['PATH']}"}
    subprocess.run(["sh", "-c", command], cwd=tmp_path, env=path, check=True)
    by_administrator = (tmp_path / "apt.log").read_text()
    assert by_administrator.endswith(" ccache mold\n")
    assert machine.setup() == 0
    assert (tmp_path / "apt.log").read_text() == by_administrator * 2


def test_without_root_and_python_it_leaves_no_broken_environment(tmp_path: Path, capfd):
    machine = lacking_packages(tmp_path, "python3-venv")
    machine.script("stubs/sudo", "exit 1")
    shutil.rmtree(tmp_path / ".venv")
    assert machine.setup() == 3
    assert capfd.readouterr().err.endswith(" python3-venv'\n")
    assert not (tmp_path / ".venv").exists()


def test_every_requirement_of_torch_is_pinned():
    text = (ROOT / COMMON).read_text() + (ROOT / FOR_GPUS).read_text()
    pins = {canonicalize_name(name): pin for name, pin in re.findall(r"(?m)^(\S+)==(\S+)", text)}
    assert pins["torch"] == metadata.version("torch")
    for requirement in map(Requirement, metadata.requires("torch") or []):
        if requirement.marker and not requirement.marker.evaluate({"extra": ""}):
            continue
        if requirement.name == "cuda-toolkit":
            for extra in requirement.extras:
                assert f"nvidia-{TOOLKIT_EXTRAS.get(extra, extra)}" in pins
        else:
            assert pins[canonicalize_name(requirement.name)] in requirement.specifier
