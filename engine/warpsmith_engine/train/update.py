"""One training step: an optimizer update per epoch for the policy, and then for the critic."""

import math
from collections.abc import Callable
from functools import partial

from warpsmith_engine.train.group import Group
from warpsmith_engine.train.layout import Role
from warpsmith_engine.train.loss import TOTALS, Loss
from warpsmith_engine.train.passes import Passes
from warpsmith_engine.train.policy_gradients import PolicyGradients
from warpsmith_engine.train.protocol import Sample, Settings
from warpsmith_engine.train.state import State

Metrics = dict[str, float]


class Update:
    """`changed_weights` tells the caller whether the old state survived a failure of `run`."""

    def __init__(self, state: State, group: Group, loss: Loss, settings: Settings) -> None:
        self._state, self._group, self._loss, self._settings = state, group, loss, settings
        self._passes = Passes(group, settings.micro_batch_tokens)
        self._skipped = 0
        self.changed_weights = False

    def run(self, samples: list[Sample], value_samples: list[Sample]) -> Metrics:
        """Trains on the batch and returns the metrics of the /update route."""
        state, settings = self._state, self._settings
        metrics = dict.fromkeys(
            (*TOTALS, "gradient_norm", "sampler_gap", "value_loss", "critic_gradient_norm"), 0.0
        )
        policy = PolicyGradients(
            state.policy, self._group, self._passes, self._loss, settings, samples
        )
        if policy.tokens:
            if settings.kl:
                policy.use_reference(state.frozen())
            metrics |= self._train(
                "policy", settings.learning_rate, policy.accumulate, "gradient_norm"
            )
            metrics["sampler_gap"] = policy.sampler_gap
        if value_samples:
            accumulate = partial(self._accumulate_critic, value_samples)
            metrics |= self._train(
                "critic", settings.critic_learning_rate, accumulate, "critic_gradient_norm"
            )
        return {name: each if math.isfinite(each) else 0.0 for name, each in metrics.items()} | {
            "tokens": policy.tokens,
            "micro_batch_tokens": self._passes.max_tokens,
            "skipped_updates": self._skipped,
        }

    def _train(
        self, role: Role, learning_rate: float, accumulate: Callable[[], Metrics], norm_name: str
    ) -> Metrics:
        """Runs one role's epochs, and returns the means of their metrics."""
        optimizer, settings = self._state.optimizers[role], self._settings
        epochs: list[Metrics] = []
        try:
            for epoch in range(settings.epochs):
                totals = accumulate()
                norm = optimizer.reduce_gradients(settings.max_grad_norm)
                if not math.isfinite(norm):
                    # The weights stay as they are, so the remaining epochs would fail the same way.
                    self._skipped += settings.epochs - epoch
                    break
                epochs.append(totals | {norm_name: norm})
                if learning_rate == 0:
                    break
                self.changed_weights = True
                optimizer.step(learning_rate)
                optimizer.zero_grad()
                self._state.updates += 1
        finally:
            optimizer.zero_grad()
        names = epochs[0] if epochs else ()
        return {name: sum(each[name] for each in epochs) / len(epochs) for name in names}

    def _accumulate_critic(self, samples: list[Sample]) -> Metrics:
        critic = self._state.frozen()

        def backward(micro_batch: list[Sample]) -> float:
            targets = [each.target for each in micro_batch]
            return self._loss.value_backward(critic.values(micro_batch), targets, len(samples))

        local = sum(self._passes.run(critic, samples, backward))
        return {"value_loss": sum(self._group.gather(local))}
