"""Checks what tools/release refuses and where it publishes, and lints the GitHub workflows."""

import argparse
import json
import os
import runpy
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
SCRIPT = runpy.run_path(str(ROOT / "tools/release"))
VERSION = SCRIPT["read_version"]()
TAG = f"v{VERSION}"
DATED = f"## {VERSION} (2027-01-01)\n\n- A change.\n"


def git(tree, *words):
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"]
    subprocess.run(["git", *identity, *words], cwd=tree, check=True, capture_output=True)


@pytest.fixture
def tree(tmp_path):
    """A tagged repository with the script and the files that it reads."""
    for name in {"tools/release", *(name for name, _ in SCRIPT["_VERSION_PATTERNS"])}:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / "CHANGELOG.md").write_text(DATED)
    for words in (["init"], ["add", "."], ["commit", "-m", "release"], ["tag", TAG]):
        git(tmp_path, *words)
    return tmp_path


def release(tree, *flags, status):
    command = [sys.executable, tree / "tools/release", *flags]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


def test_this_checkouts_versions_and_changelog_agree():
    assert VERSION in release(ROOT, "--until=version", status=0)


def test_a_tag_must_name_the_version_and_a_clean_commit(tree):
    release(tree, f"--tag={TAG}", "--until=version", status=0)
    assert f"is {TAG}, not v9" in release(tree, "--tag=v9", status=2)
    (tree / "stray").touch()
    assert "?? stray" in release(tree, f"--tag={TAG}", status=2)
    git(tree, "commit", "--allow-empty", "-m", "later")
    assert "not on this commit" in release(tree, f"--tag={TAG}", status=2)


@pytest.mark.parametrize("name", sorted({name for name, _ in SCRIPT["_VERSION_PATTERNS"]}))
def test_each_package_must_have_the_version(tree, name):
    (tree / name).write_text((tree / name).read_text().replace(VERSION, "9.9.9", 1))
    assert f"{name} has 9.9.9" in release(tree, status=2)


@pytest.mark.parametrize(
    ("changelog", "flags", "message"),
    [
        ("# Changelog\n", [], "lists no change"),
        ("## Unreleased\n\n## 0.0.1\n- A change.\n", [], "lists no change"),
        ("## Unreleased\n- A change.\n" + DATED, [], "raise the version"),
        ("## Unreleased\n- A change.\n", [f"--tag={TAG}"], f"write `## {VERSION} ("),
        ("## 0.0.1 (2026-01-01)\n- A change.\n", [], "starts with `## 0.0.1"),
    ],
)
def test_the_changelog_must_describe_the_version(tree, changelog, flags, message):
    (tree / "CHANGELOG.md").write_text(changelog)
    assert message in release(tree, *flags, status=2)


def test_other_files_in_the_output_folder_are_kept(tree):
    assert "holds release" in release(tree, f"--out={tree / 'tools'}", status=2)
    assert (tree / "tools/release").exists()


@pytest.mark.parametrize("flag", ["--registry=a", "--chart-registry=oci://a", "--github=a/b"])
def test_publishing_needs_a_tag_and_all_checks(tree, flag):
    assert "needs --tag" in release(tree, flag, status=2)
    assert "excludes --until" in release(tree, flag, f"--tag={TAG}", "--until=build", status=2)


@pytest.mark.parametrize(
    ("destination", "call"),
    [
        ({}, ""),
        ({"registry": "a/b"}, "buildah push --quiet 12ab docker://a/b/warpsmith-tools:1"),
        ({"chart_registry": "oci://a"}, "helm push {out}/warpsmith-1.tgz oci://a"),
        (
            {"github": "a/b"},
            "gh release create v1 --repo a/b --verify-tag --title 1 --notes N {out}/images.json",
        ),
    ],
)
def test_only_a_named_destination_receives_anything(tmp_path, monkeypatch, destination, call):
    out, calls = tmp_path / "out", tmp_path / "calls"
    out.mkdir()
    calls.touch()
    (out / "images.json").write_text(json.dumps({"warpsmith-tools:1": "sha256:12ab"}))
    for name in ("buildah", "helm", "gh"):
        (tmp_path / name).write_text(f'#!/bin/sh\necho {name} "$@" >>{calls}\n')
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    named = dict.fromkeys(["registry", "chart_registry", "github"]) | destination
    SCRIPT["publish"](argparse.Namespace(out=out, tag="v1", **named), "1", "N")
    assert calls.read_text().strip() == call.format(out=out)


def test_actionlint_accepts_the_workflows():
    path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
    if not (program := shutil.which("actionlint", path=path)):
        # tools/setup installs actionlint wherever it finds micromamba.
        required = os.environ.get("CI") or shutil.which("micromamba")
        (pytest.fail if required else pytest.skip)("actionlint is not installed; run tools/setup")
    workflows = sorted(ROOT.glob(".github/workflows/*.yml"))
    assert len(workflows) == 3
    command = [program, "-config-file", ROOT / ".github/actionlint.yaml", *workflows]
    subprocess.run(command, env=os.environ | {"PATH": path}, check=True)
