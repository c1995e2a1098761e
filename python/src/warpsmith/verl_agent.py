"""An agent loop for verl that plays Warpsmith's episodes with tools.

The file that `actor_rollout_ref.rollout.agent.agent_loop_config_path` names registers it:

    - name: warpsmith
      _target_: warpsmith.verl_agent.KernelAgentLoop
      episode: {turns: 3, tools: [verify, measure]}

`episode` holds `EpisodeSettings`. The data's columns are those of `warpsmith.verl`, and the loop
writes its own prompt. `actor_rollout_ref.rollout.multi_turn.format` names the tool parser.

A masked episode raises `Masked`, because verl counts every returned episode in its group's mean,
whatever its loss mask. verl logs the error and leaves the episode out.
"""

from __future__ import annotations

import time
import uuid
from collections.abc import Mapping
from typing import Any

from verl.experimental.agent_loop.agent_loop import (
    AgentLoopBase,
    AgentLoopMetrics,
    AgentLoopOutput,
)
from verl.experimental.agent_loop.tool_parser import ToolParser
from verl.tools.schemas import OpenAIFunctionToolSchema

from warpsmith.client import shared_clients
from warpsmith.episodes import Episode, EpisodeSettings, Reply, ToolCall
from warpsmith.rollouts import ChatFormat, SampledReply, roll_out


class KernelAgentLoop(AgentLoopBase):
    """verl makes one for each episode."""

    def __init__(self, *args: Any, episode: Mapping[str, Any] | None = None, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self._settings = EpisodeSettings(**(episode or {}))
        self._parser = ToolParser.get_tool_parser(
            self.rollout_config.multi_turn.format, self.tokenizer
        )
        self._request_id = uuid.uuid4().hex  # It keeps the episode on one server.
        self._generation_s = 0.0
        self._server_fields: dict[str, Any] = {}
        self._routed_experts: Any = None

    async def run(self, sampling_params: dict[str, Any], **row: Any) -> AgentLoopOutput:
        extra = row.get("extra_info") or {}
        episode = Episode(
            shared_clients(),
            row["reward_model"]["ground_truth"],
            self._settings,
            suite=extra.get("suite"),
            exact_sizes=bool(extra.get("exact_sizes")),
            protocol=extra.get("protocol"),
            dtype=extra.get("dtype"),
        )
        began = time.monotonic()
        rollout = await roll_out(
            episode,
            ChatFormat(self.tokenizer, self.apply_chat_template_kwargs),
            lambda ids, limit: self._sample(episode, sampling_params, ids, limit),
            self._budget,
        )
        return AgentLoopOutput(
            prompt_ids=rollout.prompt_ids,
            response_ids=rollout.response_ids,
            response_mask=rollout.loss_mask,
            response_logprobs=rollout.log_probs if sampling_params.get("logprobs") else None,
            routed_experts=self._routed_experts,
            multi_modal_data={},
            reward_score=episode.reward,
            num_turns=2 * rollout.replies,
            metrics=AgentLoopMetrics(
                generate_sequences=self._generation_s,
                tool_calls=time.monotonic() - began - self._generation_s,
            ),
            extra_fields={
                **self._server_fields,
                "turn_scores": episode.rewards,
                "tool_rewards": [],
                "reward_extra_info": episode.summary(),
            },
        )

    def _budget(self, prompt_tokens: int) -> int:
        if prompt_tokens > self.rollout_config.prompt_length:
            raise ValueError(f"the prompt has {prompt_tokens} tokens; raise data.max_prompt_length")
        return int(self.rollout_config.response_length)

    async def _sample(
        self, episode: Episode, sampling_params: dict[str, Any], ids: list[int], limit: int
    ) -> SampledReply:
        parameters = {**sampling_params, "max_tokens": limit}
        stop_ids = {*(parameters.get("stop_token_ids") or ()), *self._parser.stop_token_ids}
        if stop_ids:
            parameters["stop_token_ids"] = sorted(stop_ids)
        began = time.monotonic()
        output = await self.server_manager.generate(
            request_id=self._request_id, prompt_ids=ids, sampling_params=parameters
        )
        self._generation_s += time.monotonic() - began
        # verl measures staleness from the first reply's oldest weights to the last one's newest.
        self._server_fields = {**output.extra_fields, **self._server_fields}
        if "max_global_steps" in output.extra_fields:
            self._server_fields["max_global_steps"] = output.extra_fields["max_global_steps"]
        self._routed_experts = output.routed_experts

        sampled = list(output.token_ids)
        stopped = bool(sampled) and sampled[-1] in {self.tokenizer.eos_token_id, *stop_ids}
        schemas = [OpenAIFunctionToolSchema.model_validate(tool) for tool in episode.tools]
        _, calls = await self._parser.extract_tool_calls(sampled, schemas)
        reply = Reply(
            self.tokenizer.decode(sampled, skip_special_tokens=True),
            [ToolCall(call.name, call.arguments, call.tool_call_id) for call in calls],
            cut_off=len(sampled) >= limit and not stopped,
        )
        return SampledReply(sampled, output.log_probs or None, reply)
