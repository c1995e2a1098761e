"""The importer applies a protocol's rules, casts a problem, and lists a module's constants."""

import json

import pytest
import torch

from warpsmith.baselines import compile as baseline
from warpsmith.importer import kernelbench, suite_text

PROBLEM = """import torch
from torch import nn
class Model(nn.Module):
    def __init__(self, n):
        super().__init__()
        {init}
    def forward(self, x):
        {forward}
n = 16
def get_inputs():
    return [torch.randn(8, n)]
def get_init_inputs():
    return [n]
"""
NORM = PROBLEM.format(init="self.norm = nn.BatchNorm1d(n)", forward="return self.norm(x)")
TABLE = (
    "table = torch.zeros(8, n); table[:, ::2] = torch.arange(8.0).sin()[:, None]; "
    "self.register_buffer('table', table)"
)


def imported(source, **settings):
    return kernelbench.task_of(source, "problem.py", exact_sizes=True, **settings)


@pytest.mark.parametrize(
    ("protocol", "dtype", "tolerance", "evaluation", "ops"),
    [
        ("kernelbench", None, 1e-4, False, None),
        ("kernelbench", "bfloat16", 1e-2, False, None),
        ("cuda-agent", None, 1e-2, True, "libraries"),
    ],
)
def test_a_protocol_sets_the_mode_the_tolerance_and_the_allowed_calls(
    protocol, dtype, tolerance, evaluation, ops
):
    made = imported(NORM, protocol=protocol, dtype=dtype)
    [output] = made["outputs"].values()
    assert (output["rtol"], output["atol"], output["order_free"]) == (tolerance, tolerance, True)
    assert (made["protocol"], made.get("ops")) == (protocol, ops)
    assert json.loads(made["problem"]["binding"])["eval"] == evaluation
    assert ("norm_running_mean" in made["inputs"]) == evaluation
    assert {spec["dtype"] for spec in [output, *made["inputs"].values()]} == {dtype or "float32"}
    assert "precision" not in made


def test_a_baseline_repeats_what_forward_builds_but_not_what_the_constructor_builds():
    forward = "return x * self.table + torch.ones(8, n).tril()"
    made = imported(PROBLEM.format(init=TABLE, forward=forward))
    order = {
        "reference": suite_text.reference(made),
        "constants": made["constants"],
        "inputs": [{"name": "x", "shape": [8, 16], "dtype": "float32"}],
        "numbers": {},
        "device": "cpu",
    }
    graph, _ = baseline.record(torch, order)
    calls = {node.target.__name__ for node in graph.graph.nodes if node.op == "call_function"}
    assert calls == {"mul.Tensor", "ones.default", "tril.default", "add.Tensor"}
    x, table = torch.randn(8, 16), torch.zeros(8, 16)
    table[:, ::2] = torch.arange(8.0).sin()[:, None]
    torch.testing.assert_close(graph(x), x * table + torch.ones(8, 16).tril())


def test_a_constant_that_forward_changes_is_built_in_every_call():
    made = imported(PROBLEM.format(init=TABLE, forward="return x * self.table.add_(1)"))
    assert "sin" in made["constants"]
    assert not {"zeros", "add_", "copy_"} & set(made["constants"])
