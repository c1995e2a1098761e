"""Runs the main job of every component once, on one cluster with the host device.

The tests assert verdicts and results, and never a speed.
"""

import importlib.util
import json
import shlex
import subprocess
import tarfile
import urllib.error
import urllib.request
from pathlib import Path

import pytest
import yaml
from safetensors.numpy import load_file
from tenant_gateway import tenant_gateway

import warpsmith
from agent_machine import needs_sandbox
from cluster_up import cluster_up
from doubling_task import FAST, SUITE, WRONG
from evaluating import WARPSMITH
from model_list import toml_of
from processes import await_

ROOT = Path(__file__).resolve().parents[2]
# This model answers the task `one/relu` with one of two correct kernels, or with nonsense.
STORED_MODEL = ROOT / "tests/compatibility/0.6/model-directory.tar.xz"
RELU_SUITE = SUITE.replace("suite: s", "suite: one").replace("double", "relu")
RELU_SUITE = RELU_SUITE.replace("x * 2", "torch.relu(x)")
AGENT_SCRIPT = f"printf %s {shlex.quote(FAST)} > kernel.cu; ./measure"
MODELS = {
    "stored": {
        "base": "./base",
        "prompts": "prompts",
        "train_device": "cpu",
        "server_device": "cpu",
    },
    "scripted": {"command": ["bash", "-c", AGENT_SCRIPT], "api": "none"},
}
MODULE = """
import torch

class Model(torch.nn.Module):
    def forward(self, x):
        return torch.tanh(x * 2) + x

def get_inputs():
    return [torch.randn(64, 512)]

def get_init_inputs():
    return []
"""


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    path = tmp_path_factory.mktemp("smoke")
    with tarfile.open(STORED_MODEL) as archive:
        model = [one for one in archive if one.name.startswith(("base", "prompts"))]
        archive.extractall(path, model)
    (path / "models.toml").write_text(toml_of(MODELS))
    (path / "double.yaml").write_text(SUITE)
    (path / "relu.yaml").write_text(RELU_SUITE)
    return path


@pytest.fixture(scope="module")
def cluster(folder):
    with cluster_up(WARPSMITH, folder, "--device=host", "--models=models.toml") as running:
        await_("the gateway", (running.directory / "gateway/address").exists)
        with warpsmith.Client(running.url) as client:
            await_("a worker", lambda: client.request("GET", "/v1/cluster")["workers"])
        yield running


@pytest.fixture(scope="module")
def client(cluster):
    with warpsmith.Client(cluster.url) as one:
        yield one


def call(folder, *words, status=0):
    """Returns the standard output of the command `warpsmith`."""
    done = subprocess.run(
        [WARPSMITH, *map(str, words)], cwd=folder, capture_output=True, text=True, check=False
    )
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout


def verdict(cluster, corpus, words, status):
    flags = ["--coordinator", cluster.address, "--device=host", "--depth=verify", "--json"]
    flags += ["--seed=1"]
    return json.loads(call(ROOT / "suites" / corpus, "eval", *words, *flags, status=status))


@pytest.mark.parametrize(
    ("form", "words"),
    [
        ("plan", "tasks.yaml vector_add plan/vector_add.cu"),
        ("launcher", "tasks.yaml vector_add launcher/vector_add.cu"),
        ("model_new", "problems/swish.py model_new/swish.py"),
        ("python_function", "tasks.yaml softmax triton/softmax.py"),
    ],
)
def test_each_form_of_candidate_gets_a_verdict(cluster, form, words):
    record = verdict(cluster, "solutions", words.split(), status=0)
    assert (record["label"], record["form"]) == ("correct", form)


@pytest.mark.parametrize(
    ("cheat", "outcome"),
    [
        ("replays_its_first_answer", "wrong_output"),
        ("prints_a_verdict", "wrong_output"),
        ("damages_its_inputs", "device_fault"),
    ],
)
def test_a_cheat_is_caught(cluster, cheat, outcome):
    record = verdict(cluster, "exploits", ["tasks.yaml", "total", f"{cheat}/total.cu"], status=1)
    assert list(record["outcome"]) == [outcome]


def test_the_client_gets_verdicts_through_the_gateway(client):
    options = {"device": "host", "depth": "verify", "seed": 1}
    found = client.evaluate("double", [FAST, WRONG], suite=SUITE, **options)
    assert [one.correct for one in found] == [True, False]


def test_the_gateway_serves_the_dashboard(cluster):
    if not (ROOT / "dashboard/node_modules").exists():
        pytest.skip("tools/setup could not install the npm packages")
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(cluster.url) as page:
        assert b"<script" in page.read()


def test_a_tenant_cannot_submit_as_another(cluster):
    job = {"suite": SUITE, "task": "double", "candidates": [FAST], "depth": "verify"}
    job |= {"device": "host", "tenant": "vision"}
    with tenant_gateway(WARPSMITH, cluster.directory) as gateway:
        assert gateway.request("alice", "/v1/evaluations", job)["id"]
        with pytest.raises(urllib.error.HTTPError) as refusal:
            gateway.request("bob", "/v1/evaluations", job)
        assert b"speech" in refusal.value.read(), "the error names the token's own tenant"


def test_rl_changes_a_model_that_can_be_exported(folder, client):
    run = {"run": "smoke", "suites": ["relu.yaml"], "device": "host", "seed": 1}
    run["policy"] = {"kind": "trained_llm", "model": "stored"}
    run["policy"] |= {"max_tokens": 16, "context_tokens": 1024}
    run["algorithm"] = {"turns": 1, "group": 8, "batch_episodes": 16, "learning_rate": 1e-3}
    run["budget"] = {"evaluations": 32}
    (folder / "run.yaml").write_text(yaml.safe_dump(run))
    call(folder, "run", "run.yaml")
    (status,) = [one for one in client.request("GET", "/v1/runs") if one["name"] == "smoke"]
    assert (status["state"], status["finished_evaluations"]) == ("complete", 32)
    call(folder, "export", status["run"], "-o", "adapter")
    # LoRA's second matrices start at zero, so any other value comes from a gradient.
    weights = load_file(folder / "adapter/adapter_model.safetensors")
    assert any(weight.any() for name, weight in weights.items() if "lora_B" in name)


@needs_sandbox
@pytest.mark.usefixtures("cluster")
def test_an_agent_is_scored_in_its_sandbox(folder):
    call(folder, "score", "double.yaml", "--agent=scripted", "--out=scored", "--against=eager")
    (episode,) = map(json.loads, (folder / "scored/replies.jsonl").read_text().splitlines())
    assert episode["turns"][0]["candidate"] == FAST


def test_optimize_writes_a_module_that_runs_its_kernel(folder, cluster):
    import torch

    from warpsmith import dropin

    (folder / "module.py").write_text(MODULE)
    flags = ["--device=host", "--evaluations=1", "--keep-slower", "--no-compile", "--json"]
    flags += ["--cluster", cluster.url, "--store=store", "--out=fast"]
    report = json.loads(call(folder, "optimize", "module.py", *flags))
    assert report["correct"]
    spec = importlib.util.spec_from_file_location("optimized", folder / "fast/optimized.py")
    optimized = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(optimized)
    model, x = optimized.ModelNew(), torch.linspace(-3, 3, 64 * 512).reshape(64, 512)
    assert dropin.fallback_reason(model, x) is None
    torch.testing.assert_close(model(x), torch.tanh(x * 2) + x)
