"""Renders the Helm chart and reads the examples of its manual."""

import functools
import json
import os
import subprocess
from pathlib import Path
from typing import Any

import yaml

import manual
from services import installed

ROOT = Path(__file__).resolve().parents[2]
CHART = ROOT / "helm/warpsmith"
PAGE = "docs/deploy.md"
RUNBOOKS = "helm/warpsmith/README.md"
Object = dict[str, Any]


def helm_path() -> str:
    """Returns WARPSMITH_HELM, the helm of tools/setup, or one on PATH."""
    return os.environ.get("WARPSMITH_HELM") or installed("helm")


def merged(*values: Object) -> Object:
    """Merges values as several `--values` flags do."""
    result: Object = {}
    for each in values:
        for key, value in each.items():
            nested = isinstance(value, dict) and isinstance(result.get(key), dict)
            result[key] = merged(result[key], value) if nested else value
    return result


def example(section: str) -> Object:
    """Returns the first YAML block of a section of the manual."""
    blocks = manual.blocks(manual.sections(PAGE)[section])
    values: Object = yaml.safe_load(next(each.text for each in blocks if each.language == "yaml"))
    return values


@functools.cache
def _template(chart: Path, values: str) -> subprocess.CompletedProcess[str]:
    command = [helm_path(), "template", "warpsmith", str(chart), "--values", "-"]
    command += ["--namespace", "kernels", "--api-versions", "monitoring.coreos.com/v1"]
    return subprocess.run(command, input=values, capture_output=True, text=True, check=False)


def render(*values: Object, chart: Path = CHART) -> dict[tuple[str, str], Object]:
    """Returns the objects by kind and name, without the release's prefix.

    Raises ValueError with helm's message if the chart rejects the values.
    """
    done = _template(chart, json.dumps(merged(*values)))
    if done.returncode != 0:
        raise ValueError(done.stderr)
    return {
        (each["kind"], each["metadata"]["name"].removeprefix("warpsmith-")): each
        for each in yaml.load_all(done.stdout, yaml.CSafeLoader)
        if each
    }


def pods(objects: dict[tuple[str, str], Object]) -> dict[str, Object]:
    """Returns each pod or pod template by its component, or by `worker-POOL`."""
    found = {}
    for (kind, name), each in objects.items():
        if pod := each if kind == "Pod" else each.get("spec", {}).get("template"):
            job = "keys-save" if name.startswith("keys-save") else "keys"
            found[job if kind == "Job" else name] = pod
    return found


def built_images() -> set[str]:
    """Returns the images that the manual's `images/build` commands make."""
    lines = manual.read(PAGE).splitlines()
    builds = [line.split() for line in lines if line.startswith("images/build ")]
    commands = [[program, "--list", *arguments] for program, *arguments in builds]
    return {
        image
        for command in commands
        for image in subprocess.check_output(command, cwd=ROOT, text=True).split()
    }


def images(objects: dict[tuple[str, str], Object]) -> set[str]:
    """Returns the images of all containers."""
    specs = [pod["spec"] for pod in pods(objects).values()]
    return {
        each["image"]
        for spec in specs
        for each in spec["containers"] + spec.get("initContainers", [])
    }
