"""A cluster that scores agents on one task."""

import contextlib
import json
import os
import subprocess
from pathlib import Path

import pytest

from cluster_up import cluster_up
from doubling_task import SUITE
from model_list import toml_of
from processes import await_

PROGRAM = Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"


def command(folder, *words, status=0):
    done = subprocess.run(
        [PROGRAM, *map(str, words)], cwd=folder, capture_output=True, text=True, check=False
    )
    assert done.returncode == status, done.stdout + done.stderr
    return done


@contextlib.contextmanager
def cluster_with(folder, tables, device, prefix=()):
    (folder / "suite.yaml").write_text(SUITE)
    (folder / "models.toml").write_text(toml_of(tables))
    flags = ["--device", device, "--models", "models.toml"]
    variables = {"MODEL_KEY": "secret-of-the-operator"}

    def status():
        return command(folder, "status", "--json").stdout

    with cluster_up(PROGRAM, folder, *flags, variables=variables, prefix=prefix) as cluster:
        await_("a worker", lambda: json.loads(status())["workers"])
        yield cluster.process


def score(folder, agent, *flags):
    """Returns the command's JSON and the agent's episodes."""
    words = ["score", "suite.yaml", f"--agent={agent}", f"--out={agent}", "--against=eager"]
    result = json.loads(command(folder, *words, "--json", *flags).stdout)
    lines = (folder / agent / "replies.jsonl").read_text().splitlines()
    return result, list(map(json.loads, lines))


@pytest.fixture(autouse=True)
def own_settings(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    for name in ("WARPSMITH_COORDINATOR", "WARPSMITH_MODELS", "OPENAI_API_KEY"):
        monkeypatch.delenv(name, raising=False)
