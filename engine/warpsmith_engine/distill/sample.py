"""Judges the drafts of a few tasks, and estimates the verdicts of all others from them."""

import collections
import itertools
import math
import random
import statistics
from collections.abc import Callable, Hashable, Mapping, Sequence

from warpsmith_engine.distill.drafts import BUGS, Draft, TaskDrafts
from warpsmith_engine.distill.schedules import Schedule
from warpsmith_engine.distill.tasks import Task
from warpsmith_engine.distill.verdicts import CommandError, Outcome, speedup_of

_NEIGHBORS = 3
_BUGS_PER_SAMPLE = 64
_LEAST_CORRECT_SHARE = 0.8

Judged = dict[TaskDrafts, dict[Draft, Outcome]]


def _in_turn(
    tasks: Sequence[TaskDrafts], count: int, class_of: Callable[[TaskDrafts], Hashable]
) -> list[TaskDrafts]:
    classes = collections.defaultdict(list)
    for task in tasks:
        classes[class_of(task)].append(task)
    largest_first = sorted(classes.values(), key=len, reverse=True)
    in_turn = itertools.chain.from_iterable(itertools.zip_longest(*largest_first))
    return list(itertools.islice(filter(None, in_turn), count))


def choose_tasks(tasks: Sequence[TaskDrafts], count: int) -> list[TaskDrafts]:
    """Takes tasks in turn from each class of similar sizes, so that the sample covers them all."""
    return _in_turn(tasks, count, lambda one: (one.kind, *(round(e / 2) for e in one.profile)))


def balanced_tasks(tasks: Sequence[TaskDrafts], count: int) -> list[TaskDrafts]:
    """Takes element-wise tasks, reductions of rows and reductions of columns in equal shares.

    Each of them has other fast schedules, and only one synthesized task in nine reduces columns.
    The choice uses no timing.
    """
    return _in_turn(tasks, count, lambda one: (one.kind == "elementwise", one.profile[1] > 0))


def judge_sample(
    tasks: Sequence[TaskDrafts],
    outcomes: Callable[[Sequence[tuple[Task, str]]], Sequence[Outcome | None]],
) -> Judged:
    """Judges every schedule of `tasks`, and some planted bugs. Masked drafts are left out."""
    rng, bugs = random.Random(0), itertools.cycle(BUGS)  # All seeds can share one log of verdicts.
    per_task = min(len(BUGS), max(_BUGS_PER_SAMPLE // len(tasks), 1))
    drafts = []
    for task in tasks:
        damaged = (task.with_bug(bug, rng) for bug in itertools.islice(bugs, per_task))
        drafts += [(task, one) for one in (*task.by_schedule.values(), *damaged) if one]
    print(f"judging {len(drafts)} kernels of {len(tasks)} tasks", flush=True)
    judged: Judged = {task: {} for task in tasks}
    found = outcomes([(task.task, draft.source) for task, draft in drafts])
    for (task, draft), outcome in zip(drafts, found, strict=True):
        if outcome:
            judged[task][draft] = outcome
    return judged


class Estimates:
    """Gives a judged task its own verdicts, and any other task those of similar ones.

    The constructor raises CommandError if the sample has too few correct kernels to stand for all.
    """

    def __init__(self, judged: Judged) -> None:
        self.judged = judged
        self.outcomes = collections.Counter[str]()
        """This counts the outcomes of the drafts without a planted bug."""
        self._speedups: dict[TaskDrafts, dict[Schedule, float]] = {task: {} for task in judged}
        self._failures = collections.defaultdict(list)
        for task, own in judged.items():
            for draft, outcome in own.items():
                if not draft.bug:
                    self.outcomes.update(outcome.keys())
                    if speedup := speedup_of(outcome):
                        self._speedups[task][draft.schedule] = speedup
                elif "correct" not in outcome:
                    self._failures[draft.bug].append(outcome)
        correct, total = self.outcomes["correct"], self.outcomes.total()
        if correct == 0 or correct < _LEAST_CORRECT_SHARE * total:
            raise CommandError(1, f"only {correct} of {total} judged kernels are correct")
        self._complete = [
            task for task, own in self._speedups.items() if len(own) == len(task.by_schedule)
        ]

    def speedups(self, task: TaskDrafts) -> Mapping[Schedule, float]:
        """Returns the speed-up in each schedule that is expected to be correct."""
        if task in self.judged:
            return self._speedups[task]
        similar = [one for one in self._complete if one.kind == task.kind]
        similar.sort(key=lambda one: math.dist(one.profile, task.profile))
        return self._mean_speedups(similar[:_NEIGHBORS])

    def failure(self, draft: Draft, rng: random.Random) -> Outcome | None:
        """Returns the outcome of a judged draft with the same bug, or None if none has failed."""
        seen = self._failures.get(draft.bug)
        return rng.choice(seen) if seen else None

    def schedule_table(self) -> dict[str, dict[str, dict[str, float]]]:
        """Returns by kind and schedule the mean speed-up, and on how many tasks it is fastest."""
        table = {}
        for kind in sorted({task.kind for task in self._complete}):
            tasks = [task for task in self._complete if task.kind == kind]
            own = [self._speedups[task] for task in tasks]
            wins = collections.Counter(max(one, key=one.__getitem__) for one in own)
            table[kind] = {
                schedule.name: {"speedup": speedup, "fastest_on": wins[schedule]}
                for schedule, speedup in self._mean_speedups(tasks).items()
            }
        return table

    def _mean_speedups(self, tasks: Sequence[TaskDrafts]) -> dict[Schedule, float]:
        return {
            schedule: statistics.geometric_mean(self._speedups[task][schedule] for task in tasks)
            for schedule in (tasks[0].by_schedule if tasks else ())
        }
