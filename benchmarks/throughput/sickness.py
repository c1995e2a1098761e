"""Makes one of the modelled servers, pullers or workers sick."""

import random
import signal
from collections.abc import Sequence
from functools import partial
from typing import Protocol

import psutil
from scenarios import Scenario
from virtual_clock import VirtualClock


class Victim(Protocol):
    def slow_down(self, factor: float) -> None: ...

    def fail(self) -> None: ...

    def set_silent(self, is_silent: bool) -> None: ...


class Puller:
    """The sickness of a real puller. Its server's routes delay or refuse the updates."""

    def __init__(self) -> None:
        self.server_url = ""
        self.slowdown = 1.0
        self.fails = False

    def slow_down(self, factor: float) -> None:
        self.slowdown = factor

    def fail(self) -> None:
        self.fails = True

    def set_silent(self, is_silent: bool) -> None:
        for process in psutil.Process().children(recursive=True):
            try:
                if self.server_url in process.cmdline():
                    process.send_signal(signal.SIGSTOP if is_silent else signal.SIGCONT)
            except psutil.NoSuchProcess:
                continue


def schedule_sickness(
    scenario: Scenario, victims: Sequence[Victim], clock: VirtualClock, seed: int
) -> Victim:
    """Returns the victim that the seed has chosen."""
    sickness, timing = scenario.sickness, scenario.timing
    victim, start_s = random.Random(seed).choice(victims), 3600 * timing.warm_up_hours
    if sickness.kind == "slow":
        clock.at(start_s, partial(victim.slow_down, sickness.slowdown))
    elif sickness.kind == "failing":
        clock.at(start_s, victim.fail)
    elif sickness.kind == "silent":
        clock.at(start_s, partial(victim.set_silent, True))
    elif sickness.kind == "flapping":
        for period in range(int((3600 * timing.hours - start_s) / sickness.period_s) + 1):
            silence = partial(victim.set_silent, period % 2 == 0)
            clock.at(start_s + period * sickness.period_s, silence)
    return victim
