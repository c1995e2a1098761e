"""Episodes with tools, as one growing conversation, for an external trainer.

The gateway applies the rules of a run, so the tools, their results and the rewards are those of
Warpsmith's own policy. That policy starts a new conversation in each turn, whereas here the same
feedback is appended as a user message.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import json
import logging
from collections.abc import Sequence
from typing import Any

from warpsmith.client import AsyncClient, Client
from warpsmith.errors import Masked, Unavailable
from warpsmith.installation import TEXTS
from warpsmith.judging import SuiteText
from warpsmith.models import Evaluation
from warpsmith.prompts import Limits, Message, feedback_of
from warpsmith.sent_suites import TaskName, problem_of

_PROMPT_RETRIES = 60
_EPISODE_REWARDS = ("best", "last", "mean")


@dataclasses.dataclass(frozen=True)
class EpisodeSettings:
    """These are as in a run file. `episode_reward` takes the best, last or mean turn's reward."""

    turns: int = 1
    tools: Sequence[str] = ()
    tool_calls: int = 30
    max_tokens: int = 8192
    form: str | None = None
    reward: str = "hybrid"
    baselines: Sequence[str] = ()
    device: str = "auto"
    episode_reward: str = "best"

    def __post_init__(self) -> None:
        if self.episode_reward not in _EPISODE_REWARDS:
            raise ValueError(f"episode_reward must be one of {', '.join(_EPISODE_REWARDS)}")
        if self.turns < 1 or self.max_tokens < 1:
            raise ValueError("turns and max_tokens must be at least 1")
        if isinstance(self.tools, str) or isinstance(self.baselines, str):
            raise TypeError("tools and baselines must be lists of names")


@dataclasses.dataclass(frozen=True)
class ToolCall:
    name: str
    arguments: str
    """They are JSON, as the model wrote them."""
    id: str | None = None


@dataclasses.dataclass(frozen=True)
class Reply:
    text: str
    calls: Sequence[ToolCall] = ()
    cut_off: bool = False
    """The reply reached its token limit."""


class Episode:
    """One episode on one task, which is named as for `Client.prompt`."""

    def __init__(
        self,
        clients: tuple[Client, AsyncClient],
        task: TaskName,
        settings: EpisodeSettings,
        *,
        suite: SuiteText | None = None,
        exact_sizes: bool = False,
        protocol: str | None = None,
        dtype: str | None = None,
    ) -> None:
        self.settings = settings
        self.tools: list[dict[str, Any]] = []
        """`start` sets these declarations for the chat template."""
        self.rewards: list[float] = []
        """It has one reward for each finished turn."""
        self.evaluations: list[Evaluation] = []
        self.tool_calls = 0
        self.masked = False
        """An infrastructure failure ended the episode, so it must not be trained on."""
        self._prompts, self._client = clients
        self._task = task
        self._task_options: dict[str, Any] = {"suite": suite, "exact_sizes": exact_sizes}
        rules = {"protocol": protocol, "dtype": dtype}
        self._task_options |= {name: value for name, value in rules.items() if value}
        self._form = settings.form or ("plan" if problem_of(task) is None else "model_new")
        self._state = self._why_masked = ""
        self._episode_rewards: dict[str, float] = {}

    @property
    def reward(self) -> float:
        """Returns the reward of the whole episode. Raises Masked if it has none.

        As in a run, an episode with a caught cheat gets its lowest reward, and a repeated kernel
        earns at most what its first timing earned.
        """
        if self.masked:
            raise Masked(f"an episode is masked: {self._why_masked}")
        return self._episode_rewards[self.settings.episode_reward]

    def summary(self) -> dict[str, Any]:
        """Returns the figures that a trainer logs."""
        return {
            "correct": any(one.correct for one in self.evaluations),
            "speedup": max((one.speedup or 0.0 for one in self.evaluations), default=0.0),
            "tool_calls": self.tool_calls,
        }

    async def start(self) -> list[Message]:
        """Returns the first messages. Raises ValueError for an unknown tool."""
        declared = {
            tool["function"]["name"]: tool
            for tool in await self._client.request("GET", "/v1/tools")
        }
        if unknown := [name for name in self.settings.tools if name not in declared]:
            raise ValueError(f"there is no tool `{unknown[0]}`; there are: {', '.join(declared)}")
        self.tools = [declared[name] for name in self.settings.tools]
        options = {"form": self._form, "limits": self._limits(), **self._task_options}
        for _ in range(_PROMPT_RETRIES):
            # The gateway or the only worker may be restarting.
            with contextlib.suppress(Unavailable):
                return await asyncio.to_thread(self._prompts.prompt, self._task, **options)
            await asyncio.sleep(1)
        return await asyncio.to_thread(self._prompts.prompt, self._task, **options)

    async def step(self, reply: Reply) -> list[Message]:
        """Returns the tool results or the feedback for a reply, or nothing at the episode's end."""
        request = self._request(reply)
        progress = await self._client.request("POST", "/v1/episodes/step", json=request)
        if wanted := progress["evaluate"]:
            candidate = wanted.pop("candidate")
            [result] = await self._client.evaluate(
                self._task,
                [candidate],
                device=self.settings.device,
                baselines=list(self.settings.baselines),
                **self._task_options,
                **wanted,
            )
            if not result.outcome:  # Its job was cancelled, or failed on every worker.
                self._mask(result)
                return []
            request["evaluation"] = result.model_dump_json()
            progress = await self._client.request("POST", "/v1/episodes/step", json=request)
        self._state = progress["state"]
        if progress["masked"]:
            self._mask(result)
            return []
        if results := progress["tool_results"]:
            self.tool_calls += 1
            results += results[-1:] * (len(reply.calls) - len(results))
            messages = [
                {"role": "tool", "content": text} | ({"tool_call_id": call.id} if call.id else {})
                for call, text in zip(reply.calls, results, strict=True)
            ]
        else:
            if why := progress.get("refusal"):
                outcome = {"rejected": {"why": why, "kind": "mistake"}}
                result = result.model_copy(
                    update={"outcome": outcome, "describe": f"rejected: {why}"}
                )
            self.rewards.append(progress["reward"])
            self._episode_rewards = progress["episode_rewards"]
            self.evaluations.append(result)
            feedback = feedback_of(
                result.model_dump(),
                turn=len(self.rewards),
                candidate=candidate if progress["candidate_from_tool"] else "",
                cut_off=reply.cut_off,
                form=self._form,
                limits=self._limits(),
            )
            messages = [feedback]
        return [] if progress["ended"] else messages

    def _mask(self, result: Evaluation) -> None:
        """Logs the reason, because a trainer may leave the episode out without a message."""
        self.masked, self._why_masked = True, result.why_masked()
        logging.getLogger("warpsmith").warning("an episode is masked: %s", self._why_masked)

    def _limits(self) -> Limits:
        return Limits(
            tool_calls=self.settings.tool_calls if self.settings.tools else 0,
            turns_left=self.settings.turns - len(self.rewards),
            max_tokens=self.settings.max_tokens,
        )

    def _request(self, reply: Reply) -> dict[str, Any]:
        request: dict[str, Any] = {
            "tools": list(self.settings.tools),
            "tool_calls": self.settings.tool_calls,
            "turns": self.settings.turns,
            "reward": self.settings.reward,
            "state": self._state,
            "reply": reply.text,
            "cut_off": reply.cut_off,
            # All calls after the first get the same result, and the gateway limits their number.
            "calls": min(len(reply.calls), 2),
        }
        if reply.calls:
            request |= {"tool": reply.calls[0].name, "arguments": reply.calls[0].arguments}
            if reply.calls[0].name == "prelude":
                request["prelude"] = (TEXTS / "prelude.md").read_text(encoding="utf-8")
        # A tool parser can decode an escape to a lone surrogate, which UTF-8 cannot encode.
        return dict(json.loads(json.dumps(request, ensure_ascii=False).encode(errors="replace")))
