"""Prints the stages, the slowest tests and all failures of the tiers that tools/test has run.

Each argument is a tier's folder under build/reports. It holds ctest's JUnit files, which keep every
test's time, and stages.tsv with the columns title, exit status, and wall, user and system seconds.

Exit status: 0 every stage passed, 1 otherwise.
"""

import sys
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

_SLOWEST = 10


@dataclass(frozen=True)
class Test:
    name: str
    seconds: float
    failed: bool
    skipped: bool


@dataclass(frozen=True)
class Stage:
    title: str
    passed: bool
    wall_s: float
    cpu_s: float
    tests: list[Test]


def read_test(case: ElementTree.Element) -> Test:
    # ctest also reports a test as skipped if it could not start it.
    skip = case.find("skipped")
    skipped = skip is not None and skip.get("message", "").startswith("SKIP_")
    failed = case.get("status") not in ("run", "disabled") and not skipped
    return Test(case.get("name", ""), float(case.get("time", 0)), failed, skipped)


def read_stages(folder: Path) -> list[Stage]:
    table = folder / "stages.tsv"
    if not table.exists():
        return [Stage(f"the tier {folder.name}, which did not run", False, 0, 0, [])]
    stages = []
    for line in table.read_text(encoding="utf-8").splitlines():
        title, status, wall, user, system = line.split("\t")
        report = folder / f"{title.replace(' ', '_')}.xml"
        cases = ElementTree.parse(report).iter("testcase") if report.exists() else ()
        tests = [read_test(case) for case in cases]
        stages.append(Stage(title, status == "0", float(wall), float(user) + float(system), tests))
    return stages


def main() -> int:
    stages = [stage for folder in sys.argv[1:] for stage in read_stages(Path(folder))]
    tests = [(test, stage.title) for stage in stages for test in stage.tests]
    if tests:
        skipped = sum(test.skipped for test, _ in tests)
        print(f"\nThe slowest of {len(tests)} tests, of which {skipped} were skipped:")
    for test, title in sorted(tests, key=lambda pair: -pair[0].seconds)[:_SLOWEST]:
        print(f"{test.seconds:6.0f} s  {test.name} ({title})")

    print("\n    wall       CPU  stage")
    for stage in stages:
        print(f"{stage.wall_s:6.0f} s  {stage.cpu_s:6.0f} s  {stage.title}")

    failures = []
    for stage in stages:
        failures += [f"{test.name} ({stage.title})" for test in stage.tests if test.failed]
        if not stage.passed and not any(test.failed for test in stage.tests):
            failures.append(stage.title)
    if failures:
        print("\nFailures:", *failures, sep="\n  ")
    print()
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
