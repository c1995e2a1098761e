"""Tests which norms are fused, and that their results stay the same."""

import copy

import pytest
import torch
from transformers.models.gemma.modeling_gemma import GemmaRMSNorm
from transformers.models.llama.modeling_llama import LlamaRMSNorm

from warpsmith_engine.fused_norm import fuse_rms_norms


class ShiftedRMSNorm(LlamaRMSNorm):
    def forward(self, inputs):
        return super().forward(inputs - inputs.mean(-1, keepdim=True))


@pytest.mark.parametrize(
    ("kind", "fused"), [(LlamaRMSNorm, True), (GemmaRMSNorm, False), (ShiftedRMSNorm, False)]
)
@pytest.mark.parametrize("weight_type", [torch.float32, torch.bfloat16])
@pytest.mark.parametrize("input_type", [torch.float32, torch.bfloat16])
def test_only_standard_norms_are_fused_and_results_stay(kind, fused, weight_type, input_type):
    torch.manual_seed(0)
    original = kind(48).to(weight_type)
    changed = copy.deepcopy(original)
    fuse_rms_norms(torch.nn.Sequential(changed))
    assert ("forward" in vars(changed)) == fused
    original.weight.data.normal_()
    changed.load_state_dict(original.state_dict())
    inputs = torch.randn(2, 5, 48, dtype=input_type)
    torch.testing.assert_close(changed(inputs), original(inputs))
