"""Every top-level folder has a test in the default tier of tools/test."""

import json
import re
import subprocess
from pathlib import Path

import pytest

from evaluating import WARPSMITH

ROOT = Path(__file__).resolve().parents[2]
BUILD = WARPSMITH.parents[1]
OTHER_TIERS = "|".join(re.findall(r"(?m)^\w+_labels='?([\w|]+)", (ROOT / "tools/test").read_text()))
# These folders register no default test themselves. Each value names one that runs their files.
TESTED_ELSEWHERE = {
    "cmake": "Smoke.EveryFolderHasADefaultTest",
    "docs": "Reference.PagesAreCurrent",
    "engine": "Smoke.EveryComponentWorksOnOneCluster",
    "helm": "Chart.RendersEveryKindOfValues",
    "images": "Smoke.DeploymentFilesNameRealPrograms",
    "k8s": "Chart.PlainManifestsAreFresh",
    "python": "Smoke.EveryComponentWorksOnOneCluster",
    "schema": "Compatibility.EveryNumberIsKept",
    "slurm": "Slurm.ChecksOptionsAndPlacesRoles",
    "suites": "Smoke.EveryComponentWorksOnOneCluster",
    "systemd": "Smoke.DeploymentFilesNameRealPrograms",
}


@pytest.fixture(scope="module")
def default_tests(tmp_path_factory):
    """Returns the top-level folder that registers each test of the default tier."""
    # ctest writes logs into its folder, where another ctest is running.
    scratch = tmp_path_factory.mktemp("ctest")
    (scratch / "CTestTestfile.cmake").write_text(f'subdirs("{BUILD}")\n')
    selection = ["-LE", OTHER_TIERS, "-E", "_NOT_BUILT$"]
    listed = subprocess.check_output(["ctest", "--show-only=json-v1", *selection], cwd=scratch)
    folders = {}
    for test in json.loads(listed)["tests"]:
        properties = {one["name"]: one["value"] for one in test["properties"]}
        place = Path(properties["WORKING_DIRECTORY"])
        parts = place.relative_to(BUILD if place.is_relative_to(BUILD) else ROOT).parts
        folders[test["name"]] = parts[0] if parts else ""
    return folders


def test_every_folder_has_a_default_test(default_tests):
    if not (ROOT / ".git").exists():
        pytest.skip("only a git checkout tells the project's folders from the user's")
    files = subprocess.check_output(["git", "ls-files"], cwd=ROOT, text=True).splitlines()
    folders = {name.partition("/")[0] for name in files if "/" in name and name[0] != "."}
    assert set(TESTED_ELSEWHERE.values()) <= set(default_tests)
    assert folders == set(default_tests.values()) | set(TESTED_ELSEWHERE)
