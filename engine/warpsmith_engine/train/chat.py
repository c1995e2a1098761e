"""Encodes conversations as the token ids of supervised samples, through the chat template."""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace

from warpsmith_engine.chat_format import ChatFormat, Conversation
from warpsmith_engine.errors import InputError
from warpsmith_engine.models import load_tokenizer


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
        A message with `weight: 0` is only context, as in OpenAI's fine-tuning files.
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
        for index in trained:
            prompt_text = self._format.render(chat, index, generation_prompt=True)
            reply = self._format.reply_ids(chat, index, prompt_text)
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
            text = prompt_text + self._format.decode(reply)
        return encoded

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
