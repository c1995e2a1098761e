"""Runs the four stages of cuda_agent.yaml on KernelBench problems, and deletes pods meanwhile."""

import re
from pathlib import Path

import torch
import yaml
from exactly_once import check_consumed_once
from helm_release import COORDINATOR, Release
from laptop import Laptop, report
from rendering import ROOT, Object
from taught_model import EXPRESSIONS
from transformers import AutoModelForCausalLM, AutoTokenizer

import warpsmith

SUITE = "kernelbench.yaml"
EPISODES, BATCH = 8, 4
# The tiny model makes no tool calls, so the agent reads its commands from fenced blocks.
AGENT = {
    "agent": "mini-swe-agent",
    "arguments": [
        "--model-class=litellm_textbased",
        "--config=model.action_regex=```bash\\n(.*?)\\n```",
        "--config=agent.system_template=",
        "--config=agent.instance_template={{task}}",
    ],
}


def scaled_down() -> Object:
    """Returns the shipped run file with only its model, data and sizes replaced."""
    spec: Object = yaml.safe_load((ROOT / "suites/runs/cuda_agent.yaml").read_text())
    spec.update(suites=[SUITE], device="host")
    spec["policy"] |= {"model": "tiny", "max_tokens": 16, "context_tokens": 2048}
    spec["algorithm"] |= {"group": 2, "batch_episodes": BATCH, "checkpoint_steps": 1}
    for stage in spec["stages"]:
        limits = {"model_calls": 1, "tool_calls": 1} if "agent" in stage["policy"] else {}
        stage["policy"] = stage["policy"] | limits | {"context_tokens": 2048}
        stage["budget"] = {"evaluations": EPISODES}
    return spec


def train(release: Release, laptop: Laptop) -> list[int]:
    (laptop.folder / "cuda_agent.yaml").write_text(yaml.safe_dump(scaled_down()))
    output = laptop.call("run", "--detach", "cuda_agent.yaml")
    runs = [int(run) for run in re.findall(r"(?m)^run (\d+) submitted", output)]
    assert len(runs) == 4, output
    [worker] = release.pods("worker")
    victims = {runs[1]: worker["metadata"]["name"], runs[3]: COORDINATOR}
    for run in runs:
        if run in victims:
            status = laptop.await_run(run, "first verdict", lambda one: one["finished_evaluations"])
            assert status["finished_evaluations"] < EPISODES, status
            release.kubectl("delete", "pod", victims[run])
            report(f"deleted {victims[run]} after {status['finished_evaluations']} verdicts")
        status = laptop.await_run(run, "end of the stage", lambda one: one["ended_at_ms"])
        assert status["state"] == "complete", status
        report(f"run {run} is complete")
    return runs


def check_stages(release: Release, laptop: Laptop, runs: list[int]) -> Object:
    """Returns the figures of each stage."""
    results = laptop.folder / "results"
    release.copy_results(results)
    figures = {}
    for run, stage in zip(runs, scaled_down()["stages"], strict=True):
        history = laptop.client.request("GET", f"/v1/runs/{run}/history")
        records = list(warpsmith.records(laptop.client, run))
        correct = [one for one in records if "correct" in one.evaluation["outcome"]]
        masked = sum("infrastructure" in one.evaluation["outcome"] for one in records)
        assert len(records) == history["status"]["trajectories_consumed"] == EPISODES
        assert len(check_consumed_once(results, run)) == EPISODES // BATCH
        assert len({one.task["id"] for one in records}) == len(EXPRESSIONS)
        assert masked < 0.01 * len(records)
        assert any(step["gradient_norm"] > 0 for step in history["steps"]), history["steps"]
        assert correct
        assert {one.reward for one in records} <= {-1, 1, 2, 3}
        for one in correct:
            measurements = one.evaluation["outcome"]["correct"]["measurements"]
            assert one.evaluation["form"] == "model_new"
            assert "compile" in {each["baseline"] for each in measurements}, one.evaluation
        figures[stage["stage"]] = {
            "episodes": len(records),
            "correct": len(correct),
            "masked": masked,
            "steps": len(history["steps"]),
        }
    return figures


def check_export(laptop: Laptop, run: int, base: Path) -> None:
    folder = laptop.folder / "exported"
    laptop.call("export", run, "-o", folder)
    trained, taught = (AutoModelForCausalLM.from_pretrained(one) for one in (folder, base))
    pairs = zip(trained.parameters(), taught.parameters(), strict=True)
    assert not all(torch.equal(*pair) for pair in pairs), "the export has the base's weights"
    tokenizer = AutoTokenizer.from_pretrained(folder)
    prompt = tokenizer.apply_chat_template(
        [{"role": "user", "content": "Answer 19_ReLU"}],
        add_generation_prompt=True,
        return_tensors="pt",
    )
    reply = tokenizer.decode(trained.generate(**prompt, max_new_tokens=8, do_sample=False)[0])
    assert "class ModelNew" in reply, reply
