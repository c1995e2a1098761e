"""Keeps text that spells a special token from becoming that token.

A chat template yields one string, in which the tokenizer cannot tell the template's tokens from a
message's. Each spelling in a message is therefore replaced by a placeholder before the template
sees it, and encoded as text afterwards.

| Place | These stay text |
|---|---|
| Fenced code, tool results and arguments | Special tokens, and markers such as `</think>` |
| Other text of a user | Special tokens |
| Other text of the system or the assistant | The tokens that delimit messages |

A data set can thus still teach a model its own special tokens.
"""

import re
from collections.abc import Callable, Iterable
from typing import Any

from transformers import PreTrainedTokenizerBase

from warpsmith_engine.messages import REASONING_KEYS, Message

_PREFIX = "WarpsmithLiteral"
_PLACEHOLDER = re.compile(rf"{_PREFIX}((?:[0-9a-f]{{2}})+)_")
_REASONING_TAGS = frozenset({"<think>", "</think>"})
# Some tokenizers, such as DeepSeek's, do not mark their role tokens as special.
_BARRED = re.compile(r"<[|\uff5c].+[|\uff5c]>")
# Reasoning may leave a fence unclosed, so a block ends at a tag that starts a line.
_FENCED = re.compile(
    r"(^[ \t]*```[^`\n]*\n(?:(?![ \t]*```|</think>).*\n)*[ \t]*```[ \t\r]*$)", re.M
)


def _pattern_of(texts: Iterable[str]) -> re.Pattern[str]:
    longest_first = sorted({_PREFIX, *texts}, key=len, reverse=True)
    return re.compile("|".join(map(re.escape, longest_first)))


def _hidden(pattern: re.Pattern[str], value: Any) -> Any:
    if isinstance(value, str):
        return pattern.sub(lambda found: f"{_PREFIX}{found[0].encode().hex()}_", value)
    if isinstance(value, dict):
        return {_hidden(pattern, key): _hidden(pattern, each) for key, each in value.items()}
    return [_hidden(pattern, each) for each in value] if isinstance(value, list) else value


class LiteralText:
    """`frame` is a plain conversation as the tokenizer's chat template writes it."""

    def __init__(self, tokenizer: PreTrainedTokenizerBase, frame: str) -> None:
        added = [each for each in tokenizer.added_tokens_decoder.values() if each.content.strip()]
        self._added = {each.content for each in added}
        special = {each.content for each in added if each.special or _BARRED.match(each.content)}
        special -= _REASONING_TAGS
        template = str(tokenizer.chat_template)
        markers = {each for each in self._added if each[0] in "<[" and each in template}
        named = {tokenizer.bos_token, tokenizer.eos_token, tokenizer.pad_token}
        self._in_code = _pattern_of(special | markers | _REASONING_TAGS)
        self._special = _pattern_of(special)
        self._delimiters = _pattern_of(each for each in special if each in frame or each in named)

    def hide_in_text(self, text: str, role: str) -> str:
        """Returns a message's text with placeholders."""
        prose = {"user": self._special, "tool": self._in_code}.get(role, self._delimiters)
        return "".join(
            _hidden(self._in_code if index % 2 else prose, part)
            for index, part in enumerate(_FENCED.split(text))
        )

    def hide_in_message(self, message: Message) -> Message:
        """Returns the message with placeholders in all of its members."""
        return {
            key: self.hide_in_text(value, message["role"])
            if isinstance(value, str) and key in ("content", *REASONING_KEYS)
            else _hidden(self._in_code, value)
            for key, value in message.items()
        }

    def hide_in_tools(self, tools: list[Any]) -> list[Any]:
        return [_hidden(self._special, tool) for tool in tools]

    def encode(self, text: str, encode: Callable[[str], list[int]]) -> list[int]:
        """Returns the ids of a text with placeholders, in which each stands for its spelling.

        The text is encoded in pieces that end inside the spelled tokens. That also works for a
        unigram model, which would find such a token in its ordinary vocabulary.
        """
        parts: list[list[str]] = [[]]
        for index, part in enumerate(_PLACEHOLDER.split(text)):
            spelled = bytes.fromhex(part).decode(errors="replace") if index % 2 else part
            if index % 2 and spelled in self._added:
                parts[-1].append(spelled[0])
                parts.append([spelled[1:]])
            else:
                parts[-1].append(spelled)
        pieces = ["".join(each) for each in parts]
        ids = encode(pieces[0])
        for piece in pieces[1:]:
            # SentencePiece adds a space at the start of a text, so a line feed takes that place.
            lead, continued = encode("\n"), encode("\n" + piece)
            ids += continued[len(lead) :] if continued[: len(lead)] == lead else encode(piece)
        return ids
