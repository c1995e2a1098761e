"""Trains SmolLM2-135M-Instruct on short kernels: a supervised start, and then single-turn RL.

The budgets fit two CPU cores. The demonstrations give each task one slow, one middling and one fast
schedule, so that RL has a choice to learn.
"""

import contextlib
import json
import sys
import tempfile
from pathlib import Path
from typing import Any

import yaml
from experiment import SUITES, TaskSets, local_experiment
from local_cluster import Points

BASE = "HuggingFaceTB/SmolLM2-135M-Instruct"
_EXPRESSIONS = {
    "scale": "x[i] * 3.0f",
    "shift": "x[i] + 2.0f",
    "square": "x[i] * x[i]",
    "relu": "fmaxf(x[i], 0.0f)",
}
_ELEMENTS_PER_THREAD = (1, 4, 64)
_PROMPT = 'y = {{ task.reference.split("return ")[-1].strip() }}\n\n'
_SEED = 1


def measure_pretrained(program: Path) -> dict[str, dict[int, Points]]:
    """Returns fresh samples of the training tasks before training and after each stage."""
    model = f'[smol]\nbase = "{BASE}"\nprompts = "prompts"\ndtype = "bfloat16"\n'
    found: dict[str, dict[int, Points]] = {}
    with contextlib.ExitStack() as stack:
        folder = Path(
            stack.enter_context(tempfile.TemporaryDirectory(prefix="warpsmith-learning-"))
        )
        _write_data(folder)
        tasks = TaskSets(folder / "tasks.yaml", {}, 0)
        experiment = stack.enter_context(local_experiment(program, folder, _SEED, tasks, model))
        stages = {
            "supervised": _spec(
                144,
                0,
                objective="supervised",
                group=3,
                batch_episodes=6,
                learning_rate=1.5e-3,
                epochs=2,
            )
            | {"demonstrations": "kernels.jsonl"},
            "rl": _spec(192, 0, group=8, batch_episodes=16, learning_rate=2e-4),
        }
        run = 0
        for name in ("base", *stages):
            if name in stages:
                stages[name]["policy"]["start_run"] = run
                run, curve = experiment.train(stages[name])
                print(f"{name}: (seconds, reward) by step: {curve}", file=sys.stderr, flush=True)
            frozen = _spec(48, run, group=12, batch_episodes=48, learning_rate=0)
            found[name] = {_SEED: experiment.evaluate(frozen | {"seed": 100 + _SEED})}
    return found


def _write_data(folder: Path) -> None:
    suite = yaml.safe_load((SUITES / "tiny/train.yaml").read_bytes())
    suite["tasks"] = [task for task in suite["tasks"] if task["id"] in _EXPRESSIONS]
    (folder / "tasks.yaml").write_text(yaml.safe_dump(suite, sort_keys=False), encoding="utf-8")
    episodes = (
        {"task": task, "candidates": [_kernel(expression, count)]}
        for task, expression in _EXPRESSIONS.items()
        for count in _ELEMENTS_PER_THREAD
    )
    (folder / "kernels.jsonl").write_text("\n".join(map(json.dumps, episodes)), encoding="utf-8")
    (folder / "prompts").mkdir()
    (folder / "prompts/system.jinja").touch()
    (folder / "prompts/user.jinja").write_text(_PROMPT, encoding="utf-8")


def _kernel(expression: str, count: int) -> str:
    """Returns a kernel that is short in a general tokenizer, with `count` elements per thread."""
    loop = f"for (int i = t * {count}; i < min((t + 1) * {count}, n); ++i)"
    launch = f'kernel: k, block: 128, grid: "ceil_div(n, 128 * {count})", args: "x, y, n"'
    return (
        f"/* warpsmith\nlaunches: [{{{launch}}}]\n*/\n"
        "__global__ void k(const float* x, float* y, int n) {\n"
        "  const int t = blockIdx.x * blockDim.x + threadIdx.x;\n"
        f"  {loop if count > 1 else 'if (const int i = t; i < n)'}\n"
        f"    y[i] = {expression};\n}}\n"
    )


def _spec(evaluations: int, start_run: int, **algorithm: float | str) -> dict[str, Any]:
    policy = {"max_tokens": 192, "context_tokens": 2048, "start_run": start_run}
    return {
        "run": "smol",
        "suites": ["tasks.yaml"],
        "policy": {"kind": "trained_llm", **policy},
        "algorithm": {"turns": 1, **algorithm},
        "budget": {"evaluations": evaluations},
        "device": "host",
        "seed": _SEED,
    }
