"""Training steps of one rank, in this process."""

from pathlib import Path
from typing import Any

import pytest
import torch
from peft import PeftModel
from test_train_support import (
    SETTINGS,
    Client,
    assert_equal_bits,
    assert_same_training,
    autograd_loss,
    content_of,
    make_base,
    make_samples,
    reply_distributions,
    reply_log_probs,
)
from transformers import AutoModelForCausalLM
from transformers.models.llama.modeling_llama import LlamaMLP

from warpsmith_engine.train import head, network
from warpsmith_engine.train.loss import Tokens
from warpsmith_engine.train.protocol import Settings

BATCH = make_samples(12)


@pytest.fixture
def client(tiny_base: Path, tmp_path: Path) -> Client:
    client = Client(tiny_base, tmp_path)
    client.load()
    return client


def spy_on_layers(
    patch: pytest.MonkeyPatch, max_tokens: int = 2**30, after_calls: int = 0
) -> list[int]:
    """Records each MLP call's tokens. Calls above `max_tokens` fail in the real allocator."""
    forward, calls = LlamaMLP.forward, []

    def limited(self: LlamaMLP, x: torch.Tensor) -> Any:
        calls.append(x.shape[0] * x.shape[1])
        if calls[-1] > max_tokens and len(calls) > after_calls:
            torch.empty(2**60, dtype=torch.uint8)
        return forward(self, x)

    patch.setattr(LlamaMLP, "forward", limited)
    return calls


def test_update_equals_plain_pytorch(
    client: Client, tiny_base: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(head, "_CHUNK_TOKENS", 7)
    client.update(make_samples(4, seed=9))
    client.load(checkpoint=client.save(), weights_only=True)
    client.post("/export", path=client.folder / "start")
    changes = {"epochs": 3, "kl": 0.2, "entropy": 0.05, "max_grad_norm": 0.1}
    metrics = client.update(BATCH, micro_batch_tokens=70, **changes)

    base = AutoModelForCausalLM.from_pretrained(tiny_base)
    reference = reply_log_probs(base, BATCH).detach()
    model = PeftModel.from_pretrained(base, client.folder / "start", is_trainable=True)
    adapter = {name: each for name, each in model.named_parameters() if each.requires_grad}
    optimizer = torch.optim.AdamW(adapter.values(), lr=SETTINGS["learning_rate"], weight_decay=0)
    proximal = reply_log_probs(model, BATCH).detach()
    behaviour = torch.tensor([value for each in BATCH for value in each["log_probs"]])
    advantage = torch.tensor([each["advantage"] for each in BATCH for _ in each["reply"]])
    losses, norms = [], []
    for _ in range(3):
        distribution = reply_distributions(model, BATCH)
        entropy = -(distribution.exp() * distribution).sum(1)
        now = reply_log_probs(model, BATCH)
        tokens = Tokens(now, proximal, behaviour, reference, advantage, entropy)
        loss = autograd_loss(Settings(**SETTINGS | changes), tokens) / len(now)
        optimizer.zero_grad()
        loss.backward()
        losses.append(loss.item())
        norms.append(torch.nn.utils.clip_grad_norm_(adapter.values(), 0.1).item())
        optimizer.step()

    expected = {}
    for name, parameter in adapter.items():
        key = name.replace(".default", "")
        expected[f"policy/weights/{key}"] = parameter.detach()
        for moment in ("exp_avg", "exp_avg_sq"):
            expected[f"policy/{moment}/{key}"] = optimizer.state[parameter][moment]
    assert_same_training(client.tensors(), expected)
    assert metrics["loss"] == pytest.approx(sum(losses) / 3, abs=1e-5)
    assert metrics["gradient_norm"] == pytest.approx(sum(norms) / 3, abs=1e-5)
    assert min(norms) > 0.1
    assert metrics["clip_fraction"] > 0
    assert metrics["reference_kl"] > 0
    assert (metrics["step"], metrics["tokens"]) == (1, len(proximal))


@pytest.mark.parametrize("dtype", ["float32", "bfloat16"])
def test_rewarded_replies_become_likelier(client: Client, dtype: str) -> None:
    client.load(dtype=dtype)
    good, bad = BATCH[0] | {"advantage": 1}, BATCH[1] | {"advantage": -1}
    before = [client.log_probs([each]).sum() for each in (good, bad)]
    client.update([good, bad])
    assert client.log_probs([good]).sum() > before[0]
    assert client.log_probs([bad]).sum() < before[1]
    assert {each.dtype for each in client.tensors().values()} == {torch.float32}


def test_activation_checkpointing_repeats_the_forward_pass_with_equal_bits(
    client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    calls = spy_on_layers(monkeypatch)
    client.update(BATCH[:3])
    assert len(calls) == 2
    expected = client.tensors()
    client.load()
    calls.clear()
    monkeypatch.setattr(network, "RECOMPUTE_ABOVE_BYTES", 0)
    client.update(BATCH[:3])
    assert len(calls) == 4
    assert_equal_bits(client.tensors(), expected)


@pytest.mark.parametrize(("layers_that_fit", "expected_calls"), [(0.5, 4), (1.5, 3), (9, 2)])
def test_only_layers_that_exceed_free_memory_are_recomputed(
    client: Client, monkeypatch: pytest.MonkeyPatch, layers_that_fit: float, expected_calls: int
) -> None:
    calls = spy_on_layers(monkeypatch)
    client.update(BATCH[:3])
    expected = client.tensors()
    free = int(layers_that_fit * calls[0] * 32 * network._ACTIVATIONS_PER_UNIT * 4)
    monkeypatch.setattr(network, "RECOMPUTE_ABOVE_BYTES", 0)
    monkeypatch.setattr(network, "FREE_MEMORY_SHARE", {"cpu": 1.0})
    monkeypatch.setattr(network, "free_memory", lambda _: free)
    client.load()
    calls.clear()
    client.update(BATCH[:3])
    assert len(calls) == expected_calls
    assert_equal_bits(client.tensors(), expected)


def test_no_pass_uses_attention_that_compiles_for_each_length(
    client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    forward, allowed = LlamaMLP.forward, []

    def spy(self: LlamaMLP, x: torch.Tensor) -> Any:
        allowed.append(torch.backends.cuda.cudnn_sdp_enabled())
        return forward(self, x)

    monkeypatch.setattr(LlamaMLP, "forward", spy)
    monkeypatch.setattr(network, "RECOMPUTE_ABOVE_BYTES", 0)
    client.update(BATCH[:3])
    assert allowed == [False] * 4


def test_single_sample_is_retried_with_checkpointing_before_it_is_skipped(
    client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    client.update(BATCH[:1])
    expected = client.tensors()
    forward, calls = LlamaMLP.forward, []

    def fail_once(self: LlamaMLP, x: torch.Tensor) -> Any:
        calls.append(x)
        if len(calls) == 1:
            torch.empty(2**60, dtype=torch.uint8)
        return forward(self, x)

    monkeypatch.setattr(network, "RECOMPUTE_ABOVE_BYTES", 0)
    monkeypatch.setattr(network, "FREE_MEMORY_SHARE", {"cpu": 1.0})
    client.load()
    monkeypatch.setattr(LlamaMLP, "forward", fail_once)
    client.update(BATCH[:1])
    assert len(calls) == 1 + 4
    assert_equal_bits(client.tensors(), expected)


@pytest.mark.parametrize("after_calls", [0, 3, 7])
def test_out_of_memory_retries_with_the_same_result(
    client: Client, monkeypatch: pytest.MonkeyPatch, after_calls: int
) -> None:
    # The batch has three micro-batches, so the failure comes in either epoch and between them.
    settings = {"epochs": 2, "micro_batch_tokens": 130}
    expected_metrics = client.update(BATCH, **settings)
    expected = client.tensors()
    client.load()
    spy_on_layers(monkeypatch, max_tokens=45, after_calls=after_calls)
    metrics = client.update(BATCH, **settings)
    assert metrics.pop("micro_batch_tokens") <= expected_metrics.pop("micro_batch_tokens") // 2
    assert metrics == pytest.approx(expected_metrics, abs=1e-5)
    assert_same_training(client.tensors(), expected)


def test_inference_refuses_a_sample_that_does_not_fit_and_keeps_the_state(
    client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    before = client.tensors()
    spy_on_layers(monkeypatch, max_tokens=10)
    assert "a single sample of" in client.post("/log_probs", 507, samples=BATCH)["error"]
    assert_equal_bits(client.tensors(), before)


def test_failure_after_the_first_epoch_unloads_the_model(
    client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    forward, calls = LlamaMLP.forward, iter(range(2))

    def fail_in_second_epoch(self: LlamaMLP, x: torch.Tensor) -> Any:
        if next(calls, None) is None:
            raise ValueError
        return forward(self, x)

    with monkeypatch.context() as patch:
        patch.setattr(LlamaMLP, "forward", fail_in_second_epoch)
        client.update(BATCH[:1], 500, epochs=2)
    assert "/load" in client.update(BATCH, 409)["error"]
    client.load()
    assert client.update(BATCH)["step"] == 1


def test_sampler_gap_counts_fresh_samples_and_refuses_a_large_one(client: Client) -> None:
    shifted = (client.log_probs(BATCH[:1]) - 0.25).tolist()
    batch = [BATCH[0] | {"log_probs": shifted, "fresh": True}, *BATCH[1:]]
    before = client.tensors()
    assert "max_sampler_gap" in client.update(batch[:1], 400, max_sampler_gap=0.2)["error"]
    assert_equal_bits(client.tensors(), before)
    assert client.update(batch, max_sampler_gap=0.3)["sampler_gap"] == pytest.approx(0.25, abs=1e-5)
    assert client.update(BATCH)["sampler_gap"] == 0


def test_steps_without_an_update_advance_the_step_only(client: Client) -> None:
    client.update(BATCH)
    before = client.tensors()
    assert client.update([])["tokens"] == 0
    assert client.update([BATCH[0] | {"reply": [], "log_probs": []}], kl=0.1)["tokens"] == 0
    assert client.update(BATCH, learning_rate=0, epochs=2)["gradient_norm"] > 0
    overflowing = [BATCH[0] | {"advantage": 1e300}]
    assert client.update(overflowing, epochs=2)["skipped_updates"] == 2
    assert client.step == 5
    assert_equal_bits(client.tensors(), before)


def test_resuming_gives_equal_bits(client: Client) -> None:
    client.update(BATCH, epochs=2)
    client.update([])
    path = client.save()
    expected_metrics = client.update(BATCH, kl=0.1)
    expected = content_of(client.save())
    assert client.load(checkpoint=path, seed=99)["step"] == 2
    assert client.update(BATCH, kl=0.1) == expected_metrics
    assert content_of(client.save()) == expected


def test_weights_only_resets_the_optimizer_and_the_step(client: Client) -> None:
    client.update(BATCH)
    trained = client.tensors()
    assert client.load(checkpoint=client.save(), weights_only=True)["step"] == 0
    expected = {name: each * ("/weights/" in name) for name, each in trained.items()}
    assert_equal_bits(client.tensors(), expected)


def test_seed_determines_the_adapter(client: Client) -> None:
    first = content_of(client.save())
    counts = client.load(seed=2**64 - 1)
    assert content_of(client.save()) != first
    client.load()
    assert content_of(client.save()) == first
    sizes = [each.numel() for name, each in client.tensors().items() if "/weights/" in name]
    assert (len(sizes), sum(sizes)) == (2 * 7 * 2, counts["trainable_parameters"])


@pytest.mark.parametrize(
    ("model_type", "fields"),
    [
        ("gemma2", {"final_logit_softcapping": 2.0, "head_dim": 8, "sliding_window": 8}),
        ("granite", {"logits_scaling": 4.0}),
        ("cohere", {"logit_scale": 0.25}),
        ("qwen3", {"tie_word_embeddings": True, "head_dim": 8}),
        ("gpt2", {"resid_pdrop": 0.5}),
    ],
)
@pytest.mark.filterwarnings("ignore:fan_in_fan_out")
def test_log_probs_equal_the_architectures_own(
    tiny_base: Path, tmp_path: Path, model_type: str, fields: dict[str, Any]
) -> None:
    base = make_base(tiny_base, tmp_path / "base", model_type, **fields)
    client = Client(base, tmp_path)
    client.load()
    assert client.update(BATCH)["gradient_norm"] > 0
    client.post("/export", path=tmp_path / "out")
    model = PeftModel.from_pretrained(AutoModelForCausalLM.from_pretrained(base), tmp_path / "out")
    expected = reply_log_probs(model, BATCH)
    torch.testing.assert_close(client.log_probs(BATCH), expected, rtol=0, atol=2e-5)
