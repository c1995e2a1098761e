"""Checks tools/resumable_tests.py against the real ctest, on a project of shell commands."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

TOOL = Path(__file__).resolve().parents[2] / "tools/resumable_tests.py"
SCRIPTS = {
    "Suite/Case.Passes/(1, a)": "true",
    "fails": "echo '1/1 Test #1: other ....   Passed    0.00 sec'; test -e repaired",
    "skips": "exit 3",
    "crashes": "test -e repaired || kill -SEGV $$",
    "waits": "test ! -e hang || exec sleep 600",
}


@pytest.fixture
def project(tmp_path):
    (tmp_path / ".gitignore").write_text("/build/\n")
    (tmp_path / "build").mkdir()
    lines = [
        f'add_test([[{name}]] sh -c [[echo "{name}" >>ran; {script}]])'
        for name, script in SCRIPTS.items()
    ]
    lines += [
        "set_tests_properties(skips PROPERTIES SKIP_RETURN_CODE 3)",
        "set_tests_properties(waits PROPERTIES LABELS slow)",
    ]
    (tmp_path / "build/CTestTestfile.cmake").write_text("\n".join(lines) + "\n")
    return tmp_path


def call(project, *arguments):
    """Returns the exit status, the output and the names of the tests that ran."""
    ran = project / "build/ran"
    ran.write_text("")
    command = [sys.executable, TOOL, "build", *arguments]
    done = subprocess.run(command, cwd=project, capture_output=True, text=True, check=False)
    assert not done.stderr.count("Traceback"), done.stderr
    return done.returncode, done.stdout, set(ran.read_text().splitlines())


def test_repeats_and_lists_only_what_has_not_passed(project):
    assert call(project)[::2] == (1, set(SCRIPTS))
    status, output, ran = call(project, "--list")
    assert (status, ran) == (1, set())
    assert [line.split() for line in output.splitlines()] == [
        ["build:", "2", "of", "5", "tests", "have", "passed"],
        ["failed", "fails"],
        ["skipped", "skips"],
        ["exception", "crashes"],
    ]
    (project / "build/repaired").touch()
    assert call(project, "-j", "2")[::2] == (0, {"fails", "skips", "crashes"})
    assert call(project)[::2] == (0, {"skips"})


def test_results_belong_to_the_contents_of_the_sources(project):
    assert call(project, "-L", "slow")[::2] == (0, {"waits"})
    (project / "new.cc").touch()
    assert "not run   waits" in call(project, "--list")[1]
    (project / "new.cc").unlink()
    assert call(project, "-L", "slow")[::2] == (0, set())


def test_a_killed_run_keeps_its_results(project):
    for name in ("repaired", "hang"):
        (project / "build" / name).touch()
    command = [sys.executable, TOOL, "build"]
    with subprocess.Popen(
        command, cwd=project, stdout=subprocess.PIPE, text=True, start_new_session=True
    ) as process:
        next(line for line in process.stdout if "Start 5" in line)
        os.killpg(process.pid, signal.SIGKILL)
    (project / "build/hang").unlink()
    assert call(project)[::2] == (0, {"skips", "waits"})


def test_a_missing_build_or_an_empty_selection_fails(project):
    assert call(project, "-L", "absent")[::2] == (1, set())
    (project / "build/CTestTestfile.cmake").unlink()
    assert call(project, "--list")[:2] == (1, "build: not built\n")
