"""Plays an episode in token ids, for trainers that take one sequence with a loss mask.

Sampled ids are never tokenized again. The chat template renders only the messages that follow a
reply, so a template that rewrites earlier turns cannot change what was sampled.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any

from warpsmith.episodes import Episode, Reply
from warpsmith.prompts import Message

_PLACEHOLDER = "warpsmith-reply-placeholder"
# The gateway removes this zero-width space from a kernel (common/model/candidates/reply.h).
_TOKEN_BREAK = "\u200b"


@dataclasses.dataclass(frozen=True)
class SampledReply:
    ids: Sequence[int]
    log_probs: Sequence[float] | None
    reply: Reply


Sampler = Callable[[list[int], int], Awaitable[SampledReply]]
"""It takes all ids so far, and the token limit of the reply."""


@dataclasses.dataclass
class Rollout:
    """The three lists after the prompt have one length, and end with a sampled token."""

    prompt_ids: list[int]
    response_ids: list[int] = dataclasses.field(default_factory=list)
    loss_mask: list[int] = dataclasses.field(default_factory=list)
    log_probs: list[float] = dataclasses.field(default_factory=list)
    """A token that was not sampled, or whose sampler gave none, has 0."""
    replies: int = 0
    truncated: bool = False
    """The token budget ended the episode or its last reply."""

    def append(self, ids: Sequence[int], mask: int, log_probs: Sequence[float] | None) -> None:
        if log_probs is not None and len(log_probs) != len(ids):
            raise ValueError(
                f"the server gave {len(log_probs)} log-probabilities for {len(ids)} ids"
            )
        self.response_ids += ids
        self.loss_mask += [mask] * len(ids)
        self.log_probs += [0.0] * len(ids) if log_probs is None else log_probs


class ChatFormat:
    """Wraps a Hugging Face tokenizer. `options` go to its chat template."""

    def __init__(self, tokenizer: Any, options: Mapping[str, Any] | None = None) -> None:
        self._tokenizer, self._options = tokenizer, dict(options or {})
        self._added = tokenizer.get_added_vocab()

    def prompt_ids(self, messages: Sequence[Message], tools: list[dict[str, Any]]) -> list[int]:
        """Raises ValueError if the template has no place for the tools."""
        text = self._render(messages, tools)
        if tools and text == self._render(messages, []):
            raise ValueError("the model's chat template ignores tools; change it, or use no tools")
        return self._encode(text)

    def ids_after(
        self, sampled: SampledReply, messages: Sequence[Message], tools: list[dict[str, Any]]
    ) -> list[int]:
        """Returns the ids that close a reply, hold the messages, and open the next reply."""
        stop = "" if sampled.reply.cut_off else self._tokenizer.decode(sampled.ids[-1:])
        if stop not in self._added:
            stop = ""
        assistant: dict[str, Any] = {"role": "assistant", "content": _PLACEHOLDER}
        if stop and messages[0]["role"] == "tool":
            # Some templates need the calls for their results. The calls end with the stop token.
            calls = [
                {"type": "function", "function": {"name": call.name, "arguments": {}}}
                | ({"id": call.id} if call.id else {})
                for call in sampled.reply.calls
            ]
            text = self._text_after(assistant | {"tool_calls": calls}, messages, tools)
            if stop in text:
                return self._encode(text.partition(stop)[2])
        text = self._text_after(assistant, messages, tools)
        return self._encode(text.partition(stop)[2] if stop and stop in text else text)

    def _text_after(
        self, assistant: Mapping[str, Any], messages: Sequence[Message], tools: list[dict[str, Any]]
    ) -> str:
        text = self._render([{"role": "user", "content": "."}, assistant, *messages], tools)
        before, found, after = text.partition(_PLACEHOLDER)
        if not found and "tool_calls" not in assistant:
            raise ValueError(f"the model's chat template drops the model's replies: {before!r}")
        return after

    def _render(self, messages: Sequence[Mapping[str, Any]], tools: list[dict[str, Any]]) -> str:
        return str(
            self._tokenizer.apply_chat_template(
                [self._as_text(message) for message in messages],
                tools=tools or None,
                add_generation_prompt=True,
                tokenize=False,
                **self._options,
            )
        )

    def _as_text(self, message: Mapping[str, Any]) -> Mapping[str, Any]:
        """Breaks each added token that a kernel or a log spells, so that it stays text."""
        text = message.get("content")
        if message["role"] not in ("user", "tool") or not isinstance(text, str):
            return message
        for token in self._added:
            if token[:1] in ("<", "[", "]") and token in text:
                text = text.replace(token, token[0] + _TOKEN_BREAK + token[1:])
        return {**message, "content": text}

    def _encode(self, text: str) -> list[int]:
        return list(self._tokenizer.encode(text, add_special_tokens=False))


async def roll_out(
    episode: Episode, chat: ChatFormat, sample: Sampler, budget: Callable[[int], int]
) -> Rollout:
    """Plays the episode until it ends or its tokens are spent.

    `budget` takes the prompt's length and returns the number of tokens that may follow it. An
    episode that spends them before its first turn ends gets the reward of a cut-off reply.
    """
    messages = await episode.start()
    rollout = Rollout(chat.prompt_ids(messages, episode.tools))
    most_tokens = budget(len(rollout.prompt_ids))
    if most_tokens < 1:
        raise ValueError(f"a prompt of {len(rollout.prompt_ids)} tokens leaves no room for a reply")
    while True:
        limit = min(episode.settings.max_tokens, most_tokens - len(rollout.response_ids))
        sampled = await sample(rollout.prompt_ids + rollout.response_ids, limit)
        rollout.append(sampled.ids, 1, sampled.log_probs)
        rollout.replies += 1
        rollout.truncated = sampled.reply.cut_off
        messages = await episode.step(sampled.reply)
        if not messages:
            return rollout
        ids = chat.ids_after(sampled, messages, episode.tools)
        if len(rollout.response_ids) + len(ids) >= most_tokens:
            rollout.truncated = True
            if not episode.rewards:
                await episode.step(Reply("", cut_off=True))
            return rollout
        rollout.append(ids, 0, None)
