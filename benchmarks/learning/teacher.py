"""Times the teacher's own kernels, which need no model, as references for the learned ones."""

import math
from collections import defaultdict
from collections.abc import Sequence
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

_CONCURRENT_REQUESTS = 4


def _drafts(tasks: TaskSets, suite: Path) -> list[TaskDrafts]:
    return [TaskDrafts(task, tasks.device) for task in load_tasks([suite])]


def time_schedules(cluster: Cluster, tasks: TaskSets) -> list[Timings]:
    """Screens every schedule of every task."""

    def timings(suite: Path, task: TaskDrafts) -> Timings:
        speedups = {
            schedule.name: cluster.screen(suite, task.name, draft.source)["speedup"]
            for schedule, draft in task.by_schedule.items()
        }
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


def screen_schedules(cluster: Cluster, tasks: TaskSets, choice: Choice) -> dict[str, Points]:
    """Returns the evaluations of the chosen kernels by task set."""

    def screen(suite: Path, task: TaskDrafts) -> dict[str, Any]:
        by_name = {schedule.name: draft for schedule, draft in task.by_schedule.items()}
        return cluster.screen(suite, task.name, by_name[choice[task.name]].source, tasks.baselines)

    with ThreadPoolExecutor(_CONCURRENT_REQUESTS) as pool:
        return {
            name: list(pool.map(partial(screen, suite), _drafts(tasks, suite)))
            for name, suite in tasks.sampled.items()
        }
