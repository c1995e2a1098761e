"""A custom reward function for verl:

    reward.custom_reward_function.path=pkg://warpsmith.verl
    reward.custom_reward_function.name=compute_score

`ground_truth` in the data's column `reward_model` is the name of the task, or the text of a KernelBench problem;
`extra_info` may have a `suite`, the text of a suite file with the task, or a problem's `exact_sizes`,
`protocol` and `dtype`.
The gateway is that of WARPSMITH_URL.

A masked sample raises `Masked`, because verl would train on any number. verl logs the error and leaves the sample out.
"""
from __future__ import annotations

from typing import Any

from warpsmith.client import shared_clients
from warpsmith.errors import Masked
from warpsmith.models import reward_options


async def compute_score(data_source: str, solution_str: str, ground_truth: str,
                        extra_info: dict[str, Any] | None = None, *, kind: str = "hybrid", device: str = "auto",
                        **_: Any) -> dict[str, Any]:
    client = shared_clients()[1]
    suite = (extra_info or {}).get("suite")
    sizes: dict[str, Any] = {"exact_sizes": True} if (extra_info or {}).get("exact_sizes") else {}
    rules = {name: value for name, value in (extra_info or {}).items() if name in ("protocol", "dtype") and value}
    [result] = await client.evaluate(ground_truth, [solution_str], replies=True, suite=suite, device=device,
                                     **sizes, **rules, **reward_options(kind))
    reward = result.reward(kind)
    if reward is None:
        raise Masked(f"a sample is masked: {result.why_masked()}")
    return {"score": reward, "correct": result.correct, "speedup": result.speedup or 0.0}
