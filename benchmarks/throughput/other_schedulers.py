"""Discrete-event models of the scheduling rules of other RL systems.

The rules follow `StalenessManager` and `BatchTaskDispatcher` in AReaL at commit 4aef98d8d, and the
dispatcher and its gate in prime-rl at commit 559b44772. The models favor both systems where they
simplify: messages and LoRA updates take no time, each turn goes to the least loaded server unless
it extends a cached conversation, and the limit of episodes in flight is tuned to the cluster.
"""

import random
from collections import deque
from collections.abc import Hashable
from dataclasses import dataclass, field
from functools import partial

from model_server import ModelServer, Request
from results import Result, summarize
from scenarios import Scenario
from workload import Episode, Workload

from devices import Devices


@dataclass(eq=False)
class Group:
    task: int
    version: int  # The weights had this version when the group was admitted.
    number: int
    unfinished: int
    episodes: list[Episode] = field(default_factory=list)


class Scheduler:
    """Runs episodes and learner steps. A subclass decides what is admitted and trained."""

    recomputes_kv_cache: bool  # An update of full weights discards the running sequences' cache.

    def __init__(self, scenario: Scenario, seed: int, limit: int, concurrency: int) -> None:
        self._scenario, self._concurrency = scenario, concurrency
        self._devices = Devices(scenario, seed)
        self._random = random.Random(seed)
        self._tasks: list[int] = []
        self._queued: deque[Group] = deque()  # A group has one entry per episode.
        self._running: dict[Episode, Group] = {}
        self._discarded = 0
        self.limit = limit
        self.groups_per_batch = scenario.job.batch // scenario.job.group
        self.admitted = 0
        self.finished: list[Group] = []
        self.version = 0
        self.is_training = False

    def may_admit(self) -> bool:
        raise NotImplementedError

    def next_batch(self) -> list[Group]:
        raise NotImplementedError

    def is_stale(self, group: Group) -> bool:
        raise NotImplementedError

    def cache_salt(self, group: Group) -> Hashable:
        raise NotImplementedError

    def run(self) -> Result:
        self._fill()
        self._devices.clock.advance(3600 * self._scenario.timing.hours)
        return summarize(self._devices, self._scenario.timing, self._discarded)

    def _fill(self) -> None:
        job = self._scenario.job
        while len(self._running) < self._concurrency and (self._queued or self.may_admit()):
            if not self._queued:
                self._tasks = self._tasks or self._random.sample(range(job.tasks), job.tasks)
                group = Group(self._tasks.pop(), self.version, self.admitted, job.group)
                self._queued.extend([group] * job.group)
                self.admitted += 1
            group = self._queued.popleft()
            group.episodes.append(self._devices.new_episode(group.task))
            self._running[group.episodes[-1]] = group
            self._continue(group.episodes[-1], None)

    def _continue(self, episode: Episode, server: ModelServer | None) -> None:
        devices, group = self._devices, self._running.get(episode)
        if group is None:
            return
        if len(episode.replies) == devices.workload.replies_per_episode:
            self._finish(episode)
            return
        if server is None or not self._scenario.job.tool_calls:
            server = min(devices.servers, key=lambda one: one.running + one.waiting)
        reply = devices.workload.next_reply(episode)
        server.submit(Request(reply, partial(self._evaluate, server), salt=self.cache_salt(group)))

    def _evaluate(self, server: ModelServer, request: Request) -> None:
        if not request.aborted:
            request.reply.episode.replies.append(request.reply)
            self._devices.evaluate(partial(self._continue, request.reply.episode, server))

    def _finish(self, episode: Episode) -> None:
        group = self._running.pop(episode)
        group.unfinished -= 1
        if group.unfinished == 0:
            self.finished.append(group)
            self._train()
        self._fill()

    def _train(self) -> None:
        if self.is_training or len(self.finished) < self.groups_per_batch:
            return
        batch = self.next_batch()
        self.finished = [group for group in self.finished if group not in batch]
        self.is_training = True
        self._devices.train([one for group in batch for one in group.episodes], self._publish)

    def _publish(self) -> None:
        self.version += 1
        self.is_training = False
        is_full = self._scenario.job.tuning == "full"
        reload_s = self._scenario.hardware.reload_s if is_full else 0
        for server in self._devices.servers:
            reload = partial(self._devices.clock.after, reload_s, server.resume)
            server.pause("keep", is_full and self.recomputes_kv_cache, reload)
            server.version = self.version
        self._discard_stale_groups()
        self._train()
        self._fill()

    def _discard_stale_groups(self) -> None:
        groups = {*self._running.values(), *self.finished, *self._queued}
        stale = {group for group in groups if self.is_stale(group)}
        if not stale:
            return
        episodes = {episode for group in stale for episode in group.episodes}
        self._discarded += sum(map(self._devices.workload.has_gradient, episodes))
        self._running = {e: group for e, group in self._running.items() if group not in stale}
        self._queued = deque(group for group in self._queued if group not in stale)
        self.finished = [group for group in self.finished if group not in stale]
        for server in self._devices.servers:
            server.abort(lambda request: request.reply.episode in episodes)


class Areal(Scheduler):
    """Admits `limit` + 1 batches ahead, and trains the oldest finished groups.

    It never waits for a group and discards none, so an age can exceed the limit. With a limit of 0,
    it is a synchronous trainer.
    """

    recomputes_kv_cache = True  # It aborts the requests for an update, and sends them again.

    def may_admit(self) -> bool:
        return self.admitted < (self.limit + self.version + 1) * self.groups_per_batch

    def next_batch(self) -> list[Group]:
        return sorted(self.finished, key=lambda group: group.number)[: self.groups_per_batch]

    def is_stale(self, group: Group) -> bool:
        return False

    def cache_salt(self, group: Group) -> Hashable:
        return self.version


class PrimeRl(Scheduler):
    """Samples until it is two batches ahead of the weights, and trains groups as they finish.

    It discards the groups that exceed `limit`.
    """

    recomputes_kv_cache = False

    def may_admit(self) -> bool:
        return len(self.finished) // self.groups_per_batch + self.is_training < 2

    def next_batch(self) -> list[Group]:
        return self.finished[: self.groups_per_batch]

    def is_stale(self, group: Group) -> bool:
        return self.version - group.version > self.limit

    def cache_salt(self, group: Group) -> Hashable:
        return group.version


AREAL_2 = "AReaL, limit 2"
RULES: dict[str, tuple[type[Scheduler], int]] = {
    "Synchronous": (Areal, 0),
    AREAL_2: (Areal, 2),
    "AReaL, limit 6": (Areal, 6),
    "prime-rl, limit 8": (PrimeRl, 8),
}
# The limit of episodes in flight is one of these multiples of the sequences that the servers hold.
_LOADS = (1.1, 0.95, 0.8, 0.65, 0.5)


def _sequences_held(scenario: Scenario, seed: int) -> float:
    """Returns how many sequences of the mean context length all servers can decode at once."""
    workload, hardware = Workload(scenario.job, seed), scenario.hardware
    tokens = context_reads = 0.0
    for task in range(scenario.job.tasks):
        episode = Episode(task)
        for _ in range(workload.replies_per_episode):
            episode.replies.append(reply := workload.next_reply(episode))
            tokens += reply.tokens
            context_reads += reply.tokens * (reply.prompt_tokens + reply.tokens / 2)
    return hardware.replicas * min(hardware.slots, hardware.kv_tokens * tokens / context_reads)


def model(name: str, scenario: Scenario, seed: int) -> Result:
    """Returns the result of one of `RULES` at its best concurrency."""
    kind, limit = RULES[name]
    held = _sequences_held(scenario, seed)
    most = (limit + 1) * scenario.job.batch if kind is Areal else float("inf")
    choices = {max(1, round(min(most, load * held))) for load in _LOADS}
    results: list[Result] = []
    for concurrency in sorted(choices, reverse=True):
        results.append(kind(scenario, seed, limit, concurrency).run())
        # While the servers hardly recompute any context, a lower load only leaves slots empty.
        if results[-1].servers_prefilling < 0.1 and not results[-1].discarded:
            break
        if len(results) > 1 and results[-1].of_bound < results[-2].of_bound:
            break
    return max(results, key=lambda result: result.of_bound)
