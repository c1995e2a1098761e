"""Encodes conversations as the token ids of supervised samples, through the chat template."""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace

from warpsmith_engine.chat_format import ChatFormat, Conversation
from warpsmith_engine.errors import InputError
from warpsmith_engine.models import load_tokenizer
from warpsmith_engine.train.dropped_parts import MarkedConversation

_CUT_MARGIN_TOKENS = 256
_MANY_CHARACTERS_PER_TOKEN = 16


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

    def __init__(self, base: str, chat_template: str = "") -> None:
        tokenizer = load_tokenizer(base, chat_template)
        self._format, self._template = ChatFormat(tokenizer), str(tokenizer.chat_template)

    def single_ids(self, setting: str, tokens: Iterable[str]) -> list[int]:
        return self._format.single_ids(setting, tokens)

    def text_of(self, token: int) -> str:
        return self._format.decode([token])

    def template_ids(self, stop_tokens: Iterable[str]) -> list[int]:
        """Returns the tokens that end a reply, and then the template's other control tokens."""
        stops = self._format.stop_ids(stop_tokens)
        written = {
            each for each in self._format.control_tokens if self.text_of(each) in self._template
        }
        return [*sorted(stops), *sorted(written - stops)]

    def further_stop_ids(self, stop_tokens: list[str]) -> list[int]:
        """Returns the ids at which a server must stop, without the one at which all do."""
        return sorted(self._format.stop_ids(stop_tokens) - {self._format.eos_id})

    def prompt(self, system: str, user: str) -> list[int]:
        """Returns the ids that the embedded server and vLLM give to the two messages."""
        messages = [{"role": "system", "content": system}, {"role": "user", "content": user}]
        return self._format.prompt_ids(Conversation(messages))

    def reply(self, text: str) -> list[int]:
        return self._format.plain_reply_ids(text)

    def conversation(self, chat: Conversation, context_tokens: int) -> EncodedConversation:
        """Returns each assistant message after the prompt that a server would give it.

        Replies share a sequence while each prompt extends the previous reply. A template that
        rewrites earlier messages, for example to remove their reasoning, starts a new sequence.
        A message with `weight: 0` is only context, as in OpenAI's fine-tuning files. The
        template must keep every part of a trained reply and of the messages before it.
        """
        chat = self._format.as_text(chat)
        chat = replace(chat, messages=[self._format.normalized(each) for each in chat.messages])
        trained = [
            index
            for index, message in enumerate(chat.messages)
            if index > 0 and message["role"] == "assistant" and message.get("weight") != 0
        ]
        if not trained:
            raise InputError("the conversation has no assistant message to train on")
        encoded = EncodedConversation()
        text = ""  # of the last sequence
        first_that_may_fit = 0
        marked, checked = MarkedConversation(self._format, chat), 0
        for index in trained:
            if index < first_that_may_fit:
                continue
            prompt_text = self._format.render(chat, index, generation_prompt=True)
            last = encoded.sequences[-1] if encoded.sequences else TrainedSequence([], [])
            prompt = self._prompt_within(prompt_text, context_tokens, text, last.ids)
            if prompt is None:
                first_that_may_fit = self._next_shorter_prompt(chat, index, context_tokens)
                continue
            if self._far_exceeds(chat.messages[index]["content"], context_tokens):
                continue
            reply = self._format.reply_ids(chat, index, prompt_text)
            if len(prompt) + len(reply) > context_tokens:
                continue
            context = set(range(checked, index)).difference(trained)
            marked.check_reply(index, sorted(context))
            checked = index
            if not last.ids or prompt[: len(last.ids)] != last.ids:
                last = TrainedSequence([], [])
                encoded.sequences.append(last)
            last.ids = prompt + reply
            last.replies.append((len(prompt), len(reply)))
            text = prompt_text + self._format.decode(reply)
        encoded.replies_too_long = len(trained) - sum(len(one.replies) for one in encoded.sequences)
        return encoded

    def _next_shorter_prompt(self, chat: Conversation, index: int, context_tokens: int) -> int:
        """Returns the index of the next message whose prompt may fit, if that of `index` does not.

        A prompt shrinks only when a user's message makes the template remove earlier reasoning. If
        it is too long even then, all later ones are, and the rest of the conversation is not read.
        """
        for count in range(index + 1, len(chat.messages)):
            message = chat.messages[count - 1]
            # Qwen's templates take a user's message in these tags for a tool's result.
            if message["role"] == "user" and not message["content"].startswith("<tool_response>"):
                text = self._format.render(chat, count, generation_prompt=True)
                if self._prompt_within(text, context_tokens, "", []) is None:
                    break
                return count
        return len(chat.messages)

    def _prompt_within(
        self, text: str, context_tokens: int, known_text: str, known_ids: list[int]
    ) -> list[int] | None:
        """Returns the prompt's ids, or None if they leave no room for a reply."""
        if self._far_exceeds(text, context_tokens):
            return None
        ids = self._encode_after(text, known_text, known_ids)
        if not ids:
            raise InputError("the chat template produced an empty prompt")
        return ids if len(ids) < context_tokens else None

    def _far_exceeds(self, text: str, tokens: int) -> bool:
        """Returns whether a prefix shows that the text has more tokens, which spares encoding it.

        The margin covers the tokens that cutting the text changes.
        """
        enough = tokens + _CUT_MARGIN_TOKENS
        length = enough * _MANY_CHARACTERS_PER_TOKEN
        if len(text) <= length:
            return False
        prefix = text[:length].encode(errors="replace").decode()  # It may have lone surrogates.
        return len(self._format.encode(prefix)) > enough

    def _encode_after(self, text: str, known_text: str, known_ids: list[int]) -> list[int]:
        """Encodes `text`, but not again a prefix whose ids are known and end in a control token.

        The tokenizer splits at such a token, so the result is exact and the work stays linear in
        the length of a conversation.
        """
        if not (
            known_ids
            and known_ids[-1] in self._format.control_tokens
            and text.startswith(known_text)
        ):
            return self._format.encode(text)
        rest = self._format.encode(self._format.decode(known_ids[-1:]) + text[len(known_text) :])
        return known_ids + rest[1:] if rest[0] == known_ids[-1] else self._format.encode(text)
