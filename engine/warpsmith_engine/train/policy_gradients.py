"""The policy's gradients for one batch, with the PPO or the supervised loss."""

from functools import partial

import torch

from warpsmith_engine.train.errors import SamplerGapError
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.loss import TOTALS, Loss, Tokens
from warpsmith_engine.train.network import Network, by_sample
from warpsmith_engine.train.passes import Passes
from warpsmith_engine.train.protocol import Sample, Settings

LogProbs = dict[Sample, torch.Tensor]


class PolicyGradients:
    def __init__(
        self,
        policy: Network,
        group: Group,
        passes: Passes,
        loss: Loss,
        settings: Settings,
        samples: list[Sample],
    ) -> None:
        self._policy, self._group, self._passes = policy, group, passes
        self._loss, self._settings, self._samples = loss, settings, samples
        self.tokens = sum(len(each.reply) for each in samples)
        self.sampler_gap = 0.0
        self._first_epoch = True
        # A sample stays on its rank whatever the micro-batch size, so these hold local samples.
        self._proximal: LogProbs = {}
        self._reference: LogProbs = {}

    def use_reference(self, frozen: Network) -> None:
        """Computes the base model's log-probabilities, which the KL term needs."""
        for part in self._passes.run(frozen, self._samples, partial(frozen.log_probs, "reference")):
            self._reference |= part

    def accumulate(self) -> dict[str, float]:
        """Accumulates one epoch's gradients, and returns the `TOTALS` of the whole batch."""
        results = self._passes.run(self._policy, self._samples, self._backward)
        if self._first_epoch and not self._settings.likelihood:
            for _, part in results:
                self._proximal |= part
            self.sampler_gap = self._check_sampler_gap()
        self._first_epoch = False
        totals = sum(self._group.gather(sum(each for each, _ in results)))
        assert isinstance(totals, torch.Tensor)
        return dict(zip(TOTALS, totals.tolist(), strict=True))

    def _backward(self, micro_batch: list[Sample]) -> tuple[torch.Tensor, LogProbs]:
        """Accumulates a micro-batch's gradients. Returns its loss totals and log-probabilities.

        The loss is a sum over tokens, so each chunk of logits is backpropagated to the hidden
        states and freed before the next one is computed.
        """
        policy, settings = self._policy, self._settings
        hidden, ids = policy.hidden_states("policy", micro_batch), policy.reply_ids(micro_batch)
        behaviour = _doubles([value for each in micro_batch for value in each.log_probs])
        advantage = _doubles([each.advantage for each in micro_batch for _ in each.reply])
        proximal, reference = (
            torch.cat([known[each] for each in micro_batch]) if known and micro_batch else None
            for known in (self._proximal, self._reference)
        )
        totals = torch.zeros(len(TOTALS), dtype=torch.float64)
        log_probs = torch.empty(len(ids))
        hidden_gradient = torch.zeros_like(hidden)
        for chunk in policy.head.chunks(len(ids)):
            states = hidden[chunk].detach().requires_grad_()
            distribution = policy.head.log_softmax(states)
            now = distribution.gather(1, ids[chunk])[:, 0]
            with torch.set_grad_enabled(settings.entropy != 0):
                entropy = -(distribution.exp() * distribution).sum(dim=1)
            tokens = Tokens(
                now=now,
                proximal=now if proximal is None else proximal[chunk],
                behaviour=now if settings.likelihood else behaviour[chunk],
                reference=now if reference is None else reference[chunk],
                advantage=advantage[chunk],
                entropy=entropy,
            )
            totals += self._loss.backward(settings, self.tokens, tokens)
            assert states.grad is not None
            hidden_gradient[chunk] = states.grad
            log_probs[chunk] = now.detach()
        torch.autograd.backward(hidden, hidden_gradient)
        return totals, by_sample(micro_batch, log_probs)

    def _check_sampler_gap(self) -> float:
        local = sum(
            float((_doubles(each.log_probs) - values).abs().sum())
            for each, values in self._proximal.items()
            if each.fresh
        )
        fresh_tokens = sum(len(each.reply) for each in self._samples if each.fresh)
        gap = sum(self._group.gather(local)) / max(fresh_tokens, 1)
        if gap > self._settings.max_sampler_gap:
            raise SamplerGapError(
                f"the sampler's log-probabilities differ from the engine's by {gap:.4g} nats per "
                f"token, above max_sampler_gap ({self._settings.max_sampler_gap:g}); check that "
                "the server runs the same base model and adapter, in the same precision and at "
                "temperature 1"
            )
        return gap


def _doubles(values: list[float]) -> torch.Tensor:
    return torch.tensor(values, dtype=torch.float64)
