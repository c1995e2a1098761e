"""Today's programs finish the agent runs of earlier releases, and continue their workspaces."""

import json
import re
import subprocess
import urllib.request

from agent_folders import BROKEN, EPISODES, KERNEL, record_of, write_model_list
from exactly_once import rows
from golden_archives import PROGRAM, unpacked
from resume_test import System, await_

from agent_machine import needs_sandbox

release = unpacked("agents")


@needs_sandbox
def test_a_resumed_agent_keeps_the_kernel_that_it_measured_before(release, tmp_path):
    write_model_list(tmp_path, BROKEN, "true")
    system = System(PROGRAM, tmp_path, "--models", "models.toml")
    try:
        await_("the end of the run", lambda: system.status(1)["ended_at_ms"])
        status = system.status(1)
        assert (status["state"], status["correct_evaluations"]) == ("complete", EPISODES)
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


def test_a_workspace_keeps_its_attempts_and_takes_more(release, tmp_path, monkeypatch):
    def attempt(command):
        words = [PROGRAM, "attempt", command, "work"]
        return subprocess.run(words, cwd=tmp_path, capture_output=True, text=True, check=True)

    def outcomes(log):
        return re.findall(r"^(\d+) (\w+): (\w+)", log, re.MULTILINE)

    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    record = record_of(tmp_path / "work", tmp_path / "state")
    record.parent.mkdir(parents=True)
    (tmp_path / "record").rename(record)
    earlier = outcomes(json.loads((tmp_path / "workspace-log.json").read_text()))
    assert [outcome for _, _, outcome in earlier] == ["compile_error", "correct"]
    attempt("verify")
    best = attempt("best")
    assert best.stdout == KERNEL
    assert outcomes(best.stderr) == [*earlier, ("3", "verify", "correct")]
