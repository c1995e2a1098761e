"""Prompts that ask for each form of candidate, against a real gateway."""

import pytest

import warpsmith
from warpsmith.prompts import prompt_of

SUITE = """suite: mine
tasks:
  - id: twice
    inputs: {x: {dtype: float32, shape: [n]}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * 2
    problem: {source: "class Model: ...", binding: "{}"}
    cases: {train: [{n: 64}]}
"""


@pytest.fixture
def client(gateway):
    with warpsmith.Client(gateway.url) as opened:
        opened.rewards("starter/swiglu", ["no kernel"])  # This waits until the worker has joined.
        yield opened


def test_each_form_has_its_own_format_section(client):
    marks = {
        "plan": "/* warpsmith",
        "launcher": "void solve(const float* x, float* y, int64_t n);",
        "model_new": "```python\nclass Model: ...\n```",
    }
    for form in marks:
        text = client.prompt("twice", suite=SUITE, form=form)[1]["content"]
        assert [name for name, mark in marks.items() if mark in text] == [form]
    assert client.prompt("twice", suite=SUITE) == client.prompt("twice", suite=SUITE, form="plan")


def test_triton_prompts_have_no_cuda(client):
    marks = {"triton": "def solve(x, y): ...", "triton_model_new": "class ModelNew(torch"}
    for form in marks:
        text = "".join(m["content"] for m in client.prompt("twice", suite=SUITE, form=form))
        assert [name for name, mark in marks.items() if mark in text] == [form]
        assert 'input_precision="ieee"' in text
        assert "CUDA" not in text and "__global__" not in text


def test_unusable_forms_are_refused(client):
    with pytest.raises(ValueError, match="no KernelBench problem"):
        client.prompt("starter/swiglu", form="model_new")
    with pytest.raises(ValueError, match="plan, launcher, model_new"):
        client.prompt("starter/swiglu", form="pallas")


def test_feedback_names_the_operators_and_their_share(client):
    [task] = client.request("POST", "/v1/tasks", json={"suite": SUITE})
    evaluation = {
        "outcome": {"correct": {"speedup": 1.1, "measurements": []}},
        "operators": ["conv2d", "relu"],
        "operator_time_share": 0.9,
    }
    attempts = [("class ModelNew: ...", evaluation)]
    text = prompt_of(task, client.device(), attempts, form="model_new")[1]["content"]
    assert "```python\nclass ModelNew: ...\n```" in text
    assert "PyTorch operators take 90 % of the time: conv2d, relu" in text
