"""The figures of one run, from the record of its devices."""

import itertools
import json
import os
import statistics
import subprocess
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from scenarios import Hardware, Timing
from workload import Episode, Reply

from devices import Devices, Moment

_BUILT_PROGRAMS = Path(__file__).resolve().parents[2] / "build/release/bin"


class MeasurementError(Exception):
    """A run gave no figures. The message says why."""


@dataclass(frozen=True)
class Result:
    """Only episodes with a gradient count, and only the measured steps (see `Timing`).

    An episode's age is the number of learner steps between its oldest token and its training.
    """

    steps: int
    seconds: float
    episodes_per_hour: float
    bound_per_hour: float  # The bottleneck could process the trained episodes at this rate.
    bottleneck: str
    of_bound: float  # The bottleneck needs at least this share of the time for its useful work.
    servers_busy: float
    slots_used: float
    servers_prefilling: float
    servers_paused: float
    evaluators_busy: float
    trainer_busy: float
    mean_age: float
    max_age: int
    slowest_quarter: float  # The slowest quarter of the tasks has this share of the episodes.
    # The following figures include the warm-up.
    untrained_age: int  # This is the age of the oldest episode that no step has taken.
    discarded: float  # This is a share of the episodes that were trained or discarded.
    trained_twice: int
    masked: float  # This is a share of the judged turns.
    starved_tasks: int  # These tasks were trained during the warm-up, and never afterwards.
    preemptions: int
    preparations_per_group: float
    preparations_per_held_out_task: float
    evaluations_per_held_out_reply: float  # The comparisons of rounds raise this above 1.
    builds_per_task: float  # Only the tasks with a compiled baseline count.


def least_seconds(
    hardware: Hardware, replies: Sequence[Reply], episodes: int, **counts: int
) -> dict[str, float]:
    """Returns the planner's bound on the time of each role, from the program in WARPSMITH_BIN.

    `counts` can give `new_tasks`, `baseline_builds`, and other `evaluations` than one per reply.
    """
    work = {
        "hardware": asdict(hardware) | {"sequence_step_s": hardware.sequence_step_s},
        "replies": [(one.prompt_tokens, one.new_tokens, one.tokens) for one in replies],
        "episodes": episodes,
        "evaluations": len(replies),
        "new_tasks": 0,
        "baseline_builds": 0,
        **counts,
    }
    program = Path(os.environ.get("WARPSMITH_BIN", _BUILT_PROGRAMS), "least_seconds")
    seconds: dict[str, float] = json.loads(
        subprocess.check_output([program], input=json.dumps(work), text=True)
    )
    return seconds


@dataclass(frozen=True)
class _Window:
    """The measured part of a run."""

    first: Moment
    last: Moment
    steps: range  # These index the run's steps.
    episodes_per_s: float
    needed: dict[str, float]  # Each role needs at least this time for the steps.
    done: dict[str, float]  # The same holds for the useful work between `first` and `last`.


def _ages(devices: Devices, steps: range) -> list[int]:
    ages = [n - episode.oldest_version for n in steps for episode in devices.steps[n].episodes]
    if not ages:
        raise MeasurementError("no episode with a gradient was trained in the measured steps")
    return ages


def _untrained_ages(devices: Devices) -> dict[Episode, int]:
    trained = {episode for step in devices.steps for episode in step.episodes}
    return {
        one: len(devices.steps) - one.oldest_version
        for one in devices.episodes
        if one.replies and devices.workload.has_gradient(one) and one not in trained
    }


def _after_warm_up(devices: Devices, timing: Timing) -> _Window:
    hardware, all_steps = devices.hardware, devices.steps
    warm_up_steps = sum(step.start.time_s < 3600 * timing.warm_up_hours for step in all_steps)
    if len(all_steps) < warm_up_steps + 3:
        raise MeasurementError(
            f"only {len(all_steps) - warm_up_steps} steps started after the warm-up, and a rate "
            "needs 3; raise timing.hours"
        )
    numbers = range(warm_up_steps + 1, len(all_steps))
    first, *steps = all_steps[warm_up_steps:]
    start, end = first.start, steps[-1].start
    episodes = [episode for step in steps for episode in step.episodes]
    needed = least_seconds(hardware, [r for one in episodes for r in one.replies], len(episodes))
    # The work counts when it is done, because a backlog that drains would inflate a count of the
    # trained episodes. An untrained episode that is older than all trained ones counts as lost.
    max_age, untrained_ages = max(_ages(devices, numbers)), _untrained_ages(devices)
    replies = [
        reply
        for episode in filter(devices.workload.has_gradient, devices.episodes)
        if untrained_ages.get(episode, 0) <= max_age
        for reply in episode.replies
        if start.time_s < reply.end_s <= end.time_s
    ]
    done = least_seconds(hardware, replies, sum(len(one.episodes) for one in (first, *steps[:-1])))
    for seconds in (needed, done):
        seconds[devices.sick_role] /= devices.working_share
    # Steps come in bursts, so the slope of a fitted line is steadier than a total over the window.
    totals = list(itertools.accumulate((len(step.episodes) for step in steps), initial=0))
    times = [step.start.time_s for step in (first, *steps)]
    rate = statistics.linear_regression(times, totals).slope
    return _Window(start, end, numbers, rate, needed, done)


def _held_out_evaluations(devices: Devices) -> int:
    counts = devices.evaluators.evaluations
    return sum(count for task, count in counts.items() if devices.workload.is_held_out(task))


def _from_submission(devices: Devices, timing: Timing) -> _Window:
    """The work is that of the trained episodes and of validation, with each task prepared once.

    Work on episodes that later steps train does not count.
    """
    end, record = devices.end_of_step(timing.last_step), devices.evaluators
    if end is None:
        raise MeasurementError(
            f"only {len(devices.steps)} of {timing.last_step} steps started; raise timing.hours"
        )
    is_held_out = devices.workload.is_held_out
    trained = [episode for step in devices.steps[: timing.last_step] for episode in step.episodes]
    validated = [episode for episode in devices.episodes if is_held_out(episode.task)]
    needed = least_seconds(
        devices.hardware,
        [reply for episode in (*trained, *validated) for reply in episode.replies],
        len(trained),
        evaluations=sum(len(episode.replies) for episode in trained)
        + _held_out_evaluations(devices),
        new_tasks=len({episode.task for episode in (*trained, *validated) if episode.replies}),
        baseline_builds=len(record.builds),
    )
    rate = len(trained) / end.time_s
    return _Window(devices.start, end, range(timing.last_step), rate, needed, needed)


def _mean(counts: Sequence[int]) -> float:
    return statistics.fmean(counts) if counts else 0


def summarize(
    devices: Devices, timing: Timing, discarded_episodes: int, masked: float = 0
) -> Result:
    """With `timing.last_step`, the clock must stand at the end of that step."""
    hardware, workload, record = devices.hardware, devices.workload, devices.evaluators
    window = (_from_submission if timing.last_step else _after_warm_up)(devices, timing)
    first, last, ages = window.first, window.last, _ages(devices, window.steps)
    seconds = last.time_s - first.time_s
    episodes = [episode for number in window.steps for episode in devices.steps[number].episodes]
    every_training = [episode for step in devices.steps for episode in step.episodes]
    trained = set(every_training)
    bottleneck = max(window.needed, key=window.needed.__getitem__)
    preparations = sum(record.preparations[task] for task in {one.task for one in trained})
    held_out_replies = sum(len(e.replies) for e in devices.episodes if workload.is_held_out(e.task))

    def share_of_servers(name: str) -> float:
        pairs = zip(first.servers, last.servers, strict=True)
        return statistics.fmean(getattr(b, name) - getattr(a, name) for a, b in pairs) / seconds

    return Result(
        steps=len(window.steps),
        seconds=seconds,
        episodes_per_hour=3600 * window.episodes_per_s,
        bound_per_hour=3600 * len(episodes) / window.needed[bottleneck],
        bottleneck=bottleneck,
        of_bound=window.done[bottleneck] / seconds,
        servers_busy=share_of_servers("busy_s"),
        slots_used=share_of_servers("slots_s"),
        servers_prefilling=share_of_servers("prefill_s"),
        servers_paused=share_of_servers("paused_s"),
        evaluators_busy=(last.evaluators_s - first.evaluators_s) / seconds / hardware.evaluators,
        trainer_busy=(last.trainer_s - first.trainer_s) / seconds,
        mean_age=statistics.fmean(ages),
        max_age=max(ages),
        slowest_quarter=statistics.fmean(e.task >= 0.75 * workload.job.tasks for e in episodes),
        untrained_age=max(_untrained_ages(devices).values(), default=0),
        discarded=discarded_episodes / (discarded_episodes + len(trained)),
        trained_twice=len(every_training) - len(trained),
        masked=masked,
        starved_tasks=len({one.task for one in trained} - {one.task for one in episodes}),
        preemptions=sum(server.preemptions for server in devices.servers),
        preparations_per_group=preparations * workload.job.group / len(trained),
        preparations_per_held_out_task=_mean(
            [count for task, count in record.preparations.items() if workload.is_held_out(task)]
        ),
        evaluations_per_held_out_reply=_held_out_evaluations(devices) / max(held_out_replies, 1),
        builds_per_task=_mean(list(record.builds.values())),
    )
