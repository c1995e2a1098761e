"""The servers, evaluators and trainer of a cluster, with a record of their work."""

import heapq
from collections.abc import Sequence
from dataclasses import dataclass

from evaluators import EvaluatorRecord, Worker
from model_server import ModelServer, Usage
from scenarios import Scenario
from sickness import Puller, Victim, schedule_sickness
from virtual_clock import Action, VirtualClock
from workload import Episode, Workload


@dataclass(frozen=True)
class Moment:
    """A time, with the work that each role had done until then."""

    time_s: float
    servers: list[Usage]
    evaluators_s: float
    trainer_s: float


@dataclass
class Step:
    episodes: list[Episode]
    start: Moment
    end: Moment | None = None


class Devices:
    """The real programs and the models of other schedulers both run on these."""

    def __init__(self, scenario: Scenario, seed: int) -> None:
        self.hardware = scenario.hardware
        self.runs = scenario.runs
        self.clock = VirtualClock()
        self.workload = Workload(scenario.job, seed)
        self.servers = [
            ModelServer(self.hardware, scenario.job, self.clock)
            for _ in range(self.hardware.replicas)
        ]
        self.pullers = [Puller() for _ in self.servers]
        self.evaluators = EvaluatorRecord()
        self.workers = [
            Worker(self.hardware, self.clock, self.evaluators) for _ in range(self.hardware.workers)
        ]
        victims: dict[str, Sequence[Victim]] = {
            "replica": self.servers,
            "puller": self.pullers,
            "worker": self.workers,
        }
        sickness = scenario.sickness
        self.victim = schedule_sickness(scenario, victims[sickness.role], self.clock, seed)
        # This role keeps this share of its capacity after the warm-up.
        self.sick_role = "evaluators" if sickness.role == "worker" else "servers"
        self.working_share = 1 - (1 - sickness.share_left) / len(victims[sickness.role])
        self.episodes: list[Episode] = []
        self.steps: list[Step] = []
        self._evaluators_free_at = [0.0] * self.hardware.evaluators
        self._trainer_s = 0.0
        self.start = self._now()

    def _now(self) -> Moment:
        servers = [server.usage() for server in self.servers]
        return Moment(self.clock.now, servers, self.evaluators.busy_s, self._trainer_s)

    def end_of_step(self, number: int) -> Moment | None:
        """Steps count from 1. Returns None for one that has not ended."""
        return self.steps[number - 1].end if 0 < number <= len(self.steps) else None

    def new_episode(self, task: int) -> Episode:
        self.episodes.append(Episode(task))
        return self.episodes[-1]

    def evaluate(self, done: Action) -> None:
        """In the models of other schedulers, all evaluators take their kernels from one queue."""

        def finish() -> None:
            self.evaluators.busy_s += self.hardware.evaluation_s
            done()

        end = max(self.clock.now, self._evaluators_free_at[0]) + self.hardware.evaluation_s
        heapq.heapreplace(self._evaluators_free_at, end)
        self.clock.at(end, finish)

    def train(self, episodes: list[Episode], done: Action) -> None:
        """An episode without a gradient costs the trainer nothing, and does not count."""
        episodes = [episode for episode in episodes if self.workload.has_gradient(episode)]
        self.steps.append(step := Step(episodes, self._now()))
        seconds = len(episodes) * self.hardware.train_s_per_episode
        self._trainer_s += seconds

        def finish() -> None:
            step.end = self._now()
            done()

        self.clock.after(seconds, finish)
