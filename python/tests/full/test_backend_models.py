"""Replaces every region of real models by its own canonical form, and compares with eager.

That checks the cut, the canonical form and the rewritten graphs without any search.
"""

import functools

import pytest
import torch
import transformers
from torch.testing import assert_close

from warpsmith import dropin
from warpsmith.backend import kernel_calls
from warpsmith.backend.capture import capture
from warpsmith.backend.internals import dynamo
from warpsmith.backend.store import Entry

TEXT = {"vocab_size": 64, "hidden_size": 32, "num_hidden_layers": 1}


class OwnOperations:
    """Stands in for an entry's executor."""

    def __init__(self, entry):
        self._region = entry.region

    def compiled(self, device):
        return None

    def prepare(self, tensors, settings):
        dims = {name: int(size) for name, size in (s.split("=") for s in settings.split(",") if s)}
        module = self._region.module(dims, "cpu")
        return lambda tensors: list(module(*(tensor.contiguous() for tensor in tensors)))


@pytest.fixture(autouse=True)
def own_operations(monkeypatch):
    monkeypatch.setattr(Entry, "executor", property(functools.cache(OwnOperations)))
    torch.manual_seed(0)
    with dynamo.isolated():
        yield


def optimized(model, call):
    found = capture(model, [call], compile=False)
    entries = [
        Entry(
            one.region,
            "host",
            dict.fromkeys(one.region.dims, (1, 999)),
            {"judged": {"candidate": "", "task": {}}},
        )
        for one in found.regions
        if not one.is_whole_graph
    ]
    return dropin.apply(model, dropin.describe(entries, compile=False, guards=found.guards))


def test_a_language_model_generates_with_kernels_from_one_example(tmp_path):
    heads = {"num_attention_heads": 4, "num_key_value_heads": 2, "intermediate_size": 48}
    model = transformers.LlamaForCausalLM(transformers.LlamaConfig(**TEXT, **heads)).eval()
    fast = optimized(model, torch.no_grad()(lambda m: m(torch.randint(3, 64, (3, 7)))))
    calls = []
    fast.register_forward_hook(lambda *_: calls.append(kernel_calls()))
    ids = torch.randint(3, 64, (2, 5))
    settings = {"min_new_tokens": 4, "max_new_tokens": 4, "do_sample": False}
    before = kernel_calls()
    assert fast.generate(ids, **settings).equal(model.generate(ids, **settings))
    assert len({before, *calls}) == 5
    fast.save_pretrained(tmp_path)
    assert type(transformers.AutoModelForCausalLM.from_pretrained(tmp_path)) is type(model)
    assert transformers.AutoConfig.from_pretrained(tmp_path).architectures == ["LlamaForCausalLM"]


@pytest.mark.parametrize("name", ["resnet", "mamba"])
def test_a_training_step_has_eagers_gradients_at_two_batch_sizes(name):
    if name == "resnet":
        config = transformers.ResNetConfig(embedding_size=8, hidden_sizes=[16], depths=[1])
        model = transformers.ResNetForImageClassification(config)
    else:
        model = transformers.MambaForCausalLM(transformers.MambaConfig(**TEXT, state_size=4))

    def step(module, batch=3):
        torch.manual_seed(batch)
        if name == "resnet":
            inputs, labels = torch.randn(batch, 3, 16, 16), torch.randint(2, (batch,))
        else:
            inputs = labels = torch.randint(64, (batch, 4))
        loss = module(inputs, labels=labels).loss
        return loss, torch.autograd.grad(loss, list(module.parameters()))

    fast = optimized(model, step)
    for batch in (3, 5):
        before = kernel_calls()
        assert_close(step(fast, batch), step(model, batch), rtol=1e-4, atol=1e-5)
        assert kernel_calls() >= before + 4
