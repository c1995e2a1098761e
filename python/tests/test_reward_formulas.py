"""Reward formulas through a gateway, the client and the trainer adapters."""

import asyncio
import runpy
from pathlib import Path

import pytest

import warpsmith
import warpsmith.trl
import warpsmith.verl

TASK = "starter/softmax_rows"
FORMULA = "correct ? 10 + kernel_share : -3 * rejected"
ON_A_DEVICE = Path(__file__).parents[2] / "tests/gpu/reward_figures.py"


def test_a_formula_is_a_kind_of_reward(gateway, starter, monkeypatch):
    client = warpsmith.Client(gateway.url)
    assert client.rewards(TASK, [starter, "nothing"], kind=FORMULA) == [11, -3]
    function = warpsmith.trl.reward_function(client, task=TASK, kind=FORMULA)
    assert function([f"```cuda\n{starter}```"]) == [11]
    monkeypatch.setenv("WARPSMITH_URL", gateway.url)
    score = warpsmith.verl.compute_score("kernels", f"```cuda\n{starter}```", TASK, kind=FORMULA)
    assert asyncio.run(score)["score"] == 11


def test_a_bad_formula_is_refused_and_a_missing_figure_gives_no_reward(gateway, starter, caplog):
    client = warpsmith.Client(gateway.url)
    with pytest.raises(warpsmith.Refused, match=r"at character 5 .* no figure `joules`"):
        client.rewards(TASK, [starter], kind="1 + joules")
    assert client.rewards(TASK, [starter, "nothing"], kind="-candidate_joules") == [None, 0]
    assert "`candidate_joules` was not measured" in caplog.text


def test_the_host_device_measures_the_kernel_share_of_a_plan_with_a_library_step(house):
    url = (house / "runs/current/gateway/address").read_text().strip()
    assert runpy.run_path(str(ON_A_DEVICE))["screen"](url, "host").startswith("kernel share 0.")
