"""Finds the parts of a conversation that a chat template leaves out of its text.

A template may escape or trim a text, and a short text may occur in the result by chance. Each part
therefore gets a marker of letters and digits, and the check looks for the markers. Reasoning has no
marker, because templates remove it from earlier messages on purpose.
"""

import re
from collections.abc import Iterable
from dataclasses import replace
from typing import Any

from warpsmith_engine.chat_format import ChatFormat, Conversation
from warpsmith_engine.errors import InputError
from warpsmith_engine.messages import Message

_MARKER = re.compile(r"WarpsmithPart\d+X")
_TOOLS = -1  # This takes the place of a message's index for the list of tools.


class MarkedConversation:
    def __init__(self, chat_format: ChatFormat, chat: Conversation) -> None:
        self._format = chat_format
        self._chat = chat
        self._count = 0
        self._parts: dict[int, dict[str, str]] = {}  # Each marker has its part's description.
        tools = [self._marked_tool(tool) for tool in chat.tools]
        self._marked = replace(chat, messages=[], tools=tools)

    def check_reply(self, index: int, context: Iterable[int]) -> None:
        """Raises InputError unless the reply has its own parts, and its prompt those of `context`.

        `context` has the indexes of earlier messages. The prompt must also have all tools.
        """
        messages = self._marked.messages
        messages += map(self._marked_message, range(len(messages), index + 1))
        prompt = self._format.render(self._marked, index, generation_prompt=True)
        self._check(prompt, [_TOOLS, *context])
        self._check(self._format.render(self._marked, index + 1), [index])

    def _check(self, text: str, owners: Iterable[int]) -> None:
        found = set(_MARKER.findall(text))
        for owner in owners:
            for marker, part in self._parts.get(owner, {}).items():
                if marker not in found:
                    raise InputError(
                        f"the chat template drops {part}; remove it from the data, or give the "
                        "model a template that keeps it"
                    )

    def _new_marker(self, owner: int, part: str) -> str:
        self._count += 1
        marker = f"WarpsmithPart{self._count}X"
        self._parts.setdefault(owner, {})[marker] = part
        return marker

    def _marked_tool(self, tool: Any) -> Any:
        """Marks the description, because a template may look a tool up by its name."""
        if not isinstance(tool, dict):
            return tool
        if isinstance(tool.get("function"), dict):
            return tool | {"function": self._marked_tool(tool["function"])}
        return tool | {"description": self._new_marker(_TOOLS, "the definition of a tool")}

    def _marked_message(self, index: int) -> Message:
        message = dict(self._chat.messages[index])
        name = f"message {index + 1} ({message['role']})"
        if message["content"].strip():
            message["content"] += self._new_marker(index, f"the text of {name}")
        if "tool_calls" in message:
            message["tool_calls"] = [
                self._marked_call(call, index, f"tool call {number} of {name}")
                for number, call in enumerate(message["tool_calls"], 1)
            ]
        return message

    def _marked_call(self, call: Message, index: int, name: str) -> Message:
        arguments = {"value": self._new_marker(index, name)}
        return call | {"function": call["function"] | {"arguments": arguments}}
