"""verl's own AgentLoopWorker plays an episode through KernelAgentLoop, from its default config."""

import asyncio
import json
from pathlib import Path

import numpy as np
from hydra import compose, initialize_config_module
from scripted_model import SETTINGS, TASK, ScriptedModel, model_folder
from verl import DataProto
from verl.experimental.agent_loop.agent_loop import AgentLoopWorker
from verl.workers.rollout.replica import TokenOutput

from warpsmith import Masked


class ServerClient:
    def __init__(self, model):
        self.model = model

    async def generate(self, request_id, *, prompt_ids, sampling_params):
        assert request_id and sampling_params["logprobs"]
        ids, log_probs, _ = self.model.generate(prompt_ids, sampling_params["max_tokens"])
        step = len(self.model.exchanges)
        steps = {"min_global_steps": step, "max_global_steps": step}
        return TokenOutput(token_ids=ids, log_probs=log_probs, extra_fields=steps)


async def play(response_length, **settings):
    loop = {"name": "warpsmith", "_target_": "warpsmith.verl_agent.KernelAgentLoop"}
    loops = Path("agent_loops.yaml").resolve()
    loops.write_text(json.dumps([{**loop, "episode": SETTINGS | settings}]))
    overrides = [
        f"actor_rollout_ref.model.path={model_folder()}",
        "actor_rollout_ref.rollout.name=vllm",
        "actor_rollout_ref.rollout.calculate_log_probs=true",
        f"actor_rollout_ref.rollout.agent.agent_loop_config_path={loops}",
        "actor_rollout_ref.rollout.agent.default_agent_loop=warpsmith",
        "data.max_prompt_length=4096",
        f"data.max_response_length={response_length}",
    ]
    with initialize_config_module("verl.trainer.config", version_base=None):
        config = compose("ppo_trainer", overrides)
    model = ScriptedModel()
    columns = {"raw_prompt": [""], "reward_model": [{"ground_truth": TASK}]}
    rows = DataProto(non_tensor_batch={k: np.array(v, dtype=object) for k, v in columns.items()})
    return model, await AgentLoopWorker(config, ServerClient(model)).generate_sequences(rows)


async def main():
    model, output = await play(6000)
    batch = output.batch[0]
    real = batch["attention_mask"].bool()
    prompt, response = real[:4096], real[4096:]
    model.check(
        batch["prompts"][prompt].tolist(),
        *(batch[key][response].tolist() for key in ("responses", "response_mask")),
        batch["rollout_log_probs"][response].tolist(),
        batch["rm_scores"][response][-1].item(),
    )
    figures = {name: values[0] for name, values in output.non_tensor_batch.items()}
    assert (figures["tool_calls"], figures["correct"]) == (2, True)
    assert (figures["min_global_steps"], figures["max_global_steps"]) == (1, 4)
    assert figures["turn_scores"][0] < 0 < figures["turn_scores"][1]

    _, short = await play(50)
    assert short.batch["response_mask"].sum() == 50
    assert round(short.batch["rm_scores"].sum().item(), 5) == -0.9
    masked = play(6000, reward="correct ? candidate_joules : 0")
    [error] = await asyncio.gather(masked, return_exceptions=True)
    assert isinstance(error, Masked), error
    print("verl played the episode")


asyncio.run(main())
