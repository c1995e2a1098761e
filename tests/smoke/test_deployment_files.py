"""The systemd units and the images start programs that exist, with flags that these accept."""

import json
import re
import shlex
import subprocess
from pathlib import Path

import pytest

from evaluating import WARPSMITH

ROOT = Path(__file__).resolve().parents[2]
UNITS = sorted(ROOT.glob("systemd/*.service"))
CONTAINERFILE = (ROOT / "images/Containerfile").read_text()


def check_command(program, *words):
    described = subprocess.check_output([WARPSMITH.with_name(program), "--help"], text=True)
    assert set(re.findall(r"[-\w]+", described)) >= {one for one in words if one.startswith("--")}


@pytest.mark.parametrize("unit", UNITS, ids=lambda path: path.stem)
def test_a_unit_starts_its_program(unit):
    (command,) = re.findall(r"(?m)^ExecStart=\S+/exec (.*)", unit.read_text())
    assert command.split()[0] == unit.stem
    check_command(*shlex.split(command))


def test_the_images_start_built_programs():
    commands = [json.loads(one) for one in re.findall(r'CMD (\["warpsmith.*\])', CONTAINERFILE)]
    assert {words[0] for words in commands} >= {unit.stem for unit in UNITS}
    for words in commands:
        check_command(*words)
