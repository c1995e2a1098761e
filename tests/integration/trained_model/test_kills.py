"""Processes get SIGKILL during training. No trajectory is lost or trained on twice."""

import contextlib
import random
import time

import psutil
from exactly_once import check_consumed_once

from processes import await_

VICTIMS = {
    "rank": "warpsmith_engine.train",
    "server": "--name {model} ",
    "learner": "warpsmith-learner ",
    "policy": "warpsmith-policy ",
    "worker": "warpsmith-worker ",
}


def kill(cluster, mark):
    """Kills the newest of this cluster's processes whose command line has the mark."""
    found = []
    for process in psutil.Process(cluster.pid).children(recursive=True):
        with contextlib.suppress(psutil.Error):
            if mark in " ".join(process.cmdline()):
                found.append((process.create_time(), process.pid))
    with contextlib.suppress(psutil.Error, ValueError):
        psutil.Process(max(found)[1]).kill()
        return True
    return False


def train_under_fire(cluster, model, victims, longest_delay_s, rng):
    run = cluster.submit(32 * len(victims), {"model": model})
    step = 0
    for victim in victims:
        # A new version shows that training has recovered from the previous kill.
        await_("a step", lambda step=step: cluster.client.run(run)["version"]["step"] > step)
        time.sleep(rng.uniform(0, longest_delay_s))
        status = cluster.client.run(run)
        assert status["state"] == "running", f"the run ended before the {victim} was killed"
        step = status["version"]["step"]
        await_(victim, lambda victim=victim: kill(cluster, VICTIMS[victim].format(model=model)))
    history = cluster.finish(run)
    check_consumed_once(cluster.state, run)
    assert history["status"]["infrastructure_evaluations"] == 0
    assert history["steps"][-1]["step"] > step


def test_each_process_is_killed_once(cluster):
    train_under_fire(cluster, "tiny", list(VICTIMS), 0, random.Random(0))


def test_full_two_ranks_with_kills_at_random_times(cluster):
    rng = random.Random(1)
    victims = [*VICTIMS, *VICTIMS, "rank", "rank"]
    rng.shuffle(victims)
    train_under_fire(cluster, "sharded", victims, 1.5, rng)
