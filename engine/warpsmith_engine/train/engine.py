"""The commands of the engine. Every rank executes every command."""

import math
from collections.abc import Callable, Sequence
from contextlib import nullcontext
from dataclasses import asdict
from io import BytesIO
from itertools import chain
from pathlib import Path
from typing import Any

import numpy as np

from warpsmith_engine.device_lock import using
from warpsmith_engine.train.checkpoint_writer import CheckpointWriter
from warpsmith_engine.train.conversations import ConversationReader
from warpsmith_engine.train.delivery import Batch, Delivery, Read, Share
from warpsmith_engine.train.errors import (
    BadRequestError,
    ConflictError,
    EngineError,
    NoSpaceError,
    SamplerGapError,
)
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.layout import Role
from warpsmith_engine.train.loss import Loss
from warpsmith_engine.train.micro_batches import by_reply
from warpsmith_engine.train.network import release_memory
from warpsmith_engine.train.passes import Passes
from warpsmith_engine.train.protocol import Fields, Load, Sample, Settings
from warpsmith_engine.train.state import State
from warpsmith_engine.train.transport import Transport, sockets_note
from warpsmith_engine.train.update import Update

Reply = dict[str, Any]

_INFERENCE_MICRO_BATCH_TOKENS = 8192
# /load takes the device's lock itself after reading the model, and the others use no device.
_UNLOCKED_ROUTES = ("/load", "/saved", "/tokenize", "/conversations")


class Engine:
    """`transports` has one entry per host if the ranks span several hosts."""

    def __init__(self, group: Group, loss: Loss, transports: Sequence[Transport] = ()) -> None:
        self._group, self._loss, self._transports = group, loss, transports
        self._state: State | None = None
        self._checkpoints = CheckpointWriter(group)
        self._reader = ConversationReader()
        # This is true while a failure of the command would leave a state that cannot be trusted.
        self._at_risk = False
        self._read: Read = BytesIO().read
        self._routes: dict[str, Callable[[Fields], Reply]] = {
            "/load": self._load,
            "/update": self._update,
            "/log_probs": self._log_probs,
            "/values": self._values,
            "/tokenize": self._tokenize,
            "/conversations": self._conversations,
            "/save": self._save,
            "/saved": self._saved,
            "/export": self._export,
        }

    def execute(self, route: str, body: bytes, read: Read | None = None) -> tuple[int, Reply]:
        """Returns the HTTP status and the reply. The status is the same on every rank.

        `body` is JSON. On rank 0, `read` returns the binary records that follow it in a stream.
        """
        self._read = read or BytesIO().read
        if route not in self._routes:
            return 404, {"error": f"unknown route {route}; use one of {', '.join(self._routes)}"}
        self._at_risk = False
        device = self._group.device
        lock = nullcontext() if route in _UNLOCKED_ROUTES else using(device, release_cache=True)
        try:
            with lock, self._group.together():
                return 200, self._routes[route](Fields.parse(body))
        except EngineError as error:
            if any(self._group.gather(self._at_risk)):
                self._state = None
            return error.status, {"error": str(error)}

    def _load(self, fields: Fields) -> Reply:
        request = Load.parse(fields)
        self._at_risk = True
        if self._state is not None:
            with using(self._group.device):
                self._state = None
                release_memory()
        self._state = state = State(request, self._group)
        sizes = {role: sum(map(math.prod, of.values())) for role, of in state.shapes.items()}
        return {
            "step": state.step,
            "updates": state.updates,
            "parameters": sum(sizes.values()) + (0 if request.full else state.layout.parameters),
            "trainable_parameters": sum(sizes.values()),
            "float32": state.all_float32,
            "context_tokens": state.request.context_tokens,
            "stop_ids": state.stop_ids,
            "vocabulary": state.policy.head.vocabulary,
            "note": "; ".join(filter(None, (state.note, sockets_note(self._transports)))),
            "transports": [asdict(each) for each in self._transports],
        }

    def _update(self, fields: Fields) -> Reply:
        state = self._state_at(fields)
        settings = Settings.parse(fields.child("settings"))
        if _is_stream(fields):
            policy, critic = fields.flag("policy"), fields.flag("critic")
            share = self._deliver(state, self._stream(fields, state), settings.minibatches)
            of_policy, of_critic = share if policy else [], share if critic else []
        else:
            samples = _samples(fields, state, sampled=not settings.likelihood)
            targets = [
                (each, "prompt", each.number("target", signed=True))
                for each in fields.children("value_samples")
            ]
            of_policy = self._deliver(state, samples, settings.minibatches)
            of_critic = self._deliver(state, _value_samples(targets, state), settings.minibatches)
        if of_critic:
            _require_critic(state)
        if settings.kl and of_policy:
            state.load_reference()
        self._at_risk = True
        try:
            metrics = Update(state, self._group, self._loss, settings).run(of_policy, of_critic)
        except SamplerGapError:
            self._at_risk = False
            raise
        state.step += 1
        return {"step": state.step, "updates": state.updates, **metrics}

    def _log_probs(self, fields: Fields) -> Reply:
        state, streamed = self._state_at(fields), _is_stream(fields)
        batch = self._stream(fields, state) if streamed else _samples(fields, state, sampled=False)
        return {"log_probs": self._infer(state, "policy", batch, may_skip=streamed)}

    def _values(self, fields: Fields) -> Reply:
        state, streamed = self._state_at(fields), _is_stream(fields)
        if streamed:
            batch = self._stream(fields, state)
        else:
            prompts = fields.elements("prompts")
            batch = _value_samples([(prompts, key, 0.0) for key in prompts.names()], state)
        if not batch.shapes:
            return {"values": []}
        _require_critic(state)
        rows = self._infer(state, "critic", batch, may_skip=streamed)
        return {"values": [row[0] if row else None for row in rows]}

    def _conversations(self, fields: Fields) -> Reply:
        state = self._state_at(fields)
        if self._group.rank != 0:
            return {}
        return self._reader.answer(fields, state.chat, state.request.context_tokens)

    def _tokenize(self, fields: Fields) -> Reply:
        state = self._state_at(fields)
        if self._group.rank != 0:
            return {}
        samples = [
            {
                "prompt": state.chat.prompt(each.message("system"), each.message("user")),
                "reply": state.chat.reply(each.message("reply")),
            }
            for each in fields.children("conversations")
        ]
        return {"samples": samples}

    def _save(self, fields: Fields) -> Reply:
        background = "background" in fields.names() and fields.flag("background")
        self._state_at(fields).save(Path(fields.text("path")), self._checkpoints, background)
        if not background:
            self._checkpoints.has_ended(wait=True)
        return {}

    def _saved(self, fields: Fields) -> Reply:
        return {"done": self._checkpoints.has_ended(fields.flag("wait"))}

    def _export(self, fields: Fields) -> Reply:
        self._state_at(fields).export(Path(fields.text("path")))
        return {}

    def _stream(self, fields: Fields, state: State) -> Batch:
        return Batch.of_stream(fields, self._read, state.request.context_tokens)

    def _deliver(self, state: State, batch: Batch, minibatches: int = 1) -> Share:
        policy, hidden_size = state.policy, state.layout.hidden_size
        delivery = Delivery(self._group, policy.context_ranks, policy.head.vocabulary, hidden_size)
        return delivery.deliver(batch, minibatches)

    def _infer(
        self, state: State, role: Role, batch: Batch, may_skip: bool
    ) -> list[list[float] | None]:
        """Returns the outputs of each reply, or None for a reply that does not fit in memory."""
        sequences = [*chain(*self._deliver(state, batch))]
        network = state.frozen() if role == "critic" else state.policy
        passes = Passes(self._group, _INFERENCE_MICRO_BATCH_TOKENS)
        self._at_risk = True
        outputs = passes.infer(network, role, sequences)
        self._at_risk = False
        if not all(np.isfinite(each).all() for each in outputs.values()):
            name = "values" if role == "critic" else "log-probabilities"
            raise EngineError(f"the model's {name} are not finite")
        local = {
            each.number: by_reply(each, role, outputs.get(each.number, np.empty(0)))
            for each in passes.fitting(sequences)
        }
        found = {i: rows for share in self._group.gather(local) for i, rows in share.items()}
        replies: list[list[float] | None] = []
        for number, shape in enumerate(batch.shapes):
            rows = found.get(number, [])
            if len(rows) < shape.replies and not may_skip:
                raise NoSpaceError(
                    f"a single sample of {shape.tokens} tokens does not fit in memory; lower "
                    f"context_tokens, or use more GPUs or a smaller model ({passes.last_failure})"
                )
            replies += [*rows, *[None] * (shape.replies - len(rows))]
        return replies

    def _state_at(self, fields: Fields) -> State:
        step = fields.integer("step")
        if self._state is None:
            raise ConflictError("no model is loaded; call /load first")
        if step != self._state.step:
            raise ConflictError(f"the engine is at step {self._state.step}, not at step {step}")
        return self._state


def _is_stream(fields: Fields) -> bool:
    return "sequences" in fields.names()


def _samples(fields: Fields, state: State, sampled: bool) -> Batch:
    limits = state.policy.head.vocabulary, state.request.context_tokens
    return Batch.of_samples(
        [Sample.parse(each, *limits, sampled) for each in fields.children("samples")]
    )


def _value_samples(prompts: list[tuple[Fields, str, float]], state: State) -> Batch:
    limits = state.policy.head.vocabulary, state.request.context_tokens
    return Batch.of_samples([Sample.of_critic(*each, *limits) for each in prompts])


def _require_critic(state: State) -> None:
    if not state.request.critic:
        raise BadRequestError("the engine has no critic; call /load with critic set to true")
