"""The tiny model's tasks, supervised data and tokenizer."""

import random
from pathlib import Path

import pytest

from warpsmith_engine.errors import InputError
from warpsmith_engine.tiny.data import DataError, conversations, write_drafts
from warpsmith_engine.tiny.demonstrations import demonstrations
from warpsmith_engine.tiny.tasks import load_tasks
from warpsmith_engine.tiny.tokenizer import train_tokenizer

SUITES = Path(__file__).resolve().parents[2] / "suites"
TASKS = load_tasks(SUITES / "tiny/train.yaml")


def judged(speedup):
    drafts = write_drafts(TASKS[:2], random.Random(0))
    for index, draft in enumerate(drafts):
        correct = {"correct": {"speedup": speedup(index)}}
        draft.outcome = {"wrong_output": {}} if draft.original else correct
    return drafts


def test_a_task_that_is_not_element_wise_is_refused_by_name(tmp_path):
    with pytest.raises(InputError, match="task gelu_chain"):
        load_tasks(SUITES / "starter.yaml")
    suite = tmp_path / "suite.yaml"
    suite.write_text((SUITES / "tiny/train.yaml").read_text().replace("torch.abs", "torch.flip"))
    with pytest.raises(InputError, match=r"torch\.flip"):
        load_tasks(suite)


def test_translation_keeps_precedence():
    [softsign] = [task for task in TASKS if task.name == "softsign"]
    assert softsign.expression == "x[i] / (fabsf(x[i]) + 1.0f)"


def test_no_held_out_task_is_a_training_task():
    held_out = {task.expression for task in load_tasks(SUITES / "tiny/held_out.yaml")}
    assert len(held_out) == 8
    assert held_out.isdisjoint(task.expression for task in TASKS)


def test_kernels_of_similar_speed_are_no_usable_data():
    with pytest.raises(DataError, match="task scale"):
        conversations(judged(lambda index: 1 + index / 100))


def test_only_kernels_judged_correct_are_answers():
    drafts = judged(lambda index: 1 + index % 4)
    drafts[0].outcome = None
    drafts[1].outcome = {"device_fault": {}}
    answers = {one.reply for one in conversations(drafts)}
    assert answers == {f"```cuda\n{one.source}```" for one in drafts if one.speedup > 0}


def test_demonstrations_are_repairs_and_improvements_balanced_over_tasks():
    drafts = judged(lambda index: 1 + index % 4)
    drafts[0].outcome = None
    for draft in drafts[4:10]:
        draft.outcome = {"device_fault": {}}
    episodes = demonstrations(drafts)
    assert [one["task"] for one in episodes] == ["scale", "shift"] * 11
    by_source = {(one.task.name, one.source): one for one in drafts}
    repairs = 0
    for episode in episodes:
        first, second = (by_source[episode["task"], one] for one in episode["candidates"])
        assert second.speedup > 1.3 * first.speedup
        assert first.speedup > 0 or first.original is second
        repairs += first.speedup == 0
    assert repairs == 3 + 4


def test_the_tokenizer_round_trips_any_text():
    tokenizer = train_tokenizer(one.source for one in write_drafts(TASKS, random.Random(0)))
    rng = random.Random(1)
    for _ in range(200):
        text = "".join(chr(rng.randrange(rng.choice((128, 0xD7FF)))) for _ in range(20))
        assert tokenizer.decode(tokenizer.encode(text)) == text
