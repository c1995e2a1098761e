"""The adapters, called as their libraries call them."""
import asyncio
import importlib

import pytest

import warpsmith

TASK = "starter/softmax_rows"


def answer(kernel):
    return f"I would write it so:\n```cuda\n{kernel}```\nIt is fast."


def test_the_last_block_of_an_answer_is_the_candidate(starter):
    assert warpsmith.candidate_of(answer("first\n") + "\nNo:\n" + answer(starter)) == starter
    assert warpsmith.candidate_of(starter) == starter
    assert warpsmith.candidate_of([{"role": "assistant", "content": answer(starter)}]) == starter


def test_trl_calls_it_with_columns(gateway, starter):
    module = importlib.import_module("warpsmith.trl")
    function = module.reward_function(warpsmith.Client(gateway.url))
    messages = [[{"role": "assistant", "content": answer(text)}] for text in (starter, "nothing", starter)]
    # As GRPOTrainer._calculate_rewards does.
    rewards = function(prompts=["p"] * 3, completions=messages, completion_ids=[[1]] * 3,
                       task=[TASK, TASK, "starter/rms_norm_rows"], trainer_state=None, log_extra=None, log_metric=None)
    assert rewards[0] > 0 > rewards[1] and isinstance(rewards[2], float)
    with pytest.raises(ValueError, match="column `task`"):
        function(prompts=["p"], completions=[starter], completion_ids=[[1]])


def test_verl_calls_it_for_one_sample(gateway, starter, monkeypatch):
    monkeypatch.setenv("WARPSMITH_URL", gateway.url)
    module = importlib.import_module("warpsmith.verl")

    async def two():  # as NaiveRewardManager.run_single does
        return await asyncio.gather(*(
            module.compute_score(data_source="kernels", solution_str=answer(text), ground_truth=TASK,
                                 extra_info={"num_turns": None, "rollout_reward_scores": {}})
            for text in (starter, "nothing")))

    good, bad = asyncio.run(two())
    assert good["score"] > 0 > bad["score"] and good["correct"]
    with pytest.raises(warpsmith.Masked, match="candidate_joules"):
        asyncio.run(module.compute_score("kernels", answer(starter), TASK, kind="correct ? candidate_joules : 0"))
