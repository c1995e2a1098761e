"""Converts chat requests to token sequences, and finished sequences to reply bodies."""

import json
import time
import uuid

from transformers import PreTrainedTokenizerBase

from warpsmith_engine.architecture import ModelLimits
from warpsmith_engine.chat_format import ChatFormat, Conversation
from warpsmith_engine.errors import InputError
from warpsmith_engine.messages import RESERVED_KWARGS
from warpsmith_engine.serve.lora import Adapter
from warpsmith_engine.serve.protocol import ApiError, ChatRequest, Json
from warpsmith_engine.serve.scheduler import Sequence


class ChatCodec:
    """Applies the tokenizer and its chat template. It is not thread-safe."""

    def __init__(self, tokenizer: PreTrainedTokenizerBase, limits: ModelLimits) -> None:
        self._tokenizer = tokenizer
        self._limits = limits
        self._own_template = tokenizer.chat_template
        self._eos_ids = limits.eos_ids | ({tokenizer.eos_token_id} - {None})
        self._format = ChatFormat(tokenizer)
        self._stop_ids = self._eos_ids | self._format.stop_ids()
        self._token_entries: dict[int, Json] = {}

    def encode(self, request: ChatRequest, adapter: Adapter | None) -> Sequence:
        """Returns the sequence to decode. Raises ApiError if the model cannot take the prompt."""
        if request.tools and not getattr(self._tokenizer, "response_template", None):
            raise ApiError(
                "The model's tokenizer has no `response_template`, so the embedded server cannot "
                "parse tool calls; omit `tools`, or serve the model with vLLM or SGLang.",
                "tools",
            )
        if (
            template := request.chat_template or self._own_template
        ) != self._tokenizer.chat_template:
            self._tokenizer.chat_template = template
            self._format = ChatFormat(self._tokenizer)
            self._stop_ids = self._eos_ids | self._format.stop_ids()
        prompt = self._tokenize(request)
        context = self._limits.context
        max_tokens = request.max_tokens or max(context - len(prompt), 1)
        if len(prompt) + max_tokens > context:
            raise ApiError(
                f"This model's maximum context length is {context} tokens. However, the prompt "
                f"has {len(prompt)} tokens and the reply may have {max_tokens}, a total of "
                f"{len(prompt) + max_tokens}. Shorten the prompt or reduce `max_tokens`.",
                "input_tokens",
            )
        stop_ids = frozenset() if request.ignore_eos else self._stop_ids
        stop_ids |= request.stop_token_ids
        return Sequence(prompt, max_tokens, request.sampling, stop_ids, adapter)

    def decode(self, request: ChatRequest, sequence: Sequence) -> Json:
        """Returns the reply's body. Raises ApiError if the sequence failed."""
        if sequence.error is not None:
            raise ApiError(sequence.error, status=500, kind="InternalServerError")
        ids = sequence.token_ids
        message = self._message(request, sequence)
        choice = {
            "index": 0,
            "message": message,
            "logprobs": self._logprobs(sequence) if request.logprobs else None,
            "finish_reason": "tool_calls" if message["tool_calls"] else sequence.finish_reason,
            "stop_reason": None,
            "token_ids": ids if request.return_token_ids else None,
        }
        return {
            "id": f"chatcmpl-{uuid.uuid4().hex}",
            "object": "chat.completion",
            "created": int(time.time()),
            "model": request.model,
            "choices": [choice],
            "usage": {
                "prompt_tokens": len(sequence.prompt),
                "completion_tokens": len(ids),
                "total_tokens": len(sequence.prompt) + len(ids),
            },
            "prompt_token_ids": sequence.prompt if request.return_token_ids else None,
        }

    def _tokenize(self, request: ChatRequest) -> list[int]:
        if reserved := RESERVED_KWARGS & request.template_kwargs.keys():
            raise ApiError(f"`{min(reserved)}` is not a template variable.", "chat_template_kwargs")
        chat = Conversation(list(request.messages), list(request.tools), request.template_kwargs)
        try:
            prompt = self._format.prompt_ids(chat)
        except InputError as error:
            raise ApiError(f"{str(error)[0].upper()}{str(error)[1:]}.", "messages") from error
        if not prompt:
            raise ApiError("The chat template produced an empty prompt.", "messages")
        if max(prompt) >= self._limits.vocabulary:
            raise ApiError(
                f"The prompt has token {max(prompt)}, but the model has only "
                f"{self._limits.vocabulary} embeddings; use the model's own tokenizer.",
                "messages",
            )
        return prompt

    def _message(self, request: ChatRequest, sequence: Sequence) -> Json:
        if request.may_call_tools and (message := self._tool_message(request, sequence)):
            return message
        ids = sequence.token_ids[:-1] if sequence.finish_reason == "stop" else sequence.token_ids
        text = self._tokenizer.decode(
            ids, skip_special_tokens=True, clean_up_tokenization_spaces=False
        )
        return {"role": "assistant", "content": text, "tool_calls": []}

    def _tool_message(self, request: ChatRequest, sequence: Sequence) -> Json | None:
        """Returns the reply as a message with tool calls, or None if it has no well-formed one."""
        try:
            parsed = self._tokenizer.parse_response(
                sequence.token_ids, prefix=sequence.prompt, tools=list(request.tools)
            )
            calls = [_tool_call(call["function"]) for call in parsed.get("tool_calls") or []]
        except (ValueError, KeyError, TypeError):
            return None
        if not calls:
            return None
        return {"role": "assistant", "content": parsed.get("content"), "tool_calls": calls}

    def _logprobs(self, sequence: Sequence) -> Json:
        pairs = zip(sequence.token_ids, sequence.logprobs, strict=True)
        return {"content": [self._entry(token) | {"logprob": value} for token, value in pairs]}

    def _entry(self, token: int) -> Json:
        if token not in self._token_entries:
            text = str(self._tokenizer.decode([token]))
            entry = {"token": text, "bytes": list(text.encode()), "top_logprobs": []}
            self._token_entries[token] = entry
        return self._token_entries[token]


def _tool_call(function: Json) -> Json:
    return {
        "id": f"chatcmpl-tool-{uuid.uuid4().hex}",
        "type": "function",
        "function": {"name": function["name"], "arguments": json.dumps(function["arguments"])},
    }
