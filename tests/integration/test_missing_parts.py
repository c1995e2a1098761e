"""Workers on machines that lack a part of the installation, or that have other compilers."""

import json
import os
import shutil
import subprocess
from pathlib import Path

import pytest

from cluster import Cluster
from doubling_task import FAST, SUITE
from processes import await_

BIN = Path(os.environ["WARPSMITH_BIN"])
SOLUTIONS = Path(__file__).resolve().parents[2] / "suites/solutions"
LAUNCHER = [SOLUTIONS / "tasks.yaml", "vector_add", SOLUTIONS / "launcher/vector_add.cu"]
VERIFY = ["--device=host", "--depth=verify", "--json"]


def share_without(folder, name):
    """Returns the variable that hides a file or folder of the installation."""
    skip = shutil.ignore_patterns(name)
    shutil.copytree(BIN.parent / "share/warpsmith", folder / "share", ignore=skip)
    return {"WARPSMITH_SHARE": str(folder / "share")}


def evaluate(*words, **variables):
    command = [BIN / "warpsmith", "eval", *words]
    return subprocess.run(
        command, env=os.environ | variables, capture_output=True, text=True, check=False
    )


@pytest.fixture
def plan(tmp_path):
    (tmp_path / "suite.yaml").write_text(SUITE)
    (tmp_path / "plan.cu").write_text(FAST)
    return [tmp_path / "suite.yaml", "double", tmp_path / "plan.cu"]


def test_a_launcher_goes_only_to_a_worker_with_the_recorder(tmp_path, plan):
    with Cluster(tmp_path, {"coordinator": "", "worker": ""}, "host") as cluster:
        cluster.start(BIN, "coordinator")
        cluster.start(BIN, "worker-1", environment=share_without(tmp_path, "recorder"))
        [worker] = await_("the worker", lambda: cluster.status(BIN)["workers"])
        assert "launchers" in [missing["part"] for missing in worker["lacks"]]
        assert "lack the part `launchers`" in cluster.command(BIN, "status").stdout

        there = [*VERIFY, f"--coordinator={cluster.address}"]
        for _ in range(6):
            record = json.loads(evaluate(*LAUNCHER, *there).stdout)
            assert "lacks the part `launchers`" in record["describe"]
        assert json.loads(evaluate(*plan, *there).stdout)["label"] == "correct"

        cluster.start(BIN, "worker-2")
        await_("the second worker", lambda: len(cluster.status(BIN)["workers"]) == 2)
        for _ in range(3):
            assert json.loads(evaluate(*LAUNCHER, *there).stdout)["label"] == "correct"
        assert not any(worker["cordons"] for worker in cluster.status(BIN)["workers"])


def test_a_verdict_names_the_checks_that_need_the_plugin(tmp_path, plan):
    complete = json.loads(evaluate(*plan, *VERIFY).stdout)
    assert not complete["device"]["skipped_checks"]
    assert "checks_note" not in complete

    variables = share_without(tmp_path, "gcc_plugin.so")
    record = json.loads(evaluate(*plan, *VERIFY, **variables).stdout)
    assert record["label"] == "correct"
    assert "races" in record["device"]["skipped_checks"]
    assert record["checks_note"] in evaluate(*plan, *VERIFY[:-1], **variables).stdout


def test_full_a_kernelbench_solution_needs_no_clang(tmp_path):
    (tmp_path / "bin").mkdir()
    for program in Path("/usr/bin").iterdir():
        if "clang" not in program.name:
            (tmp_path / "bin" / program.name).symlink_to(program)
    files = [SOLUTIONS / name for name in ("model_new/swish.py", "model_new/swish_wrong_sign.py")]
    variables = {"PATH": str(tmp_path / "bin"), "XDG_CACHE_HOME": str(tmp_path / "cache")}
    done = evaluate(SOLUTIONS / "problems/swish.py", *files, *VERIFY, **variables)
    outcomes = [list(json.loads(line)["outcome"]) for line in done.stdout.splitlines()]
    assert outcomes == [["correct"], ["wrong_output"]], done.stdout + done.stderr
