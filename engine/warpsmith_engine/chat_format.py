"""Finds out from a model's chat template how a reply starts and ends.

The trainer teaches these tokens, and the embedded server and exports stop at them.
"""

import contextlib
import itertools
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

from transformers import PreTrainedTokenizerBase

from warpsmith_engine.errors import InputError
from warpsmith_engine.literal_text import LiteralText
from warpsmith_engine.messages import REASONING_KEYS, Message, without_developer_role

_MARKER = "WarpsmithReplyMarker"
_QUESTION: Message = {"role": "user", "content": "user"}
_ANSWER: Message = {"role": "assistant", "content": _MARKER}
_CALL = {"id": "call00001", "type": "function", "function": {"name": "tool", "arguments": {}}}


@dataclass(frozen=True)
class Conversation:
    messages: list[Message]
    tools: list[Any] = field(default_factory=list)
    template_kwargs: dict[str, Any] = field(default_factory=dict)


def with_reasoning(message: Message, reasoning: str) -> Message:
    """Adds no empty reasoning, because some templates only test whether the member exists."""
    return message | dict.fromkeys(REASONING_KEYS, reasoning) if reasoning else message


def _check_reasoning_is_allowed(prompt_text: str) -> None:
    if prompt_text.rstrip().endswith("</think>"):
        raise InputError(
            "the reply has reasoning, but the chat template's generation prompt has ended it; "
            "check `enable_thinking`, or give the model a template that leaves it open"
        )


class ChatFormat:
    """Methods raise InputError for messages that the template cannot represent."""

    def __init__(self, tokenizer: PreTrainedTokenizerBase) -> None:
        self._tokenizer = tokenizer
        self.eos_id = tokenizer.eos_token_id
        self.control_tokens = {
            token: bool(added.special)
            for token, added in tokenizer.added_tokens_decoder.items()
            if added.content.strip()
        }
        """The value is true for a special token, and false for a marker such as `</tool_call>`."""

    def single_ids(self, setting: str, tokens: Iterable[str]) -> list[int]:
        """Returns each token's id. Raises InputError for a text that is not a single token."""
        found = []
        for token in tokens:
            if len(ids := self.encode(token)) != 1:
                raise InputError(f"{setting}: {token!r} is not one token of the model")
            found += ids
        return found

    def stop_ids(self, stop_tokens: Iterable[str] = ()) -> set[int]:
        """Returns the tokens that end a trained answer or tool call, and `stop_tokens`.

        Raises InputError only if one of `stop_tokens` is not a single token.
        """
        found = set(self.single_ids("stop_tokens", stop_tokens))
        call = {"role": "assistant", "content": "", "tool_calls": [_CALL]}
        for message, reasoning in itertools.product((_ANSWER, call), ("", "reasoning")):
            with contextlib.suppress(InputError):
                chat = Conversation([_QUESTION, with_reasoning(message, reasoning)])
                found.add(self.reply_ids(chat, 1, self._generation_prompt)[-1])
        with contextlib.suppress(InputError):
            found.add(self._end_of_turn)
        return found

    def plain_reply_ids(self, text: str) -> list[int]:
        """Returns a reply without tool calls. Unlike a template, it never trims the answer."""
        text = self._literal.hide_in_text(text, "assistant")
        reasoning, answer = self._split_reasoning(text)
        whole = self.render(Conversation([_QUESTION, with_reasoning(_ANSWER, reasoning)]), 2)
        lead, found, _ = whole.removeprefix(self._generation_prompt).rpartition(_MARKER)
        if found and whole.startswith(self._generation_prompt) and reasoning in lead:
            text = lead + answer
        elif self._opens_reasoning:
            text = f"{reasoning}\n</think>\n\n{answer}"
        elif reasoning:
            _check_reasoning_is_allowed(self._generation_prompt)
        return [*self.encode(text), self._end_of_turn]

    def as_text(self, chat: Conversation) -> Conversation:
        """Returns the conversation for the template. `encode` keeps its spelled tokens as text."""
        try:
            messages = without_developer_role(chat.messages, str(self._tokenizer.chat_template))
            messages = [self._literal.hide_in_message(each) for each in messages]
            return replace(chat, messages=messages, tools=self._literal.hide_in_tools(chat.tools))
        except RecursionError as error:
            raise InputError("a message or a tool is nested too deeply") from error

    def prompt_ids(self, chat: Conversation) -> list[int]:
        """Returns the ids after which the model writes the conversation's next reply."""
        return self.encode(
            self.render(self.as_text(chat), len(chat.messages), generation_prompt=True)
        )

    def normalized(self, message: Message) -> Message:
        """Moves reasoning in `<think>` tags to its own member, if the template reads that.

        Such a template may otherwise write an empty pair of tags before the content's own.
        """
        if message["role"] != "assistant" or "reasoning" in message or not self._reads_reasoning:
            return message
        reasoning, answer = self._split_reasoning(message["content"])
        return with_reasoning(message | {"content": answer}, reasoning)

    def reply_ids(self, chat: Conversation, index: int, prompt_text: str) -> list[int]:
        """Returns what the model must generate, up to the token at which its server stops."""
        text, message = self._reply_text(chat, index, prompt_text), chat.messages[index]
        inline = message["content"].rpartition("</think>")[0].rpartition("<think>")[2]
        remedy = "remove it from the data, or give the model a template that keeps it"
        if message.get("reasoning", inline).strip() not in text:
            raise InputError(
                f"the chat template drops the reasoning of message {index + 1}; {remedy}"
            )
        if inline.strip() and "reasoning" not in message:
            _check_reasoning_is_allowed(prompt_text)
        calls = message.get("tool_calls", [])
        if any(str(call["function"].get("name")) not in text for call in calls):
            raise InputError(
                f"the chat template drops a tool call of message {index + 1}; {remedy}"
            )
        ids = self.encode(text)
        if self._end_of_turn in ids:
            return ids[: len(ids) - ids[::-1].index(self._end_of_turn)]
        if ids and self.control_tokens.get(ids[-1]):
            return ids
        # With some templates, such as GLM's, the next message's role token ends a reply.
        answer = {"role": "tool", "tool_call_id": calls[0].get("id")} if calls else {"role": "user"}
        answered = [*chat.messages[: index + 1], answer | {"content": _MARKER}]
        longer = self.render(replace(chat, messages=answered), index + 2).rpartition(_MARKER)[0]
        tail = (text if calls else message["content"].strip())[-16:]
        between = self.encode(longer.rpartition(tail)[2]) if tail and tail in longer else []
        ends = [token for token in between[:2] if self.control_tokens.get(token)]
        return [*ids, ends[0] if ends else self._end_of_turn]

    def render(self, chat: Conversation, count: int, generation_prompt: bool = False) -> str:
        try:
            text = self._tokenizer.apply_chat_template(
                chat.messages[:count],
                tools=chat.tools or None,
                add_generation_prompt=generation_prompt,
                tokenize=False,
                **chat.template_kwargs,
            )
            str(text).encode()  # JSON can express lone surrogates, which the tokenizer refuses.
        except Exception as error:  # A template is a program and may raise any exception.
            raise InputError(
                f"cannot apply the chat template: {error}; change the messages, or give the model "
                "a template that accepts them"
            ) from error
        return str(text)

    def encode(self, text: str) -> list[int]:
        return self._literal.encode(text, self._encode)

    def decode(self, ids: list[int]) -> str:
        return str(self._tokenizer.decode(ids, clean_up_tokenization_spaces=False))

    def _encode(self, text: str) -> list[int]:
        ids: list[int] = self._tokenizer.encode(text, add_special_tokens=False, verbose=False)
        return ids

    def _reply_text(self, chat: Conversation, index: int, prompt_text: str) -> str:
        whole = self.render(chat, index + 1)
        if not whole.startswith(prompt_text):
            # The template of gpt-oss removes earlier reasoning as soon as a final answer follows.
            earlier = [
                {key: value for key, value in message.items() if key not in REASONING_KEYS}
                for message in chat.messages[:index]
            ]
            chat = replace(chat, messages=[*earlier, chat.messages[index]])
            prompt_text = self.render(chat, index, generation_prompt=True)
            whole = self.render(chat, index + 1)
        if not whole.startswith(prompt_text):
            raise InputError(
                f"the chat template does not continue its generation prompt with message "
                f"{index + 1}; check `enable_thinking`, or give the model a template that does"
            )
        return whole[len(prompt_text) :].rstrip()

    def _split_reasoning(self, text: str) -> tuple[str, str]:
        """Returns the reasoning and the answer. A reply omits the tag that its prompt opens."""
        head, closed, answer = text.lstrip().partition("</think>")
        reasoning = head.removeprefix("<think>")
        if closed and (reasoning != head or self._opens_reasoning) and "<think>" not in reasoning:
            return reasoning.strip(), answer.lstrip()
        return "", text

    @cached_property
    def _literal(self) -> LiteralText:
        frame = ""
        for first in ([], [{"role": "system", "content": "system"}]):
            chat = Conversation([*first, _QUESTION, _ANSWER, _QUESTION])
            with contextlib.suppress(InputError):  # Some templates reject a system message.
                frame += self.render(chat, len(chat.messages), generation_prompt=True)
        return LiteralText(self._tokenizer, frame)

    @cached_property
    def _generation_prompt(self) -> str:
        return self.render(Conversation([_QUESTION]), 1, generation_prompt=True)

    @cached_property
    def _opens_reasoning(self) -> bool:
        return self._generation_prompt.rstrip().endswith("<think>")

    @cached_property
    def _reads_reasoning(self) -> bool:
        message = with_reasoning({"role": "assistant", "content": "answer"}, _MARKER)
        return _MARKER in self.render(Conversation([_QUESTION, message]), 2)

    @cached_property
    def _end_of_turn(self) -> int:
        """The first control token that the template puts after an assistant message.

        A token that also separates the reasoning from the answer does not count. For a template
        without such a token, it is the end-of-sequence token, at which servers stop.
        """
        _, found, suffix = self.render(Conversation([_QUESTION, _ANSWER]), 2).rpartition(_MARKER)
        if not found:
            raise InputError(
                "the chat template drops the text of a message, as those for images do; give the "
                "model a template that takes a string as `content`"
            )
        reasoned = self.render(Conversation([_QUESTION, with_reasoning(_ANSWER, _MARKER)]), 2)
        inner = self.encode("".join(reasoned.split(_MARKER)[1:-1]))
        for token in self.encode(suffix):
            if token in self.control_tokens and token not in inner:
                return token
        if self._tokenizer.eos_token_id is None:
            raise InputError(
                "the chat template puts no end-of-turn token after a reply, and the tokenizer has "
                "no eos_token; set one in tokenizer_config.json"
            )
        return int(self._tokenizer.eos_token_id)
