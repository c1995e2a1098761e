"""The commands of the engine. Every rank executes every command."""

import math
from collections.abc import Callable
from contextlib import nullcontext
from functools import partial
from pathlib import Path
from typing import Any

import torch

from warpsmith_engine.device_lock import using
from warpsmith_engine.train.errors import (
    BadRequestError,
    ConflictError,
    EngineError,
    SamplerGapError,
    SampleTooLargeError,
)
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.loss import Loss
from warpsmith_engine.train.network import Network, release_memory
from warpsmith_engine.train.passes import Passes
from warpsmith_engine.train.protocol import (
    Fields,
    Load,
    Sample,
    Settings,
    parse_samples,
    parse_value_samples,
)
from warpsmith_engine.train.state import State
from warpsmith_engine.train.update import Update

Reply = dict[str, Any]

_INFERENCE_MICRO_BATCH_TOKENS = 8192
# /load takes the device's lock itself after reading the model, and /tokenize uses no device.
_UNLOCKED_ROUTES = ("/load", "/tokenize")


class Engine:
    def __init__(self, group: Group, loss: Loss) -> None:
        self._group, self._loss = group, loss
        self._state: State | None = None
        # This is true while a failure of the command would leave a state that cannot be trusted.
        self._at_risk = False
        self._routes: dict[str, Callable[[Fields], Reply]] = {
            "/load": self._load,
            "/update": self._update,
            "/log_probs": self._log_probs,
            "/values": self._values,
            "/tokenize": self._tokenize,
            "/save": self._save,
            "/export": self._export,
        }

    def execute(self, route: str, body: bytes) -> tuple[int, Reply]:
        """Returns the HTTP status and the reply. The status is the same on every rank."""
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
        }

    def _update(self, fields: Fields) -> Reply:
        state = self._state_at(fields)
        settings = Settings.parse(fields.child("settings"))
        samples = _samples(fields, state, sampled=not settings.likelihood)
        targets = [
            (each, "prompt", each.number("target", signed=True))
            for each in fields.children("value_samples")
        ]
        value_samples = _value_samples(targets, state)
        if settings.kl and samples:
            # A failure to load the reference leaves the state unchanged.
            state.frozen()
        update = Update(state, self._group, self._loss, settings)
        self._at_risk = True
        try:
            metrics = update.run(samples, value_samples)
        except (SamplerGapError, SampleTooLargeError):
            self._at_risk = update.changed_weights
            raise
        state.step += 1
        return {"step": state.step, "updates": state.updates, **metrics}

    def _log_probs(self, fields: Fields) -> Reply:
        state = self._state_at(fields)
        samples = _samples(fields, state, sampled=False)
        function = partial(state.policy.log_probs, "policy")
        return {"log_probs": self._infer(state.policy, samples, function, "log-probabilities")}

    def _values(self, fields: Fields) -> Reply:
        state = self._state_at(fields)
        prompts = fields.elements("prompts")
        samples = _value_samples([(prompts, key, 0.0) for key in prompts.names()], state)
        if not samples:
            return {"values": []}
        critic = state.frozen()
        rows = self._infer(critic, samples, critic.predict_values, "values")
        return {"values": [value for (value,) in rows]}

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
        self._state_at(fields).save(Path(fields.text("path")))
        return {}

    def _export(self, fields: Fields) -> Reply:
        self._state_at(fields).export(Path(fields.text("path")))
        return {}

    def _infer(
        self,
        network: Network,
        samples: list[Sample],
        function: Callable[[list[Sample]], dict[Sample, torch.Tensor]],
        name: str,
    ) -> list[list[float]]:
        """Returns each sample's vector from `function`, computed on all ranks."""
        self._at_risk = True
        try:
            passes = Passes(self._group, _INFERENCE_MICRO_BATCH_TOKENS)
            parts = passes.run(network, samples, function)
        except SampleTooLargeError:
            self._at_risk = False
            raise
        self._at_risk = False
        if not all(values.isfinite().all() for part in parts for values in part.values()):
            raise EngineError(f"the model's {name} are not finite")
        index = {sample: i for i, sample in enumerate(samples)}
        local = {index[each]: values.tolist() for part in parts for each, values in part.items()}
        found = {i: values for share in self._group.gather(local) for i, values in share.items()}
        return [found.get(i, []) for i in range(len(samples))]

    def _state_at(self, fields: Fields) -> State:
        step = fields.integer("step")
        if self._state is None:
            raise ConflictError("no model is loaded; call /load first")
        if step != self._state.step:
            raise ConflictError(f"the engine is at step {self._state.step}, not at step {step}")
        return self._state


def _samples(fields: Fields, state: State, sampled: bool) -> list[Sample]:
    vocabulary, context_tokens = state.policy.head.vocabulary, state.request.context_tokens
    return parse_samples(fields, vocabulary, context_tokens, sampled)


def _value_samples(prompts: list[tuple[Fields, str, float]], state: State) -> list[Sample]:
    if prompts and not state.request.critic:
        raise BadRequestError("the engine has no critic; call /load with critic set to true")
    return parse_value_samples(prompts, state.policy.head.vocabulary, state.request.context_tokens)
