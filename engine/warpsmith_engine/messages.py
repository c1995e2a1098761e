"""Converts messages in OpenAI's format to the form that chat templates expect, as vLLM does."""

import json
from typing import Any

from warpsmith_engine.errors import InputError

Message = dict[str, Any]

# Servers, data sets and chat templates use these three names for a message's reasoning.
REASONING_KEYS = ("reasoning_content", "reasoning", "thinking")
# These are arguments of `apply_chat_template` itself, not variables of a template.
RESERVED_KWARGS = {"chat_template", "continue_final_message", "return_assistant_tokens_mask"}


def template_message(message: object) -> Message:
    """Returns the message with text content and decoded tool arguments, or raises InputError."""
    if not isinstance(message, dict) or not isinstance(message.get("role"), str):
        raise InputError("Each of `messages` must be an object with a `role`.")
    content = message.get("content")
    if isinstance(content, list) and all(_is_text_part(part) for part in content):
        content = "\n".join(part["text"] for part in content)
    if not isinstance(content, str | None):
        raise InputError("`messages` must be text only.")
    parsed = {**message, "content": content or ""}
    calls = message.get("tool_calls")
    if not isinstance(calls, list | None):
        raise InputError("`tool_calls` must be a list.")
    if calls:
        parsed["tool_calls"] = [_template_call(call) for call in calls]
    return parsed


def without_developer_role(messages: list[Message], chat_template: str) -> list[Message]:
    """Merges all instructions into one system message, unless the template knows `developer`."""
    knows_role = any(f"{quote}developer{quote}" in chat_template for quote in "\"'")
    if knows_role or all(each["role"] != "developer" for each in messages):
        return messages
    roles = ("system", "developer")
    texts = [each["content"] for each in messages if each["role"] in roles and each["content"]]
    others = [each for each in messages if each["role"] not in roles]
    return [{"role": "system", "content": "\n\n".join(texts)}, *others]


def _is_text_part(part: object) -> bool:
    return isinstance(part, dict) and isinstance(part.get("text"), str)


def _template_call(call: Any) -> Message:
    try:
        function = call["function"]
        arguments = function["arguments"]
        if not isinstance(arguments, dict):
            arguments = json.loads(arguments)
        return {**call, "function": {**function, "arguments": arguments}}
    except (KeyError, TypeError, ValueError, RecursionError) as error:
        raise InputError(
            "Each of `tool_calls` must have a `function` whose `arguments` is a string of JSON."
        ) from error
