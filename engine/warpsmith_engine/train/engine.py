"""The commands of the engine. Every rank executes every command."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

from warpsmith_engine.device_lock import using
from warpsmith_engine.train.checkpoint import new_folder
from warpsmith_engine.train.errors import (
    ConflictError,
    EngineError,
    SamplerGapError,
    SampleTooLargeError,
)
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.loss import Loss
from warpsmith_engine.train.passes import Passes
from warpsmith_engine.train.policy import release_memory
from warpsmith_engine.train.protocol import Fields, Load, Sample, Settings
from warpsmith_engine.train.state import State
from warpsmith_engine.train.update import Update

Reply = dict[str, Any]

_LOG_PROBS_MICRO_BATCH_TOKENS = 8192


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
            "/save": self._save,
            "/export": self._export,
        }

    def execute(self, route: str, body: bytes) -> tuple[int, Reply]:
        """Returns the HTTP status and the reply. The status is the same on every rank."""
        if route not in self._routes:
            return 404, {"error": f"unknown route {route}; use one of {', '.join(self._routes)}"}
        self._at_risk = False
        try:
            with using(self._group.device), self._group.together():
                return 200, self._routes[route](Fields.parse(body))
        except EngineError as error:
            if any(self._group.gather(self._at_risk)):
                self._state = None
            return error.status, {"error": str(error)}

    def _load(self, fields: Fields) -> Reply:
        request = Load.parse(fields)
        self._at_risk = True
        if self._state is not None:
            self._state = None
            release_memory()
        self._state = state = State(request, self._group)
        trainable = state.layout.adapter_parameters(request.lora_rank)
        return {
            "step": state.step,
            "parameters": state.layout.parameters + trainable,
            "trainable_parameters": trainable,
        }

    def _update(self, fields: Fields) -> Reply:
        state = self._state_at(fields)
        settings = Settings.parse(fields.child("settings"))
        samples = _samples(fields, state, training=True)
        update = Update(state.policy, self._group, self._loss, settings, samples)
        self._at_risk = True
        try:
            metrics = update.run(state.optimizer)
        except (SamplerGapError, SampleTooLargeError):
            self._at_risk = update.changed_weights
            raise
        state.step += 1
        return {"step": state.step, **metrics}

    def _log_probs(self, fields: Fields) -> Reply:
        state = self._state_at(fields)
        samples = _samples(fields, state, training=False)
        passes = Passes(state.policy, self._group, samples, _LOG_PROBS_MICRO_BATCH_TOKENS)
        self._at_risk = True
        try:
            parts = passes.run(state.policy.log_probs)
        except SampleTooLargeError:
            self._at_risk = False
            raise
        self._at_risk = False
        if not all(values.isfinite().all() for part in parts for values in part.values()):
            raise EngineError("the model's log-probabilities are not finite")
        index = {sample: i for i, sample in enumerate(samples)}
        local = {index[each]: values.tolist() for part in parts for each, values in part.items()}
        found = {i: values for share in self._group.gather(local) for i, values in share.items()}
        return {"log_probs": [found.get(i, []) for i in range(len(samples))]}

    def _save(self, fields: Fields) -> Reply:
        state, path = self._state_at(fields), Path(fields.text("path"))
        if self._group.rank == 0:
            state.checkpoint().write(path)
        return {}

    def _export(self, fields: Fields) -> Reply:
        state, path = self._state_at(fields), Path(fields.text("path"))
        if self._group.rank == 0:
            with new_folder(path) as folder:
                state.checkpoint().write_adapter(folder)
        return {}

    def _state_at(self, fields: Fields) -> State:
        step = fields.integer("step")
        if self._state is None:
            raise ConflictError("no model is loaded; call /load first")
        if step != self._state.step:
            raise ConflictError(f"the engine is at step {self._state.step}, not at step {step}")
        return self._state


def _samples(fields: Fields, state: State, training: bool) -> list[Sample]:
    vocabulary, context_tokens = state.policy.head.vocabulary, state.request.context_tokens
    return [
        Sample.parse(each, vocabulary, context_tokens, training)
        for each in fields.children("samples")
    ]
