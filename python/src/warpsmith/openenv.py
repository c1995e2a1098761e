"""An OpenEnv environment: an episode is one task, each step a candidate, and what came of it is told in the next prompt.

    uvicorn --factory warpsmith.openenv:server --port 8000        # beside `warpsmith up`

    with KernelEnv(base_url="http://127.0.0.1:8000").sync() as env:
        seen = env.reset(task="starter/softmax_rows", max_turns=4)   # without a task: one that `seed` chooses
        seen = env.step(KernelAction(code=answer_to(seen.observation.messages)))
"""
from __future__ import annotations

import random
import uuid
from typing import Any

from fastapi import FastAPI
from openenv.core.client_types import StepResult
from openenv.core.env_client import EnvClient
from openenv.core.env_server.http_server import create_app
from openenv.core.env_server.interfaces import Environment
from openenv.core.env_server.types import Action, Observation, State

from warpsmith.client import Client
from warpsmith.models import reward_options
from warpsmith.owner_only import owner_only
from warpsmith.prompts import Message, prompt_of

SESSIONS = 1024


class KernelAction(Action):
    code: str
    """A candidate, or a model's whole answer that holds one."""


class KernelObservation(Observation):
    """`reward` is None where nobody could judge the candidate, through no fault of its own."""

    task: str
    messages: list[Message]
    """What to ask a model for the next candidate."""
    turn: int
    outcome: str = ""
    """In a line; empty before the first candidate."""
    correct: bool = False
    speedup: float | None = None


class KernelEnvironment(Environment[KernelAction, KernelObservation, State]):
    SUPPORTS_CONCURRENT_SESSIONS = True

    def __init__(self) -> None:
        super().__init__()
        self._client = Client()
        self._state = State()

    def reset(self, seed: int | None = None, episode_id: str | None = None, *, task: str | None = None,
              max_turns: int = 4, kind: str = "hybrid", form: str = "plan", **_: Any) -> KernelObservation:
        name = task or random.Random(seed).choice(self._client.tasks())
        self._task = self._client.request("GET", f"/v1/suites/{name}")
        self._device = self._client.device()
        self._attempts: list[tuple[str, dict[str, Any]]] = []
        self._max_turns, self._kind, self._form = max_turns, kind, form
        self._state = State(episode_id=episode_id or uuid.uuid4().hex)
        return self._seen()

    def step(self, action: KernelAction, timeout_s: float | None = None, **_: Any) -> KernelObservation:
        [candidate] = self._client.candidates([action.code])
        [result] = self._client.evaluate(self._task["id"], [candidate], **reward_options(self._kind))
        self._state.step_count += 1
        if result.outcome:
            self._attempts.append((candidate, result.model_dump()))
        return self._seen(done=self._state.step_count >= self._max_turns, reward=result.reward(self._kind),
                          outcome=result.describe or result.error, correct=result.correct, speedup=result.speedup)

    def _seen(self, **what: Any) -> KernelObservation:
        return KernelObservation(task=self._task["id"], turn=self._state.step_count,
                                 messages=prompt_of(self._task, self._device, self._attempts, form=self._form), **what)

    @property
    def state(self) -> State:
        return self._state

    def close(self) -> None:
        self._client.close()


def server() -> FastAPI:
    app = create_app(KernelEnvironment, KernelAction, KernelObservation, env_name="warpsmith",
                     max_concurrent_envs=SESSIONS)
    app.add_middleware(owner_only)
    return app


class KernelEnv(EnvClient[KernelAction, KernelObservation, State]):
    def _step_payload(self, action: KernelAction) -> dict[str, Any]:
        return action.model_dump()

    def _parse_result(self, payload: dict[str, Any]) -> StepResult[KernelObservation]:
        told = {"reward": payload.get("reward"), "done": payload.get("done", False)}
        return StepResult(observation=KernelObservation(**{**payload["observation"], **told}), **told)

    def _parse_state(self, payload: dict[str, Any]) -> State:
        return State(**payload)
