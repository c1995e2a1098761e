"""Builds supervised conversations from kernels that the evaluator has judged.

There are three kinds: first answers, repairs of a kernel with its real verdict, and improvements of
a slow kernel with its real speed-up. Only kernels that were judged correct are ever an answer.
"""

import json
import random
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import jinja2

from warpsmith_engine.tiny.kernels import damage, schedules, write_kernel
from warpsmith_engine.tiny.tasks import ElementwiseTask

PROMPTS = Path(__file__).parent / "prompts"
LEAST_IMPROVEMENT = 1.3
_SCHEDULES_PER_TASK = 12
_JUDGING_ATTEMPTS = 3
_LEAST_SPEED_RANGE = 2.0  # between a task's fastest and slowest kernel


class DataError(Exception):
    """The verdicts give too little to learn from."""


@dataclass
class Draft:
    task: ElementwiseTask
    source: str
    original: "Draft | None" = None
    """The kernel that this one is a damaged copy of."""
    outcome: dict[str, Any] | None = None

    @property
    def speedup(self) -> float:
        """Returns 0 unless the kernel was judged correct."""
        return float((self.outcome or {}).get("correct", {}).get("speedup", 0))


@dataclass(frozen=True)
class Conversation:
    kind: str
    prompt: str
    reply: str


def write_drafts(tasks: Sequence[ElementwiseTask], rng: random.Random) -> list[Draft]:
    drafts = []
    for task in tasks:
        chosen = rng.sample(schedules(), _SCHEDULES_PER_TASK)
        whole = [Draft(task, write_kernel(task, schedule)) for schedule in chosen]
        others = [one.expression for one in tasks if one.inputs == task.inputs and one != task]
        wrong = rng.choice(others or ["0.0f"])
        drafts += whole
        for bug, original in enumerate(whole[:4]):
            drafts.append(Draft(task, damage(original.source, task, wrong, rng)[bug], original))
    return drafts


def judge(drafts: Sequence[Draft], batch_command: Sequence[str]) -> int:
    """Fills in the outcomes through `warpsmith batch`, and returns that command's exit status.

    A kernel whose timing a busy machine has masked is judged again.
    """
    for _ in range(_JUDGING_ATTEMPTS):
        left = [one for one in drafts if one.outcome is None]
        lines = [json.dumps({"task": one.task.name, "candidate": one.source}) for one in left]
        done = subprocess.run(
            batch_command, input="\n".join(lines), stdout=subprocess.PIPE, text=True, check=False
        )
        for record in map(json.loads, done.stdout.splitlines()):
            if "infrastructure" not in record.get("outcome", {"infrastructure": {}}):
                left[record["index"]].outcome = record["outcome"]
        if not done.stdout or all(one.outcome for one in left):
            break
    return done.returncode


def conversations(drafts: Sequence[Draft]) -> list[Conversation]:
    """Raises DataError if a task has no correct kernels that are at least twice apart in speed."""
    # These are the settings with which workers render the same template during RL.
    template = jinja2.Environment(
        loader=jinja2.FileSystemLoader(PROMPTS),
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    ).get_template("user.jinja")

    def turn(kind: str, last: Draft | None, answer: Draft) -> Conversation:
        shown = last and {"candidate": last.source, "evaluation": {"outcome": last.outcome}}
        prompt = template.render(task={"reference": answer.task.reference}, last=shown)
        return Conversation(kind, prompt, f"```cuda\n{answer.source}```")

    found = []
    for task in dict.fromkeys(one.task for one in drafts):
        own = [one for one in drafts if one.task == task and one.outcome]
        correct = [one for one in own if one.speedup > 0 and one.original is None]
        speeds = [one.speedup for one in correct]
        if not speeds or max(speeds) < _LEAST_SPEED_RANGE * min(speeds):
            raise DataError(
                f"task {task.name} has {len(speeds)} correct kernels, and none is "
                f"{_LEAST_SPEED_RANGE:g} times as fast as another, so RL would have no signal"
            )
        for draft in correct:
            found.append(turn("first answer", None, draft))
            faster = [one for one in correct if one.speedup > LEAST_IMPROVEMENT * draft.speedup]
            found += [turn("improvement", draft, one) for one in faster or [draft]]
        for draft in own:
            if draft.speedup == 0 and draft.original and draft.original.speedup > 0:
                found.append(turn("repair", draft, draft.original))
    return found
