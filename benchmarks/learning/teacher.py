"""Times the teacher's own kernels, which need no model, as references for the learned ones."""

import math
import random
from collections import defaultdict
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

from experiment import TaskSets
from local_cluster import Cluster, Points

from warpsmith_engine.distill.drafts import TaskDrafts
from warpsmith_engine.distill.tasks import load_tasks

Choice = dict[str, str]
"""This is the name of a schedule by task."""
Timings = dict[str, Any]
"""These are a `task`, its `kind`, and its `speedups` by schedule."""

RETIMED = "rl_retimed"
_CONCURRENT_REQUESTS = 4


def _drafts(tasks: TaskSets, suite: Path) -> list[TaskDrafts]:
    return [TaskDrafts(task, tasks.device) for task in load_tasks([suite])]


def time_schedules(cluster: Cluster, tasks: TaskSets) -> list[Timings]:
    """Screens every schedule of every task."""

    def timings(suite: Path, task: TaskDrafts) -> Timings:
        sources = [draft.source for draft in task.by_schedule.values()]
        points = zip(task.by_schedule, cluster.screen(suite, task.name, sources), strict=True)
        speedups = {schedule.name: point["speedup"] for schedule, point in points}
        return {"task": task.name, "kind": task.kind, "speedups": speedups}

    with ThreadPoolExecutor(_CONCURRENT_REQUESTS) as pool:
        return [
            one
            for suite in tasks.sampled.values()
            for one in pool.map(partial(timings, suite), _drafts(tasks, suite))
        ]


def fastest_schedules(timings: Sequence[Timings]) -> Choice:
    return {one["task"]: max(one["speedups"], key=one["speedups"].get) for one in timings}


def fixed_schedules(timings: Sequence[Timings]) -> Choice:
    """Gives each kind of task the schedule with the best geometric mean on these very tasks.

    A task with a failed or masked screening has no part in the choice.
    """
    totals: dict[str, dict[str, float]] = defaultdict(dict)
    for one in timings:
        complete, own = all(one["speedups"].values()), totals[one["kind"]]
        for name, speedup in one["speedups"].items():
            own[name] = own.get(name, 0) + (math.log(speedup) if complete else 0)
    best = {kind: max(own, key=own.__getitem__) for kind, own in totals.items()}
    return {one["task"]: best[one["kind"]] for one in timings}


def screen_beside_samples(
    cluster: Cluster, tasks: TaskSets, choices: Mapping[str, Choice], samples: Mapping[str, Points]
) -> dict[str, dict[str, Points]]:
    """Times each task's chosen schedules and correct samples in one job, in a random order.

    A shared host's speed drifts within minutes, and with it the speed-up of an unchanged kernel.
    The result has a row for each choice and the row RETIMED, and each row has points by task set.
    """

    def screen(suite: Path, task: TaskDrafts) -> dict[str, Points]:
        drafts = {schedule.name: draft.source for schedule, draft in task.by_schedule.items()}
        chosen = {row: drafts[choice[task.name]] for row, choice in choices.items()}
        own = [one for one in samples[suite.stem] if one["task"] == f"{suite.stem}/{task.name}"]
        sources = sorted({*chosen.values(), *(one["kernel"] for one in own if one["speedup"])})
        random.Random(task.name).shuffle(sources)
        points = cluster.screen(suite, task.name, sources, tasks.baselines)
        timed = dict(zip(sources, points, strict=True))
        retimed = [
            timed[one["kernel"]] | {key: one[key] for key in ("group", "episode")}
            if one["speedup"]
            else one
            for one in own
        ]
        return {RETIMED: retimed, **{row: [timed[source]] for row, source in chosen.items()}}

    rows: dict[str, dict[str, Points]] = defaultdict(lambda: defaultdict(list))
    with ThreadPoolExecutor(_CONCURRENT_REQUESTS) as pool:
        for name, suite in tasks.sampled.items():
            for found in pool.map(partial(screen, suite), _drafts(tasks, suite)):
                for row, points in found.items():
                    rows[row][name] += points
    return rows
