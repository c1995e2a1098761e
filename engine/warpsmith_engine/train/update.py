"""One training step: the gradients of a batch, and an optimizer update per epoch."""

import math

import torch

from warpsmith_engine.train.errors import SamplerGapError
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.loss import TOTALS, Loss, Tokens
from warpsmith_engine.train.passes import Passes
from warpsmith_engine.train.policy import Policy, by_sample
from warpsmith_engine.train.protocol import Sample, Settings

LogProbs = dict[Sample, torch.Tensor]


class Update:
    """`changed_weights` tells the caller whether the old state survived a failure of `run`."""

    def __init__(
        self, policy: Policy, group: Group, loss: Loss, settings: Settings, samples: list[Sample]
    ) -> None:
        self._policy, self._group, self._loss, self._settings = policy, group, loss, settings
        self._passes = Passes(policy, group, samples, settings.micro_batch_tokens)
        self._tokens = sum(len(each.reply) for each in samples)
        self._fresh_tokens = sum(len(each.reply) for each in samples if each.fresh)
        # A sample stays on its rank whatever the micro-batch size, so these hold local samples.
        self._proximal: LogProbs = {}
        self._reference: LogProbs = {}
        self.changed_weights = False

    def run(self, optimizer: torch.optim.Optimizer) -> dict[str, float]:
        """Trains on the batch and returns the metrics of the /update route."""
        settings = self._settings
        epochs: list[dict[str, float]] = []
        gap, skipped = 0.0, 0
        if self._tokens and settings.kl:
            for part in self._passes.run(self._policy.reference_log_probs):
                self._reference |= part
        for epoch in range(settings.epochs if self._tokens else 0):
            optimizer.zero_grad()
            results = self._passes.run(self._backward)
            if epoch == 0:
                for _, part in results:
                    self._proximal |= part
                gap = self._check_sampler_gap()
            totals = sum(self._group.gather(sum(each for each, _ in results)))
            assert isinstance(totals, torch.Tensor)
            norm = self._reduce_gradients()
            if not math.isfinite(norm):
                # The weights stay as they are, so the remaining epochs would fail the same way.
                skipped = settings.epochs - epoch
                break
            epochs.append(dict(zip(TOTALS, totals.tolist(), strict=True), gradient_norm=norm))
            if settings.learning_rate == 0:
                break
            self.changed_weights = True
            for parameter_group in optimizer.param_groups:
                parameter_group["lr"] = settings.learning_rate
            optimizer.step()
        optimizer.zero_grad()
        metrics = {
            name: sum(each[name] for each in epochs) / max(len(epochs), 1)
            for name in (*TOTALS, "gradient_norm")
        } | {"sampler_gap": gap}
        return {name: each if math.isfinite(each) else 0.0 for name, each in metrics.items()} | {
            "tokens": self._tokens,
            "micro_batch_tokens": self._passes.max_tokens,
            "skipped_updates": skipped,
        }

    def _backward(self, micro_batch: list[Sample]) -> tuple[torch.Tensor, LogProbs]:
        """Accumulates a micro-batch's gradients. Returns its loss totals and log-probabilities.

        The loss is a sum over tokens, so each chunk of logits is backpropagated to the hidden
        states and freed before the next one is computed.
        """
        policy, settings = self._policy, self._settings
        hidden, ids = policy.hidden_states(micro_batch), policy.reply_ids(micro_batch)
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
                behaviour=behaviour[chunk],
                reference=now if reference is None else reference[chunk],
                advantage=advantage[chunk],
                entropy=entropy,
            )
            totals += self._loss.backward(settings, self._tokens, tokens)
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
        gap = sum(self._group.gather(local)) / max(self._fresh_tokens, 1)
        if gap > self._settings.max_sampler_gap:
            raise SamplerGapError(
                f"the sampler's log-probabilities differ from the engine's by {gap:.4g} nats per "
                f"token, above max_sampler_gap ({self._settings.max_sampler_gap:g}); check that "
                "the server runs the same base model and adapter at temperature 1"
            )
        return gap

    def _reduce_gradients(self) -> float:
        """Sums the gradients over the ranks and clips them. Returns the norm before clipping."""
        parameters = list(self._policy.adapter.values())
        flat = torch.cat(
            [(torch.zeros_like(p) if p.grad is None else p.grad).flatten() for p in parameters]
        )
        self._group.sum(flat)
        norm = float(torch.linalg.vector_norm(flat, dtype=torch.float64))
        if 0 < self._settings.max_grad_norm < norm:
            flat *= self._settings.max_grad_norm / norm
        parts = torch.split(flat, [each.numel() for each in parameters])
        for parameter, part in zip(parameters, parts, strict=True):
            parameter.grad = part.view_as(parameter)
        return norm


def _doubles(values: list[float]) -> torch.Tensor:
    return torch.tensor(values, dtype=torch.float64)
