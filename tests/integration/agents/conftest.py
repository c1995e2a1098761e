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


def make_workspace(folder, *flags, suite=SUITE, task="double"):
    (folder / "suite.yaml").write_text(suite)
    command(folder, "workspace", "suite.yaml", task, "it's work", *flags)
    return folder / "it's work"


def run(workspace, name, *words, kernel=None, cwd=None):
    """Returns the exit status and the output of a workspace's command."""
    if kernel is not None:
        (workspace / "kernel.cu").write_text(kernel)
    done = subprocess.run(
        [workspace / name, *words],
        capture_output=True,
        text=True,
        check=False,
        cwd=cwd or workspace,
    )
    return done.returncode, done.stdout + done.stderr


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


def score(folder, agent, *flags, out=None, status=0):
    """Returns the command's JSON and the agent's episodes."""
    out = out or agent
    words = ["score", "suite.yaml", f"--agent={agent}", f"--out={out}", "--against=eager"]
    result = json.loads(command(folder, *words, "--json", *flags, status=status).stdout)
    lines = (folder / out / "replies.jsonl").read_text().splitlines()
    return result, list(map(json.loads, lines))


@pytest.fixture(autouse=True)
def own_settings(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    for name in ("WARPSMITH_COORDINATOR", "WARPSMITH_MODELS", "OPENAI_API_KEY"):
        monkeypatch.delenv(name, raising=False)
