"""Rewards go to the kernel that the model answered with, wherever it stands in the reply."""

import pytest

import warpsmith
import warpsmith.trl

TASK = "starter/softmax_rows"


def test_a_reward_follows_the_models_own_answer(gateway, starter):
    block = f"```cuda\n{starter}```\n"
    right = [
        block + "Try:\n```sh\nwarpsmith eval a b c\n```\n",
        "<think>\n```cuda\nnot yet\n```\n</think>" + block,
        f"Here: ```cuda\n{starter}",
        [{"role": "assistant", "content": [{"type": "text", "text": block}]}],
        [{"role": "assistant", "content": block}, {"role": "tool", "content": "ok"}],
    ]
    wrong = [
        "<think>" + block,
        f"<think>{block}</think>I give up.",
        [{"role": "assistant", "content": None}, {"role": "tool", "content": block}],
        [{"role": "assistant", "content": [{"type": "thinking", "text": block}]}],
        [],
    ]
    reward = warpsmith.trl.reward_function(warpsmith.Client(gateway.url), task=TASK)
    signs = [value > 0 for value in reward(right + wrong)]
    assert signs == [True] * len(right) + [False] * len(wrong)


def test_the_gateway_returns_the_extracted_kernels(gateway, starter):
    replies = [f"```cuda\n{starter}```\n```sh\nmake\n```", starter]
    assert warpsmith.Client(gateway.url).candidates(replies) == [starter, starter]


def test_a_string_is_not_taken_for_a_list_of_candidates(gateway, starter):
    with pytest.raises(TypeError, match="list of strings"):
        warpsmith.Client(gateway.url).rewards(TASK, starter)
