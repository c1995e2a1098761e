"""Describes the values that Dynamo guards, to name what makes a call unlike the examples.

The descriptions only word a warning. Dynamo's guards themselves decide which code runs.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any

import torch

Facts = dict[str, str]
# This holds every value that each fact had in the examples.
Examples = Mapping[str, Sequence[str]]

_MAX_DIFFERENCES = 3
_CLASS_ATTRIBUTE = re.compile(r"dict\(type\((.+)\)(?:\.__mro__\[\d+\])?\.__dict__\)\['(\w+)'\]")
_MODULE_GLOBAL = re.compile(r"^G\['(?:__import_)?(\w+)'\]")
_CONTAINER = re.compile(r"\.(?:_modules|_parameters|_buffers|__dict__)\['(\w+)'\]")


def _user_name(source: str, parameters: Sequence[str]) -> str:
    """Returns the user's spelling of an expression over the arguments of `original_forward`."""
    source = _CONTAINER.sub(r".\1", re.sub(r"L\['(\w+)'\]", r"\1", source))
    source = _CLASS_ATTRIBUTE.sub(r"\1.\2", source)
    source = _MODULE_GLOBAL.sub(lambda found: found[1].replace("_dot_", "."), source)
    source = re.sub(r"^kwargs\['(\w+)'\]", r"\1", source)
    if (match := re.match(r"args\[(\d+)\]", source)) and int(match[1]) < len(parameters):
        return parameters[int(match[1])] + source[match.end() :]
    return source


def facts_of(guarded: Mapping[str, Any], parameters: Sequence[str]) -> Facts:
    """Describes the tensors, constants and functions among the guarded values."""
    facts = {}
    for source, value in guarded.items():
        name = _user_name(source, parameters)
        if ".__" in name or "_warpsmith" in name or name.startswith("torch."):
            continue
        if isinstance(value, torch.Tensor):
            order = sorted(range(value.dim()), key=lambda axis: -value.stride(axis))
            facts[f"the dtype of `{name}`"] = str(value.dtype)
            facts[f"the device of `{name}`"] = value.device.type
            facts[f"the shape of `{name}`"] = str(list(value.shape))
            facts[f"the axis order of `{name}`"] = (
                "contiguous" if value.is_contiguous() else str(order)
            )
            gradients = "with" if value.requires_grad else "without"
            facts[f"`{name}`"] = f"a tensor {gradients} gradients"
        elif value is None or isinstance(value, (bool, int, float, str, torch.dtype)):
            facts[f"`{name}`"] = repr(value)
        elif callable(value):
            facts[f"`{name}`"] = getattr(value, "__name__", type(value).__name__)
    autocast = any(map(torch.is_autocast_enabled, ("cpu", "cuda")))
    facts["autocast"] = "on" if autocast else "off"
    if any(torch.is_tensor(value) and value.requires_grad for value in guarded.values()):
        facts["gradient mode"] = "on" if torch.is_grad_enabled() else "off"
    return facts


def unlike(name: str, values: Sequence[str]) -> str:
    return f"{name} is not {' or '.join(values)}, as it was in the example"


def differences(facts: Mapping[str, str], examples: Examples) -> list[str]:
    """Returns a clause for each of the first facts that no example had. Shapes come last."""
    changed = [name for name in facts if facts[name] not in examples.get(name, [facts[name]])]
    changed += [name for name in facts if name not in examples and re.fullmatch(r"`\w+`", name)]
    changed.sort(key=lambda name: name.startswith("the shape"))
    return [
        unlike(name, examples[name])
        if name in examples
        else f"{name} was not passed in the example"
        for name in changed[:_MAX_DIFFERENCES]
    ]
