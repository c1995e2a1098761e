"""What `warpsmith kernel-store` runs. The command has parsed the flags and documents them."""

from __future__ import annotations

import argparse
import dataclasses
import json
import sys
from collections.abc import Sequence
from typing import Any

from warpsmith.backend.store import Entry, Store
from warpsmith.optimizer.workspace import BAD_INPUT

_SHOWN_DIGITS, _SHOWN_OPERATIONS = 8, 4


def _row(entry: Entry) -> dict[str, Any]:
    return {
        "name": entry.name,
        "device": entry.device,
        "operations": entry.region.operations,
        "shapes": [list(spec.shape) for spec in entry.region.inputs],
        "sizes": dict(entry.ranges),
        "policy": entry.policy,
        "faster_than": list(entry.faster_than),
        "disabled": entry.disabled,
    }


def _table(entries: Sequence[Entry]) -> str:
    cells = [("name", "device", "policy", "state", "first input", "operations")]
    for entry in entries:
        beaten = " and ".join(entry.faster_than)
        state = f"faster than {beaten}" if beaten else "not faster"
        shape = "x".join(entry.region.inputs[0].shape) or "1"
        ranges = [f"{name} from {low} to {high}" for name, (low, high) in entry.ranges.items()]
        names = list(dict.fromkeys(entry.region.operations))
        cells.append(
            (
                entry.name[:_SHOWN_DIGITS],
                entry.device,
                entry.policy,
                "disabled" if entry.disabled else state,
                ", ".join([shape, *ranges]),
                ", ".join(names[:_SHOWN_OPERATIONS] + ["..."] * (len(names) > _SHOWN_OPERATIONS)),
            )
        )
    widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
    return "\n".join("  ".join(map(str.ljust, row, widths)).rstrip() for row in cells)


def _named(store: Store, stored: Sequence[Entry], prefix: str) -> Entry:
    found = {one.name: one for one in stored if prefix and one.name.startswith(prefix)}
    if len(found) != 1:
        count = "several kernels whose names start" if found else "no kernel whose name starts"
        raise ValueError(f"{store.path} has {count} with `{prefix}`; `list` shows the names")
    return next(iter(found.values()))


def _run(store: Store, action: str, names: Sequence[str]) -> list[Entry]:
    """Returns the kernels that were listed or changed. A wrong name leaves all unchanged."""
    stored = store.entries(check_operators=False)
    entries = [_named(store, stored, name) for name in names]
    if action == "list":
        return entries or stored
    if not entries:
        raise ValueError(f"`{action}` needs the names of kernels, which `list` shows")
    if action != "remove":
        entries = [dataclasses.replace(one, disabled=action == "disable") for one in entries]
    for entry in entries:
        (store.remove if action == "remove" else store.add)(entry)
    return entries


def main(words: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="warpsmith kernel-store")
    parser.add_argument("action", choices=("list", "disable", "enable", "remove"))
    parser.add_argument("names", nargs="*")
    parser.add_argument("--store")
    parser.add_argument("--json", action="store_true")
    given = parser.parse_args(words)
    try:
        store = Store(given.store)
        entries = _run(store, given.action, given.names)
    except (ValueError, OSError) as error:
        print(f"warpsmith: {error}", file=sys.stderr)
        return BAD_INPUT
    if given.json:
        print(json.dumps({"store": str(store.path), "kernels": list(map(_row, entries))}))
    elif given.action == "remove":
        print("\n".join(f"removed {entry.name[:_SHOWN_DIGITS]}" for entry in entries))
    else:
        print(_table(entries) if entries else f"{store.path} has no kernels")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
