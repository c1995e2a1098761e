"""Agents on a worker that has no privilege and whose /proc is partly masked, as in a pod."""

import subprocess

import pytest
from conftest import cluster_with, score
from scripted_model import play
from scripted_server import ScriptedServer
from test_real_agents import check_repaired_and_improved

from agent_machine import INSTALLED, installed, needs_sandbox
from hostile_agents import ABUSES, hostile_tables

_MASK = 'mount --bind /dev/null /proc/cmdline && exec setpriv --ambient-caps=-all "$@"'
CONTAINER = ["unshare", "--map-user=1000", "--map-group=1000", "--keep-caps", "--mount"]
CONTAINER += ["sh", "-c", _MASK, "sh"]
pytestmark = needs_sandbox


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    if subprocess.run([*CONTAINER, "true"], check=False).returncode:
        pytest.skip("this machine cannot mask a file of /proc")
    path = tmp_path_factory.mktemp("container")
    with ScriptedServer(play, lists_models=True) as model:
        tables = hostile_tables(model.server_port, path / "models.toml")
        tables["lists"] = {"command": ["sh", "-c", "echo [$(ls /proc)]"], "api": "none"}
        installed("codex")  # The image has its native program, without the launcher.
        [codex] = INSTALLED.parent.glob("node_modules/@openai/codex-linux-x64/vendor/*/bin/codex")
        tables["codex"] = {"agent": "codex", "program": str(codex)}
        tables["mini"] = {"agent": "mini-swe-agent", "program": installed("mini")}
        tables["scripted"] = {"url": model.url}
        with cluster_with(path, tables, "host", CONTAINER):
            yield path
        model.shutdown()


def reply_of(folder, agent):
    return score(folder, agent)[1][0]["turns"][0]["reply"]


def test_an_agent_sees_no_process_and_reaches_nothing(folder):
    assert reply_of(folder, "lists").endswith("[]\n")
    assert reply_of(folder, "probes").count("False") == 7


@pytest.mark.parametrize("agent", ["allocates", "forks"])
def test_the_limits_hold_without_proc(folder, agent):
    assert reply_of(folder, agent).startswith(f"The agent {ABUSES[agent][1]}")


@pytest.mark.parametrize("agent", ["codex", "mini"])
def test_full_the_agents_of_the_image_work_without_proc(folder, agent):
    result, [episode] = score(folder, agent)
    check_repaired_and_improved(result, episode)
