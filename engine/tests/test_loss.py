"""The loss library against the same formula in PyTorch autograd."""

import pytest
import torch
from test_train_support import SETTINGS, autograd_loss, loss_library

from warpsmith_engine.train.loss import TOTALS, Loss, Replies, Tokens, reply_rows
from warpsmith_engine.train.protocol import Settings


@pytest.mark.parametrize(("seed", "kl", "bonus"), [(0, 0, 0), (1, 0.3, 0), (2, 0.1, 0.05)])
@pytest.mark.parametrize("likelihood", [False, True])
def test_gradients_equal_autograd(seed: int, kl: float, bonus: float, likelihood: bool) -> None:
    torch.manual_seed(seed)
    settings = Settings(**SETTINGS | {"kl": kl, "entropy": bonus, "likelihood": likelihood})
    count, batch_tokens = 400, 500
    logits = torch.randn(count, 11, requires_grad=True)
    ids = torch.randint(11, (count, 1))
    start = logits.detach().log_softmax(1).gather(1, ids)[:, 0]
    proximal = start + 0.4 * torch.randn(count)
    behaviour = proximal + 0.7 * torch.randn(count)
    reference = start + 0.5 * torch.randn(count)
    advantage = torch.randn(count)
    ratio = (start - proximal).exp()
    clipped_high = (ratio > 1 + settings.clip_high) & (advantage > 0)
    clipped_low = (ratio < 1 - settings.clip_low) & (advantage < 0)
    capped = (proximal - behaviour).exp() > settings.importance_cap
    assert min(int(each.sum()) for each in (clipped_high, clipped_low, capped)) > 20

    def tokens() -> Tokens:
        distribution = logits.log_softmax(1)
        entropy = -(distribution.exp() * distribution).sum(1)
        now = distribution.gather(1, ids)[:, 0]
        return Tokens(now, proximal, behaviour, reference, advantage, entropy)

    expected = autograd_loss(settings, tokens()) / batch_tokens
    (gradient,) = torch.autograd.grad(expected, logits)
    totals = Loss(loss_library()).backward(settings, batch_tokens, tokens())

    assert logits.grad is not None
    # The factor makes the tolerance apply to each token's own gradient.
    torch.testing.assert_close(
        logits.grad * batch_tokens, gradient * batch_tokens, rtol=0, atol=1e-5
    )
    clipped = (clipped_high | clipped_low).sum().item()
    to_sampler, to_reference = start - behaviour, reference - start
    assert dict(zip(TOTALS, totals.tolist(), strict=True)) == pytest.approx(
        {
            "loss": expected.item(),
            "entropy": tokens().entropy.sum().item() / batch_tokens,
            "approx_kl": (to_sampler.expm1() - to_sampler).sum().item() / batch_tokens,
            "clip_fraction": 0 if likelihood else clipped / batch_tokens,
            "reference_kl": (to_reference.expm1() - to_reference).sum().item() / batch_tokens,
        },
        abs=1e-5,
    )


@pytest.mark.parametrize("name", ["gspo", "cispo"])
def test_gspo_and_cispo_equal_autograd(name: str) -> None:
    """tests/full/adapters/trl_losses.py compares both with TRL."""
    settings = Settings(**SETTINGS | {"loss": name, "clip_low": 0.1, "clip_high": 0.1})
    replies, length = 30, 7
    now = torch.rand(replies, length, dtype=torch.float64).log().requires_grad_()
    proximal = now.detach() + 0.4 * torch.randn_like(now)
    behaviour = proximal + torch.randn_like(now)
    advantage = torch.randn(replies, 1, dtype=torch.float64).expand_as(now)
    weight = (proximal - behaviour).exp().clamp(max=settings.importance_cap)
    if name == "gspo":
        ratio = (now - proximal).mean(1, keepdim=True).exp()
        objective = torch.minimum(ratio * advantage, ratio.clamp(0.9, 1.1) * advantage)
    else:
        objective = (now - proximal).exp().clamp(max=1.1).detach() * advantage * now
    expected = -(weight * objective).mean()
    (gradient,) = torch.autograd.grad(expected, now)

    columns = (now, proximal, behaviour, proximal, advantage, proximal)
    tokens = Tokens(*(each.detach().flatten().requires_grad_() for each in columns))
    rows = reply_rows(settings, torch.full((replies,), length), *tokens[:3])
    totals = Loss(loss_library()).backward(settings, now.numel(), tokens, Replies(rows, replies))
    torch.testing.assert_close(totals[0], expected.detach())
    torch.testing.assert_close(tokens.now.grad, gradient.flatten())
    assert totals[TOTALS.index("clip_fraction")] > 0.1


def test_value_gradients_equal_autograd() -> None:
    torch.manual_seed(0)
    values, targets, batch_count = torch.randn(40, requires_grad=True), torch.randn(40), 50
    expected = (values - targets).square().sum() / (2 * batch_count)
    (gradient,) = torch.autograd.grad(expected, values)
    loss = Loss(loss_library()).value_backward(values, targets.tolist(), batch_count)
    assert values.grad is not None
    torch.testing.assert_close(values.grad * batch_count, gradient * batch_count, rtol=0, atol=1e-5)
    assert loss == pytest.approx(expected.item(), abs=1e-5)
