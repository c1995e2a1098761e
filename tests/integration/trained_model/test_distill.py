"""`warpsmith distill` with the real generator and evaluator."""

import json

import pytest
import yaml
from transformers import AutoTokenizer

import warpsmith
from warpsmith_engine.distill.examples import example_of


def task(name, family, shape, *lines):
    def buffer(*sizes):
        return {"dtype": "float32", "shape": list(sizes), "init": "normal"}

    body = "".join(f"    {line}\n" for line in lines)
    cases = {"train": [{"rows": 64, "cols": 96}], "edge": [{"rows": 3, "cols": 5}]}
    return {
        "id": name,
        "tags": ["synthetic", family],
        "inputs": {"x": buffer("rows", "cols"), "y": buffer("rows", "cols")},
        "outputs": {"out": {"dtype": "float32", "shape": shape.split(), "rtol": 1e-3}},
        "reference": f"def reference(x: Tensor, y: Tensor) -> Tensor:\n{body}",
        "cases": {"host": cases},
    }


TASKS = [
    task("skip", "elementwise", "rows cols", "t1 = x * y", "t2 = torch.gelu(t1)", "return t2 + t1"),
    task(
        "product", "matmul", "rows rows", "t1 = torch.linear(x, y, None)", "return torch.relu(t1)"
    ),
    task("largest", "reduction", "rows", "t1 = x - y", "return torch.amax(t1, [1], False)"),
    task("running", "scan", "rows cols", "t1 = x + y", "return torch.cumsum(t1, 1)"),
]


@pytest.fixture(scope="module")
def student(cluster):
    suite = yaml.safe_dump({"suite": "few", "tasks": TASKS}, sort_keys=False)
    (cluster.folder / "few.yaml").write_text(suite)
    cluster.call("distill", "few.yaml", "--out=student", "--width=32", "--layers=1", "--steps=2")
    return cluster.folder / "student"


def test_compact_kernels_are_correct_and_follow_the_reference(student):
    rows = map(json.loads, (student / "verdicts.jsonl").read_text().splitlines())
    verdicts = {row["task"]: row for row in rows}
    summary = json.loads((student / "summary.json").read_text())
    assert summary["outcomes"] == {"correct": 3, "no_compact_form": 1}
    assert verdicts["running"]["outcome"] == "no_compact_form"
    assert "const float t3 = t2 + t1;\nout[row] = t3;\n" in verdicts["skip"]["source"]
    assert "const float t1 = temp0[row];\n" in verdicts["product"]["source"]
    assert "erff(" in verdicts["skip"]["source"]


def test_bad_input_is_refused_and_a_finished_model_is_kept(cluster, student):
    assert "finished model" in cluster.call("distill", "few.yaml", "--out", student, status=2)
    assert "exists already" in cluster.call("distill", "few.yaml", "--out=tiny", status=2)
    assert "is not from" in cluster.call("distill", "two.yaml", "--out=new", status=2)
    assert "no task" in cluster.call(
        "distill", "few.yaml", "--out=new", "--families=norm", status=2
    )
    assert not (cluster.folder / "new").exists()


def test_full_workers_send_the_prompts_that_the_model_learned(cluster, student):
    spec = {
        "run": "student",
        "suites": ["few.yaml"],
        "policy": {
            "kind": "trained_llm",
            "model": "student",
            "max_tokens": 16,
            "context_tokens": 4096,
        },
        "algorithm": {"turns": 1, "group": 2, "batch_episodes": 2, "learning_rate": 0},
        "budget": {"evaluations": 8},
        "device": "host",
    }
    [run] = cluster.submit_recipe(spec)
    cluster.finish(run)
    tokenizer = AutoTokenizer.from_pretrained(student)
    records = warpsmith.records(cluster.client, run)
    prompts = {tokenizer.decode(record.generation["prompt"]) for record in records}
    assert prompts == {f"<|user|>{example_of(one, '').prompt}<|end|><|assistant|>" for one in TASKS}
