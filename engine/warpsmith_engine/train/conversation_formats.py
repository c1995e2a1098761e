"""Converts the rows of common fine-tuning data sets to conversations in OpenAI's format."""

import json
from collections.abc import Iterable
from typing import Any

from warpsmith_engine.chat_format import Conversation, with_reasoning
from warpsmith_engine.errors import InputError
from warpsmith_engine.messages import REASONING_KEYS, RESERVED_KWARGS, Message, template_message

Columns = dict[str, Any]

# A row takes the first format whose columns it has. common/suite/demonstrations.cc has them too.
_FORMATS = (("messages",), ("conversations",), ("prompt", "completion"), ("instruction", "output"))
_OPTIONAL = ("tools", "chat_template_kwargs", "enable_thinking", "system", "input", "history")
OTHER_FORMATS = "`conversations`, `prompt` and `completion`, or `instruction` and `output`"

_ROLES = ("system", "developer", "user", "assistant", "tool")
_SHAREGPT_ROLES = {"human": "user", "gpt": "assistant", "observation": "tool"}
# Trainers such as slime, Axolotl, ms-swift and torchtune have their own marks for a message that is
# only context. It has a false value under one of the first keys, or a true one under the others.
_TRAINS_KEYS = (
    "step_loss_mask",
    "loss_mask",
    "loss",
    "loss_scale",
    "train",
    "training",
    "trainable",
)
_MASKS_KEYS = ("mask", "masked")


def used_columns(names: Iterable[str]) -> list[str]:
    """Returns those of `names` that a conversation is made of, or none if no format fits."""
    present = set(names)
    required = [name for own in _FORMATS if present.issuperset(own) for name in own]
    return [*required, *(name for name in _OPTIONAL if name in present)] if required else []


def parse_conversation(row: Columns, template_kwargs: dict[str, Any]) -> Conversation:
    """Returns a row's conversation, or raises InputError. The row's template variables win."""
    messages = [_message(each) for each in _messages(row)]
    tools = [_decoded(tool, "tools") for tool in column(row, "tools", list)]
    if not row.get("messages"):
        # ShareGPT files list bare functions.
        tools = [tool if _is_wrapped(tool) else _wrapped(tool) for tool in tools]
    kwargs = template_kwargs | column(row, "chat_template_kwargs", dict)
    if row.get("enable_thinking") is not None:
        kwargs["enable_thinking"] = row["enable_thinking"]
    if reserved := RESERVED_KWARGS & kwargs.keys():
        raise InputError(f"`{min(reserved)}` is not a template variable")
    return Conversation(messages, tools, kwargs)


def column(row: Columns, name: str, kind: type) -> Any:
    value = _decoded(row.get(name) or kind(), name)
    if not isinstance(value, kind):
        raise InputError(f"`{name}` must be {'a list' if kind is list else 'an object'}")
    return value


def _messages(row: Columns) -> list[Any]:
    if messages := column(row, "messages", list):
        return [_from_sharegpt(each) for each in messages]
    if turns := column(row, "conversations", list):
        messages = [_from_sharegpt(each) for each in turns]
    elif row.get("prompt") and row.get("completion"):
        # As in TRL, the assistant messages of a prompt are only context.
        context = [
            each | {"weight": 0} if isinstance(each, dict) else each
            for each in _side(row["prompt"], "user")
        ]
        messages = [*context, *_side(row["completion"], "assistant")]
    elif (row.get("instruction") or row.get("input")) and row.get("output"):
        messages = _from_alpaca(row)
    else:
        raise InputError(f"the row has no `messages`, and no {OTHER_FORMATS}")
    if row.get("system") and _message(messages[0])["role"] != "system":
        messages.insert(0, {"role": "system", "content": row["system"]})
    return list(messages)


def _side(value: object, role: str) -> list[Any]:
    return value if isinstance(value, list) else [{"role": role, "content": value}]


def _from_sharegpt(turn: object) -> object:
    if not isinstance(turn, dict) or "role" in turn or not isinstance(turn.get("from"), str):
        return turn
    message = {key: each for key, each in turn.items() if key not in ("from", "value")}
    if turn["from"] == "function_call":
        calls = _decoded(turn.get("value"), "function_call")
        calls = calls if isinstance(calls, list) else [calls]
        return message | {"role": "assistant", "tool_calls": [_wrapped(call) for call in calls]}
    role = _SHAREGPT_ROLES.get(turn["from"], turn["from"])
    if not isinstance(turn.get("value"), str | list):
        raise InputError("a turn with `from` must have a text as its `value`")
    return message | {"role": role, "content": turn["value"]}


def _from_alpaca(row: Columns) -> list[Any]:
    parts = [row[name] for name in ("instruction", "input") if row.get(name)]
    history = column(row, "history", list)
    if not all(isinstance(part, str) for part in parts):
        raise InputError("`instruction` and `input` must be strings")
    if not all(isinstance(pair, list) and len(pair) == 2 for pair in history):
        raise InputError("`history` must be a list of pairs of an instruction and an output")
    return [
        {"role": role, "content": text}
        for pair in (*history, ["\n".join(parts), row["output"]])
        for role, text in zip(("user", "assistant"), pair, strict=True)
    ]


def _is_wrapped(tool: object) -> bool:
    return not isinstance(tool, dict) or "function" in tool


def _wrapped(function: object) -> dict[str, object]:
    return {"type": "function", "function": function}


def _decoded(value: object, name: str) -> Any:
    """Decodes a string of JSON, in which data sets often store values of varying structure."""
    try:
        return json.loads(value) if isinstance(value, str) else value
    except (ValueError, RecursionError) as error:
        raise InputError(f"`{name}` is a string but not JSON") from error


def _mark(message: Message, key: str, otherwise: bool) -> bool:
    value = message.get(key, otherwise)
    if message["role"] == "assistant" and not isinstance(value, bool | int | float):
        raise InputError(f"a message's `{key}` must be a number, true or false")
    return bool(value)


def _message(given: object) -> Message:
    message = {key: each for key, each in template_message(given).items() if each is not None}
    if message["role"] not in _ROLES:
        raise InputError(f"a `role` is {message['role']!r:.40}, not one of {', '.join(_ROLES)}")
    trains = [_mark(message, key, True) for key in _TRAINS_KEYS]
    if not all(trains) or any(_mark(message, key, False) for key in _MASKS_KEYS):
        message["weight"] = 0
    # Some templates only test whether this member exists.
    if not message.get("tool_calls"):
        message.pop("tool_calls", None)
    texts = [message.pop(key, "") for key in REASONING_KEYS]
    if not all(isinstance(text, str) for text in texts):
        raise InputError("a message's reasoning must be a string")
    message = with_reasoning(message, next(filter(None, texts), ""))
    _check_content(message, isinstance(given, dict) and given.get("content") is not None)
    return message


def _check_content(message: Message, has_content: bool) -> None:
    """Rejects a message that would be trained or shown without a part of what it holds."""
    if message.get("function_call") and "tool_calls" not in message:
        raise InputError("a message has a `function_call`; write it as `tool_calls`")
    if "tool_calls" in message or "reasoning" in message:
        return
    if not has_content:
        raise InputError(f"a message of the {message['role']} has no `content`")
    is_trained = message["role"] == "assistant" and message.get("weight") != 0
    if is_trained and not message["content"].strip():
        raise InputError("an assistant message has an empty `content` and no tool call")
