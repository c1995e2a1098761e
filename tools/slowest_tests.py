"""Prints the 20 slowest tests of the JUnit files that ctest wrote. tools/test calls it."""

import sys
from pathlib import Path
from xml.etree import ElementTree

_SHOWN = 20


def main() -> None:
    tests = [
        (float(case.get("time", 0)), f"{case.get('name')} ({report.stem})")
        for report in map(Path, sys.argv[1:])
        if report.exists()
        for case in ElementTree.parse(report).iter("testcase")
    ]
    if tests:
        print(f"\nThe slowest of {len(tests)} tests:")
    for seconds, name in sorted(tests, reverse=True)[:_SHOWN]:
        print(f"{seconds:6.0f} s  {name}")


if __name__ == "__main__":
    main()
