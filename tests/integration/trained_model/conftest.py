"""A local cluster on the host device whose model list has a briefly trained tiny model."""

import contextlib
import os
import re
import subprocess
from pathlib import Path

import pytest
import torch
import yaml
from agents import AGENTS
from fake_sglang import ADMIN_KEY, KEY, FakeSglang
from peft import AutoPeftModelForCausalLM
from transformers import AutoModelForCausalLM

import warpsmith
from agent_machine import installed
from cluster_up import cluster_up
from model_list import toml_of
from processes import await_

ROOT = Path(__file__).resolve().parents[3]
PROGRAM = Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
ON_CPU = {"train_device": "cpu", "server_device": "cpu", "backoff_s": 0.1}
TINY = {"base": "./tiny", "prompts": "tiny/prompts", **ON_CPU}
# Its replies end with another token than the tokenizer's end of sequence.
OTHER_TEMPLATE = (
    "{% for message in messages %}{{ message.role }}: {{ message.content }}<|user|>{% endfor %}"
    "{% if add_generation_prompt %}assistant: {% endif %}"
)
MODELS = {
    "tiny": TINY,
    "sharded": {**TINY, "ranks": 2},
    "replicated": {**TINY, "server_device": ["cpu", "cpu"]},
    "student": {"base": "./student", "prompts": "student/prompts", **ON_CPU},
    "shell": {"base": "./shell", "prompts": "shell/prompts", **ON_CPU},
    "retemplated": {**TINY, "chat_template": "other.jinja", "stop_tokens": ["<|system|>"]},
    "continued": {**TINY, "base": "./taught", "train_threads": 2, "server_threads": 2},
    "absent": {"base": "./absent"},
    "hosted": {
        "base": "./tiny",
        "url": "http://model.invalid/v1",
    },  # It is refused before any request.
    "smol": {**TINY, "base": "HuggingFaceTB/SmolLM2-135M-Instruct"},
}


class LocalCluster:
    def __init__(self, folder, pid):
        self.folder, self.pid = folder, pid
        self.state = folder / "runs/default"
        self.client = warpsmith.Client((self.state / "gateway/address").read_text().strip())

    def call(self, *arguments, status=0):
        done = subprocess.run(
            [PROGRAM, *map(str, arguments)],
            cwd=self.folder,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout + done.stderr

    def run_file(self, evaluations, policy=(), **algorithm):
        spec = yaml.safe_load((ROOT / "suites/runs/tiny.yaml").read_text())
        spec.update(suites=["two.yaml"], budget={"evaluations": evaluations}, device="host")
        spec["policy"].update(policy)
        # Most tests count on a step for each group. A setting of None takes its default.
        settings = {"group": 4, "batch_episodes": 4, "max_replaced_groups": 0, **algorithm}
        spec["algorithm"].update({name: one for name, one in settings.items() if one is not None})
        (self.folder / "run.yaml").write_text(yaml.safe_dump(spec))
        return "run.yaml"

    def submit(self, *arguments, **algorithm):
        said = self.call("run", "--detach", self.run_file(*arguments, **algorithm))
        return int(said.partition("run ")[2].split()[0])

    def submit_recipe(self, recipe, *flags):
        (self.folder / "recipe.yaml").write_text(yaml.safe_dump(recipe))
        said = self.call("run", "--detach", "recipe.yaml", *flags)
        return [int(run) for run in re.findall(r"(?m)^run (\d+) submitted", said)]

    def finish(self, run):
        """Waits until the run is complete, and returns its history."""
        await_("the run's end", lambda: self.client.run(run)["ended_at_ms"], 1500)
        history = self.client.request("GET", f"/v1/runs/{run}/history")
        assert history["status"]["state"] == "complete", history["status"]
        return history

    def export_error(self, run, **policy):
        """Returns how far the exported model, and its base alone, are from the sampler."""
        frozen = self.submit(8, {**policy, "start_run": run}, learning_rate=0)
        self.finish(frozen)
        self.call("export", run)
        samples = [record.generation for record in warpsmith.records(self.client, frozen)]
        assert samples

        @torch.no_grad()
        def largest_error(model):
            errors = []
            for sample in samples:
                ids = torch.tensor([sample["prompt"] + sample["ids"]])
                logits = model(ids).logits[0, len(sample["prompt"]) - 1 : -1]
                ours = logits.log_softmax(-1)[range(len(logits)), sample["ids"]]
                errors.append((ours - torch.tensor(sample["log_probs"])).abs().max().item())
            return max(errors)

        exported = self.folder / f"run-{run}-model"
        if policy.get("tuning") == "full":
            folders = exported, self.folder / "tiny"
            return [largest_error(AutoModelForCausalLM.from_pretrained(one)) for one in folders]
        model = AutoPeftModelForCausalLM.from_pretrained(exported, dtype=torch.float32)
        with_adapter = largest_error(model)
        with model.disable_adapter():
            return with_adapter, largest_error(model)


@pytest.fixture(scope="session")
def sglang():
    with FakeSglang() as server:
        yield server
        server.shutdown()


@pytest.fixture
def recipe():
    """The shipped recipe on two tasks."""
    spec = yaml.safe_load((ROOT / "suites/runs/recipe.yaml").read_text())
    spec.update(suites=["two.yaml"], budget={"evaluations": 16}, device="host")
    spec["algorithm"].update(batch_episodes=4)
    for stage in spec["stages"]:
        stage["algorithm"].pop("min_reward", None)  # It depends on the machine's timings.
    return spec


@pytest.fixture(scope="session")
def cluster(tmp_path_factory, sglang):
    keys = {"key_file": "key", "admin_key_file": "admin_key"}
    models = {
        **MODELS,
        **AGENTS,
        "by_number": {"function": "by_number.py:by_number"},
        "sglang": {**TINY, "url": sglang.url, "dialect": "sglang", **keys},
    }
    models["sglang"]["stop_tokens"] = ["<|user|>"]
    with local_cluster(tmp_path_factory.mktemp("trained"), models) as running:
        running.call("tiny-model", "two.yaml", "tiny", "--steps", 300)
        yield running


@pytest.fixture(scope="session")
def mini_policy(cluster):
    """Returns the policy in which the real mini-swe-agent runs a tiny model's commands."""
    installed("mini")
    cluster.call("tiny-model", "two.yaml", "shell", "--steps", 300, "--shell")
    return {"model": "shell", "agent": "mini", "model_calls": 2}


@pytest.fixture(scope="session")
def rl_run(cluster):
    """Returns the number and the history of a complete RL run of the tiny model."""
    run = cluster.submit(48, kl=0.01, max_replaced_groups=None)
    return run, cluster.finish(run)


@contextlib.contextmanager
def local_cluster(folder, models):
    """Runs `warpsmith up` with these models."""
    torch.set_num_threads(1)
    suite = yaml.safe_load((ROOT / "suites/tiny/train.yaml").read_text())
    suite["tasks"] = [task for task in suite["tasks"] if task["id"] in ("scale", "relu")]
    (folder / "two.yaml").write_text(yaml.safe_dump(suite, sort_keys=False))
    (folder / "other.jinja").write_text(OTHER_TEMPLATE)
    (folder / "key").write_text(KEY)
    (folder / "admin_key").write_text(ADMIN_KEY)
    (folder / "models.toml").write_text(toml_of(models))
    with cluster_up(PROGRAM, folder, "--device=host", "--models=models.toml") as cluster:
        yield LocalCluster(folder, cluster.process.pid)
