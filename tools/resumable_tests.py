"""Runs a build's tests that have not passed with the current sources. `tools/test --full` calls it.

Each result is recorded as soon as ctest prints it, so an interruption loses only the running tests.
The record belongs to the contents of all files that git does not ignore, so any edit starts anew.

Exit status: 0 every selected test has passed or was skipped, 1 otherwise.
"""

import argparse
import json
import re
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

_RESULT = re.compile(r"\s*\d+/\d+ Test +#(\d+): (.*?) \.*(?:\*\*\*| +)(Not Run|[A-Z]\w+).* sec")
_PASSED, _SKIPPED, _NOT_RUN = "passed", "skipped", "not run"


def source_digest(root: Path) -> str:
    """Returns git's hash of the working tree. It also works without a repository."""
    with tempfile.TemporaryDirectory() as scratch:
        subprocess.run(["git", "init", "--quiet", "--bare", scratch], check=True)
        git = ["git", "-c", "core.compression=0", "--git-dir", scratch, "--work-tree", "."]
        subprocess.run([*git, "add", "--all"], cwd=root, check=True)
        return subprocess.check_output([*git, "write-tree"], cwd=root, text=True).strip()


class Results:
    """Holds the latest result of each test in one build, for one state of the sources."""

    def __init__(self, build: Path, sources: str) -> None:
        self._path = build / "test_results" / f"{sources}.tsv"
        text = self._path.read_text(encoding="utf-8") if self._path.exists() else ""
        rows = (line.rpartition("\t") for line in text.splitlines())
        self._by_test = {test: result for test, _, result in rows}

    def of(self, test: str) -> str:
        return self._by_test.get(test, _NOT_RUN)

    def add(self, test: str, result: str) -> None:
        self._by_test[test] = result
        self._path.parent.mkdir(exist_ok=True)
        with self._path.open("a", encoding="utf-8") as file:
            file.write(f"{test}\t{result}\n")


def list_tests(build: Path, *filters: str) -> list[str]:
    command = ["ctest", "--test-dir", str(build), "--show-only=json-v1", *filters]
    return [test["name"] for test in json.loads(subprocess.check_output(command))["tests"]]


def run(build: Path, tests: Sequence[str], results: Results, arguments: Sequence[str]) -> None:
    # ctest 3.25 can read a long selection only as numbers, which count all of the build's tests.
    names, wanted = dict(enumerate(list_tests(build), 1)), set(tests)
    numbers = [str(number) for number, name in names.items() if name in wanted]
    with tempfile.NamedTemporaryFile("w") as selection:
        print("0,0,0", *numbers, sep=",", file=selection, flush=True)
        command = ["ctest", "--test-dir", str(build), "--output-on-failure", "-I", selection.name]
        with subprocess.Popen(
            [*command, *arguments], stdout=subprocess.PIPE, text=True, errors="replace"
        ) as ctest:
            for line in ctest.stdout or []:
                # A failed test's output may quote another ctest, whose numbers have other names.
                if (found := _RESULT.match(line)) and names.get(int(found[1])) == found[2]:
                    results.add(found[2], found[3].lower())
                print(line, end="", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, epilog="Other arguments go to ctest.", allow_abbrev=False
    )
    parser.add_argument("build", type=Path, help="the build folder; the sources are in .")
    parser.add_argument("--list", action="store_true", help="only print what has not passed")
    parser.add_argument("-L", dest="label", help="select the tests with this label")
    parser.add_argument("-LE", dest="excluded", help="leave out the tests with this label")
    given, arguments = parser.parse_known_args()
    if not (given.build / "CTestTestfile.cmake").exists():
        print(f"{given.build}: not built")
        return 1
    filters = ["-L", given.label] if given.label else []
    filters += ["-LE", given.excluded] if given.excluded else []
    selected = list_tests(given.build, *filters)
    results = Results(given.build, source_digest(Path.cwd()))

    def pending() -> list[str]:
        return [test for test in selected if results.of(test) != _PASSED]

    print(f"{given.build}: {len(selected) - len(pending())} of {len(selected)} tests have passed")
    if given.list:
        for test in pending():
            print(f"  {results.of(test):<10}{test}")
    elif pending():
        run(given.build, pending(), results, arguments)
    return 0 if selected and all(results.of(test) == _SKIPPED for test in pending()) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
