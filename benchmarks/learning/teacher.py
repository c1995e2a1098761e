"""Times the teacher's own kernels, which need no model, as references for the learned ones."""

from collections.abc import Mapping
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

_CONCURRENT_REQUESTS = 4


def _drafts(tasks: TaskSets, suite: Path) -> list[TaskDrafts]:
    return [TaskDrafts(task, tasks.device) for task in load_tasks([suite])]


def fixed_schedules(tasks: TaskSets, table: Mapping[str, Mapping[str, Any]]) -> Choice:
    """Gives each kind of task the schedule that is best on the judged training tasks."""
    best = {kind: max(own, key=lambda name: own[name]["speedup"]) for kind, own in table.items()}
    suites = tasks.sampled.values()
    return {task.name: best[task.kind] for suite in suites for task in _drafts(tasks, suite)}


def fastest_schedules(cluster: Cluster, tasks: TaskSets) -> Choice:
    """Screens every schedule of every task, and returns the fastest ones."""

    def fastest(suite: Path, task: TaskDrafts) -> tuple[str, str]:
        speedups = {
            schedule.name: cluster.screen(suite, task.name, draft.source)["speedup"]
            for schedule, draft in task.by_schedule.items()
        }
        return task.name, max(speedups, key=speedups.__getitem__)

    choice: Choice = {}
    with ThreadPoolExecutor(_CONCURRENT_REQUESTS) as pool:
        for suite in tasks.sampled.values():
            choice.update(pool.map(partial(fastest, suite), _drafts(tasks, suite)))
    return choice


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
