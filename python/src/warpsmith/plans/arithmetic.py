"""Parses and evaluates the expressions in launch plans and shapes.

The grammar is that of common/model/tasks/expression_parser.h, and the arithmetic is that of
common/suite/expression.h. tests/plans/agreement_test.py compares this module with them. It omits
their limits on length and nesting, and it looks up only the names whose values it needs.
"""

from __future__ import annotations

import functools
import operator
import re
from collections.abc import Callable, Mapping
from typing import Any

# An expression is a number, a name, or an operation followed by its operands. The operation "?" has
# three operands, and all others have two.
Expression = int | float | str | tuple[Any, ...]
Operations = Mapping[str, Callable[[Any, Any], Any]]

_LEVELS = ("||", "&&", "== !=", "< <= > >=", "<< >>", "+ -", "* / %")
_PRECEDENCE = {token: level for level, tokens in enumerate(_LEVELS) for token in tokens.split()}
_FUNCTIONS = ("ceil_div", "min", "max")
_REAL = r"-?(?:(?:\d+\.\d*|\.\d+)(?:[eE][-+]?\d+)?|\d+[eE][-+]?\d+)"
_TOKEN = re.compile(rf"{_REAL}|\w+|\|\||&&|[<>=!]=|<<|>>|[^ \t\r\n]", re.ASCII)


def _checked(value: Any) -> Any:
    if isinstance(value, int) and not -(2**63) <= value < 2**63:
        raise ValueError(f"{value} does not fit in 64 bits")
    return value


def _quotient(a: Any, b: Any) -> Any:
    """Rounds towards zero, as C does."""
    if b == 0:
        raise ValueError("division by zero")
    return _checked(a // b if (a < 0) == (b < 0) else -(-a // b))


def _shift_count(bits: Any) -> Any:
    if not 0 <= bits <= 62:
        raise ValueError(f"a shift by {bits} bits; write 0 to 62")
    return bits


OPERATIONS: Operations = {
    "+": operator.add,
    "-": operator.sub,
    "*": operator.mul,
    "/": _quotient,
    "%": lambda a, b: a - b * _quotient(a, b),
    "<<": lambda a, b: a << _shift_count(b),
    ">>": lambda a, b: a >> _shift_count(b),
    "==": lambda a, b: 1 if a == b else 0,
    "!=": lambda a, b: 1 if a != b else 0,
    "<": lambda a, b: 1 if a < b else 0,
    "<=": lambda a, b: 1 if a <= b else 0,
    ">": lambda a, b: 1 if a > b else 0,
    ">=": lambda a, b: 1 if a >= b else 0,
    "ceil_div": lambda a, b: -(-a // b) if b else _quotient(a, b),
    "min": min,
    "max": max,
}


class _Parser:
    def __init__(self, text: str) -> None:
        self._text = text
        # The next token is the last one, and an empty token marks the end of the text.
        self._tokens: list[str] = ["", *reversed(_TOKEN.findall(text))]

    def field(self) -> tuple[Expression, ...]:
        return () if self._take("") else tuple(self._list(self._element, ""))

    def _unexpected(self) -> ValueError:
        found = f"'{self._tokens[-1]}'" if self._tokens[-1] else "end"
        return ValueError(f"in `{self._text}`: unexpected {found}")

    def _take(self, token: str) -> bool:
        if found := self._tokens[-1] == token:
            self._tokens.pop()
        return found

    def _expect(self, token: str) -> None:
        if not self._take(token):
            raise self._unexpected()

    def _list(self, item: Callable[[], Expression], end: str) -> list[Expression]:
        items = [item()]
        while self._take(","):
            items.append(item())
        self._expect(end)
        return items

    def _element(self) -> Expression:
        """A real number must stand alone, because expressions have only integers."""
        is_real = re.fullmatch(_REAL, self._tokens[-1], re.ASCII)
        return float(self._tokens.pop()) if is_real else self._conditional()

    def _conditional(self) -> Expression:
        condition = self._binary(0)
        if not self._take("?"):
            return condition
        if_true = self._conditional()
        self._expect(":")
        return "?", condition, if_true, self._conditional()

    def _binary(self, least_precedence: int) -> Expression:
        left = self._unary()
        while _PRECEDENCE.get(self._tokens[-1], -1) >= least_precedence:
            token = self._tokens.pop()
            right = self._binary(_PRECEDENCE[token] + 1)
            if token == "&&":
                left = "?", left, ("!=", right, 0), 0
            elif token == "||":
                left = "?", left, 1, ("!=", right, 0)
            else:
                left = token, left, right
        return left

    def _unary(self) -> Expression:
        if self._take("-"):
            return self._unary() if self._take("-") else ("-", 0, self._unary())
        return ("==", self._unary(), 0) if self._take("!") else self._primary()

    def _primary(self) -> Expression:
        if self._take("("):
            inner = self._conditional()
            self._expect(")")
            return inner
        token = self._tokens[-1]
        if not token.isascii() or not (token.isdigit() or token.isidentifier()):
            raise self._unexpected()
        self._tokens.pop()
        if token.isdigit():
            return int(_checked(int(token)))
        if not self._take("("):
            return token
        first, *others = self._list(self._conditional, ")")
        if token not in _FUNCTIONS or not others or (token == "ceil_div" and len(others) > 1):
            raise ValueError(f"in `{self._text}`: no `{token}` takes {1 + len(others)} arguments")
        return functools.reduce(lambda left, right: (token, left, right), others, first)


@functools.lru_cache(maxsize=4096)
def _parsed(text: str) -> tuple[Expression, ...]:
    return _Parser(text).field()


def expressions(field: Any) -> tuple[Expression, ...]:
    """Parses a field that holds its expressions in a string or in a list, or raises ValueError."""
    parts = field if isinstance(field, (list, tuple)) else [field]
    return _parsed(",".join(filter(None, map(str, parts))))


def _value(node: Expression, names: Mapping[str, Any], operations: Operations) -> Any:
    if not isinstance(node, tuple):
        if isinstance(node, str) and node not in names:
            raise ValueError(f"`{node}` is undefined; the known names are {', '.join(names)}")
        return names[node] if isinstance(node, str) else node
    first = _value(node[1], names, operations)
    if node[0] == "?":
        return _value(node[2] if first else node[3], names, operations)
    return _checked(operations[node[0]](first, _value(node[2], names, operations)))


def values(field: Any, names: Mapping[str, Any], operations: Operations = OPERATIONS) -> list[Any]:
    """Returns the values of a field's expressions, or raises ValueError."""
    return [_value(node, names, operations) for node in expressions(field)]


def translated(node: Expression, forms: Mapping[str, str], names: Mapping[str, str]) -> str:
    """Returns an expression in another language, with the names in `names` replaced.

    `forms` has format strings for "integer" and for the operations that are not plain infix ones.
    """
    if isinstance(node, tuple):
        operands = [translated(operand, forms, names) for operand in node[1:]]
        return forms.get(node[0], f"({{}} {node[0]} {{}})").format(*operands)
    if isinstance(node, int):
        return forms["integer"].format(node)
    return names.get(node, node) if isinstance(node, str) else repr(node)
