"""`warpsmith distill` and its kernel writer, with the real synthesizer and evaluator."""

import json
import random

import pytest
import yaml
from transformers import AutoTokenizer

import warpsmith
from warpsmith_engine.distill.drafts import TaskDrafts
from warpsmith_engine.distill.examples import prompt_of
from warpsmith_engine.distill.tasks import FAMILIES, load_tasks, write_suite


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
    task("largest", "reduction", "rows", "t1 = x - y", "return torch.amax(t1, [1], False)"),
    task("running", "scan", "rows cols", "t1 = x + y", "return torch.cumsum(t1, 1)"),
    task("sine", "layout", "rows cols", "t1 = x + y", "return torch.sin(t1)"),
]


@pytest.fixture(scope="module")
def student(cluster):
    write_suite(cluster.folder / "few.yaml", TASKS)
    size = ["--width=32", "--layers=1", "--steps=2", "--sample=2"]
    assert "skipping 1 of 4" in cluster.call("distill", "few.yaml", "--out=student", *size)
    return cluster.folder / "student"


def synthesized(cluster, seed, count):
    folder = cluster.folder / f"synthesized{seed}"
    if not folder.exists():
        flags = [f"--seed={seed}", f"--count={count}", "--device=host"]
        cluster.call("synthesize", *flags, "-o", folder)
    return sorted(folder.glob("*.yaml"))


def assert_correct(cluster, suite, candidates):
    lines = (json.dumps({"task": name, "candidate": draft.source}) for name, draft in candidates)
    (cluster.folder / "written.jsonl").write_text("\n".join(lines))
    said = cluster.call("batch", "written.jsonl", "--suite", suite, "--depth=verify")
    records = [json.loads(line) for line in said.splitlines() if line.startswith("{")]
    assert len(records) == len(candidates)
    assert [
        (one["task"], one["outcome"]) for one in records if "correct" not in one["outcome"]
    ] == []
    assert [(one["task"], one["nan_note"]) for one in records if "nan_note" in one] == []


def test_only_a_sample_is_judged_and_all_supported_tasks_are_trained(student):
    rows = [json.loads(line) for line in (student / "verdicts.jsonl").read_text().splitlines()]
    summary = json.loads((student / "summary.json").read_text())
    assert {row["task"] for row in rows} == {"skip", "largest"}
    assert summary["outcomes"] == {"correct": 8, "no_compact_form": 1}
    assert (summary["training_tasks"], summary["judged_tasks"]) == (3, 2)
    assert {kind: len(own) for kind, own in summary["schedules"].items()} == {
        "elementwise": 4,
        "reduction": 4,
    }


def test_bad_input_is_refused_and_a_finished_model_is_kept(cluster, student):
    def refusal(*arguments):
        return cluster.call("distill", *arguments, status=2)

    assert "finished model" in refusal("few.yaml", "--out", student)
    assert "exists already" in refusal("few.yaml", "--out=runs")
    assert "no task" in refusal("few.yaml", "--out=new", "--families=norm")
    assert "task sine: `torch.sin(t1)`" in refusal("few.yaml", "--out=new", "--families=layout")
    assert not (cluster.folder / "new").exists()


def test_kernels_for_random_tasks_are_correct(cluster):
    rng = random.Random(1)
    for suite in synthesized(cluster, seed=7, count=10):
        tasks = [TaskDrafts(one, "host") for one in load_tasks([suite])]
        chosen = [(one.name, rng.choice(list(one.by_schedule.values()))) for one in tasks]
        assert_correct(cluster, suite, chosen)


def test_an_offset_that_pytorch_fails_too_does_not_count(cluster):
    """With this seed, the product's rounding error makes the softmax leave the pattern's bounds."""
    [suite] = [one for one in synthesized(cluster, seed=7, count=10) if one.stem == "train-01"]
    [found] = [one for one in load_tasks([suite]) if one["id"].startswith("matmul_add_softmax")]
    draft = next(iter(TaskDrafts(found, "host").by_schedule.values()))
    (cluster.folder / "softmax.cu").write_text(draft.source)
    flags = ["--device=host", "--depth=verify", "--seed=6583265328980144513"]
    assert cluster.call("eval", suite, found["id"], "softmax.cu", *flags).startswith("correct")


@pytest.mark.parametrize("device", ["host", "cuda"])
def test_every_schedule_is_correct_along_rows_and_columns(cluster, device):
    # The schedules for a GPU run on the host device here, so both devices' cases are the same.
    lines = "t1 = x * y", "return torch.{}(t1, [{}], {}False)"
    tasks = [TASKS[0]]
    for name, axis, shape, unbiased in (("std", 0, "cols", "True, "), ("logsumexp", 1, "rows", "")):
        result = lines[1].format(name, axis, unbiased)
        tasks.append(task(name, "reduction", shape, lines[0], result))
    tasks = [{**one, "cases": one["cases"]["host"]} for one in tasks]
    suite = cluster.folder / f"schedules_{device}.yaml"
    write_suite(suite, tasks)
    candidates = [
        (one["id"], draft)
        for one in tasks
        for schedule, draft in TaskDrafts(one, device).by_schedule.items()
        if schedule.count > 1 and (schedule.one_pass or schedule.method == "run")
    ]
    assert_correct(cluster, suite, candidates)


def test_operators_that_compare_propagate_nan(cluster):
    chain = ["t1 = torch.relu(x)", "t2 = torch.tanh(t1)", "t3 = torch.hardsigmoid(t2)"]
    chain += ["t4 = torch.maximum(t3, y)", "t5 = torch.clamp(t4, 0.55, 1.5)"]
    chain += ["t6 = torch.minimum(t2, t5)", "return t6 + t5"]
    tasks = [
        task("chain", "elementwise", "rows cols", *chain),
        task("least", "reduction", "cols", "t1 = x - y", "return torch.amin(t1, [0], False)"),
        TASKS[1],
    ]
    write_suite(cluster.folder / "comparing.yaml", tasks)
    last = [(one["id"], [*TaskDrafts(one, "host").by_schedule.values()][-1]) for one in tasks]
    assert_correct(cluster, cluster.folder / "comparing.yaml", last)


def test_full_kernels_of_all_families_are_correct_and_compile_for_a_gpu(cluster):
    rng, families = random.Random(2), set()
    for suite in synthesized(cluster, seed=8, count=150):
        candidates = []
        for one in load_tasks([suite]):
            drafts = TaskDrafts(one, rng.choice(["host", "cuda"]))
            candidates.append((drafts.name, rng.choice(list(drafts.by_schedule.values()))))
            if not families.issuperset(one["tags"]):
                families.update(one["tags"])
                last = list(TaskDrafts(one, "cuda").by_schedule.values())[-1]
                (cluster.folder / "gpu.cu").write_text(last.source)
                cluster.call("eval", suite, drafts.name, "gpu.cu", "--compile-for=sm_90a")
        assert_correct(cluster, suite, candidates)
    assert families >= set(FAMILIES)


def test_workers_send_the_prompts_that_the_model_learned(cluster, rl_run):
    run, _ = rl_run
    tokenizer = AutoTokenizer.from_pretrained(cluster.folder / "tiny")
    records = warpsmith.records(cluster.client, run)
    sent = {tokenizer.decode(record.generation["prompt"]) for record in records}
    lines = (cluster.folder / "tiny/supervised.jsonl").read_text().splitlines()

    def without_figure(prompt):
        return prompt.removeprefix("<|user|>").partition("<|end|>")[0].partition("speed-up")[0]

    learned = {without_figure(json.loads(line)["prompt"]) for line in lines}
    tasks = yaml.safe_load((cluster.folder / "two.yaml").read_text())["tasks"]
    first = {prompt_of(TaskDrafts(one, "host")) for one in tasks}
    assert first < set(map(without_figure, sent)) & learned
