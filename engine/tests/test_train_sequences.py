"""Streams of merged sequences: gradients, packing, minibatches, rejection and skipping."""

import gc
import math
import random
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch
from peft import LoraConfig, get_peft_model, set_peft_model_state_dict
from test_train_support import (
    SETTINGS,
    Client,
    Json,
    assert_equal_bits,
    assert_same_training,
    autograd_loss,
    make_episodes,
    merged,
    reply_distributions,
    reply_log_probs,
)
from test_train_update import spy_on_layers
from transformers import AutoModelForCausalLM

from warpsmith_engine.train import micro_batches
from warpsmith_engine.train.loss import Tokens
from warpsmith_engine.train.protocol import Settings

SAMPLES = make_episodes(6)
SEQUENCES = merged(SAMPLES)


def places_of(chosen: list[bool]) -> list[list[int]]:
    """Returns the indices of the sequence and the reply for each chosen entry of SAMPLES."""
    places = [[each.number, i] for each in SEQUENCES for i in range(len(each.replies))]
    return [place for place, is_chosen in zip(places, chosen, strict=True) if is_chosen]


@pytest.fixture
def client(tiny_base: Path, tmp_path: Path) -> Client:
    client = Client(tiny_base, tmp_path)
    client.load(critic=True)
    return client


def plain_model(base: Path, weights: dict[str, torch.Tensor]) -> tuple[Any, dict[str, Any]]:
    """Returns a PEFT model with a role's weights, and its parameters by their checkpoint names."""
    head = {name: each.requires_grad_() for name, each in weights.items() if "value_head" in name}
    config = LoraConfig(r=4, lora_alpha=8, target_modules="all-linear")
    model = get_peft_model(AutoModelForCausalLM.from_pretrained(base), config)
    set_peft_model_state_dict(model, {name: weights[name] for name in weights.keys() - head.keys()})
    adapter = {name.replace(".default", ""): each for name, each in model.named_parameters()}
    return model, head | {name: each for name, each in adapter.items() if each.requires_grad}


def assert_gradients_of_separate_samples(client: Client, base: Path, critic: bool) -> None:
    """Compares a step with plain PyTorch, which runs each generation with its whole prompt."""
    client.load(critic=critic)
    # An untrained adapter or value head would leave half of the gradients at zero.
    client.update_merged(make_episodes(2, seed=9), critic, epochs=2)
    client.load(critic=critic, checkpoint=client.save(), weights_only=True)
    settings = {"kl": 0.2, "entropy": 0.05, "max_grad_norm": 0, "micro_batch_tokens": 150}

    model, policy = plain_model(base, client.tensors("policy/weights/"))
    with model.disable_adapter():
        reference = reply_log_probs(model, SAMPLES).detach()
    now, distribution = reply_log_probs(model, SAMPLES), reply_distributions(model, SAMPLES)
    behaviour = torch.tensor([value for each in SAMPLES for value in each["log_probs"]])
    advantage = torch.tensor([each["advantage"] for each in SAMPLES for _ in each["reply"]])
    entropy = -(distribution.exp() * distribution).sum(1)
    tokens = Tokens(now, now.detach(), behaviour, reference, advantage, entropy)
    (autograd_loss(Settings(**SETTINGS | settings), tokens) / len(now)).backward()
    roles = {"policy": policy}
    if critic:
        model, roles["critic"] = plain_model(base, client.tensors("critic/weights/"))
        decoder, head = model.get_base_model().model, roles["critic"]
        last = torch.stack([decoder(torch.tensor([each["prompt"]]))[0][0, -1] for each in SAMPLES])
        values = last @ head["value_head.weight"] + head["value_head.bias"]
        streamed = torch.tensor(client.stream("/values", SEQUENCES)["values"])
        torch.testing.assert_close(streamed, values.detach(), rtol=0, atol=1e-5)
        targets = torch.tensor([each["target"] for each in SAMPLES])
        ((values - targets).square().mean() / 2).backward()

    assert client.update_merged(SAMPLES, critic, **settings)["tokens"] == len(now)
    for role, parameters in roles.items():
        # After one update, Adam's first moment is a tenth of the gradient.
        moments = client.tensors(f"{role}/exp_avg/")
        assert moments.keys() == parameters.keys()
        for name, parameter in parameters.items():
            assert (10 * moments[name] - parameter.grad).norm() < 1e-5 * parameter.grad.norm(), name


@pytest.mark.parametrize("critic", [False, True])
def test_gradients_equal_those_of_separate_samples(
    client: Client, tiny_base: Path, critic: bool
) -> None:
    assert SAMPLES[-1]["episode"] + 1 < len(SEQUENCES) < len(SAMPLES) / 2
    assert_gradients_of_separate_samples(client, tiny_base, critic)


def test_each_token_is_computed_once_without_padding(
    client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    calls = spy_on_layers(monkeypatch)
    client.update_merged(SAMPLES)
    assert calls == [sum(len(each.ids) - 1 for each in SEQUENCES)] * 2


def test_streamed_log_probs_are_those_of_each_reply(client: Client) -> None:
    expected = client.post("/log_probs", samples=SAMPLES)["log_probs"]
    rows = client.stream("/log_probs", SEQUENCES)["log_probs"]
    assert rows == [pytest.approx(row, abs=2e-5) for row in expected]


def test_minibatches_are_consecutive_updates_on_whole_episodes(client: Client) -> None:
    settings = {"critic": True, "likelihood": True}
    assert client.update_merged(SAMPLES, minibatches=3, epochs=2, **settings)["updates"] == 12
    expected = client.tensors()
    client.load(critic=True)
    for part in [0, 1, 2] * 2:
        client.update_merged([each for each in SAMPLES if each["episode"] // 2 == part], **settings)
    assert_equal_bits(client.tensors(), expected)
    assert client.update_merged(SAMPLES, minibatches=99)["updates"] == 12 + 6


def test_later_minibatches_are_clipped_against_the_start_of_the_step(client: Client) -> None:
    assert client.update_merged(SAMPLES, learning_rate=0.1)["clip_fraction"] == 0
    assert client.update_merged(SAMPLES, learning_rate=0.1, minibatches=2)["clip_fraction"] > 0


@pytest.mark.parametrize(
    ("bounds", "rejected"),
    [
        ({"mismatch_min_ratio": 0.999}, {1}),
        ({"mismatch_max_ratio": 1.001}, {2}),
        ({"mismatch_min_token_ratio": 1e-4}, {3}),
        ({"mismatch_min_ratio": 0.99, "mismatch_max_ratio": 1.01}, set()),
    ],
)
def test_episodes_outside_the_mismatch_bounds_are_rejected(
    client: Client, bounds: Json, rejected: set[int]
) -> None:
    rows = client.post("/log_probs", samples=SAMPLES)["log_probs"]
    samples = [each | {"log_probs": row} for each, row in zip(SAMPLES, rows, strict=True)]
    episodes = [[each for each in samples if each["episode"] == i] for i in range(6)]
    for episode, ratio in ((1, 0.995), (2, 1.005)):
        tokens = sum(len(each["reply"]) for each in episodes[episode])
        episodes[episode][0]["log_probs"][0] -= tokens * math.log(ratio)
    # These two errors cancel in the episode's mean, so only the bound on single tokens sees them.
    assert len(episodes[3]) > 1
    episodes[3][0]["log_probs"][0] += 10
    episodes[3][-1]["log_probs"][0] -= 10
    metrics = client.update_merged(samples, **bounds)
    assert metrics.pop("rejected_replies", []) == places_of(
        [each["episode"] in rejected for each in samples]
    )
    actual = client.tensors()
    client.load(critic=True)
    kept = [each for each in samples if each["episode"] not in rejected]
    expected = client.update_merged(kept) | {"rejected_samples": len(samples) - len(kept)}
    assert metrics == pytest.approx(expected, abs=1e-5)
    assert_same_training(actual, client.tensors())


@pytest.mark.parametrize(
    ("error", "fresh", "minibatches"), [(3, True, 1), (3, True, 2), (20, False, 1)]
)
def test_one_spoiled_episode_is_left_out_and_most_are_refused(
    client: Client, error: float, fresh: bool, minibatches: int
) -> None:
    def sampled(spoiled: range) -> list[Json]:
        samples = [
            each | {"log_probs": client.log_probs([each]).tolist(), "fresh": fresh}
            for each in SAMPLES
        ]
        for each in samples:
            each["log_probs"][0] -= error * (each["episode"] in spoiled)
        return samples

    samples = sampled(range(5, 6))
    if fresh:
        assert "max_sampler_gap" in client.update_merged(sampled(range(4)), status=400)["error"]
    metrics = client.update_merged(samples, minibatches=minibatches)
    assert metrics["rejected_replies"] == places_of([each["episode"] == 5 for each in samples])
    assert metrics["sampler_gap"] < 1e-4
    if minibatches == 1:
        actual = client.tensors()
        client.load(critic=True)
        client.update_merged([each for each in samples if each["episode"] != 5])
        assert_same_training(actual, client.tensors())


def test_step_whose_episodes_are_all_rejected_makes_no_update(client: Client) -> None:
    metrics = client.update_merged(SAMPLES, mismatch_min_ratio=1, mismatch_max_ratio=1, kl=0.1)
    assert (metrics["step"], metrics["updates"], metrics["tokens"]) == (1, 0, 0)
    assert metrics["rejected_samples"] == len(SAMPLES)


@pytest.mark.parametrize("max_tokens", [0, 30, 55])
def test_samples_that_do_not_fit_are_skipped_and_counted(
    client: Client, monkeypatch: pytest.MonkeyPatch, max_tokens: int
) -> None:
    # The last token of a sample is no input.
    fit = [each for each in SAMPLES if len(each["prompt"] + each["reply"]) - 1 <= max_tokens]
    assert len(fit) < len(SAMPLES)
    expected_metrics = client.update_merged(fit, critic=True, epochs=2)
    expected = client.tensors()
    client.load(critic=True)
    spy_on_layers(monkeypatch, max_tokens)
    monkeypatch.setattr(gc, "collect", int)  # A collection after each failure would take seconds.
    metrics = client.update_merged(SAMPLES, critic=True, epochs=2)
    assert metrics["micro_batch_tokens"] > max_tokens // 2
    assert metrics.pop("skipped_replies") == places_of([each not in fit for each in SAMPLES])
    changes = {"skipped_samples": len(SAMPLES) - len(fit), "micro_batch_tokens": 4096}
    assert metrics | {"micro_batch_tokens": 4096} == pytest.approx(
        expected_metrics | changes, abs=1e-5
    )
    assert_same_training(client.tensors(), expected)
    rows = client.stream("/log_probs", SEQUENCES)["log_probs"]
    assert [row is not None for row in rows] == [each in fit for each in SAMPLES]
    assert None in client.stream("/values", SEQUENCES)["values"]


def test_bad_streams_change_nothing(client: Client) -> None:
    good = max(SEQUENCES, key=lambda each: len(each.replies))
    body = {"policy": True, "critic": True, "settings": SETTINGS}
    before = client.tensors()

    def with_reply(index: int, field: str, value: float) -> Any:
        replies = good.replies.copy()
        replies[field][index] = value
        return replace(good, replies=replies)

    for sequence, message in [
        (replace(good, ids=good.ids + 300), "sequences[1] must have ids of the vocabulary"),
        (replace(good, ids=good.ids - 300), "vocabulary"),
        (replace(good, ids=np.zeros(129, np.int32)), "context_tokens (128)"),
        (replace(good, ids=good.ids[:-1]), "end with a reply"),
        (replace(good, replies=good.replies[:0]), "at least one reply"),
        (replace(good, log_probs=good.log_probs[1:]), "tokens in replies"),
        (replace(good, log_probs=good.log_probs * np.float32("nan")), "finite"),
        (with_reply(0, "start", 0), "start with a prompt"),
        (with_reply(1, "start", good.replies["start"][0]), "do not overlap"),
        (with_reply(0, "length", -1), "in order"),
        (with_reply(0, "length", 2**31 - 1), "in order"),
        (with_reply(0, "advantage", math.inf), "finite"),
    ]:
        assert message in client.stream("/update", [good, sequence], 400, **body)["error"]
    for records, shapes, message in [
        (good.encode()[:-1], [good.shape], "ends within sequences[0]"),
        (good.encode() + b"\0", [good.shape], "continues after"),
        (b"", [[0, 1, 1]], "lists of 4"),
        (b"", [[0, 5, 1, -1]], "lists of 4"),
        (b"", 1, "a list"),
    ]:
        assert message in client.post("/update", 400, records, sequences=shapes, **body)["error"]
    assert (
        "minibatches must be" in client.update_merged(SAMPLES, status=400, minibatches=0)["error"]
    )
    assert_equal_bits(client.tensors(), before)
    client.load()
    assert "no critic" in client.stream("/update", [good], 400, **body)["error"]


@pytest.mark.parametrize("shares", [1, 3, 64])
def test_shares_have_equal_work(shares: int) -> None:
    rng = random.Random(shares)
    lengths = [rng.randint(4000, 128_000) for _ in range(1024)]
    work = [0] * shares
    for length, owner in zip(lengths, micro_batches.balance(lengths, shares, 4096), strict=True):
        work[owner] += length * (length + 12 * 4096)
    assert max(work) < 1.01 * min(work)


def test_micro_batches_hold_each_sequence_once_and_are_nearly_full() -> None:
    lengths = (900, 500, *range(2, 200, 7))
    sequences = [replace(SEQUENCES[0], ids=np.zeros(each, np.int32)) for each in lengths]
    batches = micro_batches.split(sequences, 600)
    assert sorted(id(each) for batch in batches for each in batch) == sorted(map(id, sequences))
    sizes = [sum(len(each.ids) for each in batch) for batch in batches]
    assert sizes[0] == 900
    assert all(580 <= each <= 600 for each in sizes[1:-1])
    assert sizes[-1] <= 600
