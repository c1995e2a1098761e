"""A task's candidates: one in each schedule, and copies of them with one planted bug."""

import dataclasses
import math
import random
from dataclasses import dataclass

from warpsmith_engine.distill.operators import ELEMENTWISE, REDUCTIONS
from warpsmith_engine.distill.reference import read_program
from warpsmith_engine.distill.schedules import SCHEDULES, Schedule
from warpsmith_engine.distill.shapes import evaluate, product
from warpsmith_engine.distill.steps import Map, Reduce
from warpsmith_engine.distill.tasks import Task, timed_sizes
from warpsmith_engine.distill.writer import Pieces, argument, definition, write_candidate

BUGS = ("wrong_operator", "missing_statement", "missing_argument", "missing_guard")


@dataclass(frozen=True)
class Draft:
    pieces: tuple[str, ...]
    schedule: Schedule
    bug: str = ""
    """Drafts with the same value should get the same feedback. It is empty without a bug."""

    @property
    def source(self) -> str:
        return "".join(self.pieces)


class TaskDrafts:
    """The constructor raises UnsupportedError for a task that the writer cannot express."""

    def __init__(self, task: Task, device: str) -> None:
        self.task, self.name = task, str(task["id"])
        self.sizes = timed_sizes(task, device)
        self._program = program = read_program(task, device)
        self._device = device
        reductions = [step for step in program.steps.values() if isinstance(step, Reduce)]
        self.kind = "reduction" if reductions else "elementwise"
        if any(REDUCTIONS[step.operator].one_pass for step in reductions):
            self.kind = "two_pass_reduction"
        views = [step.view[1:] for step in reductions]
        extents = views[0] if views else (product(program.shape(program.result)), "1")
        self.profile = tuple(math.log2(max(evaluate(one, self.sizes), 1)) for one in extents)
        """These are the logarithms of `size` and `inner`, on which the best schedule depends."""
        self.by_schedule = {
            schedule: Draft(tuple(write_candidate(program, schedule, device)), schedule)
            for schedule in SCHEDULES[device][self.kind]
        }

    def with_bug(self, bug: str, rng: random.Random) -> Draft | None:
        """Returns a draft in a random schedule, or None if the task offers no place for the bug."""
        schedules = list(self.by_schedule)
        if bug == "missing_guard":
            schedules = [one for one in schedules if one.count > 1 and not one.cooperative]
        schedule = rng.choice(schedules)
        pieces = list(self.by_schedule[schedule].pieces)
        maps = [step for step in self._program.steps.values() if isinstance(step, Map)]
        if bug == "missing_guard":
            unguarded = dataclasses.replace(schedule, guarded=False)
            pieces = write_candidate(self._program, unguarded, self._device)
            bug += f" {schedule.name}"
        elif bug == "missing_argument":
            _remove_last(pieces, argument(self._program.output))
        elif not maps:
            return None
        elif bug == "missing_statement":
            name = rng.choice(maps).name
            start = pieces.index(definition(name))
            end = next(at for at in range(start, len(pieces)) if pieces[at].endswith(";\n"))
            del pieces[start : end + 1]
            bug += f" {name}"
        else:
            pieces = self._with_other_operator(rng.choice(maps), schedule, rng)
        unchanged = tuple(pieces) == self.by_schedule[schedule].pieces
        return None if unchanged else Draft(tuple(pieces), schedule, bug)

    def _with_other_operator(self, step: Map, schedule: Schedule, rng: random.Random) -> Pieces:
        own = ELEMENTWISE[step.operator]
        others = [name for name, text in ELEMENTWISE.items() if len(text) == len(own)]
        others = [name for name in others if ELEMENTWISE[name] != own] or others
        wrong = dataclasses.replace(step, operator=rng.choice(others))
        steps = {**self._program.steps, step.name: wrong}
        program = dataclasses.replace(self._program, steps=steps)
        return write_candidate(program, schedule, self._device)


def _remove_last(pieces: Pieces, piece: str) -> None:
    if piece in pieces:
        del pieces[len(pieces) - 1 - pieces[::-1].index(piece)]
