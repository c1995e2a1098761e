#!/usr/bin/env python3
"""Writes agents.tar.xz of a new release: a half-finished agent run, and a workspace.

    write_agents.py WARPSMITH FOLDER

Each agent of the run has measured a correct kernel when all processes are killed. The workspace has
a broken attempt and a correct one.
"""

import json
import os
import subprocess
import tempfile
from pathlib import Path

from agent_folders import BROKEN, EPISODES, KERNEL, RUN, SUITE, record_of, write_model_list
from exactly_once import rows
from resume_test import System, await_
from write_directory import archive, kill_all, new_release

STEPS_PER_ATTEMPT = 2


def interrupt_run(program: Path, folder: Path) -> None:
    write_model_list(folder, KERNEL, "sleep 1000")
    system = System(program, folder, "--models", "models.toml")
    try:
        system.command("run", "run.yaml", "--detach")
        count = "SELECT TOTAL(steps) FROM jobs WHERE run = 1"
        await_(
            "the attempts", lambda: rows(system.house, count)[0][0] >= EPISODES * STEPS_PER_ATTEMPT
        )
        status = system.status(1)
        assert status["state"] == "running" and status["finished_evaluations"] == 0, status
    finally:
        kill_all(system)


def write_workspace(program: Path, folder: Path) -> None:
    def command(*words: str, status: int = 0) -> subprocess.CompletedProcess[str]:
        done = subprocess.run([program, *words], cwd=folder, capture_output=True, text=True)
        assert done.returncode == status, done.stdout + done.stderr
        return done

    command("workspace", "suite.yaml", "double", "work", "--device=host")
    for kernel, status in ((BROKEN, 1), (KERNEL, 0)):
        (folder / "work/kernel.cu").write_text(kernel)
        command("attempt", "measure", "work", status=status)
    log = command("attempt", "best", "work").stderr
    (folder / "workspace-log.json").write_text(json.dumps(log))
    record_of(folder / "work", folder / "state").rename(folder / "record")


def main() -> None:
    program, release = new_release(__doc__, "agents.tar.xz")
    with tempfile.TemporaryDirectory(prefix="warpsmith-golden-") as scratch:
        folder = Path(scratch)
        os.environ["XDG_STATE_HOME"] = str(folder / "state")
        (folder / "suite.yaml").write_text(SUITE)
        (folder / "run.yaml").write_text(RUN)
        interrupt_run(program, folder)
        write_workspace(program, folder)
        # The workspace's commands name this machine's program, so the archive leaves them out.
        names = ("house", "record", "work/kernel.cu", "workspace-log.json")
        archive(release / "agents.tar.xz", folder, *names)


if __name__ == "__main__":
    main()
