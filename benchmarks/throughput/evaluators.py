"""The GPUs and baseline builders of the worker processes, with a record of their work."""

import heapq
import math
from collections import Counter
from dataclasses import dataclass, field
from functools import partial

from scenarios import Hardware
from virtual_clock import Action, VirtualClock

# A worker gives a GPU at most so many orders at once (`lane_window` in worker/core/worker_core.h).
_ORDERS_AT_ONCE = 8


@dataclass
class EvaluatorRecord:
    """The work that all workers together have finished. Each counter is indexed by the task."""

    busy_s: float = 0
    evaluations: Counter[int] = field(default_factory=Counter)
    preparations: Counter[int] = field(default_factory=Counter)
    builds: Counter[int] = field(default_factory=Counter)


class Worker:
    """Like a pod of the chart, it shares no prepared task and no baseline with another worker."""

    def __init__(self, hardware: Hardware, clock: VirtualClock, record: EvaluatorRecord) -> None:
        self._hardware, self._clock, self._record = hardware, clock, record
        gpus = hardware.evaluators // hardware.workers
        self._gpus_free_at = [0.0] * gpus
        self._open_orders = [0] * gpus
        self._builders_free_at = [0.0] * (gpus * hardware.baseline_builders)
        self._prepared_at: dict[int, float] = {}
        self._built_at: dict[int, float] = {}
        self.fails = False
        self._slowdown = 1.0
        self._held: list[Action] | None = None  # It is a list while the GPUs hang.

    def slow_down(self, factor: float) -> None:
        self._slowdown = factor

    def fail(self) -> None:
        self.fails = True

    def set_silent(self, is_silent: bool) -> None:
        """Only the GPUs hang. The worker's process goes on, and renews its leases."""
        held, self._held = self._held or [], [] if is_silent else None
        for order in held:
            order()

    def occupy(self, gpu: int, task: int, evaluates: bool, done: Action) -> None:
        """The GPU prepares the task if that is new to the worker, and then `evaluates` a kernel."""
        if self._held is not None:
            self._held.append(partial(self.occupy, gpu, task, evaluates, done))
            return
        hardware, clock, record = self._hardware, self._clock, self._record
        start = end = max(clock.now, self._gpus_free_at[gpu])
        prepares = self._prepared_at.get(task, math.inf) > start
        if prepares:
            end += self._slowdown * hardware.new_task_s
            self._prepared_at[task] = min(end, self._prepared_at.get(task, math.inf))
        if evaluates:
            end += self._slowdown * hardware.evaluation_s
        self._gpus_free_at[gpu] = end
        self._open_orders[gpu] += 1
        more_may_wait = self._open_orders[gpu] >= _ORDERS_AT_ONCE

        def finish() -> None:
            record.busy_s += end - start
            record.preparations[task] += prepares
            record.evaluations[task] += evaluates
            self._open_orders[gpu] -= 1
            # A real worker would send its next orders at once, and not at the end of the tick.
            if more_may_wait and not self._open_orders[gpu]:
                clock.interrupt()
            done()

        clock.at(end, finish)

    def build(self, task: int, done: Action) -> None:
        """All requests for a task wait for the worker's one build of its baselines."""
        clock = self._clock
        if task not in self._built_at:
            end = max(clock.now, self._builders_free_at[0]) + self._hardware.baseline_s
            heapq.heapreplace(self._builders_free_at, end)
            self._built_at[task] = end
            clock.at(end, lambda: self._record.builds.update([task]))
        clock.at(max(clock.now, self._built_at[task]), done)
