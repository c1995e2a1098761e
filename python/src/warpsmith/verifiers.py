"""An environment for verifiers, which prime-rl trains on:

    eval warpsmith --env.agent.harness.id null          # of verifiers
    [orchestrator.train.source.env.taskset]             # of prime-rl's configuration
    id = "warpsmith"

Each task of the gateway is one; `suites` chooses some. The model answers once.
"""
from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import verifiers.v1 as vf

from warpsmith.client import AsyncClient, Client
from warpsmith.models import reward_options


class KernelTaskConfig(vf.TaskConfig):
    kind: str = "hybrid"
    """The reward: hybrid, milestone, speedup or a formula."""
    device: str = "auto"


class KernelTask(vf.Task[vf.TaskData, vf.State, KernelTaskConfig]):
    @vf.stop
    async def answered(self, trace: vf.Trace) -> bool:
        return trace.num_turns >= 1

    @vf.reward
    async def reward(self, trace: vf.Trace) -> float:
        async with AsyncClient() as client:
            [result] = await client.evaluate(self.data.name, [trace.last_reply or ""], replies=True,
                                             device=self.config.device, **reward_options(self.config.kind))
        reward = result.reward(self.config.kind)
        if reward is None:  # verifiers leaves out what ends with an error
            raise RuntimeError(f"the candidate was not evaluated: {result.error or result.describe}")
        return reward


class KernelTasksetConfig(vf.TasksetConfig):
    suites: list[str] = []
    """Of those that the gateway has; empty: all."""
    form: str = "plan"
    """The form of candidate that prompts ask for: plan, launcher, model_new, triton or triton_model_new."""
    task: KernelTaskConfig = KernelTaskConfig()


class KernelTaskset(vf.Taskset[KernelTask, KernelTasksetConfig]):
    def load(self) -> Iterator[KernelTask]:
        with Client() as client:
            for name in client.tasks():
                if not self.config.suites or name.split("/")[0] in self.config.suites:
                    system, user = client.prompt(name, form=self.config.form)
                    yield KernelTask(vf.TaskData(name=name, system_prompt=system["content"], prompt=user["content"]),
                                     self.config.task)
