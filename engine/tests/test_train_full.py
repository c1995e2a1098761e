"""Training of all weights on one rank, and its exports."""

import shutil
from pathlib import Path
from typing import Any

import pytest
import torch
from safetensors.torch import load_file
from test_train_support import (
    Client,
    assert_equal_bits,
    assert_same_training,
    make_base,
    make_samples,
    reply_log_probs,
)
from transformers import AutoModelForCausalLM, AutoTokenizer

from warpsmith_engine import export
from warpsmith_engine.train import head, resources

BATCH = make_samples(6)


@pytest.fixture
def client(tiny_base: Path, tmp_path: Path) -> Client:
    client = Client(tiny_base, tmp_path)
    client.load(full=True)
    return client


def test_update_equals_plain_pytorch(
    client: Client, tiny_base: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(head, "_CHUNK_TOKENS", 7)
    metrics = client.update(BATCH, likelihood=True, epochs=3, kl=0.2, micro_batch_tokens=70)
    model = AutoModelForCausalLM.from_pretrained(tiny_base)
    reference = reply_log_probs(model, BATCH).detach()
    optimizer = torch.optim.Adam(model.parameters(), lr=1e-2)
    norms = []
    for _ in range(3):
        now = reply_log_probs(model, BATCH)
        optimizer.zero_grad()
        (0.2 * ((reference - now).expm1() - (reference - now)) - now).mean().backward()
        norms.append(torch.nn.utils.clip_grad_norm_(model.parameters(), 1).item())
        optimizer.step()
    assert_same_training(client.tensors("policy/weights/"), dict(model.named_parameters()))
    assert metrics["gradient_norm"] == pytest.approx(sum(norms) / 3, rel=1e-4)


def test_load_reports_whether_all_precision_is_float32(
    client: Client, tiny_base: Path, tmp_path: Path
) -> None:
    assert client.load(dtype="float32")["float32"]
    assert not client.load(dtype="bfloat16")["float32"]
    rounded = shutil.copytree(tiny_base, tmp_path / "rounded")
    AutoModelForCausalLM.from_pretrained(tiny_base).bfloat16().save_pretrained(rounded)
    assert not client.load(base=rounded, dtype="float32")["float32"]


def test_master_weights_keep_updates_that_bfloat16_rounds_away(client: Client) -> None:
    counts = client.load(full=True, dtype="bfloat16")
    assert counts["parameters"] == counts["trainable_parameters"]
    name = "model.norm.weight"
    before = client.tensors("policy/weights/")[name]
    client.update(BATCH, learning_rate=1e-5)
    after = client.tensors("policy/weights/")[name]
    assert (after != before).all()
    assert_equal_bits(after.bfloat16(), before.bfloat16())


@pytest.mark.parametrize("dtype", ["float32", "bfloat16"])
def test_resuming_gives_equal_bits(client: Client, dtype: str) -> None:
    client.load(full=True, dtype=dtype)
    client.update(BATCH)
    path = client.save()
    client.update(BATCH, kl=0.1)
    expected = client.tensors()
    client.load(full=True, dtype=dtype, checkpoint=path, lora_rank=2)
    client.update(BATCH, kl=0.1)
    assert_equal_bits(client.tensors(), expected)
    assert "needs full = true" in client.load(400, checkpoint=path)["error"]


@pytest.mark.parametrize(
    ("model_type", "fields", "dtype"),
    [
        ("llama", {}, "bfloat16"),
        ("qwen3", {"tie_word_embeddings": True, "head_dim": 8}, "float32"),
        ("mixtral", {"num_local_experts": 2}, "float32"),
    ],
)
def test_exported_model_gives_the_engines_log_probs(
    tiny_base: Path, tmp_path: Path, model_type: str, fields: dict[str, Any], dtype: str
) -> None:
    base, out = make_base(tiny_base, tmp_path / "base", model_type, **fields), tmp_path / "out"
    client = Client(base, tmp_path)
    client.load(full=True, dtype=dtype)
    client.update(BATCH)
    client.post("/export", path=out)
    names = sorted(each.name for each in out.iterdir())
    assert names == ["config.json", "generation_config.json", "model.safetensors"]
    weights = load_file(out / "model.safetensors")
    assert weights.keys() == load_file(base / "model.safetensors").keys()
    assert {each.dtype for each in weights.values()} == {getattr(torch, dtype)}
    expected = reply_log_probs(AutoModelForCausalLM.from_pretrained(out), BATCH)
    gap = (client.log_probs(BATCH) - expected).abs().mean()
    assert gap < (0.03 if dtype == "bfloat16" else 1e-5)


def test_export_command_writes_a_whole_model(client: Client, tmp_path: Path) -> None:
    client.update(BATCH)
    assert export.main([str(client.save()), str(tmp_path / "out")]) == 0
    expected = reply_log_probs(AutoModelForCausalLM.from_pretrained(tmp_path / "out"), BATCH)
    torch.testing.assert_close(client.log_probs(BATCH), expected, rtol=0, atol=2e-5)
    assert AutoTokenizer.from_pretrained(tmp_path / "out").chat_template


def test_checks_count_all_weights_and_the_frozen_copy(
    client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    parameters = client.load(full=True)["parameters"]
    monkeypatch.setattr(resources, "free_memory", lambda _: parameters)
    assert "frozen copy" in client.update(BATCH, 507, kl=0.1)["error"]
    client.update(BATCH)
    monkeypatch.setattr(resources, "free_memory", lambda _: 18 * parameters)
    client.load(full=True)
    path = client.save()
    assert "too little memory" in client.load(507, full=True, critic=True)["error"]
    usage = shutil.disk_usage(client.folder)._replace(free=60 * parameters)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: usage)
    client.load()
    assert "too little disk" in client.load(507, full=True)["error"]
    client.load(full=True, checkpoint=path)
