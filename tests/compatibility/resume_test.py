#!/usr/bin/env python3
"""Directories of `warpsmith up` that earlier releases left when everything was killed: this release starts
on them, tells what it was told of the runs that had ended, and brings the interrupted run to its end.

    resume_test.py WARPSMITH [RELEASE...]

Each release's folder here has the directory (up-directory.tar.xz) and what that release said of it
(expected.json). Of the interrupted run: its whole budget is spent, every trajectory is consumed exactly
once, and training goes on from the newest checkpoint, whose report nobody had acknowledged.
"""
import contextlib
import functools
import json
import os
import pathlib
import signal
import subprocess
import sys
import tarfile
import tempfile
import urllib.request

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "support"))
from exactly_once import check_consumed_once, rows  # noqa: E402
from cluster_up import cluster_up  # noqa: E402
from processes import await_, die_with_parent  # noqa: E402
from tenant_gateway import tenant_gateway  # noqa: E402

PATIENCE_S = 240  # only a guard against hanging
DEFAULT_QUOTA = {"weight": 1, "minimum": 0, "cap": 10**12, "evaluations": 10**12, "max_priority": None}


def expect_says(found, expected, where):
    """Every key of the expected value; a later release may tell more."""
    if isinstance(expected, dict):
        for key, value in expected.items():
            assert key in found, f"{where}.{key} is not told"
            expect_says(found[key], value, f"{where}.{key}")
    elif isinstance(expected, list):
        assert len(found) == len(expected), f"{where}: {len(found)} elements, not {len(expected)}"
        for i, (one, other) in enumerate(zip(found, expected)):
            expect_says(one, other, f"{where}[{i}]")
    else:
        assert found == expected, f"{where} is {found!r}, not {expected!r}"


class System:
    """`warpsmith up` on an unpacked directory."""

    def __init__(self, program, folder, *options, variables=None):
        self.program, self.folder, self.house = program, folder, folder / "house"
        self.stack = contextlib.ExitStack()
        self.up = self.stack.enter_context(cluster_up(program, folder, "--device=simulated", *options,
                                                      directory="house", log=folder / "up.log",
                                                      variables=variables)).process

    def rows(self, query, *values):
        return rows(self.house, query, *values)

    def command(self, *words, environment=None):
        done = subprocess.run([self.program, *words], cwd=self.folder, capture_output=True, text=True,
                              timeout=PATIENCE_S, env={**os.environ, **(environment or {})})
        assert done.returncode == 0, (words, done.returncode, done.stdout, done.stderr)
        return done.stdout

    def status(self, run=None):
        return json.loads(self.command("status", *([str(run)] if run else []), "--json"))

    def finish(self, run):
        """Waits until the run is complete, and returns its status."""
        self.command("run", "--follow", str(run))
        status = self.status(run)
        assert status["state"] == "complete", status
        return status

    def report(self, run):
        """The data that `warpsmith report` draws: status, evaluations, steps, best kernels."""
        taker = self.folder / "taker"
        taker.write_text('#!/bin/sh\nexec cp "$4" taken.json\n')  # PROGRAM -o PAGE DATA
        taker.chmod(0o755)
        self.command("report", str(run), environment={"WARPSMITH_PYTHON": str(taker)})
        return json.loads((self.folder / "taken.json").read_text())

    def scores(self):
        """Returns the scores that `warpsmith score` has published to this cluster."""
        address = self.house / "gateway" / "address"
        await_("the gateway", address.exists)
        without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with without_proxy.open(address.read_text().strip() + "/v1/scores", timeout=PATIENCE_S) as reply:
            return json.load(reply)["scores"]

    def stop(self):
        if self.up.poll() is None:
            self.up.send_signal(signal.SIGINT)
            assert self.up.wait(PATIENCE_S) == 0, "`up` did not end well"

    def show_logs(self):
        for log in [self.folder / "up.log", *sorted((self.house / "logs").glob("*.log"))]:
            print(f"== {log.name}\n{log.read_text(errors='replace')[-2500:]}")


def check_ended_runs(system, expected):
    for number, told in expected.items():
        expect_says(system.report(number), told, f"run {number}")
        expect_says(system.status(number), told["status"], f"status of run {number}")
        folder = f"kernels-{number}"
        system.command("best", number, "--export", folder)
        exported = sorted(p.read_text() for p in (system.folder / folder).glob("*.cu"))
        kernels = sorted(row["candidate"] for row in told["best"] if row["candidate"])
        assert kernels and exported == kernels, f"run {number}: other kernels are exported"


def check_queries(system, queries):
    """Checks that each command prints the JSON that it printed in the earlier release."""
    for words, expected in queries.items():
        expect_says(json.loads(system.command(*words.split())), expected, f"warpsmith {words}")


def check_paused_run_resumes(system, run):
    assert system.status(run)["paused"], f"run {run} is no longer paused"
    system.command("resume", str(run))
    status = system.finish(run)
    assert status["finished_evaluations"] == status["budget_evaluations"], status


def check_training_went_on(house, run, version):
    """Whatever was trained is counted, and what came later continues the newest checkpoint."""
    steps = check_consumed_once(house, run)
    newest = tuple(int(word) for word in version.split("."))
    assert newest in steps, f"the report of {newest} was lost: {steps}"
    later = [step for step in steps if step > newest]
    assert later and all(incarnation > newest[0] for incarnation, _ in later), steps


def check_run_completes(system, interrupted):
    status = system.finish(interrupted["run"])
    for key in ("admitted_evaluations", "finished_evaluations", "budget_evaluations"):
        assert status[key] == interrupted["budget"], (key, status)


def accepted_trajectories(query, interrupted):
    """Returns the trajectories that were accepted before the kill. `query` reads the store."""
    found = query("SELECT grp, episode, publish_seq FROM trajectories WHERE run = ? ORDER BY ord LIMIT ?",
                  interrupted["run"], interrupted["accepted"])
    assert len(found) == interrupted["accepted"]
    return found


def check_cluster_resumes(system, expected, accepted):
    """Checks the old state, completes the unfinished work, and stops the cluster.

    `accepted` is the result of accepted_trajectories before the cluster started.
    """
    interrupted, house = expected["interrupted"], system.house
    pins = dict(system.rows("SELECT scope, model FROM model_pins"))
    expect_says(pins, expected.get("model_pins", {}), "model pins")
    check_ended_runs(system, expected["runs"])
    check_queries(system, expected.get("queries", {}))
    expect_says(system.scores(), expected.get("scores", []), "scores")
    quotas = {tenant["name"]: tenant["quota"] for tenant in system.status()["tenants"]}
    for name, quota in expected.get("quotas", {}).items():
        # A restarted coordinator does not list an idle tenant that has no quota of its own.
        expect_says(quotas.get(name, DEFAULT_QUOTA), quota, f"the quota of {name}")
    if "visible_work" in expected:
        with tenant_gateway(system.program, house) as gateway:
            expect_says(gateway.visible_work(), expected["visible_work"], "the tenants' work")
    check_run_completes(system, interrupted)
    if "paused_run" in expected:
        check_paused_run_resumes(system, expected["paused_run"])
    await_("the interrupted evaluations", lambda: system.status()["jobs_leased"] == 0)
    cluster = system.status()
    assert cluster["jobs_queued"] == cluster["conservation_error"] == 0, cluster
    check_ended_runs(system, expected["runs"])
    system.stop()
    for name in expected.get("cordons", []):
        assert rows(house, "SELECT by_hand FROM cordons WHERE what = ?", name) == [(1,)], name
    for job in interrupted["evaluation_jobs"]:
        assert rows(house, "SELECT COUNT(*) FROM records WHERE job = ? AND place >= 0", job) == [(1,)], job
    assert accepted_trajectories(system.rows, interrupted) == accepted, "other trajectories are there"
    check_training_went_on(house, interrupted["run"], interrupted["version"])


def resume(program, release, folder):
    expected = json.loads((release / "expected.json").read_text())
    with tarfile.open(release / "up-directory.tar.xz") as archive:
        archive.extractall(folder)
    accepted = accepted_trajectories(functools.partial(rows, folder / "house"), expected["interrupted"])
    system = System(program, folder)
    try:
        check_cluster_resumes(system, expected, accepted)
    except BaseException:
        system.show_logs()
        raise
    finally:
        system.stack.close()


def main():
    program = str(pathlib.Path(sys.argv[1]).resolve())
    named = sys.argv[2:] or sorted(p.parent.name for p in HERE.glob("*/up-directory.tar.xz"))
    assert named, "no release has left a directory"
    releases = [line.split()[0] for line in (HERE / "releases").read_text().splitlines()
                if line and not line.startswith("#")]
    assert sys.argv[2:] or set(named) == set(releases), f"`releases` lists {releases}, but the folders are {named}"
    os.environ.pop("WARPSMITH_COORDINATOR", None)
    for name in named:
        with tempfile.TemporaryDirectory(prefix="warpsmith-resume-", ignore_cleanup_errors=True) as folder:
            resume(program, HERE / name, pathlib.Path(folder))
        print(f"release {name}: its run went on to the end, and what had ended is told as it was")


if __name__ == "__main__":
    main()
