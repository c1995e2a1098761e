"""Packs the bundle for a GPU machine, and runs parts of its report from the unpacked archive.

The host device stands in for the GPU, so the test checks that figures exist and not their values.
The KernelBench answers need a clone of that repository in WARPSMITH_TEST_KERNELBENCH.
"""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
KERNELBENCH = os.environ.get("WARPSMITH_TEST_KERNELBENCH")
# This stand-in runs its program, and reports no race.
SANITIZER = """#!/bin/sh
shift 2
"$@" || exit
echo "========= RACECHECK SUMMARY: 0 hazards displayed (0 errors, 0 warnings)"
"""


@pytest.fixture(scope="module")
def bundle(tmp_path_factory):
    packed, unpacked = tmp_path_factory.mktemp("packed"), tmp_path_factory.mktemp("unpacked")
    archive, preset = packed / "bundle.tar.xz", Path(os.environ["WARPSMITH_BIN"]).parent.name
    flags = ["--preset", preset, "--tests", "--pack", archive, "--split", "24"]
    if KERNELBENCH:
        (packed / "answers").mkdir()
        answer = packed / "answers/level_2_problem_12_sample_0_kernel.py"
        shutil.copy(ROOT / "tests/gpu/answers/2_12.py", answer)
        flags += ["--kernelbench", KERNELBENCH, "--answers", answer.parent]
        flags += ["--python", f"{sys.version_info.major}.{sys.version_info.minor}"]
    subprocess.run([ROOT / "tools/bundle", *flags, packed / "bundle"], check=True)
    parts = [part.read_bytes() for part in sorted(packed.glob("bundle.tar.xz*"))]
    assert len(parts) == 2 and max(map(len, parts)) <= 24 << 20
    subprocess.run(["tar", "-xJ"], input=b"".join(parts), cwd=unpacked, check=True)
    return unpacked / "bundle"


def run(bundle, *command, first_on_path=None):
    folders = [first_on_path, Path(sys.executable).parent, os.environ["PATH"]]
    path = os.pathsep.join(str(folder) for folder in folders if folder)
    env = {"PATH": path, "HOME": str(bundle.parent)}
    return subprocess.run(command, cwd=bundle.parent, env=env, check=False).returncode


def results_of(bundle, out, *flags):
    command = (sys.executable, bundle / "tests/gpu/run", f"--out={out}", "--device=host")
    status = run(bundle, *command, *flags)
    return status, json.loads((out / "summary.json").read_text())


def headline_records(bundle, out, *flags):
    command = (sys.executable, bundle / "tests/gpu/run", f"--out={out}", "--device=host")
    run(bundle, *command, "--headline", "--minutes=30", *flags)
    # Only a phase that starts `judge_lines` writes evaluator.log.
    others = {path.name for path in out.iterdir()} - {"evaluator.log"}
    assert others == {"headline.jsonl", "headline.log"}
    return [json.loads(line) for line in (out / "headline.jsonl").read_text().splitlines()]


def test_every_headline_phase_has_its_figures(bundle, tmp_path):
    timed, untimed = ["generated", "stream", "planted", "plain_python"], ["tma", "direct"]
    records = headline_records(bundle, tmp_path, "--only", *timed, *untimed)
    summaries = {one["phase"]: one for one in records if one["record"] == "summary"}
    assert all(summaries[name].get("complete") for name in timed), summaries
    assert all(summaries[name]["good"] for name in untimed), summaries
    assert all(one["is"] > 0 for one in summaries["generated"]["figures"]), summaries


@pytest.mark.skipif(not KERNELBENCH, reason="WARPSMITH_TEST_KERNELBENCH names no clone")
def test_each_kind_of_kernelbench_answer_gets_its_verdict_and_its_timing(bundle, tmp_path):
    *records, summary = headline_records(bundle, tmp_path, "--only", "kernelbench")
    rate, unexpected, *times = (one["is"] for one in summary["figures"])
    assert summary["complete"] and unexpected == 0 and rate > 0 and None not in times, summary
    late = [one for one in records if one.get("mark") == "wrong at full size" and "why" in one]
    assert len(late) == 3 and all("everything from flat index" in one["why"] for one in late), late


@pytest.mark.skipif(not KERNELBENCH, reason="WARPSMITH_TEST_KERNELBENCH names no clone")
def test_the_answer_of_each_technique_is_correct(bundle, tmp_path):
    *_, summary = headline_records(bundle, tmp_path, "--only", "speedups")
    assert summary["good"], summary


@pytest.mark.skipif(not KERNELBENCH, reason="WARPSMITH_TEST_KERNELBENCH names no clone")
def test_a_public_answer_is_scored(bundle, tmp_path):
    status, results = results_of(bundle, tmp_path, "--rows", "3")
    assert status == 0, results
    assert [one["is"] for one in results["public_answers"]["figures"]] == [1, 1, 0]
    assert results["public_answers"]["figures"][1]["what"] == "correct"


def test_generated_kernels_have_a_measured_and_a_modelled_speedup(bundle, tmp_path):
    _, results = results_of(bundle, tmp_path, "--only", "generator")
    assert results["generator"].get("complete"), results
    assert all(one["is"] > 0 for one in results["generator"]["figures"])
    assert "operators: modelled" in results["generator"]["said"]


def test_the_quickstart_continues_after_each_time_limit(bundle, tmp_path):
    for _ in range(20):
        _, results = results_of(bundle, tmp_path, "--only", "quickstart", "--minutes=2.5")
        if "timed out" not in results["quickstart"]["said"]:
            break
    assert results["quickstart"].get("complete"), results
    assert "killed at its time limit" in (tmp_path / "quickstart.log").read_text()
    assert all(one["is"] > 0 for one in results["quickstart"]["figures"])


def test_a_solution_is_correct_and_timed_in_both_modes(bundle, tmp_path):
    status, results = results_of(bundle, tmp_path, "--rows", "12")
    assert status == 0, results
    differing, _, *times = (one["is"] for one in results["modes"]["figures"])
    assert differing == 0 and None not in times


def test_a_device_without_an_energy_counter_leaves_its_row_undone(bundle, tmp_path):
    status, results = results_of(bundle, tmp_path, "--rows", "11")
    assert status == 1
    assert "not measured" in results["energy"]["said"]


@pytest.mark.parametrize("kernel", ["launcher/transpose_dynamic", "races/honest_total"])
def test_mutants_are_launched_for_the_sanitizer(bundle, tmp_path, kernel):
    (tmp_path / "compute-sanitizer").write_text(SANITIZER)
    (tmp_path / "compute-sanitizer").chmod(0o755)
    command = (bundle / "exec", sys.executable, bundle / "benchmarks/solutions/run", "barriers")
    flags = [f"--warpsmith={bundle}/warpsmith", "--device=host", f"--only={kernel}"]
    report = tmp_path / "races.json"
    assert run(bundle, *command, *flags, f"--racecheck={report}", first_on_path=tmp_path) == 1
    findings = [(one["detector"], one["racecheck"]) for one in json.loads(report.read_text())]
    assert findings == [(False, False), (True, False)]
