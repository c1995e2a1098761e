#!/usr/bin/env python3
"""Upgrades all processes of the last release's cluster in the middle of a run.

    crossing_test.py --new BIN [--old BIN] [--order NAMES] [--preset NAME]

Builds the last commit that tests/compatibility/releases names in build/releases, unless --old names
its programs. The test replaces one process at a time, and restarts each process that exits, as
systemd and Kubernetes do. A process of the other release must be refused with a message that names
both protocols. The run must keep every stored step, spend its whole budget, and consume every
trajectory exactly once.
"""

import argparse
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests" / "support"), str(ROOT / "tests" / "compatibility")]
from cluster import PATIENCE_S, PROGRAMS, Cluster  # noqa: E402
from exactly_once import check_consumed_once, rows  # noqa: E402
from processes import await_  # noqa: E402

SETTINGS = {
    "coordinator": "lease_ms = 3000\nheartbeat_ms = 300\ntorpid_ms = 1000\ndead_ms = 2000\n"
                   "retry_base_ms = 100\nrepeat_ms = 500\n",
    "worker": "simulated_delay_ms = 20\nsimulated_trouble = 0.01\ncapacity = 4\ndrain_grace_s = 1\n",
    "learner": "repeat_s = 1\n",
}
BUDGET = 480
RUN = f"""
run: crossing
suites: [{ROOT / "suites" / "starter.yaml"}]
policy: {{kind: grammar}}
algorithm: {{turns: 2, group: 4, batch_episodes: 8, staleness: 2}}
reward: hybrid
budget: {{evaluations: {BUDGET}}}
device: simulated
seed: 1
"""


def last_release():
    lines = (ROOT / "tests" / "compatibility" / "releases").read_text().splitlines()
    version, commit = [line for line in lines if line and not line.startswith("#")][-1].split()
    return version, commit


def build_release(preset):
    """The programs of the last release, built under this tree's build folder."""
    version, commit = last_release()
    tree = ROOT / "build" / "releases" / version
    if not (tree / ".unpacked").exists():  # an archive of the commit leaves no trace in the repository
        shutil.rmtree(tree, ignore_errors=True)
        tree.mkdir(parents=True)
        archive = subprocess.run(["git", "archive", commit], cwd=ROOT, check=True, stdout=subprocess.PIPE)
        subprocess.run(["tar", "-x"], cwd=tree, check=True, input=archive.stdout)
        (tree / ".unpacked").write_text(commit + "\n")
    environment = {"WARPSMITH_VENV": str(pathlib.Path(sys.prefix)), **os.environ}
    subprocess.run(["cmake", "--preset", preset], cwd=tree, check=True, env=environment,
                   stdout=subprocess.DEVNULL)
    subprocess.run(["cmake", "--build", "--preset", preset, "--target", "installed", "--", "--quiet"],
                   cwd=tree, check=True, env=environment)
    return tree / "build" / preset / "bin"


def check_names_both_protocols(text):
    assert text.count(" uses protocol ") >= 2 and "upgrade the " in text, text


def restart_refused(cluster, releases):
    """Waits until the coordinator has refused each process of the other release, and restarts it."""
    for name in ("worker", "learner"):
        if releases[name] != releases["coordinator"]:
            assert cluster.processes[name].wait(PATIENCE_S) != 0, "systemd would not restart it"
            check_names_both_protocols(cluster.log(name).splitlines()[-1])
            cluster.start(releases[name], name)


def replace(cluster, binaries, name):
    process = cluster.processes.pop(name)
    process.send_signal(signal.SIGTERM)
    process.wait(PATIENCE_S)
    cluster.start(binaries, name)


def stored_steps(house):
    return set(rows(house, "SELECT job, place, payload FROM records WHERE place >= 0"))


def cross(old, new, order, house):
    with Cluster(house, SETTINGS) as cluster:
        releases = dict.fromkeys(PROGRAMS, old)
        for name in PROGRAMS:
            cluster.start(old, name)
        (house / "run.yaml").write_text(RUN)
        submitted = cluster.command(old, "run", "run.yaml", "--detach")
        assert submitted.returncode == 0, submitted.stderr
        await_("trained steps", lambda: (s := cluster.status(old, "1")) and s["trajectories_consumed"] > 0)
        check_names_both_protocols(cluster.command(new, "status").stderr)

        stored = set()
        for name in order:
            stored |= stored_steps(house)
            if name == order[-1]:
                status = await_("the status", lambda: cluster.status(releases["coordinator"], "1"))
                assert status["state"] == "running", status
            replace(cluster, new, name)
            releases[name] = new
            restart_refused(cluster, releases)
        check_names_both_protocols(cluster.command(old, "status").stderr)

        def has_ended():
            for name in ("worker", "learner"):  # The old coordinator may have refused it once more.
                if cluster.processes[name].poll() is not None:
                    check_names_both_protocols(cluster.log(name).splitlines()[-1])
                    cluster.start(new, name)
            status = cluster.status(new, "1")
            return status and status["state"] not in ("running", "finishing")

        await_("the end of the run", has_ended)
        status, whole = cluster.status(new, "1"), cluster.status(new)
        assert status["state"] == "complete", status
        for key in ("admitted_evaluations", "finished_evaluations"):
            assert status[key] == BUDGET, (key, status)
        assert status["trajectories_consumed"] == status["trajectories_accepted"], status
        for key in ("conservation_error", "jobs_queued", "jobs_leased"):
            assert whole[key] == 0, (key, whole)
        cluster.stop()
        assert stored and stored <= stored_steps(house), "a stored step is lost or has changed"
        check_consumed_once(house, 1)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--new", required=True, type=pathlib.Path, help="folder of this release's programs")
    parser.add_argument("--old", type=pathlib.Path, help="folder of the last release's programs")
    parser.add_argument("--order", action="append", help="such as worker,coordinator,learner; may be repeated")
    parser.add_argument("--preset", default="release", help="how the last release is built")
    args = parser.parse_args()
    orders = args.order or ["coordinator,worker,learner", "worker,learner,coordinator", "learner,coordinator,worker"]
    if any(sorted(order.split(",")) != sorted(PROGRAMS) for order in orders):
        parser.error(f"--order must name each of {', '.join(PROGRAMS)} once")
    old = args.old or build_release(args.preset)
    for order in orders:
        with tempfile.TemporaryDirectory(prefix="warpsmith-crossing-", ignore_cleanup_errors=True) as house:
            cross(old.resolve(), args.new.resolve(), order.split(","), pathlib.Path(house))
        print(f"The run of release {last_release()[0]} survived an upgrade in the order {order}.", flush=True)


if __name__ == "__main__":
    main()
