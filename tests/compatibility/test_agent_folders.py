"""Today's programs finish the agent runs of earlier releases, and continue their workspaces."""

import json
import re
import subprocess
import urllib.request

import pytest
from agent_folders import BROKEN, EPISODES, KERNEL, record_of, write_model_list
from exactly_once import rows
from golden_archives import PROGRAM, unpacked
from resume_test import System, await_

from agent_machine import needs_sandbox

release, workspace_release = unpacked("agents"), unpacked("workspace")


@needs_sandbox
def test_a_resumed_agent_keeps_the_kernel_that_it_measured_before(release, tmp_path):
    write_model_list(tmp_path, BROKEN, "true")
    system = System(PROGRAM, tmp_path, "--models", "models.toml")
    try:
        assert system.finish(1)["correct_evaluations"] == EPISODES
        [row] = json.loads(system.command("best", "1", "--json"))["rows"]
        assert row["candidate"] == KERNEL
        await_("the gateway", (system.house / "gateway/address").exists)
        url = (system.house / "gateway/address").read_text().strip()
        for group, episode in rows(system.house, "SELECT grp, episode FROM jobs WHERE run = 1"):
            path = f"/v1/runs/1/groups/{group}/episodes/{episode}"
            steps = json.load(urllib.request.urlopen(url + path))["steps"]
            calls = [step["tool_call"]["name"] for step in steps if "tool_call" in step]
            assert calls == ["measure", "measure"]
    finally:
        system.up.terminate()
        system.up.wait()


@pytest.fixture
def attempt(tmp_path, monkeypatch):
    """Installs the unpacked record, and gives a function that runs a command of its workspace."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    record = record_of(tmp_path / "work", tmp_path / "state")
    record.parent.mkdir(parents=True)
    (tmp_path / "record").rename(record)

    def run(command, *words, status=0):
        words = [PROGRAM, "attempt", command, "work", *words]
        done = subprocess.run(words, cwd=tmp_path, capture_output=True, text=True)
        assert done.returncode == status, done.stdout + done.stderr
        return done

    return run


def outcomes(log):
    """Returns the number, the command with its label, and the outcome of each attempt."""
    return re.findall(r"^(\d+) ([^:\n]+): (\w+)", log, re.MULTILINE)


def test_a_workspace_keeps_its_attempts_and_takes_more(release, attempt, tmp_path):
    earlier = outcomes(json.loads((tmp_path / "workspace-log.json").read_text()))
    assert [outcome for _, _, outcome in earlier] == ["compile_error", "correct"]
    attempt("verify")
    best = attempt("best")
    assert best.stdout == KERNEL
    assert outcomes(best.stderr) == [*earlier, ("3", "verify", "correct")]


def test_a_workspace_keeps_its_problem_sources_and_budget(workspace_release, attempt, tmp_path):
    expected = json.loads((tmp_path / "expected.json").read_text())
    best = attempt("best")
    assert best.stdout == expected["best"]
    assert outcomes(best.stderr) == outcomes(expected["log"])
    assert len(outcomes(best.stderr)) == len(expected["sources"])
    for number, source in enumerate(expected["sources"], 1):
        attempt("restore", str(number))
        assert (tmp_path / "work/kernel.cu").read_text() == source
    attempt("verify")
    assert "the budget has 0 left" in attempt("verify", status=2).stderr
