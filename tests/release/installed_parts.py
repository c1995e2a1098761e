"""Installs each part of a built release outside the checkout, and runs its main job.

tools/release runs this file, and names the release's folder in WARPSMITH_RELEASE.
"""

import contextlib
import json
import os
import subprocess
import sys
import time
from pathlib import Path

import pytest
from containers import ContainerPods, podman, remove
from rendering import ROOT, example, images, render
from tiny_training import RUN, SUITE, TIMEOUT_S, write_run

import manual
from processes import await_

RELEASE = Path(os.environ["WARPSMITH_RELEASE"])
IMAGES = json.loads((RELEASE / "images.json").read_text())
CLIENT_JOB = """
import importlib.util, sys, warpsmith
assert warpsmith.__file__.startswith(sys.prefix) and not importlib.util.find_spec("torch")
kernel = open("mine.cu").read()
results = warpsmith.Client(sys.argv[1]).evaluate(
    "scaled_tanh", [kernel, kernel.replace("2 *", "3 *")], suite="mine.yaml", depth="verify"
)
assert [result.label for result in results] == ["correct", "wrong_output"], results
"""


def artifact(pattern):
    [file] = RELEASE.glob(pattern)
    return file


def image(role):
    return next(f"localhost/{name}" for name in IMAGES if name.startswith(f"warpsmith-{role}:"))


def test_the_checksums_match():
    subprocess.run(["sha256sum", "--check", "--quiet", "SHA256SUMS"], cwd=RELEASE, check=True)
    for name, identifier in IMAGES.items():
        found = podman("image", "inspect", "--format={{.Id}}", f"localhost/{name}")
        assert identifier == f"sha256:{found.strip()}"


def test_the_release_has_every_image_that_the_chart_names():
    chart, named = artifact("*.tgz"), set()
    for values in ({}, example("gpu-pools"), example("local-models")):
        named |= images(render(values, {"image": {"registry": "localhost"}}, chart=chart))
    assert named == {f"localhost/{name}" for name in IMAGES} - {image("all-in-one")}


@pytest.mark.parametrize("role", ["clockd", "learner"])
def test_an_image_that_no_other_test_starts_has_its_program(role):
    program = f"warpsmith-{role}"
    assert program in podman("run", "--rm", image(role), program, "--help")


@pytest.fixture(scope="module")
def all_in_one():
    """Runs the image's default command, and yields the container."""
    container = podman("run", "--detach", image("all-in-one")).strip()
    try:
        await_("the cluster", lambda: "warpsmith is up" in podman("logs", container))
        yield container
        podman("stop", "--time=60", container)
        assert podman("wait", container).strip() == "0", podman("logs", container)
    finally:
        remove(container)


def test_the_all_in_one_image_judges_a_solution_and_runs_a_search(all_in_one):
    def inside(*words, stdin=""):
        return podman("exec", "--interactive", all_in_one, *words, stdin=stdin)

    blocks = manual.blocks(manual.read("docs/kernels.md"))
    inside("tee", "solution.py", stdin=next(b.text for b in blocks if b.language == "python"))
    problem = ROOT / "tools/kernelbench/problems/bias_gelu.py"
    inside("tee", "problem.py", stdin=problem.read_text())
    address = inside("cat", "runs/current/address").strip()
    flags = ["--depth=verify", f"--coordinator={address}"]
    assert inside("warpsmith", "eval", "problem.py", "solution.py", *flags).startswith("correct")

    for page in ("README.md", "docs/api.md"):
        for block in manual.blocks(manual.read(page)):
            if block.file in ("mine.yaml", "search.yaml"):
                inside("tee", block.file, stdin=block.text)
    inside("warpsmith", "run", "search.yaml")
    assert json.loads(inside("warpsmith", "status", "1", "--json"))["state"] == "complete"
    podman("healthcheck", "run", all_in_one)


@pytest.mark.parametrize("pattern", ["*-any.whl", "*.tar.gz"])
def test_the_client_gets_verdicts_from_the_image(pattern, all_in_one, tmp_path):
    for block in manual.blocks(manual.read("README.md")):
        if block.file:
            (tmp_path / block.file).write_text(block.text)
    variables = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    url = podman("exec", all_in_one, "cat", "runs/current/gateway/address").strip()
    for command in (
        [sys.executable, "-m", "venv", "env"],
        ["env/bin/pip", "install", "--quiet", artifact(pattern)],
        ["env/bin/python3", "-c", CLIENT_JOB, url],
    ):
        subprocess.run(command, cwd=tmp_path, env=variables, check=True)


def test_the_charts_pods_train_a_model_in_their_images(tmp_path):
    values = {"image": {"registry": "localhost"}, "training": {"nodes": 1}}
    objects = render(example("local-models"), values, chart=artifact("*.tgz"))
    pods = ContainerPods(objects, tmp_path)
    keys = pods.create_keys()
    variables = {
        "WARPSMITH_COORDINATOR": f"tcp://{pods.address['coordinator-0']}:7411",
        "WARPSMITH_KEYS": str(keys / "client.key"),
    }

    def call(role, *words):
        return pods.run(image(role), ["warpsmith", *words], variables)

    def finished():
        time.sleep(5)
        pods.check_running()
        status = json.loads(call("tools", "status", "1", "--json"))
        return status if status["ended_at_ms"] else None

    write_run(tmp_path, evaluations=16)
    with contextlib.ExitStack() as stack:
        for pod in pods.address:
            stack.callback(pods.delete, pod)
            pods.start(pod)
        await_("the coordinator", (pods.claims / "data-coordinator-0/address").exists)
        call("engine", "tiny-model", SUITE, "claims/models/tiny", "--steps=200")
        call("tools", "run", "--detach", RUN)
        status = await_("the run's end", finished, TIMEOUT_S)
        assert status["state"] == "complete" and status["version"]["step"] > 0, status
        ready = f"https://{pods.address['gateway-0']}:7480/readyz"
        curl = ["curl", "-fsS", "--cacert", str(keys / "tls.crt"), ready]
        assert '"workers":1' in pods.run(image("tools"), curl, {})


def test_the_wheel_judges_trains_and_optimizes_on_a_bare_system():
    command = [ROOT / "tests/install/bare_root", "wheel", artifact("*-linux_x86_64.whl")]
    subprocess.run(command, check=True)
