"""The training engine runs a model as a server does: on its device, and in its own precision."""

import sys

import pytest
import torch
from test_train_support import make_base
from tiny_architectures import ARCHITECTURES, make_architecture
from torch.nn.modules.module import register_module_forward_hook
from transformers.integrations import use_kernel_func_from_hub_with_fallback
from transformers.models.qwen3_5 import modeling_qwen3_5

from warpsmith_engine.train.full_network import FullNetwork
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.protocol import Load
from warpsmith_engine.train.sequences import MicroBatch
from warpsmith_engine.train.state import State

TOKENS = 40
BATCH = MicroBatch(torch.arange(TOKENS), [TOKENS], torch.arange(TOKENS))


def load_policy(base, device, full):
    request = Load(
        base=str(base),
        dtype="bfloat16",
        full=full,
        critic=False,
        lora_rank=4,
        lora_alpha=8,
        seed=1,
        context_tokens=128,
        checkpoint="",
        weights_only=False,
        disk_folder=base,
        checkpoints_kept=1,
        context_parallel=1,
        adapt_experts=True,
        server="",
        sampled=False,
    )
    return State(request, Group(device)).policy


def assert_trains(policy):
    hidden, _ = policy.hidden_states("policy", BATCH)
    policy.head.log_softmax(hidden)[:, 0].sum().backward()
    for name, parameter in policy.trainable["policy"].items():
        assert parameter.grad.dtype == torch.float32 and parameter.grad.isfinite().all(), name
        # The factor B starts at zero, so A has no gradient yet.
        assert parameter.grad.any() or ".lora_A." in name, name


@pytest.mark.parametrize(("name", "full"), [("deepseek_v3", False), ("glm4_moe", True)])
def test_a_bfloat16_model_routes_in_float32(any_device, tiny_base, tmp_path, name, full):
    policy = load_policy(make_architecture(tiny_base, tmp_path / name, name), any_device, full)
    routed = []

    def record(module, inputs, outputs):
        if type(module).__name__.endswith("Router"):
            routed.append((outputs[0], inputs[0][0].double() @ module.weight.double().T))

    with register_module_forward_hook(record):
        assert_trains(policy)
    [(logits, exact)] = routed
    torch.testing.assert_close(logits.double(), exact, rtol=1e-5, atol=1e-5)


@pytest.mark.parametrize("name", ["gpt2", "falcon", "gpt_oss", "qwen3_5"])
@pytest.mark.filterwarnings("ignore:fan_in_fan_out")
def test_float32_adapters_train_on_each_kind_of_bfloat16_layer(
    any_device, tiny_base, tmp_path, name
):
    make = make_architecture if name in ARCHITECTURES else make_base
    policy = load_policy(make(tiny_base, tmp_path / name, name), any_device, full=False)
    assert policy.packs == (name != "falcon")
    assert_trains(policy)


def test_full_training_runs_no_layer_before_the_model_is_on_its_device(
    any_device, tiny_base, tmp_path, monkeypatch
):
    events, place, convolve = [], FullNetwork._place, modeling_qwen3_5.causal_conv1d_fn

    def kernel_of_a_package(*args, **kwargs):
        result = convolve(*args, **kwargs)
        events.append(result.device)
        return result

    monkeypatch.setattr(modeling_qwen3_5, "causal_conv1d_fn", kernel_of_a_package)
    monkeypatch.setattr(FullNetwork, "_place", lambda *args: events.append("place") or place(*args))
    base = make_architecture(tiny_base, tmp_path / "base", "qwen3_5")
    assert_trains(load_policy(base, any_device, full=True))
    assert events[0] == "place"
    assert set(events[1:]) == {any_device}


def test_an_engine_on_the_cpu_ignores_installed_gpu_kernels(tiny_base, tmp_path, monkeypatch):
    def kernel_that_transformers_picks():
        choose = use_kernel_func_from_hub_with_fallback("causal_conv1d_fn", "causal_conv1d")

        @choose
        def fallback():
            return "PyTorch"

        return fallback()

    (tmp_path / "causal_conv1d.py").write_text("def causal_conv1d_fn(): return 'package'\n")
    monkeypatch.syspath_prepend(tmp_path)
    # The first call makes pytest restore the entry, even if there is none yet.
    monkeypatch.setitem(sys.modules, "causal_conv1d", None)
    del sys.modules["causal_conv1d"]
    assert kernel_that_transformers_picks() == "package"
    del sys.modules["causal_conv1d"]
    load_policy(tiny_base, torch.device("cpu"), full=False)
    assert kernel_that_transformers_picks() == "PyTorch"
