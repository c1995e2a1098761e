"""Parses the JSON of a request or of a conversation within the manual's input limits."""

import json
from typing import Any

from warpsmith_engine.errors import InputError

MAX_JSON_BYTES = 64 << 20
_MAX_DEPTH = 64


def parse_json(data: bytes, subject: str) -> Any:
    """Returns the value, or raises an InputError whose message starts with `subject`."""
    too_deep = InputError(f"{subject} is nested deeper than {_MAX_DEPTH} levels")
    try:
        value = json.loads(data)
    except RecursionError:
        raise too_deep from None
    except ValueError as error:
        raise InputError(f"{subject} is not valid JSON ({error})") from error
    level = [value] if isinstance(value, dict | list) else []
    for _ in range(_MAX_DEPTH):
        level = [
            child
            for parent in level
            for child in (parent.values() if isinstance(parent, dict) else parent)
            if isinstance(child, (dict, list))
        ]
    if level:
        raise too_deep
    return value
