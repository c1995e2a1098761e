#!/usr/bin/env python3
"""Writes copies of sources with all bugs of *bugs.toml in them, each asleep until PLANTED_BUG names it.

plant.py ROOT TARGET SOURCE...    sources relative to ROOT; the copies get the same names below TARGET
"""
import collections
import pathlib
import sys
import tomllib

BUGS = pathlib.Path(__file__).with_name("*bugs.toml")


def bugs():
    """The list, each bug with its places."""
    files = sorted(BUGS.parent.glob(BUGS.name))
    found = [bug for file in files for bug in tomllib.loads(file.read_text(encoding="utf-8"))["bug"]]
    names = collections.Counter(bug["name"] for bug in found)
    assert len(names) == len(found), f"{BUGS}: a name stands twice: {names.most_common(1)}"
    for bug in found:
        bug["places"] = [bug] + bug.get("and", [])
    return found


def span(text, wanted):
    """Where `wanted` stands in the text, whatever the white space: (start, end) of every place."""
    solid = [i for i, char in enumerate(text) if not char.isspace()]
    squeezed = "".join(text[i] for i in solid)
    wanted = "".join(wanted.split())
    found, at = [], squeezed.find(wanted)
    while at >= 0:
        found.append((solid[at], solid[at + len(wanted) - 1] + 1))
        at = squeezed.find(wanted, at + 1)
    return found


def plant(name, text, places):
    """The text with every place's bug beside what stands there. `places`: of this file, (bug, place)."""
    spans = collections.defaultdict(list)
    for bug, place in places:
        found = span(text, place["find"])
        if len(found) != 1:
            sys.exit(f"{BUGS}: {bug}: this stands {len(found)} times in {name}, not once; it has moved or "
                     f"changed, so say anew how to plant the bug:\n  {place['find']}")
        spans[found[0]].append((bug, place["put"].strip()))
    ends = 0
    for start, end in sorted(spans):
        if start < ends:
            sys.exit(f"{BUGS}: {name}: two bugs overlap; let both find the same text:\n  {text[start:end]}")
        ends = end
    for (start, end), planted in sorted(spans.items(), reverse=True):
        original = text[start:end]
        if planted[0][1][-1] in ";}":
            awake = "".join(f'if (IsPlanted("{bug}")) {{\n{put}\n}} else ' for bug, put in planted)
            # What follows on the line is a comment at most, or the rest of the block.
            new = f"{awake}{{\n{original}\n}}"
        else:
            awake = "".join(f'IsPlanted("{bug}") ? ({put}) : ' for bug, put in planted)
            new = f"({awake}({original}))"
        text = text[:start] + new + text[end:]
    return f'#include "tests/simulation/mutations/planted.h"\n#line 1 "{name}"\n{text}'


def main():
    root, target, *sources = sys.argv[1:]
    places = collections.defaultdict(list)
    for bug in bugs():
        for place in bug["places"]:
            places[place["file"]].append((bug["name"], place))
    if unknown := set(places) - set(sources):
        sys.exit(f"{BUGS}: these are no sources of a core: {', '.join(sorted(unknown))}")
    for name in sources:
        text = plant(name, pathlib.Path(root, name).read_text(encoding="utf-8"), places[name])
        copy = pathlib.Path(target, name)
        copy.parent.mkdir(parents=True, exist_ok=True)
        if not copy.exists() or copy.read_text(encoding="utf-8") != text:  # else nothing compiles again
            copy.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
