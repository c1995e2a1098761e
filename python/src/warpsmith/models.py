"""What comes back. The gateway's own description of every member is at its address, under /."""
from __future__ import annotations

import logging
from typing import Any

from pydantic import BaseModel, ConfigDict


def reward_options(kind: str) -> dict[str, Any]:
    """Returns the options of `evaluate` with which a result has the reward `kind`.

    A single word names a built-in reward, and any other text is a formula.
    """
    return {} if kind.isidentifier() else {"reward": kind}


class Evaluation(BaseModel):
    """The verdict on one candidate. All other members of the record are there too, under the names that
    `warpsmith eval --json` prints: `kernels`, `stages`, `seed`, `failed_on` and so on."""

    model_config = ConfigDict(extra="allow")

    index: int
    """Place among the candidates, from 0."""
    job: int = 0
    error: str = ""
    """Why nobody judged it; then there is no outcome."""
    label: str = "no result"
    """The outcome in a word: correct, wrong_output, timeout(verify)."""
    describe: str = ""
    """The same in a line, with the most useful detail."""
    speedup: float | None = None
    """Over eager PyTorch; 0 where it is not correct or was not timed."""
    rewards: dict[str, float] = {}
    """By formula: milestone, hybrid, speedup. Empty where the outcome is nobody's fault: a lost worker is no
    reason to reward or punish anybody."""
    formula_reward: dict[str, Any] | None = None
    """The request's reward `formula`, with its `value` or the `problem` that left it without one."""
    outcome: dict[str, Any] = {}
    device: dict[str, Any] = {}

    @property
    def correct(self) -> bool:
        return "correct" in self.outcome

    def why_masked(self) -> str:
        """Returns the reason for a reward of None."""
        return (self.formula_reward or {}).get("problem") or self.error or self.describe

    def reward(self, kind: str = "hybrid") -> float | None:
        """None: there is none, and the sample must not count."""
        own = self.formula_reward or {}
        if own.get("formula") == kind and own["problem"]:
            logging.getLogger("warpsmith").warning("the reward formula has no value for a candidate: %s", own["problem"])
        elif self.rewards and kind not in self.rewards:
            raise ValueError(f"there is no reward `{kind}`; there are: {', '.join(self.rewards)}")
        return self.rewards.get(kind)
