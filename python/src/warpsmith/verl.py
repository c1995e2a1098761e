"""A custom reward function for verl:

    reward.custom_reward_function.path=pkg://warpsmith.verl
    reward.custom_reward_function.name=compute_score

`ground_truth` in the data's column `reward_model` is the name of the task, or the text of a KernelBench problem;
`extra_info` may have a `suite`, the text of a suite file with the task, or `exact_sizes` for a problem.
The gateway is that of WARPSMITH_URL.
"""
from __future__ import annotations

from typing import Any

from warpsmith.client import shared_clients
from warpsmith.models import reward_options

NEUTRAL = 0.0
"""The score of a sample that nobody could judge. verl has no way to leave one out; this lies between the rewards of
wrong and of right candidates, and `masked` tells which it was."""


async def compute_score(data_source: str, solution_str: str, ground_truth: str,
                        extra_info: dict[str, Any] | None = None, *, kind: str = "hybrid", device: str = "auto",
                        **_: Any) -> dict[str, Any]:
    client = shared_clients()[1]
    suite = (extra_info or {}).get("suite")
    sizes: dict[str, Any] = {"exact_sizes": True} if (extra_info or {}).get("exact_sizes") else {}
    [result] = await client.evaluate(ground_truth, [solution_str], replies=True, suite=suite, device=device,
                                     **sizes, **reward_options(kind))
    reward = result.reward(kind)
    return {"score": NEUTRAL if reward is None else reward, "masked": reward is None, "correct": result.correct,
            "speedup": result.speedup or 0.0}
