"""The servers, evaluators and trainer of a cluster, with a record of their work."""

import heapq
from dataclasses import dataclass

from model_server import ModelServer, Usage
from scenarios import Scenario
from virtual_clock import Action, VirtualClock
from workload import Episode, Workload


@dataclass(frozen=True)
class Step:
    """A learner step, with the work that each role had done when the step started."""

    episodes: list[Episode]
    start_s: float
    servers: list[Usage]
    evaluators_s: float
    trainer_s: float


class Devices:
    """The real programs and the models of other schedulers both run on these."""

    def __init__(self, scenario: Scenario, seed: int) -> None:
        self.hardware = scenario.hardware
        self.clock = VirtualClock()
        self.workload = Workload(scenario.job, seed)
        self.servers = [
            ModelServer(self.hardware, scenario.job, self.clock)
            for _ in range(self.hardware.replicas)
        ]
        self.episodes: list[Episode] = []
        self.steps: list[Step] = []
        self._evaluators_free_at = [0.0] * self.hardware.evaluators
        self._evaluators_s = 0.0
        self._trainer_s = 0.0

    def new_episode(self, task: int) -> Episode:
        self.episodes.append(Episode(task))
        return self.episodes[-1]

    def evaluate(self, done: Action) -> None:
        """All evaluators take their kernels from one queue."""

        def finish() -> None:
            self._evaluators_s += self.hardware.evaluation_s
            done()

        end = max(self.clock.now, self._evaluators_free_at[0]) + self.hardware.evaluation_s
        heapq.heapreplace(self._evaluators_free_at, end)
        self.clock.after(end - self.clock.now, finish)

    def train(self, episodes: list[Episode], done: Action) -> None:
        """An episode without a gradient costs the trainer nothing, and does not count."""
        episodes = [episode for episode in episodes if self.workload.has_gradient(episode)]
        servers = [server.usage() for server in self.servers]
        self.steps.append(
            Step(episodes, self.clock.now, servers, self._evaluators_s, self._trainer_s)
        )
        seconds = len(episodes) * self.hardware.train_s_per_episode
        self._trainer_s += seconds
        self.clock.after(seconds, done)
