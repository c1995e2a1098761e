"""Applies the limits of common/suite/yaml_tree.cc to a suite before PyYAML builds its tree."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

_MAX_DEPTH = 16
_MAX_ITEMS = 100_000
_ALIAS_EXPANSION = 16
_LEAST_ALIAS_BASE = 4 << 20
_NODE_BYTES = 100  # The suite reader charges slightly more, so it accepts nothing that fails here.


@dataclass
class _Value:
    anchor: str | None
    size: int  # This counts bytes, after all aliases in the value are expanded.
    room: int = 0  # This is the number of further nodes that a list or a map may hold.
    depth: int = 0


def check_suite_limits(events: Iterable[Any], text_bytes: int) -> None:
    """Raises ValueError at the first of the parser's events that exceeds a limit."""
    import yaml

    budget = _ALIAS_EXPANSION * max(text_bytes, _LEAST_ALIAS_BASE)
    expanded = 0
    anchored: dict[str | None, _Value] = {}
    parents: list[_Value] = []
    for event in events:
        place = f"line {event.start_mark.line + 1}"
        if isinstance(event, yaml.CollectionStartEvent):
            if len(parents) == _MAX_DEPTH:
                raise ValueError(f"{place}: nested more than {_MAX_DEPTH} deep")
            room = _MAX_ITEMS * (2 if isinstance(event, yaml.MappingStartEvent) else 1)
            parents.append(_Value(event.anchor, _NODE_BYTES, room, 1))
            continue
        if isinstance(event, yaml.CollectionEndEvent):
            value = parents.pop()
            anchored[value.anchor] = value
        elif isinstance(event, yaml.ScalarEvent):
            value = anchored[event.anchor] = _Value(event.anchor, _NODE_BYTES + len(event.value))
        elif isinstance(event, yaml.AliasEvent):
            if event.anchor not in anchored:
                raise ValueError(f"{place}: this alias refers to no finished value")
            value = anchored[event.anchor]
            if len(parents) + value.depth > _MAX_DEPTH:
                raise ValueError(f"{place}: nested more than {_MAX_DEPTH} deep")
            if (expanded := expanded + value.size) > budget:
                raise ValueError(f"{place}: aliases expand to more than {budget >> 20} MiB")
        else:
            continue
        if parents:
            parent = parents[-1]
            parent.size += value.size
            parent.depth = max(parent.depth, value.depth + 1)
            parent.room -= 1
            if parent.room < 0:
                raise ValueError(f"{place}: more than {_MAX_ITEMS} items in one list or map")
