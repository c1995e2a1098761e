"""Reads, writes and compares inventories of the public interface.

An inventory maps the name of each item to its type, or to an empty string if it has none. The first
word of a name is the item's kind. In a file, each item is a line `NAME` or `NAME = TYPE`.
"""

import re
from pathlib import Path

from python_api import accepts_same_calls

Inventory = dict[str, str]


def read(path: Path) -> Inventory:
    lines = (line for line in path.read_text().splitlines() if not line.startswith("#"))
    return {name: value for name, _, value in (line.partition(" = ") for line in lines)}


def write(path: Path, inventory: Inventory, comment: str) -> None:
    lines = [f"{name} = {value}" if value else name for name, value in sorted(inventory.items())]
    path.write_text("\n".join([f"# {comment}", *lines, ""]))


def only_documented(inventory: Inventory, manual: str) -> Inventory:
    """Drops the Python names and JSON members that the manual's code spans and blocks lack."""
    code = re.findall(r"```.*?```|`[^`]+`", manual, re.DOTALL)
    words = set(re.findall(r"\w+", " ".join(code)))

    def is_documented(name: str) -> bool:
        kind, _, path = name.partition(" ")
        if kind == "json":
            path = re.sub(r"^(\(.*?\)|\w+)", "", path)  # This drops the command or the record.
        elif kind != "python" and not (kind == "required" and path.startswith("warpsmith.")):
            return True
        parts = re.findall(r"\w+", path.partition(" extends ")[0])
        return all(part in words or part.startswith("__") for part in parts)

    return {name: value for name, value in inventory.items() if is_documented(name)}


def look_up(name: str, inventory: Inventory) -> str | None:
    """Returns the item's type, or None if it is missing. A JSON path may lead through records."""
    if name in inventory:
        return inventory[name]
    if name.startswith("json "):
        for dot in re.finditer(r"\.", name):
            record = inventory.get(name[: dot.start()], "")
            if record[:1].isupper():
                return look_up(f"json {record}{name[dot.start() :]}", inventory)
    return None


def is_compatible(name: str, old: str, new: str) -> bool:
    if name.startswith("required "):
        return set(new.split()) <= set(old.split())
    if name.startswith("python ") and "def " in old and "def " in new:
        return accepts_same_calls(old, new)
    return old == new


def breaks(released: Inventory, current: Inventory) -> list[str]:
    """Returns one message for each released item that is missing or has changed incompatibly."""
    messages = []
    for name, old in released.items():
        new = look_up(name, current)
        if new is None:
            messages.append(f"{name} is missing")
        elif not is_compatible(name, old, new):
            messages.append(f"{name} was `{old}` and is now `{new}`")
    return messages
