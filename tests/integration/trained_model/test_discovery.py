"""From fine-tuning with a held-out loss, through its adapter, to the shipped discovery run."""

import json

import pytest
import yaml
from conftest import ROOT

import warpsmith

MODULE = """import torch
def triple(x):
    return torch.relu(x * 3)
"""


def test_full_discovery_continues_a_fine_tuned_adapter(cluster):
    messages = [
        [{"role": "user", "content": f"x{number}"}, {"role": "assistant", "content": "y"}]
        for number in range(16)
    ]
    (cluster.folder / "many.jsonl").write_text(
        "\n".join(json.dumps({"messages": one}) for one in messages)
    )
    algorithm = {"objective": "supervised", "batch_episodes": 16, "holdout_fraction": 0.4}
    supervised = {
        "run": "taught",
        "demonstrations": "many.jsonl",
        "policy": {"kind": "trained_llm", "model": "tiny", "lora_rank": 2},
        "algorithm": algorithm | {"learning_rate": 1e-4},
        "budget": {"evaluations": 48},
    }
    [run] = cluster.submit_recipe(supervised)
    first, second, last = (step for step in cluster.finish(run)["steps"] if step["step"])
    assert 0 < first["turns"] == last["turns"] < 16
    assert first["held_out_loss"] > last["held_out_loss"] > second["held_out_loss"] == 0
    assert f"held out {last['held_out_loss']:.3f}" in cluster.call("status", run)
    cluster.call("export", run, "-o", "taught")

    spec = yaml.safe_load((ROOT / "suites/runs/discover.yaml").read_text())
    spec.update(suites=["two.yaml"], budget={"evaluations": 16}, device="host")
    spec["policy"].update(model="continued", starter="hidden", max_tokens=128)
    spec["algorithm"].update(group=4, batch_episodes=8)
    [run] = cluster.submit_recipe(spec)
    history = cluster.finish(run)
    assert "continues an adapter with lora_rank 2" in history["status"]["problem"]
    trained = [step for step in history["steps"] if step["turns"]]
    assert trained[0]["gradient_norm"] > 0
    assert trained[0]["reference_kl"] == pytest.approx(0, abs=1e-9)
    assert max(step["sampler_gap"] for step in trained) < 1e-4
    rows = json.loads(cluster.call("best", run, "--json"))["rows"]
    assert any(step["confirmed_us"] > 0 for row in rows for step in row["improvements"])
    records = list(warpsmith.records(cluster.client, run))
    parents = [one.generation["parent"] for one in records if one.generation["parent"]]
    assert parents
    assert {parent["candidate"] for parent in parents} <= {one.candidate for one in records}


def test_full_optimize_trains_the_model_on_its_region(cluster):
    (cluster.folder / "mine.py").write_text(MODULE)
    url = (cluster.state / "gateway/address").read_text().strip()
    flags = ("--model=tiny", "--discover", f"--cluster={url}", "--evaluations=32", "--no-compile")
    cluster.call(
        "optimize", "mine.py:triple", "--input=torch.randn(65536)", "--device=host", *flags
    )
    run = max(one["run"] for one in json.loads(cluster.call("status", "--json"))["runs"])
    history = cluster.client.request("GET", f"/v1/runs/{run}/history")
    assert history["spec"]["algorithm"]["advantage"] == "entropic"
    assert history["status"]["version"]["step"] >= 2
