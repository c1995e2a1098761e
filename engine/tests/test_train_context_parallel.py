"""Ranks that share their sequences give the gradients of one rank on single generations."""

import pytest
import torch
from test_train_ranks import start
from test_train_support import Client, make_base, make_samples, make_value_samples
from tiny_architectures import make_architecture

# The shortest sample leaves one rank of a pair nothing but padding.
BATCH = [*make_samples(6), make_samples(1)[0] | {"prompt": [7], "reply": [9], "log_probs": [-6.0]}]
VALUES = make_value_samples(5)


@pytest.fixture(scope="module")
def pair():
    with start(2) as running:
        yield running


def assert_same_gradients(base, folder, ranks, context_parallel, batch=BATCH, loss="ppo", **fields):
    """The single rank runs one generation per pass. Returns the sharing ranks' client."""
    alone, shared = Client(base, folder), Client(base, folder, ranks.execute)
    values = VALUES if fields.get("critic") else ()
    # Factors and value heads start at zero, so some tensors get gradients only after two updates.
    alone.load(**fields)
    alone.update(batch, values=values, epochs=2, learning_rate=1e-3)
    fields |= {"checkpoint": alone.save(), "weights_only": True}
    alone.load(**fields)
    shared.load(context_parallel=context_parallel, **fields)
    torch.testing.assert_close(shared.log_probs(batch), alone.log_probs(batch), rtol=0, atol=2e-5)
    if values:
        torch.testing.assert_close(shared.values(VALUES), alone.values(VALUES), rtol=0, atol=1e-5)
    settings = {"values": values, "kl": 0.1, "entropy": 0.01, "max_grad_norm": 0, "loss": loss}
    expected = alone.update(batch, micro_batch_tokens=1, **settings)
    metrics = shared.update(batch, micro_batch_tokens=40, **settings)
    for name in ("loss", "reference_kl", "value_loss", "tokens"):
        assert metrics[name] == pytest.approx(expected[name], abs=1e-5), name
    # After one update, Adam's first moment is proportional to the gradient.
    actual = shared.tensors()
    errors = [
        (float((actual[name] - moment).norm() / moment.norm()), name)
        for name, moment in alone.tensors().items()
        if "/exp_avg/" in name and (moment.any() or actual[name].any())
    ]
    print(f"largest relative error of {len(errors)} gradients: {max(errors)}")
    assert all(error < 1e-5 for error, _ in errors), max(errors)
    return shared


@pytest.mark.parametrize("critic", [False, True])
@pytest.mark.parametrize("full", [False, True])
@pytest.mark.parametrize("batch", [BATCH[:1], BATCH], ids=["one", "packed"])
def test_two_ranks_share_a_sequence(pair, tiny_base, tmp_path, batch, full, critic):
    assert_same_gradients(tiny_base, tmp_path, pair, 2, batch, full=full, critic=critic)


@pytest.mark.parametrize("full", [False, True])
@pytest.mark.parametrize("name", ["qwen3_moe", "deepseek_v3", "glm4_moe", "mixtral"])
def test_mixtures_of_experts_share_sequences(pair, tiny_base, tmp_path, name, full):
    base = make_architecture(tiny_base, tmp_path / "base", name)
    assert_same_gradients(base, tmp_path, pair, 2, full=full)


def test_attention_sinks_are_counted_once(pair, tiny_base, tmp_path):
    base = make_architecture(tiny_base, tmp_path / "base", "gpt_oss", sliding_window=128)
    assert_same_gradients(base, tmp_path, pair, 2, full=True)


@pytest.mark.parametrize("full", [False, True])
@pytest.mark.parametrize("name", ["qwen3_5", "gpt_oss"])
def test_architectures_that_cannot_share_train_on_two_ranks(pair, tiny_base, tmp_path, name, full):
    base = make_architecture(tiny_base, tmp_path / "base", name)
    client = assert_same_gradients(base, tmp_path, pair, 1, full=full)
    obstacle = {"qwen3_5": "recurrent layers", "gpt_oss": "a sliding window of 8 tokens"}[name]
    assert obstacle in client.load(400, full=full, context_parallel=2)["error"]


def test_an_architecture_that_cannot_pack_cannot_share(pair, tiny_base, tmp_path):
    client = Client(make_base(tiny_base, tmp_path / "base", "bloom"), tmp_path, pair.execute)
    assert "cannot run packed sequences" in client.load(400, context_parallel=2)["error"]


@pytest.mark.parametrize("kind", ["forward", "backward"])
def test_sharing_halves_the_tokens_of_a_rank(pair, tiny_base, tmp_path, kind):
    """Rank 1 runs out of memory above 24 tokens, and the longest sample has 40."""
    longest = BATCH[0] | {"prompt": list(range(37)), "reply": [1, 2, 3], "log_probs": [-6.0] * 3}
    with pair.fault(kind, tokens=24):
        assert_same_gradients(tiny_base, tmp_path, pair, 2, [longest, *BATCH], critic=True)


def test_four_ranks_form_two_pairs_or_one_ring(tiny_base, tmp_path):
    with start(4) as four:
        assert_same_gradients(tiny_base, tmp_path, four, 2, full=True, critic=True)
        # The second pair has no sequence.
        assert_same_gradients(tiny_base, tmp_path, four, 2, BATCH[:1])
        assert_same_gradients(tiny_base, tmp_path, four, 4, critic=True)


@pytest.mark.parametrize("full", [False, True])
def test_ranks_recover_from_a_failed_test_of_packing(pair, tiny_base, tmp_path, full):
    # StableLM's layers drop the keyword arguments that describe a packed row.
    base = make_base(tiny_base, tmp_path / "base", "stablelm")
    assert_same_gradients(base, tmp_path, pair, 1, full=full)


@pytest.mark.parametrize("context_parallel", [1, 2])
def test_gspo_averages_over_whole_replies_of_all_ranks(tiny_base, tmp_path, pair, context_parallel):
    assert_same_gradients(tiny_base, tmp_path, pair, context_parallel, loss="gspo")
