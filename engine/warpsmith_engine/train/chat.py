"""Encodes conversations as the token ids of supervised samples, through the chat template."""

from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

from warpsmith_engine.errors import InputError
from warpsmith_engine.messages import Message
from warpsmith_engine.models import load_tokenizer

_MARKER = "WarpsmithReplyMarker"
# Servers, data sets and chat templates use these three names for a message's reasoning.
REASONING_KEYS = ("reasoning_content", "reasoning", "thinking")


@dataclass(frozen=True)
class Conversation:
    messages: list[Message]
    tools: list[Any] = field(default_factory=list)
    template_kwargs: dict[str, Any] = field(default_factory=dict)


@dataclass
class TrainedSequence:
    ids: list[int]
    replies: list[tuple[int, int]]  # the start and the length of each span that has a loss


@dataclass
class EncodedConversation:
    sequences: list[TrainedSequence] = field(default_factory=list)
    replies_too_long: int = 0


class ChatEncoder:
    """Methods raise InputError for messages that the template cannot represent."""

    def __init__(self, base: str) -> None:
        self._tokenizer = load_tokenizer(base)
        # The value is true for a special token, and false for a marker such as `</tool_call>`.
        self._control_tokens = {
            token: bool(added.special)
            for token, added in self._tokenizer.added_tokens_decoder.items()
            if added.content.strip()
        }

    def prompt(self, system: str, user: str) -> list[int]:
        """Returns the ids that the embedded server and vLLM give to the two messages."""
        messages = [{"role": "system", "content": system}, {"role": "user", "content": user}]
        return self._encode(self._render(Conversation(messages), 2, generation_prompt=True))

    def reply(self, text: str) -> list[int]:
        return [*self._encode(text), self._end_of_turn]

    def conversation(self, chat: Conversation, context_tokens: int) -> EncodedConversation:
        """Returns each assistant message after the prompt that a server would give it.

        Replies share a sequence while each prompt extends the previous reply. A template that
        rewrites earlier messages, for example to remove their reasoning, starts a new sequence.
        A message with `weight: 0` is only context, as in OpenAI's fine-tuning files.
        """
        trained = [
            index
            for index, message in enumerate(chat.messages)
            if index > 0 and message["role"] == "assistant" and message.get("weight") != 0
        ]
        if not trained:
            raise InputError("the conversation has no assistant message to train on")
        encoded = EncodedConversation()
        text = ""  # of the last sequence
        for index in trained:
            prompt_text = self._render(chat, index, generation_prompt=True)
            reply = self._reply_ids(chat, index, prompt_text)
            last = encoded.sequences[-1] if encoded.sequences else TrainedSequence([], [])
            prompt = self._encode_after(prompt_text, text, last.ids)
            if not prompt:
                raise InputError("the chat template produced an empty prompt")
            if len(prompt) + len(reply) > context_tokens:
                encoded.replies_too_long += 1
                continue
            if not last.ids or prompt[: len(last.ids)] != last.ids:
                last = TrainedSequence([], [])
                encoded.sequences.append(last)
            last.ids = prompt + reply
            last.replies.append((len(prompt), len(reply)))
            text = prompt_text + self._decode(reply)
        return encoded

    def _reply_ids(self, chat: Conversation, index: int, prompt_text: str) -> list[int]:
        """Returns what the model must generate, up to the token at which its server stops."""
        text, message = self._reply_text(chat, index, prompt_text), chat.messages[index]
        inline = message["content"].rpartition("</think>")[0].rpartition("<think>")[2]
        if message.get("reasoning", inline).strip() not in text:
            raise InputError(f"the chat template drops the reasoning of message {index + 1}")
        calls = message.get("tool_calls", [])
        if any(str(call["function"].get("name")) not in text for call in calls):
            raise InputError(f"the chat template drops a tool call of message {index + 1}")
        ids = self._encode(text)
        if self._end_of_turn in ids:
            return ids[: len(ids) - ids[::-1].index(self._end_of_turn)]
        if ids and self._control_tokens.get(ids[-1]):
            return ids
        # With some templates, such as GLM's, the next message's role token ends a reply.
        answer = {"role": "tool", "tool_call_id": calls[0].get("id")} if calls else {"role": "user"}
        answered = [*chat.messages[: index + 1], answer | {"content": _MARKER}]
        longer = self._render(replace(chat, messages=answered), index + 2).rpartition(_MARKER)[0]
        tail = (text if calls else message["content"].strip())[-16:]
        between = self._encode(longer.rpartition(tail)[2]) if tail and tail in longer else []
        ends = [token for token in between[:2] if self._control_tokens.get(token)]
        return [*ids, ends[0] if ends else self._end_of_turn]

    def _reply_text(self, chat: Conversation, index: int, prompt_text: str) -> str:
        whole = self._render(chat, index + 1)
        if not whole.startswith(prompt_text):
            # The template of gpt-oss removes earlier reasoning as soon as a final answer follows.
            earlier = [
                {key: value for key, value in message.items() if key not in REASONING_KEYS}
                for message in chat.messages[:index]
            ]
            chat = replace(chat, messages=[*earlier, chat.messages[index]])
            prompt_text = self._render(chat, index, generation_prompt=True)
            whole = self._render(chat, index + 1)
        if not whole.startswith(prompt_text):
            raise InputError(
                f"the chat template does not continue its generation prompt with message "
                f"{index + 1}; check `enable_thinking`, or give the model a template that does"
            )
        return whole[len(prompt_text) :].rstrip()

    def _encode_after(self, text: str, known_text: str, known_ids: list[int]) -> list[int]:
        """Encodes `text`, but not again a prefix whose ids are known and end in a control token.

        The tokenizer splits at such a token, so the result is exact and the work stays linear in
        the length of a conversation.
        """
        if not (
            known_ids and known_ids[-1] in self._control_tokens and text.startswith(known_text)
        ):
            return self._encode(text)
        rest = self._encode(self._decode(known_ids[-1:]) + text[len(known_text) :])
        return known_ids + rest[1:] if rest[0] == known_ids[-1] else self._encode(text)

    @cached_property
    def _end_of_turn(self) -> int:
        """The first control token that the template puts after an assistant message.

        For a template without one, it is the end-of-sequence token, at which servers stop.
        """
        messages = [{"role": "user", "content": "user"}, {"role": "assistant", "content": _MARKER}]
        _, found, suffix = self._render(Conversation(messages), 2).rpartition(_MARKER)
        for token in self._encode(suffix) if found else []:
            if token in self._control_tokens:
                return token
        if self._tokenizer.eos_token_id is None:
            raise InputError(
                "the chat template puts no end-of-turn token after a reply, and the tokenizer has "
                "no eos_token; set one in tokenizer_config.json"
            )
        return int(self._tokenizer.eos_token_id)

    def _render(self, chat: Conversation, count: int, generation_prompt: bool = False) -> str:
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
            raise InputError(f"cannot apply the chat template: {error}") from error
        return str(text)

    def _encode(self, text: str) -> list[int]:
        ids: list[int] = self._tokenizer.encode(text, add_special_tokens=False, verbose=False)
        return ids

    def _decode(self, ids: list[int]) -> str:
        return str(self._tokenizer.decode(ids, clean_up_tokenization_spaces=False))
