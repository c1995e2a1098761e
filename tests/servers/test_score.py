"""Scores a real vLLM on 30 problems of the KernelBench clone that KERNELBENCH names."""

import os
from pathlib import Path

import pytest
from fake_sglang import KEY
from real_server import require
from relu_model import PROMPT, write_model
from rendered import MODEL
from test_single_server import started

import kernelbench_formulas
import warpsmith

SOLUTION = '''```python
import torch
from torch.utils.cpp_extension import load_inline
source = """
__global__ void k(const float* x, float* y, int n) {
  int i = blockIdx.x * 256 + threadIdx.x;
  if (i < n) y[i] = x[i] < 0 ? 0 : x[i];
}
torch::Tensor relu(torch::Tensor x) {
  auto y = torch::empty_like(x);
  k<<<(x.numel() + 255) / 256, 256>>>(x.data_ptr<float>(), y.data_ptr<float>(), x.numel());
  return y;
}"""
ext = load_inline("e", "torch::Tensor relu(torch::Tensor x);", source, functions=["relu"])
class ModelNew(torch.nn.Module):
    def forward(self, x):
        return ext.relu(x)
```'''
# The small model knows one prompt, so the server replaces every request's messages with it.
TEMPLATE = f"<|start|>user\n{PROMPT}<|end|><|start|>assistant\n{{{{ '' }}}}"


def test_the_scores_of_vllm_equal_those_of_kernelbench(tmp_path, monkeypatch):
    require("vllm")
    if not (clone := os.environ.get("KERNELBENCH")):
        pytest.skip("set KERNELBENCH to a clone of ScalingIntelligence/KernelBench")
    write_model(tmp_path / "model", [SOLUTION, "I cannot."])
    (tmp_path / "template.jinja").write_text(TEMPLATE)
    monkeypatch.setenv("OPENAI_API_KEY", KEY)
    flags = [f"--chat-template={tmp_path / 'template.jinja'}"]
    with started("vllm", tmp_path / "model", flags, tmp_path) as server:
        settings = {"level": 1, "only": "12-34,36-42", "samples": 2, "max_tokens": 256, "seed": 1}
        settings |= {"url": server.url, "device": "host", "against": "eager", "out": tmp_path / "o"}
        score = warpsmith.score(clone, **settings)
        assert warpsmith.score(clone, **settings)["results"] == score["results"]
        assert server.replies() == score["answers"] == 2 * score["scored"]
        # The model refuses half of its requests and garbles some, so two samples may both fail.
        settings |= {"only": "19", "samples": 24, "out": tmp_path / "relu"}
        assert warpsmith.score(clone, **settings)["correct"] > 0
    assert 'dialect = "vllm"' in (tmp_path / "o/models.toml").read_text()
    assert (score["name"], score["problems"], score["missing"]) == (MODEL, 30, 0)
    assert 0 < score["compiled"] < score["answers"] and score["tokens"] > 0
    solved = {one["problem"] for one in score["results"] if one["outcome"] == "correct"}
    assert solved <= {"level1/19_ReLU"}
    print(kernelbench_formulas.check(score, Path(clone)), "figures equal KernelBench's")
