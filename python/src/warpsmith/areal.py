"""A workflow for AReaL:

    trainer.train(workflow="warpsmith.areal.KernelWorkflow",
                  workflow_kwargs={"gconfig": config.gconfig, "tokenizer": config.tokenizer_path})

Each row of the data has `messages` (of `Client.prompt`) and `task`. The gateway is that of WARPSMITH_URL.
"""
from __future__ import annotations

from typing import Any

from areal.workflow.rlvr import RLVRWorkflow

from warpsmith.client import AsyncClient


class Unjudged(Exception):
    """Nobody could judge a candidate, through no fault of its own."""


class KernelWorkflow(RLVRWorkflow):
    """One answer an episode. `options`: as of RLVRWorkflow."""

    def __init__(self, gconfig: Any, tokenizer: Any, *, kind: str = "hybrid", device: str = "auto", **options: Any) -> None:
        super().__init__(self.reward, gconfig, tokenizer, **options)
        self.async_reward_fn = self.reward  # awaited as it is: AReaL would give it 15 s in a process of its own
        self.kind, self.device = kind, device

    async def reward(self, prompt: str, completion: str, prompt_ids: Any, completion_ids: Any, *, task: str,
                     **_: Any) -> float:
        async with AsyncClient() as client:
            [reward] = await client.rewards(task, [completion], replies=True, kind=self.kind, device=self.device)
        if reward is None:
            raise Unjudged
        return reward

    async def arun_episode(self, engine: Any, data: dict[str, Any]) -> Any:
        try:
            return await super().arun_episode(engine, data)
        except Unjudged:
            return None  # AReaL leaves it out
