"""Reads the launch plan from the comment in a candidate's source."""

from __future__ import annotations

import re
from typing import Any

# Inside an expression, private-use characters stand in for the characters that YAML would
# interpret.
_MASKS = {"?": "\ue000", ":": "\ue001", ",": "\ue002", "!": "\ue003"}
_NULLS = ("", "~", "null", "Null", "NULL")


def _masked(body: str) -> str:
    """Returns a plan as valid YAML, by the rules of common/suite/plan_comment.cc."""
    if all(line.lstrip().startswith("*") for line in body.split("\n")[1:] if line.strip()):
        body = re.sub(r"(\n\s*)\*", r"\1 ", body)
    body = body.replace("\t", " ")  # YAML allows a tab between tokens, but PyYAML does not.
    masked, conditionals, parentheses, line_start = [], 0, 0, True
    for c in body:
        parentheses = 0 if c in "\n\"'" else max(parentheses + (c == "(") - (c == ")"), 0)
        if c in "\n\"'" or (c == "," and not parentheses):
            conditionals = 0
        in_expression = {
            "?": not line_start,
            "!": True,
            ":": conditionals > 0,
            ",": parentheses > 0,
        }.get(c, False)
        conditionals += in_expression * ((c == "?") - (c == ":"))
        line_start = line_start if c == " " else c == "\n"
        masked.append(_MASKS[c] if in_expression else c)
    return "".join(masked)


def _is_null(node: Any) -> bool:
    return node.id == "scalar" and not node.style and node.value in _NULLS


def _unmasked(node: Any) -> Any:
    """Returns a YAML node's value, in which every scalar is a string. A null field is absent."""
    if node.id == "mapping":
        return {key.value: _unmasked(value) for key, value in node.value if not _is_null(value)}
    if node.id == "sequence":
        return [_unmasked(item) for item in node.value]
    return node.value.translate({ord(mask): c for c, mask in _MASKS.items()})


def plan_of(candidate: str) -> dict[str, Any]:
    """Returns the plan in the first block comment that starts with `warpsmith`."""
    import yaml

    comments_and_literals = r"""//[^\n]*|"(?:\\.|[^"\\\n])*"?|'(?:\\.|[^'\\\n])*'?|/\*(.*?)\*/"""
    for comment in re.findall(comments_and_literals, candidate, re.DOTALL):
        if found := re.match(r"[\s*]*warpsmith(.*)", comment, re.DOTALL):
            return dict(_unmasked(yaml.compose(_masked(found[1]), Loader=yaml.BaseLoader)))
    raise ValueError("the source does not begin with a launch plan: /* warpsmith ... */")
