"""Options, requests and errors of the server. This module does not import PyTorch."""

import json
import sys
from dataclasses import dataclass
from typing import Any, TypeVar

from warpsmith_engine.errors import InputError
from warpsmith_engine.json_limits import parse_json
from warpsmith_engine.messages import template_message

Json = dict[str, Any]
_T = TypeVar("_T")

_TYPE_NAMES = {
    bool: "a boolean",
    int: "an integer",
    float: "a number",
    str: "a string",
    list: "an array",
    dict: "an object",
}

# These fields of vLLM's would change the reply, so only null or the neutral value is accepted.
_NEUTRAL_VALUES: Json = {
    "stream": False,
    "n": 1,
    "frequency_penalty": 0,
    "presence_penalty": 0,
    "repetition_penalty": 1,
    "logit_bias": {},
    "stop": [],
    "bad_words": [],
    "allowed_token_ids": None,
    "min_tokens": 0,
    "top_logprobs": 0,
    "prompt_logprobs": None,
    "response_format": {"type": "text"},
    "structured_outputs": None,
    "use_beam_search": False,
    "echo": False,
    "add_generation_prompt": True,
    "continue_final_message": False,
    "truncate_prompt_tokens": None,
    "skip_special_tokens": True,
}


class ApiError(Exception):
    """An error that is returned to the client in vLLM's format."""

    def __init__(
        self,
        message: str,
        param: str | None = None,
        *,
        status: int = 400,
        kind: str = "BadRequestError",
    ) -> None:
        super().__init__(message)
        self.status = status
        self.body = {"error": {"message": message, "type": kind, "param": param, "code": status}}


@dataclass(frozen=True)
class ServerOptions:
    """The command line's settings."""

    base: str
    name: str
    dtype: str = "auto"
    device: str = "auto"
    threads: int | None = None
    max_batch: int = 64
    cpu_gather_ms: int = 0


@dataclass(frozen=True)
class SamplingParams:
    """How tokens are drawn. The defaults sample the model's own distribution."""

    temperature: float = 1.0  # 0 is greedy.
    top_p: float = 1.0
    top_k: int = 0  # 0 is off.
    min_p: float = 0.0
    seed: int | None = None


@dataclass(frozen=True)
class ChatRequest:
    """A validated request for a chat completion."""

    model: str
    messages: list[Json]
    max_tokens: int | None
    sampling: SamplingParams
    ignore_eos: bool
    logprobs: bool
    return_token_ids: bool
    return_weight_versions: bool
    template_kwargs: Json
    tools: list[Json]
    may_call_tools: bool
    stop_token_ids: frozenset[int] = frozenset()
    chat_template: str = ""


def parse_body(data: bytes) -> Json:
    """Returns the JSON object in `data`, or raises ApiError."""
    try:
        body = parse_json(data, "The request body")
    except InputError as error:
        raise ApiError(f"{error}.") from error
    if not isinstance(body, dict):
        raise ApiError("The request body must be a JSON object.")
    return body


def field(body: Json, name: str, kind: type[_T]) -> _T | None:
    """Returns a field, or None if it is absent or null. Raises ApiError for another type."""
    value = body.get(name)
    if kind is float and type(value) is int and abs(value) <= sys.float_info.max:
        value = float(value)
    if value is None or type(value) is kind:
        return value
    raise ApiError(f"`{name}` must be {_TYPE_NAMES[kind]}.", name)


def parse_chat_request(body: Json, default_model: str) -> ChatRequest:
    """Returns the request in `body`, or raises an ApiError that names the offending field."""
    for name, neutral in _NEUTRAL_VALUES.items():
        if body.get(name) not in (None, neutral):
            raise ApiError(
                f"The embedded server does not support `{name}`; omit it or send "
                f"{json.dumps(neutral)}.",
                name,
            )
    limit = "max_tokens" if body.get("max_completion_tokens") is None else "max_completion_tokens"
    max_tokens = field(body, limit, int)
    _require(max_tokens is None or max_tokens >= 1, limit, "at least 1")
    messages = field(body, "messages", list) or []
    _require(bool(messages), "messages", "a non-empty array")
    tools = field(body, "tools", list) or []
    _require(all(isinstance(tool, dict) for tool in tools), "tools", "an array of objects")
    tool_choice = body.get("tool_choice")
    _require(tool_choice in (None, "auto", "none"), "tool_choice", '"auto" or "none"')
    stop_ids = field(body, "stop_token_ids", list) or []
    _require(all(type(one) is int for one in stop_ids), "stop_token_ids", "an array of integers")
    return ChatRequest(
        model=field(body, "model", str) or default_model,
        messages=[_parse_message(message) for message in messages],
        max_tokens=max_tokens,
        sampling=_parse_sampling(body),
        ignore_eos=bool(field(body, "ignore_eos", bool)),
        logprobs=bool(field(body, "logprobs", bool)),
        return_token_ids=bool(field(body, "return_token_ids", bool)),
        return_weight_versions=bool(field(body, "return_weight_versions", bool)),
        template_kwargs=field(body, "chat_template_kwargs", dict) or {},
        tools=tools,
        may_call_tools=bool(tools) and tool_choice != "none",
        stop_token_ids=frozenset(stop_ids),
        chat_template=field(body, "chat_template", str) or "",
    )


def _require(holds: bool, name: str, expected: str) -> None:
    if not holds:
        raise ApiError(f"`{name}` must be {expected}.", name)


def _number(body: Json, name: str, default: float) -> float:
    value = field(body, name, float)
    return default if value is None else value


def _parse_sampling(body: Json) -> SamplingParams:
    temperature = _number(body, "temperature", 1.0)
    top_p = _number(body, "top_p", 1.0)
    min_p = _number(body, "min_p", 0.0)
    top_k = field(body, "top_k", int) or 0
    _require(0 <= temperature <= sys.float_info.max, "temperature", "finite and at least 0")
    _require(0 < top_p <= 1, "top_p", "in (0, 1]")
    _require(0 <= min_p <= 1, "min_p", "in [0, 1]")
    _require(top_k >= -1, "top_k", "at least 1, or 0 or -1 to disable it")
    return SamplingParams(temperature, top_p, max(top_k, 0), min_p, field(body, "seed", int))


def _parse_message(message: object) -> Json:
    try:
        return template_message(message)
    except InputError as error:
        raise ApiError(str(error), "messages") from error
