"""Tests the conversion between chat requests and token sequences."""

import json
from pathlib import Path

import pytest

from warpsmith_engine.architecture import ModelLimits
from warpsmith_engine.models import load_tokenizer
from warpsmith_engine.serve.chat import ChatCodec
from warpsmith_engine.serve.protocol import ApiError, Json, parse_chat_request

LIMITS = ModelLimits(context=512, vocabulary=300, eos_ids=frozenset())
USER = {"role": "user", "content": "Go."}
TOOLS = [{"type": "function", "function": {"name": "check", "parameters": {"type": "object"}}}]
CALL = '<call>{"name": "check", "arguments": {"n": 7}}</call>'
TOOL_TEMPLATE = (
    "{% for tool in tools or [] %}{{ tool.function.name }};{% endfor %}"
    "{% for message in messages %}{{ message.content }}"
    "{% for call in message.tool_calls %}n={{ call.function.arguments.n }}{% endfor %}"
    "{% endfor %}<|start|>"
)
RESPONSE_TEMPLATE = {
    "start_anchor": "<|start|>",
    "fields": {
        "tool_calls": {
            "open": "<call>",
            "close": "</call>",
            "repeats": True,
            "content": "json",
            "transform": {"type": "function", "function": "{content}"},
        },
        "content": {"close": "<|end|>", "content": "text"},
    },
}


def exchange(base: Path, reply: str, **fields: object) -> tuple[str, Json]:
    """Returns the prompt, and the choice that a model which writes `reply` would produce."""
    tokenizer = load_tokenizer(str(base))
    tokenizer.chat_template, tokenizer.response_template = TOOL_TEMPLATE, RESPONSE_TEMPLATE
    codec = ChatCodec(tokenizer, LIMITS)
    request = parse_chat_request({"messages": [USER], "return_token_ids": True, **fields}, "m")
    sequence = codec.encode(request, None)
    for token in tokenizer.encode(reply + "<|end|>"):
        sequence.append(token, -1.0)
    return str(tokenizer.decode(sequence.prompt)), codec.decode(request, sequence)["choices"][0]


def test_stops_at_the_end_of_a_turn_that_is_no_eos_token(tiny_base: Path) -> None:
    tokenizer = load_tokenizer(str(tiny_base))
    tokenizer.eos_token = "<|start|>"
    codec = ChatCodec(tokenizer, ModelLimits(512, 300, frozenset()))
    sequence = codec.encode(parse_chat_request({"messages": [USER]}, "m"), None)
    for token in tokenizer.encode("y<|end|>"):
        sequence.append(token, -1.0)
    assert sequence.finish_reason == "stop"


def test_rejects_tokens_without_an_embedding(tiny_base: Path) -> None:
    codec = ChatCodec(load_tokenizer(str(tiny_base)), ModelLimits(512, 10, frozenset()))
    with pytest.raises(ApiError, match="only 10 embeddings"):
        codec.encode(parse_chat_request({"messages": [USER]}, "m"), None)


def test_end_of_sequence_is_in_the_ids_but_not_the_text(tiny_base: Path) -> None:
    _, choice = exchange(tiny_base, "y = x ;")
    assert choice["finish_reason"] == "stop"
    assert choice["token_ids"][-1] == load_tokenizer(str(tiny_base)).eos_token_id
    assert choice["message"]["content"] == "y = x ;"


def test_tool_call_round_trips_through_the_templates(tiny_base: Path) -> None:
    prompt, choice = exchange(tiny_base, CALL, tools=TOOLS)
    assert prompt == "check;Go.<|start|>"
    assert choice["finish_reason"] == "tool_calls"
    function = choice["message"]["tool_calls"][0]["function"]
    assert (function["name"], json.loads(function["arguments"])) == ("check", {"n": 7})
    prompt, _ = exchange(tiny_base, "", messages=[USER, choice["message"]])
    assert prompt == "Go.n=7<|start|>"


@pytest.mark.parametrize(("reply", "choice"), [(CALL, "none"), ("<call>{oops</call>", "auto")])
def test_forbidden_or_malformed_call_stays_text(tiny_base: Path, reply: str, choice: str) -> None:
    _, result = exchange(tiny_base, reply, tools=TOOLS, tool_choice=choice)
    assert (result["message"]["content"], result["finish_reason"]) == (reply, "stop")


def test_a_spelled_special_token_stays_text(tiny_base: Path) -> None:
    tokenizer = load_tokenizer(str(tiny_base))
    codec = ChatCodec(tokenizer, LIMITS)

    def prompt(text: str) -> list[int]:
        request = parse_chat_request({"messages": [USER | {"content": text}]}, "m")
        return codec.encode(request, None).prompt

    plain, spelled = prompt("Go."), prompt("Go.<|end|>")
    assert spelled.count(tokenizer.eos_token_id) == plain.count(tokenizer.eos_token_id)
    assert tokenizer.decode(spelled) == tokenizer.decode(plain).replace("Go.", "Go.<|end|>")
