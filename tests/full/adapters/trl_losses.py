"""The training engine's GSPO and CISPO against the loss of TRL's GRPOTrainer.

It uses the fixtures in engine/tests, which must be on the module search path.
"""

import sys
from pathlib import Path
from typing import Any

import pytest
import torch
from datasets import Dataset
from peft import PeftModel
from test_train_support import (
    SETTINGS,
    Client,
    Json,
    assert_same_training,
    loss_library,
    make_episodes,
    make_samples,
    reply_distributions,
    reply_log_probs,
)
from torch.nn.utils.rnn import pad_sequence
from transformers import AutoModelForCausalLM
from trl import GRPOConfig, GRPOTrainer

from warpsmith_engine.train import head
from warpsmith_engine.train.loss import TOTALS, Loss, Replies, Tokens, reply_rows
from warpsmith_engine.train.protocol import Settings


def trl_loss(base: Path, folder: Path, settings: Settings) -> Any:
    """Returns a function from tokens and their replies' lengths to TRL's loss."""
    cispo = settings.loss == "cispo"
    config = GRPOConfig(
        output_dir=str(folder),
        use_cpu=True,
        bf16=False,
        report_to=[],
        loss_type="cispo" if cispo else "grpo",
        importance_sampling_level="token" if cispo else "sequence",
        epsilon=settings.clip_low,
        epsilon_high=settings.clip_high + cispo,
        beta=settings.kl,
        use_bias_correction_kl=False,
        entropy_coef=settings.entropy,
        vllm_importance_sampling_mode="token_truncate",
        vllm_importance_sampling_clip_max=settings.importance_cap,
    )
    rows = Dataset.from_dict({"prompt": ["a"]})
    trainer = GRPOTrainer(str(base), lambda **_: [0.0], args=config, train_dataset=rows)
    trainer.model.eval()  # In training mode, the loss is divided for gradient accumulation.
    trainer.use_vllm = True  # This turns on the importance weights, and starts no server.

    def loss(tokens: Tokens, lengths: torch.Tensor) -> torch.Tensor:
        def padded(column: torch.Tensor) -> torch.Tensor:
            return pad_sequence(column.split(lengths.tolist()), batch_first=True)

        mask = padded(torch.ones(len(tokens.now), dtype=torch.int64))
        outputs = (padded(tokens.now), padded(tokens.entropy), None)
        trainer._get_per_token_logps_and_entropies = lambda *_, **__: outputs
        inputs = dict.fromkeys(("prompt_ids", "prompt_mask", "completion_ids"), mask) | {
            "completion_mask": mask,
            "advantages": padded(tokens.advantage)[:, 0],
            "old_per_token_logps": padded(tokens.proximal),
            "sampling_per_token_logps": padded(tokens.behaviour),
            "ref_per_token_logps": padded(tokens.reference),
            "num_items_in_batch": mask.sum(),
        }
        return trainer._compute_loss(trainer.model, inputs)

    return loss


@pytest.mark.parametrize("name", ["gspo", "cispo"])
@pytest.mark.parametrize(("kl", "bonus"), [(0, 0), (0.2, 0.05)])
def test_losses_and_gradients_equal_trl_on_random_batches(
    tiny_base: Path, tmp_path: Path, name: str, kl: float, bonus: float
) -> None:
    changes = {"loss": name, "kl": kl, "entropy": bonus, "clip_low": 0.05, "clip_high": 0.08}
    settings = Settings(**SETTINGS | changes)
    of_trl, ours = trl_loss(tiny_base, tmp_path, settings), Loss(loss_library())
    clipped = []
    for seed in range(25):
        torch.manual_seed(seed)
        lengths = torch.randint(1, 40, (int(torch.randint(2, 24, ())),))
        count = int(lengths.sum())
        now, entropy = (-torch.rand(count, dtype=torch.float64) * 4 for _ in range(2))
        proximal, reference = (now + 0.4 * torch.randn(count) for _ in range(2))
        behaviour = proximal + seed % 2 * torch.randn(count)
        advantage = torch.randn(len(lengths)).double().repeat_interleave(lengths)
        leaves = (now.requires_grad_(), entropy.requires_grad_())
        tokens = Tokens(now, proximal, behaviour, reference, advantage, entropy)
        expected = of_trl(tokens, lengths)
        gradients = torch.autograd.grad(expected, leaves, materialize_grads=True)

        # Chunks end in the middle of replies.
        rows = reply_rows(settings, lengths, now, proximal, behaviour)
        totals = torch.zeros(len(TOTALS), dtype=torch.float64)
        for chunk in (slice(first, first + 50) for first in range(0, count, 50)):
            part = Tokens(*(column[chunk] for column in tokens))
            totals += ours.backward(settings, count, part, Replies(rows[chunk], len(lengths)))
        torch.testing.assert_close(totals[0], expected.detach(), rtol=0, atol=1e-12)
        torch.testing.assert_close((now.grad, entropy.grad), gradients, rtol=0, atol=1e-12)
        clipped.append(float(totals[TOTALS.index("clip_fraction")]))
    assert 0.1 < sum(clipped) / len(clipped) < 0.9


@pytest.mark.parametrize("name", ["gspo", "cispo"])
def test_a_step_equals_trl_with_adamw(
    tiny_base: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    """The engine merges an episode's replies, and splits them into micro-batches and chunks."""
    monkeypatch.setattr(head, "_CHUNK_TOKENS", 7)
    samples: list[Json] = make_episodes(4)
    client = Client(tiny_base, tmp_path)
    client.load()
    client.update(make_samples(4, seed=9))
    client.load(checkpoint=client.save(), weights_only=True)
    client.post("/export", path=tmp_path / "start")
    changes = {"loss": name, "epochs": 3, "weight_decay": 0.5, "clip_low": 0.1, "clip_high": 0.1}
    changes |= {"max_grad_norm": 0}
    metrics = client.update_merged(samples, micro_batch_tokens=100, **changes)

    of_trl = trl_loss(tiny_base, tmp_path, Settings(**SETTINGS | changes))
    base = AutoModelForCausalLM.from_pretrained(tiny_base)
    model = PeftModel.from_pretrained(base, tmp_path / "start", is_trainable=True)
    adapter = {key: each for key, each in model.named_parameters() if each.requires_grad}
    optimizer = torch.optim.AdamW(adapter.values(), lr=SETTINGS["learning_rate"], weight_decay=0.5)
    lengths = torch.tensor([len(each["reply"]) for each in samples])
    proximal = reply_log_probs(model, samples).detach()
    behaviour = torch.tensor([value for each in samples for value in each["log_probs"]])
    advantage = torch.tensor([each["advantage"] for each in samples]).repeat_interleave(lengths)
    ids = torch.tensor([[token] for each in samples for token in each["reply"]])
    losses = []
    for _ in range(3):
        now = reply_distributions(model, samples).gather(1, ids)[:, 0]
        loss = of_trl(Tokens(now, proximal, behaviour, proximal, advantage, proximal), lengths)
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
        losses.append(loss.item())

    expected = {}
    for key, parameter in adapter.items():
        stored = key.replace(".default", "")
        expected[f"policy/weights/{stored}"] = parameter.detach()
        for moment in ("exp_avg", "exp_avg_sq"):
            expected[f"policy/{moment}/{stored}"] = optimizer.state[parameter][moment]
    assert_same_training(client.tensors(), expected)
    assert metrics["loss"] == pytest.approx(sum(losses) / 3, abs=1e-5)
    assert metrics["clip_fraction"] > 0


if __name__ == "__main__":
    sys.exit(pytest.main(["-q", "-p", "no:cacheprovider", "-p", "conftest", __file__]))
