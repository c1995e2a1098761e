"""Encodes a conversation as the token ids of a supervised sample."""

from warpsmith_engine.models import load_tokenizer
from warpsmith_engine.train.errors import BadRequestError

_MARKER = "WarpsmithReplyMarker"


class ChatEncoder:
    def __init__(self, base: str) -> None:
        self._tokenizer = load_tokenizer(base)
        self._end_of_turn = self._find_end_of_turn()

    def prompt(self, system: str, user: str) -> list[int]:
        """Returns the ids that the embedded server and vLLM give to the two messages."""
        return self._encode(self._render(system, user))

    def reply(self, text: str) -> list[int]:
        return [*self._encode(text), self._end_of_turn]

    def _find_end_of_turn(self) -> int:
        """Returns the first control token that the template puts after an assistant message.

        For a template without one, it returns the end-of-sequence token, at which servers stop.
        """
        _, found, suffix = self._render("system", "user", _MARKER).rpartition(_MARKER)
        added = self._tokenizer.added_tokens_decoder
        for token in self._encode(suffix) if found else []:
            if token in added and added[token].content.strip():
                return token
        if self._tokenizer.eos_token_id is None:
            raise BadRequestError(
                "the chat template puts no end-of-turn token after a reply, and the tokenizer has "
                "no eos_token; set one in tokenizer_config.json"
            )
        return int(self._tokenizer.eos_token_id)

    def _render(self, system: str, user: str, reply: str | None = None) -> str:
        messages = [{"role": "system", "content": system}, {"role": "user", "content": user}]
        if reply is not None:
            messages.append({"role": "assistant", "content": reply})
        try:
            text = self._tokenizer.apply_chat_template(
                messages, add_generation_prompt=reply is None, tokenize=False
            )
        except Exception as error:  # A template is a program and may raise any exception.
            raise BadRequestError(f"cannot apply the chat template: {error}") from error
        return str(text)

    def _encode(self, text: str) -> list[int]:
        ids: list[int] = self._tokenizer.encode(text, add_special_tokens=False, verbose=False)
        return ids
