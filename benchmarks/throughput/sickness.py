"""Makes one of the modelled servers sick."""

import random
from functools import partial

from model_server import ModelServer
from scenarios import Scenario
from virtual_clock import VirtualClock


def schedule_sickness(
    scenario: Scenario, servers: list[ModelServer], clock: VirtualClock, seed: int
) -> None:
    sickness, timing = scenario.sickness, scenario.timing
    server, start_s = random.Random(seed).choice(servers), 3600 * timing.warm_up_hours
    if sickness.kind == "slow":
        clock.at(start_s, partial(server.slow_down, sickness.slowdown))
    elif sickness.kind == "failing":
        clock.at(start_s, server.fail)
    elif sickness.kind == "silent":
        clock.at(start_s, partial(server.set_silent, True))
    elif sickness.kind == "flapping":
        for period in range(int((3600 * timing.hours - start_s) / sickness.period_s) + 1):
            silence = partial(server.set_silent, period % 2 == 0)
            clock.at(start_s + period * sickness.period_s, silence)
