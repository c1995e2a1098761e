"""Turns drafts and their verdicts into the prompts and replies that the model learns.

The reply to a later turn depends on the feedback:

    correct, and another schedule is faster   a faster schedule
    correct, and none is                      the same kernel
    an invalid memory access                  the schedule that needs no guard
    any other failure                         the same schedule without the bug
"""

import functools
import random
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path

import jinja2

from warpsmith_engine.distill.drafts import BUGS, Draft, TaskDrafts
from warpsmith_engine.distill.sample import Estimates
from warpsmith_engine.distill.tasks import shape_of
from warpsmith_engine.distill.verdicts import Outcome

PROMPTS = Path(__file__).parent / "prompts"
_LEAST_IMPROVEMENT = 1.3
_SHELL_FRAME = ("```bash\ncat > kernel.cu <<'END'\n", "END\n./measure\n```")
_MEMORY_ERRORS = ("device_fault", "violation")


@dataclass(frozen=True)
class Example:
    task: str
    kind: str
    prompt: str
    answer: Draft
    last: Draft | None = None
    """The prompt shows this earlier candidate."""
    shell: bool = False
    """The reply is a command in a workspace."""

    @property
    def reply_pieces(self) -> list[str]:
        first, *middle, last = self.answer.pieces
        opening, closing = _SHELL_FRAME if self.shell else ("```cuda\n", "```")
        return [opening + first, *middle, last + closing]

    @property
    def reply(self) -> str:
        return "".join(self.reply_pieces)


@functools.cache
def _template() -> jinja2.Template:
    # These are the settings with which workers render the same template during a run.
    return jinja2.Environment(
        loader=jinja2.FileSystemLoader(PROMPTS),
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    ).get_template("user.jinja")


def prompt_of(task: TaskDrafts, last: Draft | None = None, outcome: Outcome | None = None) -> str:
    data = {"reference": task.task["reference"], "cases": [{"role": "train", "dims": task.sizes}]}
    for kind in ("inputs", "outputs"):
        data[kind] = [
            {"name": name, "shape": shape_of(one)} for name, one in task.task[kind].items()
        ]
    shown = last and {"candidate": last.source, "evaluation": {"outcome": outcome}}
    return _template().render(task=data, last=shown)


def first_answers(task: TaskDrafts) -> list[Example]:
    prompt = prompt_of(task)
    return [Example(task.name, "first answer", prompt, one) for one in task.by_schedule.values()]


def as_shell_commands(examples: Iterable[Example]) -> list[Example]:
    """Keeps only the first answers, because an agent builds the prompts of later turns itself."""
    return [replace(one, shell=True) for one in examples if not one.last]


def examples_of(
    task: TaskDrafts, estimates: Estimates, only_fastest: bool, rng: random.Random
) -> Iterator[Example]:
    """Yields a first answer in each correct schedule, and then repairs and improvements.

    A judged task gets all later turns that its verdicts allow, and any other task one of each kind.
    With `only_fastest`, the answer to every prompt is the fastest schedule.
    """
    speedups = estimates.speedups(task)
    if not speedups:
        return
    fastest = task.by_schedule[max(speedups, key=speedups.__getitem__)]

    def turn(kind: str, last: Draft | None, outcome: Outcome | None, answer: Draft) -> Example:
        prompt = prompt_of(task, last, outcome)
        return Example(task.name, kind, prompt, fastest if only_fastest else answer, last)

    for schedule in speedups:
        yield turn("first answer", None, None, task.by_schedule[schedule])
    if task in estimates.judged:
        failures = [one for one in estimates.judged[task].items() if "correct" not in one[1]]
        shown = list(speedups)
    else:
        damaged = task.with_bug(rng.choice(BUGS), rng)
        failure = damaged and estimates.failure(damaged, rng)
        failures = [(damaged, failure)] if damaged and failure else []
        shown = [rng.choice(list(speedups))]
    for draft, outcome in failures:
        unguarded = next(iter(task.by_schedule))
        schedule = unguarded if next(iter(outcome)) in _MEMORY_ERRORS else draft.schedule
        if schedule in speedups:
            yield turn("repair", draft, outcome, task.by_schedule[schedule])
    for schedule in shown:
        own = speedups[schedule]
        faster = [one for one, speedup in speedups.items() if speedup > _LEAST_IMPROVEMENT * own]
        answer = task.by_schedule[rng.choice(faster or [schedule])]
        yield turn("improvement", task.by_schedule[schedule], {"correct": {"speedup": own}}, answer)
