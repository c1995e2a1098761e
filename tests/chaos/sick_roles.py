"""Trains a language model while replicas, pullers and workers fall sick, recover, leave and return.

The servers, the GPUs and the training engine are the stand-ins of benchmarks/throughput.
"""

import asyncio
import json
import os
import random
import sqlite3
import sys
from collections import Counter
from functools import partial
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "benchmarks/throughput"), str(ROOT / "tests/compatibility")]
sys.path.append(str(ROOT / "tests/support"))
from cluster_files import STATE  # noqa: E402
from exactly_once import check_consumed_once  # noqa: E402
from measurement import await_completion, observe_run  # noqa: E402
from scenarios import Hardware, Job, Scenario, Timing  # noqa: E402

FAULT_S = 400  # This virtual time outlasts the real seconds in which a worker finds a sick replica.
STEPS_PER_FAULT = 6
FAULTS = [
    *(
        (role, kind)
        for role in ("servers", "pullers", "workers")
        for kind in ("slow", "silent", "failing", "flapping")
    ),
    ("servers", "removed"),
]


def set_sick(victim, kind, is_sick):
    if kind == "slow":
        victim.slow_down(10 if is_sick else 1)
    elif kind != "failing":
        victim.set_silent(is_sick)
    elif is_sick:
        victim.fail()
    else:
        victim.fails = False


def set_listed(model_list, original, url, is_listed):
    edited = model_list.with_suffix(".new")
    line = next(each for each in original.splitlines() if each.startswith("url = "))
    urls = [each for each in json.loads(line.removeprefix("url = ")) if is_listed or each != url]
    edited.write_text(original.replace(line, f"url = {json.dumps(urls)}"))
    edited.replace(model_list)


def schedule_faults(devices, model_list, count, rng):
    """Returns a counter of the faults that have ended."""
    played, order, original = Counter(), [], model_list.read_text()
    for number in range(count):
        order = order or rng.sample(FAULTS, len(FAULTS))
        role, kind = order.pop()
        start = (number + 0.5) * FAULT_S
        if kind == "removed":
            url = rng.choice(devices.pullers).server_url
            set_well = partial(set_listed, model_list, original, url)
        else:
            victim = rng.choice(getattr(devices, role))
            set_well = partial(lambda one, how, well: set_sick(one, how, not well), victim, kind)
        changes = 6 if kind == "flapping" else 2
        for change in range(changes):
            time = start + 0.95 * FAULT_S * change / (changes - 1)
            devices.clock.at(time, partial(set_well, change % 2 == 1))
        devices.clock.at(start + FAULT_S, partial(played.update, [f"{kind} {role[:-1]}"]))
    return played


def play_sick_roles(folder, binaries, tuning, faults, seed):
    """Returns a report."""
    os.environ["WARPSMITH_BIN"] = str(binaries)
    steps = STEPS_PER_FAULT * (faults + 1)
    job = Job(tuning, tasks=16, group=4, batch=16, steps=steps, median_tokens=1500, p99_tokens=8000)
    scenario = Scenario(
        "",
        (),
        Hardware(replicas=3, slots=16, worker_gpus=1, reload_s=2),
        job,
        Timing(hours=faults, warm_up_hours=0.1, tick_s=2, speed=50),
    )

    async def observe(command, cluster, pacer, devices):
        played = schedule_faults(devices, folder / "models.toml", faults, random.Random(seed))
        assert await await_completion(command, cluster, pacer, devices), "the run did not end"
        assert played.total() == faults, f"the run ended after {played.total()} faults"
        trained = [episode for step in devices.steps for episode in step.episodes]
        return played, trained, json.loads(await command("status", "--json"))

    played, trained, status = asyncio.run(
        observe_run(scenario, seed, binaries / "warpsmith", folder, observe)
    )
    (run,) = status["runs"]
    assert run["state"] == "complete", run["problem"]
    check_consumed_once(folder / STATE, 1)
    with sqlite3.connect(folder / STATE / "coordinator/store.sqlite") as store:
        (accepted,) = store.execute("SELECT COUNT(*) FROM trajectories").fetchone()
        (given_up,) = store.execute("SELECT SUM(masked_evaluations) FROM jobs").fetchone()
    logs = "".join(path.read_text() for path in (folder / STATE).rglob("*.log"))
    events = ("replica_sick", "replica_recovered", "reply_moved", "episode_moved")
    return {
        "faults": dict(played),
        "accepted": accepted,
        "trained": len(trained),
        "stale": run["trajectories_stale"],
        "masked": run["infrastructure_evaluations"],
        "lost": given_up + max(job.steps * job.batch - accepted, 0),
        "trained_twice": len(trained) - len(set(trained)),
        "conservation_error": status["conservation_error"],
    } | {event: logs.count(event) for event in events}
