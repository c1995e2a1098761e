"""The policy's gradients for one batch, with a policy-gradient loss or the supervised one."""

from collections.abc import Iterable
from itertools import chain
from typing import Any

import numpy as np
import torch
from numpy.typing import NDArray

from warpsmith_engine.train import mismatch
from warpsmith_engine.train.delivery import Share
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.loss import TOTALS, Loss, Replies, Tokens, reply_rows
from warpsmith_engine.train.micro_batches import joined
from warpsmith_engine.train.passes import Outputs, Passes, Round
from warpsmith_engine.train.protocol import Settings
from warpsmith_engine.train.sequences import TokenSequence
from warpsmith_engine.train.state import State


class PolicyGradients:
    def __init__(
        self, state: State, group: Group, passes: Passes, loss: Loss, settings: Settings
    ) -> None:
        self._state, self._group, self._passes = state, group, passes
        self._loss, self._settings = loss, settings
        self.sampler_gap = 0.0
        self._outliers: set[int] = set()
        # A sequence stays on its rank for the whole step, so these hold local sequences.
        self._proximal: Outputs | None = None
        self._reference: Outputs | None = None

    def prepare(self, share: Share) -> Share:
        """Runs the forward passes that precede the updates, and returns the accepted sequences."""
        state, settings, passes = self._state, self._settings, self._passes
        # Otherwise, the first epoch yields the proximal log-probabilities at no cost.
        if not settings.likelihood and (len(share) > 1 or settings.rejects_mismatch):
            self._set_proximal(
                passes.infer(state.policy, "policy", [*chain(*share)]), chain(*share)
            )
            share = [self.without_outliers(part) for part in share]
        if self._proximal is not None and settings.rejects_mismatch:
            sequences = passes.fitting(chain(*share))
            rejected = mismatch.rejected_episodes(sequences, self._proximal, settings, self._group)
            share = [[each for each in part if each.episode not in rejected] for part in share]
        if settings.kl and share:
            with state.reference() as (network, role):
                self._reference = passes.infer(network, role, [*chain(*share)])
        return share

    def without_outliers(self, sequences: list[TokenSequence]) -> list[TokenSequence]:
        """Leaves out the episodes that mismatch.check_sampler has found so far."""
        return [each for each in sequences if each.episode not in self._outliers]

    def accumulate(self, minibatch: list[TokenSequence]) -> dict[str, float] | None:
        """Accumulates a minibatch's gradients. Returns its `TOTALS`, or None if it has no token."""
        minibatch = self.without_outliers(minibatch)
        results = self._passes.run(self._state.policy, "policy", minibatch, self._backward)
        if not results:
            return None
        if self._lacks_proximal():
            computed = {number: values for _, part in results for number, values in part.items()}
            self._set_proximal(computed, minibatch)
            # Outliers are rare, so repeating this pass costs less than a forward pass in each step.
            if self._outliers:
                self._state.optimizers["policy"].zero_grad()
                return self.accumulate(minibatch)
        totals = sum(self._group.gather(sum(each for each, _ in results)))
        assert isinstance(totals, torch.Tensor)
        return dict(zip(TOTALS, totals.tolist(), strict=True))

    def _lacks_proximal(self) -> bool:
        return self._proximal is None and not self._settings.likelihood

    def _set_proximal(self, computed: Outputs, sequences: Iterable[TokenSequence]) -> None:
        self._proximal = computed
        self.sampler_gap, self._outliers = mismatch.check_sampler(
            self._passes.fitting(sequences), computed, self._settings, self._group
        )

    def _reply_rows(self, current: Round, hidden: torch.Tensor, rows: torch.Tensor) -> torch.Tensor:
        """Runs the head once more, because a reply's ratio spans chunks and ranks."""
        sequences, computed = current.sequences, current.log_probs(hidden, rows)
        now, proximal = (
            joined((known[each.number][: len(each.log_probs)] for each in sequences), np.float64)
            for known in (computed, computed if self._proximal is None else self._proximal)
        )
        lengths = joined((each.replies["length"] for each in sequences), np.int64)
        behaviour = joined((each.log_probs for each in sequences), np.float64)
        return reply_rows(self._settings, lengths, now, proximal, behaviour)[rows]

    def _backward(self, current: Round) -> tuple[torch.Tensor, Outputs]:
        """Accumulates a round's gradients. Returns its loss totals and any new log-probabilities.

        The loss is a sum over tokens, so each chunk of logits is backpropagated to the hidden
        states and freed before the next one is computed.
        """
        head, settings, sequences = current.network.head, self._settings, current.sequences
        hidden, rows = current.forward()
        ids = current.reply_ids(rows).to(hidden.device).unsqueeze(1)

        def column(vectors: Iterable[NDArray[Any]]) -> torch.Tensor:
            return joined(vectors, np.float64)[rows]

        behaviour = column(each.log_probs for each in sequences)
        advantage = column(each.per_token("advantage") for each in sequences)
        proximal, reference = (
            column(known[each.number][: len(each.log_probs)] for each in sequences)
            if known is not None
            else None
            for known in (self._proximal, self._reference)
        )
        of_replies = self._reply_rows(current, hidden, rows) if settings.loss == "gspo" else None
        totals = torch.zeros(len(TOTALS), dtype=torch.float64)
        log_probs = torch.empty(len(ids))
        hidden_gradient = torch.zeros_like(hidden)
        for chunk in head.chunks(len(ids)):
            states = hidden[chunk].detach().requires_grad_()
            distribution = head.log_softmax(states)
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
            replies = None
            if of_replies is not None:
                replies = Replies(of_replies[chunk], current.total_replies)
            totals += self._loss.backward(settings, current.total_outputs, tokens, replies)
            assert states.grad is not None
            hidden_gradient[chunk] = states.grad
            log_probs[chunk] = now.detach()
        torch.autograd.backward(hidden, hidden_gradient)
        return totals, current.collect(rows, log_probs) if self._lacks_proximal() else {}
