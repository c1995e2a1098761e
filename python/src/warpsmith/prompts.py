"""A task as a language model is asked for it, in the words of Warpsmith's own policy: each turn is a conversation of its
own, which tells what came of the turns before."""
from __future__ import annotations

import functools
import json
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import jinja2

from warpsmith.installation import TEXTS

Message = dict[str, str]
FORMS = ("plan", "launcher", "model_new", "triton", "triton_model_new")
# A worker's prompts have the same limits.
_LOG_BYTES = 4096
_SUMMARY_BYTES = 200
_LISTED_TURNS = 20


class Limits(NamedTuple):
    """A prompt states these limits of its episode, unless they are 0."""

    tool_calls: int = 0
    turns_left: int = 0
    max_tokens: int = 0


@functools.cache
def _templates() -> jinja2.Environment:
    return jinja2.Environment(loader=jinja2.FileSystemLoader(TEXTS), undefined=jinja2.StrictUndefined,
                              trim_blocks=True, lstrip_blocks=True)


@functools.cache
def _helpers(cuda: bool) -> list[dict[str, Any]]:
    """What the prelude's page says of each function. Its last two parts are of GPUs alone."""
    sections: list[dict[str, Any]] = []
    for line in (TEXTS / "prelude.md").read_text(encoding="utf-8").splitlines():
        if line.startswith("## "):
            if line.startswith(("## Bulk copies", "## Tensor cores")) and not cuda:
                break
            sections.append({"title": line[3:], "functions": []})
        elif line.startswith("//   ") and sections and sections[-1]["functions"]:
            sections[-1]["functions"][-1] += line[4:]
        elif line.startswith("// ") and sections:
            sections[-1]["functions"].append(line[3:])
    return sections


def told(evaluation: Mapping[str, Any]) -> str:
    """An outcome in a line."""
    [(name, detail)] = evaluation["outcome"].items()
    if name == "correct":
        return f"correct: {detail['speedup']:.3f}x the baseline's speed" if detail["speedup"] else "correct"
    said = [value for value in detail.values() if value and isinstance(value, str)]
    return f"{name}: {said[0].splitlines()[0]}" if said else name


def _truncated(text: str, limit_bytes: int) -> str:
    encoded = text.encode(errors="replace")
    return text if len(encoded) <= limit_bytes else encoded[:limit_bytes].decode(errors="replace") + "\n..."


def _attempt(turn: int, candidate: str, evaluation: Mapping[str, Any], cut_off: bool = False) -> dict[str, Any]:
    """Returns a turn as the templates read it."""
    if error := evaluation["outcome"].get("compile_error"):
        shortened = {**error, "log": _truncated(error["log"], _LOG_BYTES)}
        evaluation = {**evaluation, "outcome": {"compile_error": shortened}}
    return {"turn": turn, "candidate": candidate, "lost": "", "note": "", "cut_off": cut_off, "evaluation": evaluation,
            "told": _truncated(evaluation.get("describe") or told(evaluation), _LOG_BYTES),
            "advice": evaluation.get("advice", "")}


def prompt_of(task: Mapping[str, Any], device: Mapping[str, Any],
              attempts: Sequence[tuple[str, Mapping[str, Any]]] = (), *, form: str = "plan",
              limits: Limits = Limits()) -> list[Message]:
    """A system's and a user's message. `task` and `device` as the gateway writes them; `attempts`: candidates of the turns
    before, with their evaluations. `form` is the form of candidate to ask for."""
    if form not in FORMS:
        raise ValueError(f"there is no form `{form}`; there are: {', '.join(FORMS)}")
    if form.endswith("model_new") and not task.get("problem"):
        raise ValueError(f"task {task['id']} has no KernelBench problem, so it takes no ModelNew")
    if task.get("problem"):
        binding = json.loads(task["problem"]["binding"])
        task = {**task, "module": {"training": not binding.get("eval"), "dtype": binding.get("dtype"),
                                   "times_weights": bool(binding.get("times_weights"))}}
    cuda = device["kind"] == "cuda"
    tries = [_attempt(turn, candidate, evaluation) for turn, (candidate, evaluation) in enumerate(attempts, 1)]
    lines = [{**one, "told": _truncated(one["told"], _SUMMARY_BYTES)} for one in tries[-_LISTED_TURNS:]]
    right = [one for one in tries if "correct" in one["evaluation"]["outcome"]]
    has_prelude = task.get("protocol", "warpsmith") == "warpsmith" or not form.endswith("model_new")
    data = {"task": {**task, "cases": task["cuda_cases" if cuda else "host_cases"]}, "device": device, "form": form,
            "helpers": _helpers(cuda) if has_prelude else [], "turn": len(tries) + 1, "tools": limits.tool_calls,
            "turns_left": limits.turns_left, "max_tokens": limits.max_tokens, "guide": True,
            "brief": False, "lines": lines, "last": tries[-1] if tries else None,
            "best": max(right, key=lambda one: one["evaluation"]["outcome"]["correct"]["speedup"], default=None)}
    return [{"role": role, "content": _templates().get_template(f"{role}.jinja").render(data)}
            for role in ("system", "user")]


def feedback_of(evaluation: Mapping[str, Any], *, turn: int, candidate: str, cut_off: bool, form: str,
                limits: Limits) -> Message:
    """Returns the end of the next turn's prompt, which continues a conversation. `evaluation` is a gateway's result.
    An empty `candidate` is not shown."""
    last = _attempt(turn, candidate, evaluation, cut_off)
    data = {"feedback_only": True, "form": form, "last": last, "turns_left": limits.turns_left,
            "max_tokens": limits.max_tokens}
    return {"role": "user", "content": _templates().get_template("user.jinja").render(data)}
