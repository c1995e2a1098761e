"""The critic: its updates, and its life in checkpoints."""

from pathlib import Path

import pytest
import torch
from peft import LoraConfig, get_peft_model, set_peft_model_state_dict
from test_train_support import (
    SETTINGS,
    Client,
    assert_equal_bits,
    assert_same_training,
    content_of,
    make_samples,
    make_value_samples,
)
from transformers import AutoModelForCausalLM

BATCH, VALUES = make_samples(6), make_value_samples(7)


@pytest.fixture
def client(tiny_base: Path, tmp_path: Path) -> Client:
    client = Client(tiny_base, tmp_path)
    client.load(critic=True)
    return client


@pytest.mark.parametrize("full", [False, True])
def test_update_equals_plain_pytorch(client: Client, tiny_base: Path, full: bool) -> None:
    client.load(critic=True, full=full)
    start = client.tensors("critic/weights/")
    metrics = client.update(BATCH, values=VALUES, epochs=3, micro_batch_tokens=40, kl=0.1)

    head = {name: start.pop(name).requires_grad_() for name in list(start) if "value_head" in name}
    config = LoraConfig(r=4, lora_alpha=8, target_modules="all-linear")
    model = get_peft_model(AutoModelForCausalLM.from_pretrained(tiny_base), config)
    set_peft_model_state_dict(model, start)
    trained = head | {
        name.replace(".default", ""): each
        for name, each in model.named_parameters()
        if each.requires_grad
    }

    def values() -> torch.Tensor:
        decoder = model.get_base_model().model
        last = torch.stack([decoder(torch.tensor([each["prompt"]]))[0][0, -1] for each in VALUES])
        return last @ head["value_head.weight"] + head["value_head.bias"]

    optimizer = torch.optim.Adam(trained.values(), lr=SETTINGS["critic_learning_rate"])
    losses, norms = [], []
    for _ in range(3):
        loss = (values() - torch.tensor([each["target"] for each in VALUES])).square().mean() / 2
        optimizer.zero_grad()
        loss.backward()
        losses.append(loss.item())
        norms.append(torch.nn.utils.clip_grad_norm_(trained.values(), 1).item())
        optimizer.step()
    assert_same_training(client.tensors("critic/weights/"), trained)
    assert metrics["value_loss"] == pytest.approx(sum(losses) / 3, abs=1e-5)
    assert metrics["critic_gradient_norm"] == pytest.approx(sum(norms) / 3, abs=1e-5)
    assert metrics["updates"] == 6
    torch.testing.assert_close(client.values(VALUES), values(), rtol=0, atol=1e-5)


def test_policy_and_critic_do_not_affect_each_other(client: Client) -> None:
    assert not client.values(VALUES).any()
    assert client.update(BATCH)["value_loss"] == 0
    assert not client.values(VALUES).any()
    policy, log_probs = client.tensors("policy/"), client.log_probs(BATCH)
    assert client.update([], values=VALUES, epochs=2, kl=0.1)["value_loss"] > 0
    assert_equal_bits(client.tensors("policy/"), policy)
    assert_equal_bits(client.log_probs(BATCH), log_probs)
    client.update(BATCH, values=VALUES, kl=0.1)
    with_critic = client.tensors("policy/")
    client.post("/export", path=client.folder / "with")
    client.load()
    client.update(BATCH)
    client.update(BATCH, kl=0.1)
    assert_equal_bits(client.tensors("policy/"), with_critic)
    client.post("/export", path=client.folder / "without")
    for file in (client.folder / "with").iterdir():
        assert file.read_bytes() == (client.folder / "without" / file.name).read_bytes()


def test_resuming_keeps_the_critic_and_the_update_count(client: Client) -> None:
    assert client.update([], values=VALUES, epochs=2)["updates"] == 2
    assert client.update(BATCH, values=VALUES, critic_learning_rate=0)["updates"] == 3
    overflowing = client.update([], values=[VALUES[0] | {"target": 1e300}], epochs=2)
    assert (overflowing["updates"], overflowing["skipped_updates"]) == (3, 2)
    path = client.save()
    client.update(BATCH, values=VALUES)
    expected = content_of(client.save())
    assert client.load(critic=True, checkpoint=path, seed=99)["updates"] == 3
    client.update(BATCH, values=VALUES)
    assert content_of(client.save()) == expected


def test_weights_only_loads_drops_or_creates_the_critic(client: Client) -> None:
    client.update(BATCH, values=VALUES, epochs=2)
    path, values = client.save(), client.values(VALUES)
    assert client.load(critic=True, checkpoint=path, weights_only=True)["updates"] == 0
    assert_equal_bits(client.values(VALUES), values)
    assert not any(each.any() for each in client.tensors("critic/exp_avg").values())
    client.load(checkpoint=path, weights_only=True)
    assert not client.tensors("critic/")
    assert "no critic" in client.post("/values", 400, prompts=[[1]])["error"]
    assert "no critic" in client.update([], 400, values=VALUES)["error"]
    client.load(critic=True, checkpoint=client.save(), weights_only=True)
    assert not client.values(VALUES).any()
    adapter = "weights/base_model."
    assert_equal_bits(client.tensors(f"critic/{adapter}"), client.tensors(f"policy/{adapter}"))


def test_prompts_are_checked(client: Client) -> None:
    assert len(client.values([{"prompt": [1] * 128}])) == 1
    assert client.post("/values", prompts=[]) == {"values": []}
    for prompt in ([], [1] * 129, [300], 1):
        assert "prompts[1] must be" in client.post("/values", 400, prompts=[[1], prompt])["error"]
    error = client.update([], 400, values=[{"prompt": [1], "target": None}])["error"]
    assert "value_samples[0].target must be" in error
