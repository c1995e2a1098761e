"""Parses and evaluates the expressions in launch plans and shapes, which have C's syntax."""

from __future__ import annotations

import ast
import operator
import re
from collections.abc import Callable, Mapping
from typing import Any


def _quotient(a: int, b: int) -> int:
    """As C divides: towards zero."""
    whole = abs(a) // abs(b)
    return whole if (a < 0) == (b < 0) else -whole


OPERATORS: dict[type[ast.AST], Callable[..., Any]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.Div: _quotient,
    ast.Mod: lambda a, b: a - b * _quotient(a, b),
    ast.USub: operator.neg,
    ast.LShift: operator.lshift,
    ast.RShift: operator.rshift,
    ast.Eq: operator.eq,
    ast.NotEq: operator.ne,
    ast.Lt: operator.lt,
    ast.LtE: operator.le,
    ast.Gt: operator.gt,
    ast.GtE: operator.ge,
}
FUNCTIONS: dict[str, Callable[..., int]] = {
    "ceil_div": lambda a, b: -(-a // b),
    "min": min,
    "max": max,
}


def _value(node: ast.expr, names: Mapping[str, Any]) -> Any:
    if isinstance(node, ast.Constant):
        return node.value
    if isinstance(node, ast.Name) and node.id in names:
        return names[node.id]
    if isinstance(node, ast.UnaryOp) and type(node.op) in OPERATORS:
        return OPERATORS[type(node.op)](_value(node.operand, names))
    if isinstance(node, ast.BinOp) and type(node.op) in OPERATORS:
        return OPERATORS[type(node.op)](_value(node.left, names), _value(node.right, names))
    if isinstance(node, ast.Compare) and type(node.ops[0]) in OPERATORS:
        return OPERATORS[type(node.ops[0])](
            _value(node.left, names), _value(node.comparators[0], names)
        )
    if isinstance(node, ast.IfExp):
        return _value(node.body if _value(node.test, names) else node.orelse, names)
    if isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id in FUNCTIONS:
        return FUNCTIONS[node.func.id](*(_value(argument, names) for argument in node.args))
    raise ValueError(f"`{ast.unparse(node)}` is undefined; the known names are {', '.join(names)}")


def _group_as_python(tokens: list[str]) -> str:
    """Rewrites C's conditionals, logic and comparisons as Python.

    A part in parentheses is one token.
    """
    if "," in tokens:
        at = tokens.index(",")
        return f"{_group_as_python(tokens[:at])}, {_group_as_python(tokens[at + 1 :])}"
    if "?" in tokens:
        at = tokens.index("?")
        for end in range(at, len(tokens)):
            if tokens[: end + 1].count("?") == tokens[: end + 1].count(":"):
                test, if_true, if_false = map(
                    _group_as_python, (tokens[:at], tokens[at + 1 : end], tokens[end + 1 :])
                )
                return f"({if_true} if {test} else {if_false})"
    for operators, form in (
        (("||",), "(1 if {a} else 1 if {b} else 0)"),
        (("&&",), "((1 if {b} else 0) if {a} else 0)"),
        (("==", "!="), "(1 if {a} {op} {b} else 0)"),
        (("<", "<=", ">", ">="), "(1 if {a} {op} {b} else 0)"),
    ):
        for at in reversed(range(len(tokens))):
            if tokens[at] in operators:
                return form.format(
                    a=_group_as_python(tokens[:at]),
                    op=tokens[at],
                    b=_group_as_python(tokens[at + 1 :]),
                )
    rest: list[str] = []
    for token in reversed(tokens):
        if token == "!" and rest:
            end = next((at for at, part in enumerate(rest) if part != "-"), 0) + 1
            rest[:end] = [f"(0 if {' '.join(rest[:end])} else 1)"]
        else:
            rest.insert(0, token)
    return " ".join(rest)


def _as_python(text: str) -> str:
    """Returns a plan's comma-separated expressions in Python's syntax."""
    groups: list[list[str]] = [[]]
    for token in re.findall(
        r"[\d.]+[eE][-+]\d+|\w*\s*\(|[\w.]+|\|\||&&|[<>=!]=|<<|>>|\*\*|\S", text
    ):
        if token.endswith("("):
            groups.append([token])
        elif token == ")" and len(groups) > 1:
            opening, *inside = groups.pop()
            groups[-1].append(f"{opening}{_group_as_python(inside)})")
        else:
            groups[-1].append(token)
    return _group_as_python([token for group in groups for token in group])


def expressions(field: Any) -> list[ast.expr]:
    """Parses a plan's field, which holds its expressions in one string or in a list."""
    text = ",".join(map(str, field)) if isinstance(field, list) else str(field)
    found = ast.parse(f"[{_as_python(text)}]", mode="eval").body
    assert isinstance(found, ast.List)
    return found.elts


def values(field: Any, names: Mapping[str, Any]) -> list[Any]:
    """Of a plan's field: expressions in one text or in a list."""
    return [_value(part, names) for part in expressions(field)]
