"""A custom generate function for slime that plays Warpsmith's episodes with tools:

    --custom-generate-function-path warpsmith.slime.generate --label-key task

A sample's label is its task, and its metadata may have `suite`, or a problem's `exact_sizes`,
`protocol` and `dtype`. The function
writes its own prompt. The key `warpsmith` of the file that `--custom-config-path` names holds
`EpisodeSettings`, and `--sglang-tool-call-parser` names the tool parser.
"""

from __future__ import annotations

import contextlib
import json
from argparse import Namespace
from typing import Any

from slime.agent.parsing import parse_model_output
from slime.rollout import sglang_rollout
from slime.utils.types import Sample

from warpsmith.client import shared_clients
from warpsmith.episodes import Episode, EpisodeSettings, Reply, ToolCall
from warpsmith.errors import Masked
from warpsmith.rollouts import ChatFormat, SampledReply, roll_out

_MAX_EPISODES_PER_SAMPLE = 8


class _AbortedError(Exception):
    """slime has enough samples, and has stopped its servers' requests."""


def _clear(sample: Sample) -> None:
    """Removes the tokens of an earlier attempt, because an episode cannot be resumed from them."""
    sample.tokens, sample.weight_versions = [], []
    sample.response, sample.response_length = "", 0
    sample.loss_mask = sample.rollout_log_probs = sample.rollout_routed_experts = None
    sample.rollout_top_p_token_ids = sample.rollout_top_p_token_offsets = None


async def generate(args: Namespace, sample: Sample, sampling_params: dict[str, Any]) -> Sample:
    """Fills in the sample and its reward. Raises Masked if all of its episodes are masked.

    A masked episode is replaced by a new one, because slime counts every sample in its group's
    mean, even one with `remove_sample`.
    """
    for _ in range(_MAX_EPISODES_PER_SAMPLE - 1):
        with contextlib.suppress(Masked):
            return await _play(args, sample, sampling_params)
    return await _play(args, sample, sampling_params)


async def _play(args: Namespace, sample: Sample, sampling_params: dict[str, Any]) -> Sample:
    if not sample.label:
        raise ValueError("the sample has no label; name the column of tasks with --label-key")
    state = sglang_rollout.GenerateState(args)
    episode = Episode(
        shared_clients(),
        sample.label,
        EpisodeSettings(**(getattr(args, "warpsmith", None) or {})),
        suite=sample.metadata.get("suite"),
        exact_sizes=bool(sample.metadata.get("exact_sizes")),
        protocol=sample.metadata.get("protocol"),
        dtype=sample.metadata.get("dtype"),
    )

    def budget(prompt_tokens: int) -> int:
        context = getattr(args, "rollout_max_context_len", None)
        response = int(sampling_params["max_new_tokens"])
        return min(response, context - prompt_tokens) if context else response

    async def sample_reply(ids: list[int], limit: int) -> SampledReply:
        if state.aborted:
            raise _AbortedError
        if sample.tokens:
            new = ids[len(sample.tokens) :]
            text = state.tokenizer.decode(new)
            sample.append_response_tokens(args, tokens=new, trainable=False, text=text)
        else:
            sample.tokens, sample.prompt = list(ids), state.tokenizer.decode(ids)
        # slime's own function continues from the sample's tokens, and appends the reply to them.
        sample.status, start = Sample.Status.PENDING, sample.response_length
        await sglang_rollout.generate(args, sample, {**sampling_params, "max_new_tokens": limit})
        if sample.status == Sample.Status.ABORTED:
            raise _AbortedError
        sampled = sample.tokens[len(ids) :]
        parsed = parse_model_output(
            state.tokenizer.decode(sampled, skip_special_tokens=False),
            tools_schema=episode.tools,
            tool_parser_name=getattr(args, "sglang_tool_call_parser", None),
            reasoning_parser_name=getattr(args, "sglang_reasoning_parser", None),
        )
        reply = Reply(
            state.tokenizer.decode(sampled, skip_special_tokens=True),
            [ToolCall(call["name"], json.dumps(call["input"])) for call in parsed.tool_uses],
            cut_off=sample.status == Sample.Status.TRUNCATED,
        )
        return SampledReply(sampled, sample.rollout_log_probs[start:], reply)

    _clear(sample)
    chat = ChatFormat(state.tokenizer, getattr(args, "apply_chat_template_kwargs", None))
    try:
        rollout = await roll_out(episode, chat, sample_reply, budget)
    except _AbortedError:
        _clear(sample)
        sample.status = Sample.Status.ABORTED
        return sample
    sample.reward = episode.reward
    sample.status = Sample.Status.TRUNCATED if rollout.truncated else Sample.Status.COMPLETED
    sample.metadata = {**sample.metadata, **episode.summary(), "turn_rewards": episode.rewards}
    return sample
