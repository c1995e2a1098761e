"""Processes get SIGKILL during training. No trajectory is lost or trained on twice."""

import contextlib
import ctypes
import fnmatch
import os
import select
import struct

import psutil
import pytest
from exactly_once import check_consumed_once

from processes import await_

VICTIMS = {
    "rank": "warpsmith_engine.train",
    "server": "--name {model} ",
    "puller": "warpsmith-puller --model {model} ",
    "learner": "warpsmith-learner ",
    "policy": "warpsmith-policy ",
    "worker": "warpsmith-worker ",
}
MODIFY, MOVED_TO, CREATE, DELETE = 0x2, 0x80, 0x100, 0x200  # inotify's events
# Each point of a step begins with an event on a file: its folder, the event, the file's name, and
# for a log the line that it gains.
POINTS = {
    "pull": ("puller-{model}/warpsmith-incoming/run-{run}", CREATE, "*.part", None),
    "load": ("puller-{model}/served", MOVED_TO, "warpsmith-*", None),
    "sampling": ("logs", MODIFY, "puller-{model}.log", "weights_loaded"),
    "judging": ("coordinator", MODIFY, "store.sqlite-wal", None),
    "update": ("logs", MODIFY, "learner.log", "step_started"),
    "export": ("learner/run-{run}", DELETE, "published", None),
    "save": ("learner/run-{run}", CREATE, "*.safetensors.tmp*", None),
    "announcement": ("learner/run-{run}", MOVED_TO, "*.report", None),
}


def newest(cluster, mark):
    """Returns the newest of this cluster's processes whose command line has the mark, or None."""
    found = []
    for process in psutil.Process(cluster.pid).children(recursive=True):
        with contextlib.suppress(psutil.Error):
            if mark in " ".join(process.cmdline()):
                found.append((process.create_time(), process.pid, process))
    return max(found)[2] if found else None


def await_point(folder, event, pattern, line):
    """Returns as soon as the kernel reports the event, without polling."""
    libc = ctypes.CDLL(None)
    with open(libc.inotify_init1(os.O_CLOEXEC), "rb", buffering=0) as events:
        await_(folder, lambda: libc.inotify_add_watch(events.fileno(), bytes(folder), event) > 0)
        before = line and (folder / pattern).read_text().count(line)
        while select.select([events], [], [], 180)[0]:
            data = events.read(1 << 16)
            while data:
                end = 16 + struct.unpack_from("iIII", data)[3]
                name, data = data[16:end].rstrip(b"\0").decode(), data[end:]
                if fnmatch.fnmatch(name, pattern) and (
                    not line or (folder / name).read_text().count(line) > before
                ):
                    return
    raise AssertionError(f"no event for {folder / pattern}")


def kill_at(cluster, victim, point, **names):
    """Returns False if the victim had already ended as a result of the previous kill."""
    process = await_(victim, lambda: newest(cluster, VICTIMS[victim].format(**names)))
    if point:
        folder, event, name, line = POINTS[point]
        await_point(cluster.state / folder.format(**names), event, name.format(**names), line)
    try:
        process.kill()
    except psutil.NoSuchProcess:
        return False
    return True


def train_under_fire(cluster, model, kills):
    run = cluster.submit(32 * len(kills) + 16, {"model": model})
    step = 0
    for victim, point in kills:
        # A new version shows that training has recovered from the previous kill.
        await_("a step", lambda step=step: cluster.client.run(run)["version"]["step"] > step)
        while not kill_at(cluster, victim, point, model=model, run=run):
            pass
        status = cluster.client.run(run)
        assert status["state"] == "running", f"the run ended before the {victim} was killed"
        step = status["version"]["step"]
    history = cluster.finish(run)
    check_consumed_once(cluster.state, run)
    assert history["steps"][-1]["step"] > step
    # Only the evaluator may mask a turn, on a machine that is too busy for a timing.
    masked = [
        i for i, one in enumerate(history["evaluations"], 1) if one["outcome"] == "infrastructure"
    ]
    assert len(masked) == history["status"]["infrastructure_evaluations"]
    for number in masked:
        judged = cluster.client.request("GET", f"/v1/runs/{run}/evaluations/{number}")
        assert judged["evaluation"]["outcome"]["infrastructure"]["kind"] == "too_noisy"


def test_full_each_process_is_killed_once(cluster):
    train_under_fire(cluster, "tiny", [(victim, None) for victim in VICTIMS])


@pytest.mark.parametrize("victim", ["rank", "server", "puller", "learner", "worker"])
def test_full_two_ranks_with_a_kill_at_every_point_of_a_step(cluster, victim):
    train_under_fire(cluster, "sharded", [(victim, point) for point in POINTS])
