"""`warpsmith kernel-store` changes exactly the named kernels, and `--kernel` rejects bad input."""

import json
import subprocess
import sys

import pytest
from handwritten_entries import GATE, entry_for, gate_region

from warpsmith.backend.store import Store
from warpsmith.optimizer import given_kernels, store_command


def test_kernels_are_listed_disabled_enabled_and_removed(tmp_path, capsys):
    store, region = Store(tmp_path), gate_region()
    first, second = entry_for(region, GATE), entry_for(region, GATE, high=8, faster_than=())
    store.add(first)
    store.add(second)

    def run(*words, status=0):
        assert store_command.main([f"--store={tmp_path}", *words]) == status
        output, errors = capsys.readouterr()
        return errors if status else output

    def disabled():
        listed = json.loads(run("--json", "list"))["kernels"]
        return {one["name"]: one["disabled"] for one in listed}

    assert "faster than compile and eager  n0x32, n0 from 1 to 16" in run("list")
    assert "no kernel whose name" in run("remove", first.name, "nothing", status=2)
    assert "no kernel whose name" in run("remove", "", status=2)
    assert "needs the names" in run("remove", status=2)
    run("disable", first.name[:8])
    assert disabled() == {first.name: True, second.name: False}
    run("enable", first.name)
    run("remove", second.name)
    assert disabled() == {first.name: False}
    run("remove", first.name)
    assert "has no kernels" in run("list")


def test_the_command_loads_neither_pytorch_nor_sympy(tmp_path):
    entry = entry_for(gate_region(), GATE)
    Store(tmp_path).add(entry)
    program = (
        "import sys\n"
        "from warpsmith.optimizer.store_command import main\n"
        "for action in ('list', 'disable', 'remove'):\n"
        "    assert main([action, *sys.argv[1:]]) == 0\n"
        "assert not {'torch', 'sympy'} & sys.modules.keys()"
    )
    words = [sys.executable, "-c", program, entry.name, f"--store={tmp_path}"]
    output = subprocess.run(words, stdout=subprocess.PIPE, text=True, check=True).stdout
    assert output.count(entry.name[:8]) == 3


@pytest.mark.parametrize(
    ("name", "content", "message"),
    [
        ("none.cu", None, "cannot be read"),
        ("k.json", b"[]", "record"),
    ],
)
def test_an_unusable_kernel_file_is_named(tmp_path, name, content, message):
    if content:
        (tmp_path / name).write_bytes(content)
    with pytest.raises(ValueError, match=f"{name}.*{message}"):
        given_kernels.read(tmp_path / name)
