"""Strict mocks of hosted model APIs, which reject the requests that the real services reject.

The request and reply members follow the official clients openai-python and mistralai. The error
bodies follow those that users of each service have published. Every mock plays the same agent: it
compiles a kernel, measures it, and then stops without repeating it.
"""

from __future__ import annotations

import itertools
import json
import re
from collections.abc import Iterator
from typing import Any

Json = dict[str, Any]
TOOLS = ("compile", "measure")
LAST_WORDS = "The kernel is correct and fast."


class Rejected(Exception):
    """A provider's error response."""

    def __init__(self, status: int, body: Json | list[Json]) -> None:
        super().__init__(status, body)
        self.status, self.body = status, body


class Provider:
    """A script for `ScriptedServer` that speaks the Chat Completions API."""

    path = "/v1/chat/completions"

    def __init__(self, kernel: str) -> None:
        self.arguments = json.dumps({"candidate": kernel})
        self.rejections: list[Rejected] = []
        self.issued: list[Any] = []  # every reply that called a tool
        self.returned: list[Any] = []  # every such reply that a request contained
        self._ids = itertools.count(1)

    def __call__(self, _: int, request: Json) -> tuple[Any, ...]:
        body = {name: value for name, value in request.items() if name != "path"}
        try:
            if request["path"] != self.path:
                raise Rejected(404, {"error": {"message": f"Invalid URL ({request['path']})"}})
            self.check_fields(body)
            response = self.respond(body)
            return ("events", list(self.events(response))) if body["stream"] else ("json", response)
        except Rejected as rejected:
            # A worker finds out by itself that a provider lacks this field.
            if "stream_options" not in json.dumps(rejected.body):
                self.rejections.append(rejected)
            return "error", rejected.status, rejected.body

    def events(self, response: Json) -> Iterator[Json | str]:
        """Streams each member of the message in a chunk, and each call's arguments in two."""
        [choice] = response["choices"]
        message = dict(choice["message"])
        calls = message.pop("tool_calls", None) or []
        deltas = [{name: value} for name, value in message.items()]
        for call in calls:
            arguments = call["function"]["arguments"]
            start = call | {"function": call["function"] | {"arguments": arguments[:9]}}
            deltas += [
                {"tool_calls": [one]} for one in (start, {"function": {"arguments": arguments[9:]}})
            ]
        for delta in deltas:
            yield {"model": response["model"], "choices": [{"index": 0, "delta": delta}]}
        ending = {"index": 0, "delta": {}, "finish_reason": choice["finish_reason"]}
        yield {"choices": [ending], "usage": response["usage"]}
        yield "[DONE]"

    def error(self, message: str, status: int = 400) -> Rejected:
        return Rejected(status, {"error": {"message": message, "type": "invalid_request_error"}})

    def check_fields(self, body: Json) -> None:
        """Rejects the top-level fields that the service does not accept."""

    def check_message(self, message: Json) -> None:
        """Rejects an assistant message that lacks what the service issued with it."""

    def call(self, tool: str) -> Json:
        function = {"name": tool, "arguments": self.arguments}
        return {"id": f"call_{next(self._ids):024}", "type": "function", "function": function}

    def calling(self, tool: str) -> Json:
        return {"role": "assistant", "content": None, "tool_calls": [self.call(tool)]}

    def stopping(self) -> Json:
        return {"role": "assistant", "content": LAST_WORDS}

    def respond(self, body: Json) -> Json:
        earlier = [message for message in body["messages"] if message["role"] == "assistant"]
        self.returned += earlier
        for message in earlier:
            self.check_message(message)
        called = [call["id"] for message in earlier for call in message["tool_calls"]]
        if called != [one["tool_call_id"] for one in body["messages"] if one["role"] == "tool"]:
            raise self.error("Every tool call must be followed by a tool message with its id.")
        if len(earlier) < len(TOOLS):
            message, reason = self.calling(TOOLS[len(earlier)]), "tool_calls"
            self.issued.append(message)
        else:
            message, reason = self.stopping(), "stop"
        return {
            "object": "chat.completion",
            "model": body["model"],
            "choices": [{"index": 0, "message": message, "finish_reason": reason}],
            "usage": {"prompt_tokens": 10, "completion_tokens": 5, "total_tokens": 15},
        }


class Claude(Provider):
    """Anthropic's OpenAI-compatible endpoint, which does not return the model's reasoning."""

    def check_fields(self, body: Json) -> None:
        if "temperature" in body and "top_p" in body:
            raise self.error("`temperature` and `top_p` cannot both be specified for this model.")


class OpenAiReasoning(Provider):
    def check_fields(self, body: Json) -> None:
        for name in ("max_tokens", "temperature", "top_p"):
            if name in body:
                raise self.error(
                    f"Unsupported parameter: '{name}' is not supported with this model."
                )


class DeepSeek(Provider):
    def calling(self, tool: str) -> Json:
        return {**super().calling(tool), "content": "", "reasoning_content": f"I should {tool}."}

    def check_message(self, message: Json) -> None:
        if "reasoning_content" not in message:
            raise self.error(
                "The `reasoning_content` in the thinking mode must be passed back to the API."
            )


class Gemini(Provider):
    """Gemini's OpenAI-compatible endpoint. This model calls two tools at once."""

    def error(self, message: str, status: int = 400) -> Rejected:
        error = {"code": status, "message": message, "status": "INVALID_ARGUMENT"}
        return Rejected(status, [{"error": error}])

    def check_fields(self, body: Json) -> None:
        if "seed" in body:
            raise self.error(
                'Invalid JSON payload received. Unknown name "seed": Cannot find field.'
            )

    def calling(self, tool: str) -> Json:
        signed = {**self.call(tool), "extra_content": {"google": {"thought_signature": "c2ln"}}}
        return {"role": "assistant", "tool_calls": [signed, self.call("compile")]}

    def check_message(self, message: Json) -> None:
        if "extra_content" not in message["tool_calls"][0]:
            raise self.error("Function call is missing a thought_signature in functionCall parts.")


class Mistral(Provider):
    FIELDS = frozenset(
        "model messages temperature top_p max_tokens stream random_seed tools tool_choice"
        " parallel_tool_calls".split()
    )

    def error(self, message: str, status: int = 400) -> Rejected:
        return Rejected(status, {"object": "error", "message": message, "code": "3280"})

    def check_fields(self, body: Json) -> None:
        detail = [
            {
                "type": "extra_forbidden",
                "loc": ["body", name],
                "msg": "Extra inputs are not permitted",
            }
            for name in body.keys() - self.FIELDS
        ]
        if detail:
            raise Rejected(422, {"object": "error", "message": {"detail": detail}})

    def call(self, tool: str) -> Json:
        function = {"name": tool, "arguments": self.arguments}
        return {"id": f"Ab{next(self._ids):07}", "type": "function", "function": function}

    def calling(self, tool: str) -> Json:
        return {**super().calling(tool), "content": [self._thinking(f"I should {tool}.")]}

    def stopping(self) -> Json:
        content = [self._thinking("That is enough."), {"type": "text", "text": LAST_WORDS}]
        return {"role": "assistant", "content": content, "tool_calls": None}

    def check_message(self, message: Json) -> None:
        for call in message["tool_calls"]:
            if not re.fullmatch("[a-zA-Z0-9]{9}", call["id"]):
                raise self.error(
                    f"Tool call id was {call['id']} but must be a-z, A-Z, 0-9, with a length of 9."
                )

    @staticmethod
    def _thinking(text: str) -> Json:
        return {"type": "thinking", "thinking": [{"type": "text", "text": text}]}


class Responses(Provider):
    """A reasoning model on OpenAI's Responses API, for an account that stores nothing."""

    path = "/v1/responses"
    FIELDS = frozenset(
        "model input instructions include max_output_tokens parallel_tool_calls reasoning store"
        " stream tool_choice tools".split()
    )

    def check_fields(self, body: Json) -> None:
        for name in body.keys() - self.FIELDS:
            raise self.error(f"Unsupported parameter: '{name}'.")
        for index, tool in enumerate(body.get("tools", [])):
            if "name" not in tool:
                raise self.error(f"Missing required parameter: 'tools[{index}].name'.")

    def respond(self, body: Json) -> Json:
        items = body["input"]
        calls = []
        for before, item in itertools.pairwise(items):
            if item.get("type") == "reasoning" and not item.get("encrypted_content"):
                raise self.error(f"Item with id '{item['id']}' not found.", 404)
            if item.get("type") == "function_call":
                if "id" in item and before.get("type") != "reasoning":
                    raise self.error(f"Item '{item['id']}' lacks its required 'reasoning' item.")
                calls.append(item["call_id"])
                self.returned.append([before, item])
        if calls != [one["call_id"] for one in items if one.get("type") == "function_call_output"]:
            raise self.error("No tool output found for function call.")
        number = next(self._ids)
        reasoning: Json = {"id": f"rs_{number}", "type": "reasoning", "summary": []}
        if "reasoning.encrypted_content" in body.get("include", []):
            reasoning["encrypted_content"] = f"gAAAA{number}"
        output = [reasoning, self._item(number, len(calls))]
        if len(calls) < len(TOOLS):
            self.issued.append(output)
        return {
            "object": "response",
            "model": body["model"],
            "status": "completed",
            "error": None,
            "incomplete_details": None,
            "output": output,
            "usage": {"input_tokens": 10, "output_tokens": 5, "total_tokens": 15},
        }

    def events(self, response: Json) -> Iterator[Json | str]:
        for item in response["output"]:
            yield {"type": "response.output_item.done", "item": item}
        yield {"type": "response.completed", "response": response}

    def _item(self, number: int, calls: int) -> Json:
        if calls < len(TOOLS):
            return {
                "id": f"fc_{number}",
                "type": "function_call",
                "status": "completed",
                "call_id": f"call_{number}",
                "name": TOOLS[calls],
                "arguments": self.arguments,
            }
        return {
            "id": f"msg_{number}",
            "type": "message",
            "status": "completed",
            "role": "assistant",
            "content": [{"type": "output_text", "text": LAST_WORDS, "annotations": []}],
        }
