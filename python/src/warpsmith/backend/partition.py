"""Cuts a graph into groups of nodes, each of which can become one call without a cycle.

A node's depth is the largest number of library calls and opaque operations on a path to it.
Connected fusible nodes of one depth form a group, because a path that leaves the group never
returns to that depth. A random operation is at least as deep as the one before it, so that the
groups allow them to draw in eager's order. Views and factories belong to no group.
"""

from __future__ import annotations

import operator
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

import torch

from warpsmith.backend.operations import Role, is_dense, is_random, name_of, value_of

Group = list[Any]
Roles = Mapping[Any, Role]

# A task has at most 32 tensors, and the generator's time grows with the number of operations.
MAX_TENSORS = 32
_MAX_INPUTS, _MAX_OUTPUTS, _MAX_OPERATIONS, _MAX_WHOLE_OPERATIONS = 24, 8, 96, 512


def base_of(node: Any, roles: Roles) -> Any:
    """Returns the node whose memory a chain of views shows."""
    while roles[node] is Role.VIEW:
        node = node.args[0]
    return node


def _readers(node: Any, roles: Roles) -> Iterator[Any]:
    """Yields the users of a node and of its views, other than the views themselves."""
    for user in node.users:
        if roles[user] is Role.VIEW:
            yield from _readers(user, roles)
        else:
            yield user


def outputs_of(group: Sequence[Any], roles: Roles) -> list[Any]:
    members = set(group)
    return [
        node
        for node in group
        if torch.is_tensor(value_of(node)) and not members.issuperset(_readers(node, roles))
    ]


def results_of(group: Sequence[Any], roles: Roles) -> list[Any]:
    """Returns the outputs of a whole graph in the order and the shapes in which it returns them."""
    order = {node: index for index, node in enumerate(next(reversed(list(roles))).all_input_nodes)}
    results = []
    for base in outputs_of(group, roles):
        views = [node for node in order if base_of(node, roles) is base]
        outside = [reader for reader in _readers(base, roles) if reader not in group]
        is_only_use = len(views) == len(outside) == 1 and is_dense(value_of(views[0]))
        results.append(
            (
                min(map(order.__getitem__, views), default=len(order)),
                views[0] if is_only_use else base,
            )
        )
    return [node for _, node in sorted(results, key=lambda pair: pair[0])]


def _fits(group: Sequence[Any], roles: Roles) -> bool:
    members = set(group)
    inputs = {
        operand
        for node in group
        for operand in node.all_input_nodes
        if torch.is_tensor(value_of(operand)) and base_of(operand, roles) not in members
    }
    return (
        len(group) <= _MAX_OPERATIONS
        and len(inputs) <= _MAX_INPUTS
        and len(outputs_of(group, roles)) <= _MAX_OUTPUTS
    )


def _split(group: Group, roles: Roles) -> Iterator[Group]:
    """Yields the longest consecutive parts that fit a task. A tuple stays with its elements."""
    while group:
        ends = range(min(len(group), _MAX_OPERATIONS), 0, -1)
        whole = (end for end in ends if not _separates_a_tuple(group[:end], group[end:]))
        end = next((end for end in whole if _fits(group[:end], roles)), len(group))
        yield group[:end]
        group = group[end:]


def _separates_a_tuple(before: Sequence[Any], after: Iterable[Any]) -> bool:
    return any(node.target is operator.getitem and node.args[0] in before for node in after)


def _connected(roles: Roles) -> dict[Any, Group]:
    """Returns the group of each fusible node."""
    depth: dict[Any, int] = {}
    groups: dict[Any, Group] = {}
    random_depth = 0
    for node, role in roles.items():
        depth[node] = max((depth[operand] for operand in node.all_input_nodes), default=0)
        if role in (Role.LIBRARY, Role.OPAQUE):
            depth[node] += node.target is not operator.getitem
            if is_random(node):
                depth[node] = random_depth = max(depth[node], random_depth)
        elif role is Role.FUSIBLE:
            groups[node] = [node]
            for operand in node.all_input_nodes:
                base = base_of(operand, roles)
                if base in groups and depth[base] == depth[node]:
                    _merge(groups, node, base)
    return groups


def _merge(groups: dict[Any, Group], first: Any, second: Any) -> None:
    small, large = sorted((groups[first], groups[second]), key=len)
    if small is not large:
        large += small
        groups |= dict.fromkeys(small, large)


def cut(roles: Roles) -> list[Group]:
    """Returns the groups. The nodes of each are in the order of the graph."""
    groups = _connected(roles)
    # A group with one reader joins it, as a value that the backward graph recomputes should.
    for node in reversed(list(groups)):
        if groups[node][0] is node:
            readers = {r for member in groups[node] for r in _readers(member, roles)}
            readers -= set(groups[node])
            if readers <= groups.keys() and len({id(groups[r]) for r in readers}) == 1:
                _merge(groups, node, readers.pop())
    ordered: dict[int, Group] = {}
    for node, group in groups.items():
        ordered.setdefault(id(group), []).append(node)
    return [part for group in ordered.values() for part in _split(group, roles)]


def whole_graph(roles: Roles) -> Group | None:
    """Returns all computing nodes, or None unless a task can hold them.

    The updates of the graph's inputs stay outside.
    """
    group = [node for node, role in roles.items() if role in (Role.FUSIBLE, Role.LIBRARY)]
    opaque = [node for node, role in roles.items() if role is Role.OPAQUE and node.users]
    if any(name_of(node) != "copy_" for node in opaque) or len(group) > _MAX_WHOLE_OPERATIONS:
        return None
    # An unknown view could make an output an alias of an input.
    if any(getattr(node.target, "is_view", False) for node in outputs_of(group, roles)):
        return None
    return group
