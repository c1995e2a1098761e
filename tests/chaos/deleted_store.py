#!/usr/bin/env python3
"""Deletes the store under a coordinator that works: nothing is acknowledged after that, `status` says why, a
coordinator that starts again refuses to, and `warpsmith restore` brings the run back, which ends.

deleted_store.py FOLDER_OF_PROGRAMS
"""
import pathlib
import re
import subprocess
import sys
import tempfile
import urllib.request

from work import AWAY, LEASE_S, PATIENCE_S, ROOT, RUN, SETTINGS, SUITE, Workshop

sys.path.insert(0, str(ROOT / "tests" / "support"))
from processes import await_, free_port  # noqa: E402

EVALUATIONS = 400
# Every evaluation must finish, so a stall of the machine must not cost the only worker its jobs.
PATIENT = {**SETTINGS, "coordinator": f"lease_ms = {PATIENCE_S * 1000}\ndead_ms = {PATIENCE_S * 1000}\n"
                                      "heartbeat_ms = 300\nretry_base_ms = 100\n"}


def submit(house):
    """A run without a learner. Its episodes are long, so its worker holds some when the store is deleted: between
    short ones it can be idle, with nothing to acknowledge."""
    path = house.house / "run.yaml"
    path.write_text(RUN.format(suite=SUITE, evaluations=EVALUATIONS, seed=1, checkpoint_steps=1)
                    .replace("grammar", "random").replace("turns: 2", "turns: 50"))
    return house.command(house.binaries, "run", str(path), "--detach")


def care(house, verb):
    subprocess.run([house.binaries / "warpsmith", verb, house.house / "backup.sqlite", "--directory",
                    house.house / "coordinator"], check=True, timeout=PATIENCE_S)


def seconds_without_acknowledgement(metrics):
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{metrics}/metrics") as page:
        return float(re.search(r"^warpsmith_worker_unacknowledged_seconds (.*)", page.read().decode(), re.M)[1])


def play(house):
    metrics = f"127.0.0.1:{free_port()}"
    house.start("coordinator")
    house.start("worker", environment={"WARPSMITH_METRICS": metrics})
    assert submit(house).returncode == 0
    house.await_verdicts()
    care(house, "backup")
    house.await_verdicts()

    folder = house.house / "coordinator"
    for file in folder.glob("store.sqlite*"):
        file.unlink()
    refused = submit(house)
    assert refused.returncode in AWAY, f"a run was taken into a store that is gone: {refused}"
    before = house.await_status("the reason", lambda status: "store.sqlite was removed" in status["problem"])
    assert "restore a backup" in before["problem"], before["problem"]
    # Its worker says what it has again and again, and is never told that it may forget it.
    await_("results that nobody acknowledges", lambda: seconds_without_acknowledgement(metrics) > LEASE_S)

    house.kill("coordinator")
    house.start("coordinator")
    assert house.processes.pop("coordinator").wait(PATIENCE_S) != 0, "it started without its store"
    assert "is gone: put it back, or restore a backup" in (house.house / "logs" / "coordinator.log").read_text()
    assert not (folder / "store.sqlite").exists(), "an empty store was made"

    care(house, "restore")
    house.start("coordinator")
    after = house.await_status("the run's end", lambda status: status["runs"][0]["state"] == "complete")
    [run] = after["runs"]
    assert after["epoch"] > before["epoch"] and after["conservation_error"] == 0, after
    assert run["finished_evaluations"] == EVALUATIONS, run
    house.stop()


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory(prefix="warpsmith-deleted-", ignore_cleanup_errors=True) as folder:
        with Workshop(pathlib.Path(folder), pathlib.Path(sys.argv[1]).resolve(), PATIENT) as house:
            play(house)


if __name__ == "__main__":
    main()
