"""The files from which `warpsmith up` and `warpsmith run` start a scenario."""

import json
import random
import shlex
import sys
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from completion_routes import BASE_MODEL
from scenarios import Scenario

STATE = "state"
# The stand-ins listen on these sockets.
ENGINE_SOCKET = "engine"
CLOCK_SOCKET = "clock"


def server_url(port: int) -> str:
    return f"http://127.0.0.1:{port}/v1"


def run_file_name(tenant: int) -> str:
    return f"run-{tenant}.yaml" if tenant else "run.yaml"


def _toml(settings: Mapping[str, Any]) -> str:
    """JSON's strings, numbers, booleans and lists are also valid in TOML."""
    return "".join(f"{name} = {json.dumps(value)}\n" for name, value in settings.items())


def _suite(name: str, numbers: Iterable[int]) -> str:
    tensor = {"dtype": "float32", "shape": ["n"]}
    tasks = [
        {
            "id": f"task_{number}",
            "inputs": {"x": tensor | {"init": "normal"}},
            "outputs": {"y": tensor | {"rtol": 0.0001}},
            "reference": f"def reference(x: Tensor) -> Tensor:\n    return x * {number + 2}\n",
            "cases": {"train": [{"n": 16384}], "edge": [{"n": 1001}]},
        }
        for number in numbers
    ]
    return json.dumps({"suite": name, "tasks": tasks})


def _held_out_tasks(scenario: Scenario, seed: int) -> list[int]:
    """Returns tasks whose reply lengths are spread like the training tasks', in a random order."""
    job = scenario.job
    count = job.validation_tasks if job.validation_steps else 0
    numbers = [job.tasks + (2 * index + 1) * job.tasks // (2 * count) for index in range(count)]
    return random.Random(seed).sample(numbers, count)


def _run_file(scenario: Scenario, seed: int, tenant: int) -> str:
    """The run file describes the job, and has no setting that concerns scheduling."""
    job = scenario.job
    run: dict[str, Any] = {
        "run": "throughput",
        "suites": [f"train-{tenant}.yaml"],
        "device": "simulated",
        "seed": seed,
        "policy": {
            "kind": "trained_llm",
            "model": "model",
            "tuning": job.tuning,
            "max_tokens": job.max_tokens,
            "context_tokens": scenario.context_tokens,
        },
        "algorithm": {"turns": job.turns, "group": job.group, "batch_episodes": job.batch},
        "budget": {"evaluations": job.steps * job.batch * job.turns or 10**8},
    }
    if scenario.tenant_weights:
        run["tenant"] = f"tenant-{tenant}"
    if job.tool_calls:
        run["policy"] |= {"tools": ["measure"], "tool_calls": job.tool_calls}
    if job.validation_steps:
        run["validation"] = {
            "suites": ["held_out.yaml"],
            "every_steps": job.validation_steps,
            "samples": job.validation_samples,
            "baselines": ["compile"] if scenario.hardware.baseline_s else [],
        }
    for path, value in scenario.settings.get("run", {}).items():
        *parents, name = path.split(".")
        table = run
        for parent in parents:
            table = table.setdefault(parent, {})
        table[name] = value
    return json.dumps(run, indent=2)


def _python_wrapper(engine_socket: Path) -> str:
    """In place of the training engine, it links the engine's socket to the stand-in's."""
    return f"""#!/bin/sh
if [ "$2" = warpsmith_engine.train ]; then
  ln -s {shlex.quote(str(engine_socket))} "$4" && exec sleep infinity
fi
exec {shlex.quote(sys.executable)} "$@"
"""


def write_files(
    folder: Path, scenario: Scenario, seed: int, ports: Sequence[int], sockets: Path
) -> None:
    settings, hardware = scenario.settings, scenario.hardware
    model = {
        "base": f"./{BASE_MODEL}",
        "prompts": "prompts",
        "dialect": "vllm",
        "url": [server_url(port) for port in ports],
    }
    worker = {
        "simulated_devices": hardware.evaluators // hardware.workers,
        "simulated_clock": str(sockets / CLOCK_SOCKET),
    }
    files = {
        "held_out.yaml": _suite("held_out", _held_out_tasks(scenario, seed)),
        "models.toml": "[model]\n" + _toml(model | settings.get("model", {})),
        # Short prompts save CPU time. The servers take their lengths from the workload.
        "prompts/system.jinja": "Write a kernel.",
        "prompts/user.jinja": "{{ task.id }} {{ last.candidate if last }}",
        f"{STATE}/worker.toml": _toml(worker | settings.get("worker", {})),
        f"{STATE}/coordinator.toml": _toml(settings.get("coordinator", {})),
        f"{STATE}/learner.toml": _toml(settings.get("learner", {})),
        "python": _python_wrapper(sockets / ENGINE_SOCKET),
    }
    for tenant in range(scenario.runs):
        files[run_file_name(tenant)] = _run_file(scenario, seed, tenant)
        tasks = range(tenant, scenario.job.tasks, scenario.runs)
        files[f"train-{tenant}.yaml"] = _suite("train", tasks)
    for name, text in files.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")
    (folder / "python").chmod(0o755)
    (folder / BASE_MODEL).mkdir()
