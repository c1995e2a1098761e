"""The route /conversations, which turns rows of chat demonstrations into token sequences."""

import json
from pathlib import Path
from typing import Any

from warpsmith_engine.errors import InputError
from warpsmith_engine.messages import RESERVED_KWARGS, Message, template_message
from warpsmith_engine.train.chat import REASONING_KEYS, ChatEncoder, Conversation
from warpsmith_engine.train.conversation_files import ConversationFiles
from warpsmith_engine.train.protocol import Fields

_ROLES = ("system", "developer", "user", "assistant", "tool")


def parse_conversation(row: dict[str, Any], template_kwargs: dict[str, Any]) -> Conversation:
    """Returns a row's conversation, or raises InputError. The row's template variables win."""
    messages = [_message(each) for each in _column(row, "messages", list)]
    if not messages:
        raise InputError("the row has no `messages`")
    tools = [_decoded(tool, "tools") for tool in _column(row, "tools", list)]
    kwargs = template_kwargs | _column(row, "chat_template_kwargs", dict)
    if row.get("enable_thinking") is not None:
        kwargs["enable_thinking"] = row["enable_thinking"]
    if reserved := RESERVED_KWARGS & kwargs.keys():
        raise InputError(f"`{min(reserved)}` is not a template variable")
    return Conversation(messages, tools, kwargs)


def _column(row: dict[str, Any], name: str, kind: type) -> Any:
    value = _decoded(row.get(name) or kind(), name)
    if not isinstance(value, kind):
        raise InputError(f"`{name}` must be {'a list' if kind is list else 'an object'}")
    return value


def _decoded(value: object, name: str) -> Any:
    """Decodes a string of JSON, in which data sets often store values of varying structure."""
    try:
        return json.loads(value) if isinstance(value, str) else value
    except (ValueError, RecursionError) as error:
        raise InputError(f"`{name}` is a string but not JSON") from error


def _message(given: object) -> Message:
    message = {key: each for key, each in template_message(given).items() if each is not None}
    if message["role"] not in _ROLES:
        raise InputError(f"a `role` is {message['role']!r:.40}, not one of {', '.join(_ROLES)}")
    # Some templates only test whether these members exist.
    if not message.get("tool_calls"):
        message.pop("tool_calls", None)
    texts = [message.pop(key, "") for key in REASONING_KEYS]
    if not all(isinstance(text, str) for text in texts):
        raise InputError("a message's reasoning must be a string")
    reasoning = next(filter(None, texts), "")
    return message | dict.fromkeys(REASONING_KEYS, reasoning) if reasoning else message


class ConversationReader:
    """Keeps the files open between steps, so that consecutive steps read each row once."""

    def __init__(self) -> None:
        self._files: ConversationFiles | None = None

    def answer(self, fields: Fields, chat: ChatEncoder, context_tokens: int) -> dict[str, object]:
        """Returns the route's reply. A bad row is skipped and described in `skipped`."""
        path, seed = Path(fields.text("path")), fields.integer("seed")
        kwargs = _column({"kwargs": fields.text("template_kwargs", True)}, "kwargs", dict)
        if self._files is None or (self._files.path, self._files.seed) != (path, seed):
            self._files = ConversationFiles(path, seed)
        conversations, skipped, too_long = [], [], 0
        for row in self._files.read(fields.integer("first"), fields.integer("count", 1)):
            try:
                encoded = chat.conversation(parse_conversation(row.parse(), kwargs), context_tokens)
            except InputError as error:
                skipped.append(f"{row.place}: {error}")
                continue
            conversations.append([vars(sequence) for sequence in encoded.sequences])
            too_long += encoded.replies_too_long
        return {"conversations": conversations, "skipped": skipped, "replies_too_long": too_long}
