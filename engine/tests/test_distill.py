"""The data, tokenizer and training of `warpsmith distill`, with verdicts from a fake judge."""

import dataclasses
import itertools
import math
import os
import random
from pathlib import Path

import pytest
import torch
from safetensors.torch import load_file

from warpsmith_engine.distill import training
from warpsmith_engine.distill.drafts import BUGS, TaskDrafts
from warpsmith_engine.distill.examples import examples_of, first_answers
from warpsmith_engine.distill.muon import Muon
from warpsmith_engine.distill.sample import Estimates, balanced_tasks, choose_tasks, judge_sample
from warpsmith_engine.distill.schedules import MAX_FLOAT4_READS, SCHEDULES
from warpsmith_engine.distill.shapes import UnsupportedError, broadcast_index, evaluate
from warpsmith_engine.distill.tasks import (
    is_validation,
    load_tasks,
    parse_families,
    select,
    shape_of,
)
from warpsmith_engine.distill.tokenizer import build_tokenizer, prompt_pieces
from warpsmith_engine.distill.verdicts import CommandError
from warpsmith_engine.errors import InputError

SUITES = Path(__file__).resolve().parents[2] / "suites"


def drafts(*lines, cols=256, name="task", tensor="x", device="host"):
    buffer = {"dtype": "float32", "shape": ["rows", "cols"]}
    body = "".join(f"    {line}\n" for line in lines)
    task = {
        "id": name,
        "inputs": {tensor: buffer},
        "outputs": {"out": buffer},
        "reference": f"def reference({tensor}: Tensor) -> Tensor:\n{body}",
        "cases": {"train": [{"rows": 64, "cols": cols}]},
    }
    return TaskDrafts(task, device)


def row_sum(cols, name):
    return drafts("t1 = torch.relu(x)", "return torch.sum(t1, [1], False)", cols=cols, name=name)


def estimates_of(tasks, speedup, failure="wrong_output"):
    """The fake judge gives `speedup(task, schedule)` to intact drafts, and `failure` to others."""
    intact = {
        (task.name, draft.source): speedup(task, schedule)
        for task in tasks
        for schedule, draft in task.by_schedule.items()
    }

    def outcomes(candidates):
        found = (intact.get((task["id"], source)) for task, source in candidates)
        return [{"correct": {"speedup": one}} if one else {failure: {}} for one in found]

    return Estimates(judge_sample(tasks, outcomes))


def long_rows_like_accumulators(task, schedule):
    best = "vector16" if task.sizes["cols"] > 64 else "vector1"
    return 3.0 if schedule.name == best else 1.0


def test_the_shipped_tasks_have_kernels_and_none_is_held_out():
    train, held_out = (load_tasks([SUITES / f"tiny/{one}.yaml"]) for one in ("train", "held_out"))
    assert not any(map(is_validation, train))
    sources = [
        one.source
        for task in train + held_out
        for one in TaskDrafts(task, "cuda").by_schedule.values()
    ]
    assert len(set(sources)) == len(sources) >= 24 * 4


@pytest.mark.parametrize("device", SCHEDULES)
def test_first_answers_are_neutral_among_the_schedules(device):
    task = drafts("t1 = torch.relu(x)", "return torch.var(t1, [1], True, False)", device=device)
    estimates = estimates_of([task], lambda _, one: one.count * (1 + one.one_pass))
    examples = examples_of(task, estimates, False, random.Random(0))
    answers = [one.answer for one in examples if one.kind == "first answer"]
    assert [one.schedule for one in answers] == list(SCHEDULES[device]["two_pass_reduction"])
    assert len({one.source for one in answers}) == 8
    for one in answers:
        assert one.source.count("each([&]") == (1 if one.schedule.one_pass else 2)


def test_vector_loads_are_left_out_where_they_would_be_wrong():
    def uses_vector_loads(*lines):
        own = drafts(*lines, device="cuda").by_schedule
        return any("load_vec" in one.source for one in own.values())

    assert uses_vector_loads("return " + " + ".join(["x"] * MAX_FLOAT4_READS))
    assert not uses_vector_loads("return " + " + ".join(["x"] * (MAX_FLOAT4_READS + 1)))


def test_a_nested_expression_keeps_its_order_of_operations():
    source = first_answers(drafts("return x / (torch.abs(x) + 1)"))[0].reply
    assert "t1_1_0 = fabsf(read(x, i));\nconst float t1_1 = t1_1_0 + 1.0f;\n" in source
    assert "t1 = read(x, i) / t1_1;\n" in source


@pytest.mark.parametrize(
    ("lines", "message"),
    [
        (["return torch.sin(x)"], r"torch\.sin"),
        (["return torch.sum(x, dim=1)"], r"torch\.sum"),
        (["return torch.clamp(x, 0.5)"], r"torch\.clamp"),
        (["x += 1", "return x"], r"x \+= 1"),
        (["a = x + 1", "a = a * 2", "return a"], "two tensors"),
        (["size = x + 1", "return size * 2"], "`size`"),
        (["return x"], "computes nothing"),
    ],
)
def test_an_unsupported_reference_is_refused_with_its_cause(lines, message):
    with pytest.raises(UnsupportedError, match=message):
        drafts(*lines)


def test_a_shape_may_be_a_list_a_text_or_a_number():
    expected = ("rows", "min(a, b)", "8")
    assert shape_of({"shape": ["rows", "min(a, b)", 8]}) == expected
    assert shape_of({"shape": "rows, min(a, b),8"}) == expected
    assert shape_of({"shape": 8}) == ("8",)


def test_broadcast_indices_match_pytorch():
    rng = random.Random(1)
    for _ in range(200):
        sizes = {f"d{axis}": rng.randint(2, 4) for axis in range(4)}
        space = tuple(rng.choice([name, name, f"{name} + 1", "1"]) for name in sizes)
        shape = tuple(rng.choice([extent, "1"]) for extent in space[rng.randrange(4) :])
        whole, own = ([evaluate(extent, sizes) for extent in one] for one in (space, shape))
        expected = torch.arange(math.prod(own)).view(own).expand(whole).flatten().tolist()
        index = broadcast_index(shape, space).replace("/", "//")
        assert [eval(index, {**sizes, "i": i}) for i in range(len(expected))] == expected


def test_the_sample_covers_rare_sizes():
    tasks = [row_sum(256, f"long{k}") for k in range(30)]
    tasks += [row_sum(8, "short"), drafts("return x * 2", name="map")]
    assert {task.name for task in choose_tasks(tasks, 3)} == {"long0", "short", "map"}


def test_the_suite_for_rl_has_as_many_column_reductions_as_other_tasks():
    tasks = [row_sum(8 << k, "rows") for k in range(8)]
    tasks += [drafts("return x * 2", name="map") for _ in range(8)]
    tasks += [drafts("return torch.sum(x, [0], False)", name="columns") for _ in range(2)]
    assert [task.name for task in balanced_tasks(tasks, 6)] == ["rows", "map", "columns"] * 2


def test_an_unjudged_task_gets_the_fastest_schedule_of_tasks_with_its_sizes():
    judged = [row_sum(cols, f"judged{cols}") for cols in (6, 8, 10, 200, 256, 300)]
    estimates = estimates_of(judged, long_rows_like_accumulators)
    for cols, best in ((12, "vector1"), (320, "vector16")):
        examples = list(examples_of(row_sum(cols, "new"), estimates, True, random.Random(0)))
        assert {one.answer.schedule.name for one in examples} == {best}
        assert all(f"cols={cols}\n" in one.prompt for one in examples)
    table = estimates.schedule_table()["reduction"]
    assert [table[name]["fastest_on"] for name in ("vector1", "tile16", "vector16")] == [3, 0, 3]


def test_later_answers_depend_on_the_feedback():
    task = row_sum(256, "sum")

    def answers(kind, speedup, failure="wrong_output"):
        examples = examples_of(
            task, estimates_of([task], speedup, failure), False, random.Random(0)
        )
        return {one.last.source: one for one in examples if one.kind == kind}

    wrong = answers("repair", long_rows_like_accumulators)
    faulted = answers("repair", long_rows_like_accumulators, "device_fault")
    assert len(wrong) == len(BUGS)
    assert wrong.keys() == faulted.keys()
    assert all(one.answer is task.by_schedule[one.last.schedule] for one in wrong.values())
    assert {one.answer.schedule.name for one in faulted.values()} == {"vector1"}
    assert all(one.prompt.endswith("*/\ndevice_fault\n") for one in faulted.values())

    uneven, even = (
        answers("improvement", one) for one in (long_rows_like_accumulators, lambda *_: 3)
    )
    assert {one.answer.schedule.name for one in uneven.values()} == {"vector16"}
    assert all(one.answer is one.last for one in even.values())


def test_a_kernel_that_was_judged_wrong_is_no_answer():
    tasks = [row_sum(256, "first"), row_sum(256, "second")]
    estimates = estimates_of(tasks, lambda task, one: (task.name, one.name) != ("first", "tile64"))
    answers = {
        one.answer.schedule.name
        for one in examples_of(tasks[0], estimates, False, random.Random(0))
    }
    assert answers == {"vector1", "vector16", "tile16"}
    with pytest.raises(CommandError, match="only 2 of 8"):
        estimates_of(tasks, lambda _, one: one.name == "tile64")


def test_families_select_tasks_that_have_no_other_operator():
    tasks = [{"tags": ["train", "matmul"]}, {"tags": ["train", "matmul", "scan"]}]
    assert select(tasks, parse_families("elementwise, matmul")) == tasks[:1]
    assert select(tasks, parse_families("")) == tasks
    with pytest.raises(InputError, match="gemm is not a family"):
        parse_families("gemm")


def test_an_operator_or_a_schedule_is_one_token_and_any_text_round_trips():
    example = first_answers(row_sum(256, "sum"))[1]
    tokenizer = build_tokenizer([*prompt_pieces(example.prompt), *example.reply_pieces])

    def tokens(text):
        return [tokenizer.decode([one]) for one in tokenizer.encode(text)]

    assert tokens("cols=256\nt1 = relu(x)\n") == ["cols=256\n", "t1 = ", "relu(", "x", ")\n"]
    assert any(one.endswith(example.answer.schedule.loop()) for one in tokens(example.reply))
    rng = random.Random(1)
    for _ in range(200):
        text = "".join(chr(rng.randrange(rng.choice((128, 0xD7FF)))) for _ in range(20))
        assert tokenizer.decode(tokenizer.encode(text)) == text


def test_muon_takes_the_steps_of_pytorchs_muon():
    torch.manual_seed(0)
    shapes = [(16, 32), (32, 16), (16, 32)]
    ours, theirs = ([torch.nn.Parameter(torch.ones(shape)) for shape in shapes] for _ in range(2))
    optimizers = [
        Muon(ours, 0.1, 0.1),
        torch.optim.Muon(theirs, 0.1, 0.1, adjust_lr_fn="match_rms_adamw"),
    ]
    for _ in range(3):
        for mine, other in zip(ours, theirs, strict=True):
            mine.grad = other.grad = torch.randn_like(mine)
        for optimizer in optimizers:
            optimizer.step()
    assert all((one - 1).abs().max() > 0.1 for one in ours)
    torch.testing.assert_close(ours, theirs, rtol=0, atol=0.01)  # PyTorch rounds to bfloat16.


def test_an_interrupted_training_resumes_to_the_same_weights(tmp_path, monkeypatch):
    examples = list(itertools.chain(*(first_answers(row_sum(cols, "t")) for cols in range(8, 13))))
    settings = training.Settings(width=32, layers=1, steps=6, seed=1, device="cpu")
    whole, resumed = tmp_path / "whole", tmp_path / "resumed"
    whole.mkdir()
    resumed.mkdir()
    monkeypatch.setattr(training, "_CHECKPOINT_STEPS", 3)
    training.train(examples, [], whole, settings)
    with monkeypatch.context() as patch, pytest.raises(ZeroDivisionError):
        patch.setattr(training, "_exact_match", lambda *_: 1 / 0)  # It runs after each checkpoint.
        training.train(examples, examples[:1], resumed, settings)
    for data, options in (
        (examples[1:], settings),
        (examples, dataclasses.replace(settings, seed=2)),
    ):
        with pytest.raises(InputError, match="other data or options"):
            training.train(data, [], resumed, options)
    training.train(examples, [], resumed, settings)
    expected, found = (load_file(one / "model.safetensors") for one in (whole, resumed))
    torch.testing.assert_close(found, expected, rtol=0, atol=0)


def test_the_weights_are_as_readable_as_the_umask_allows(tmp_path):
    previous = os.umask(0o022)
    try:
        settings = training.Settings(width=32, layers=1, steps=1, seed=1, device="cpu")
        training.train(first_answers(row_sum(8, "sum")), [], tmp_path, settings)
    finally:
        os.umask(previous)
    assert (tmp_path / "model.safetensors").stat().st_mode & 0o777 == 0o644
