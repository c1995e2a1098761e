"""The clusters, workloads and targets of the benchmark."""

import argparse
import json
from collections.abc import Mapping
from dataclasses import dataclass, field, fields, replace
from typing import Any


@dataclass(frozen=True)
class Hardware:
    """One machine with eight H200s that trains a dense model of 8 billion parameters.

    The figures are estimates from the GPU's bandwidth, memory and peak rate, and not measurements.
    """

    replicas: int = 4
    slots: int = 64  # This is vLLM's --max-num-seqs.
    max_loras: int = 8  # This is vLLM's --max-loras, as the chart and the Slurm script set it.
    kv_tokens: int = 720_000  # A token takes 144 KiB.
    full_step_s: float = 0.025  # A decode step takes this long if every slot is in use.
    empty_step_s: float = 0.010
    prefill_tokens_per_s: float = 20_000
    reload_s: float = 10  # A server reads full weights in this time.
    evaluators: int = 2
    worker_gpus: int = 0  # Each worker process has so many evaluators. With 0, one has them all.
    evaluation_s: float = 1
    new_task_s: float = 0  # A worker's GPU prepares a task for so long before its first evaluation.
    baseline_s: float = 0  # A builder compiles a held-out task's baseline in this time.
    baseline_builders: int = 1  # A worker has so many for each of its evaluators.
    trainers: int = 2  # These GPUs together train an episode in the following time.
    train_s_per_episode: float = 150 / 64

    @property
    def workers(self) -> int:
        return self.evaluators // self.worker_gpus if self.worker_gpus else 1

    @property
    def sequence_step_s(self) -> float:
        """Returns the time that each running sequence adds to a decode step."""
        return (self.full_step_s - self.empty_step_s) / self.slots


@dataclass(frozen=True)
class Job:
    """A run of a reasoning model. The lengths of its replies are log-normal."""

    tuning: str = "lora"
    tasks: int = 64
    turns: int = 4
    group: int = 8
    batch: int = 64
    tool_calls: int = 0
    validation_steps: int = 0  # 0 turns validation off.
    validation_tasks: int = 32
    validation_samples: int = 1
    # A round times its correct kernels again, so this share of its replies decides its cost.
    validation_correct: float = 0.5
    steps: int = 0  # The budget suffices for so many steps. With 0, it outlasts the measurement.
    median_tokens: int = 6_000
    p99_tokens: int = 32_000
    max_tokens: int = 32_768
    task_variance: float = 0.5  # This share of the log lengths' variance lies between the tasks.
    task_tokens: int = 3_000  # All prompts of a task start with these tokens.
    feedback_tokens: int = 2_000  # A later turn's prompt adds earlier kernels and their results.
    tool_result_tokens: int = 200
    unsolvable: float = 0  # No episode of this share of the tasks has a gradient.


@dataclass(frozen=True)
class Timing:
    hours: float = 5
    warm_up_hours: float = 1
    # Unless this is 0, the measurement has no warm-up. It lasts from the run's submission to the
    # end of this step, which must come within `hours`.
    last_step: int = 0
    tick_s: float = 5  # The real programs receive replies at this interval of virtual time.
    speed: float = 400  # The virtual clock runs at most this many times as fast as the real one.


@dataclass(frozen=True)
class Sickness:
    """One replica, puller or worker, which the seed chooses, falls sick after the warm-up."""

    role: str = "replica"
    # A `silent` replica accepts connections and answers nothing, a puller is stopped by a signal,
    # and a worker's GPUs hang. A `failing` replica answers each completion with status 500, a
    # puller's updates get that status, and a worker's evaluations end without a verdict. A
    # `flapping` one is silent in every other period.
    kind: str = "none"
    slowdown: float = 10  # A `slow` one takes so many times as long to sample, download or judge.
    period_s: float = 1800

    @property
    def share_left(self) -> float:
        """Returns the share of its capacity that the replica or the worker keeps."""
        slow = 1 if self.role == "puller" else 1 / self.slowdown  # A download pauses no server.
        return {"none": 1, "slow": slow, "flapping": 0.5}.get(self.kind, 0)


@dataclass(frozen=True)
class Target:
    """The range of one field of a `Result`, or of a figure that report.py derives."""

    figure: str
    least: float = 0
    most: float = float("inf")


_LOSES_NOTHING = (Target("discarded", most=0), Target("trained_twice", most=0))
_UNBIASED = Target("slowest_quarter", 0.22, 0.28)
_DEFAULT = (
    Target("of_bound", 0.85),
    Target("preparations_per_group", most=1.3),
    Target("builds_per_task", 1, 1),
    # A run that skipped its comparisons would reach more of its bound.
    Target("evaluations_per_held_out_reply", 1.5),
    Target("planned_over_measured", 0.85, 1.15),
    Target("max_age", most=16),
    _UNBIASED,
    *_LOSES_NOTHING,
)
_STEADY = (
    Target("of_bound", 0.9),
    Target("mean_age", most=7),
    Target("max_age", most=16),
    Target("untrained_age", most=16),
    _UNBIASED,
    *_LOSES_NOTHING,
)
_OTHER_CLUSTER = (Target("of_bound", 0.85), *_LOSES_NOTHING)
_SICK = (*_OTHER_CLUSTER, Target("masked", most=0.005), Target("starved_tasks", most=0), _UNBIASED)


@dataclass(frozen=True)
class Scenario:
    about: str
    targets: tuple[Target, ...]
    hardware: Hardware = Hardware()
    job: Job = Job()
    timing: Timing = Timing()
    sickness: Sickness = Sickness()
    # These are further settings of the real programs, by the file that receives them.
    settings: dict[str, dict[str, Any]] = field(default_factory=dict)
    # Each tenant has a run, whose tasks are every so many of the job's.
    tenant_weights: tuple[int, ...] = ()

    def __post_init__(self) -> None:
        hardware, job, timing = self.hardware, self.job, self.timing
        may_be_zero = {"tool_calls", "validation_steps", "unsolvable", "task_variance", "reload_s"}
        may_be_zero |= {"steps", "worker_gpus", "new_task_s", "baseline_s", "last_step"}
        may_be_zero |= {"validation_correct"}
        for part in (hardware, job, timing):
            for name in (one.name for one in fields(part) if one.name != "tuning"):
                if not getattr(part, name) > 0 and (name not in may_be_zero or getattr(part, name)):
                    limit = "at least 0" if name in may_be_zero else "positive"
                    raise ValueError(f"{name} must be {limit}")
        rules = {
            "tuning must be lora or full": job.tuning in ("lora", "full"),
            "sickness.kind must be none, slow, silent, failing or flapping": self.sickness.kind
            in ("none", "slow", "silent", "failing", "flapping"),
            "sickness.role must be replica, puller or worker": self.sickness.role
            in ("replica", "puller", "worker"),
            "slowdown must be at least 1": self.sickness.slowdown >= 1,
            "period_s must be positive": self.sickness.period_s > 0,
            "batch must be a multiple of group": job.batch % job.group == 0,
            "p99_tokens must be at least median_tokens": job.p99_tokens >= job.median_tokens,
            "task_variance must be at most 1": job.task_variance <= 1,
            "unsolvable must be below 1": job.unsolvable < 1,
            "validation_correct must be at most 1": job.validation_correct <= 1,
            "validation_tasks must be at most tasks": (
                not job.validation_steps or job.validation_tasks <= job.tasks
            ),
            "worker_gpus must divide evaluators": not hardware.evaluators
            % (hardware.worker_gpus or 1),
            "last_step must be at most steps": not job.steps or timing.last_step <= job.steps,
            "a job with tool_calls needs turns=1": not job.tool_calls or job.turns == 1,
            "full_step_s must be at least empty_step_s": hardware.sequence_step_s >= 0,
            "kv_tokens must exceed the longest context": hardware.kv_tokens > self.context_tokens,
            "hours must exceed warm_up_hours": timing.hours > timing.warm_up_hours,
        }
        for rule, holds in rules.items():
            if not holds:
                raise ValueError(rule)

    @property
    def runs(self) -> int:
        return len(self.tenant_weights) or 1

    @property
    def context_tokens(self) -> int:
        """Returns the length of the longest prompt and its reply."""
        job = self.job
        calls = job.tool_calls * (job.max_tokens + job.tool_result_tokens)
        return job.task_tokens + job.feedback_tokens + calls + job.max_tokens


_SETTING_FILES = ("run", "model", "worker", "coordinator", "learner")


def setting(text: str) -> tuple[str, Any]:
    path, equals, value = text.partition("=")
    if not equals:
        raise argparse.ArgumentTypeError(f"{text!r} must have the form SECTION.NAME=VALUE")
    try:
        return path, json.loads(value)
    except ValueError:
        return path, value


def with_settings(scenario: Scenario, values: Mapping[str, Any]) -> Scenario:
    """Changes fields such as `hardware.slots`, and settings such as `run.algorithm.staleness`."""
    parts: dict[str, Any] = {
        name: getattr(scenario, name) for name in ("hardware", "job", "timing", "sickness")
    }
    settings = {name: dict(scenario.settings.get(name, {})) for name in _SETTING_FILES}
    for path, value in values.items():
        section, _, name = path.partition(".")
        if section in settings and name:
            settings[section][name] = value
            continue
        if section not in parts:
            sections = ", ".join((*parts, *settings))
            raise ValueError(f"{path} must be SECTION.NAME, with one of the sections {sections}")
        types: dict[str, Any] = {one.name: one.type for one in fields(parts[section])}
        if name not in types:
            raise ValueError(f"{section} has no field {name!r}; it has: {', '.join(types)}")
        if type(value) is not types[name] and (type(value), types[name]) != (int, float):
            raise ValueError(f"{path} must be of the type {types[name].__name__}")
        parts[section] = replace(parts[section], **{name: value})
    return replace(scenario, settings=settings, **parts)


def _default_cluster(about: str, machines: int) -> Scenario:
    """Returns the costs, the workers and the validation of a deployed run on real data.

    The GPUs and the batch grow with the machines. The budget has a new task for each group, and
    lasts until admission no longer affects step 100.
    """
    hardware = Hardware(
        replicas=4 * machines,
        evaluators=2 * machines,
        worker_gpus=1,
        new_task_s=10,
        baseline_s=24,
        trainers=2 * machines,
        train_s_per_episode=Hardware.train_s_per_episode / machines,
    )
    steps, batch = 125, Job.batch * machines
    job = Job(
        tasks=steps * batch // Job.group,
        batch=batch,
        steps=steps,
        validation_steps=10,
        validation_tasks=100,
        validation_samples=4,
    )
    return Scenario(about, _DEFAULT, hardware, job, Timing(hours=24, last_step=100))


SCENARIOS = {
    "node": _default_cluster("One machine, LoRA, new tasks and validation, to step 100", 1),
    "four-nodes": _default_cluster("The same on 32 GPUs, with batches of 256", 4),
    "steady": Scenario("One machine, LoRA, one worker and 64 prepared tasks", _STEADY),
    "full": Scenario("One machine, full weights", _STEADY, job=Job(tuning="full")),
    "batch-256": Scenario(
        "One machine, batches of 256",
        (Target("of_bound", 0.9), Target("mean_age", most=3), _UNBIASED, *_LOSES_NOTHING),
        job=Job(batch=256),
    ),
    "fleet": Scenario(
        "Eight machines with 32 replicas, batches of 1,024",
        _OTHER_CLUSTER,
        Hardware(replicas=32, evaluators=16, trainers=16, train_s_per_episode=150 / 64 / 8),
        Job(tasks=512, batch=1024),
        Timing(hours=2.5, warm_up_hours=0.8),
    ),
    "slow-trainer": Scenario(
        "The trainer is the bottleneck", _OTHER_CLUSTER, Hardware(train_s_per_episode=300 / 64)
    ),
    "slow-evaluators": Scenario(
        "The evaluators are the bottleneck", _OTHER_CLUSTER, Hardware(evaluation_s=2.5)
    ),
    "agents": Scenario(
        "Episodes of 30 tool calls on two replicas",
        _OTHER_CLUSTER,
        Hardware(replicas=2, evaluators=8),
        Job(turns=1, tool_calls=30, median_tokens=500, p99_tokens=4_000, max_tokens=8_192),
        # A reply takes 13 s and a tool 1 s, so a coarser tick would add much to each call.
        Timing(hours=3, warm_up_hours=0.6, tick_s=0.5),
    ),
    "validation": Scenario(
        "One machine, LoRA, validation every 10 steps",
        (Target("servers_busy", 0.85), *_LOSES_NOTHING),
        job=Job(validation_steps=10),
    ),
    "unsolvable": Scenario(
        "One machine, 40 % of the tasks unsolvable",
        (Target("over_areal_2", 2), *_LOSES_NOTHING),
        job=Job(unsolvable=0.4),
    ),
    "small": Scenario(
        "Two small replicas with full weights, as a regression test",
        (
            Target("of_bound", 0.75),
            Target("mean_age", most=8),
            Target("max_age", most=16),
            Target("untrained_age", most=16),
            Target("slowest_quarter", 0.2, 0.3),
            *_LOSES_NOTHING,
        ),
        Hardware(replicas=2, slots=32, kv_tokens=360_000, evaluators=1, train_s_per_episode=6),
        Job(tuning="full", tasks=16, group=4, batch=16, validation_tasks=8),
        Timing(hours=2.5, warm_up_hours=0.7, tick_s=10),
    ),
}

_SICKNESSES = {
    "slow-3": ("three times as slow", Sickness(kind="slow", slowdown=3)),
    "slow-10": ("ten times as slow", Sickness(kind="slow", slowdown=10)),
    "silent": ("silent", Sickness(kind="silent")),
    "failing": ("failing", Sickness(kind="failing")),
    "flapping": ("silent in every other half hour", Sickness(kind="flapping")),
}
SCENARIOS |= {
    f"{name}-{role}-{tuning}": Scenario(
        f"One machine, tuning {tuning}, one of {count} {role}s {about}",
        _SICK,
        Hardware(worker_gpus=1 if role == "worker" else 0),
        Job(tuning=tuning),
        Timing(hours=4, speed=200),  # The workers' probes and limits follow the real clock.
        replace(sickness, role=role),
    )
    for role, count in (("replica", "four"), ("puller", "four"), ("worker", "two"))
    for tuning in ("lora", "full")
    for name, (about, sickness) in _SICKNESSES.items()
}
