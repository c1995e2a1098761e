"""Runs that go wrong, and healthy ones, through the real worker, learner and coordinator."""

import contextlib
import json
import os
import subprocess
from dataclasses import dataclass, replace
from pathlib import Path

import pytest
from scripted_model import Reply, ScriptedModel

from cluster_up import cluster_up

ROOT = Path(__file__).resolve().parents[3]
PROGRAM = Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
TASKS, MAX_TOKENS = 24, 64
FIRST_BAD_STEP = 7
KERNEL = """```cuda
/* warpsmith
launches: [{{kernel: k, block: {block}, grid: "ceil_div(n, {block})", args: "x, y, n"}}]
*/
__global__ void k(const float* x, float* y, int n) {{ int variant = {variant}; }}
{error}
```"""
FALLBACK = "```python\nimport torch\ndef solve(x, y, n):\n    y.copy_(x * {factor})\n```"


def suite(name, numbers):
    tensor = {"dtype": "float32", "shape": ["n"]}
    tasks = [
        {
            "id": f"task_{number}",
            "inputs": {"x": tensor | {"init": "normal"}},
            "outputs": {"y": tensor | {"rtol": 0.0001}},
            "reference": f"def reference(x: Tensor) -> Tensor:\n    return x * {1000 + number}\n",
            "cases": {"train": [{"n": 32768}], "edge": [{"n": 77}]},
        }
        for number in numbers
    ]
    return {"suite": name, "tasks": tasks}


def healthy(step, task, random):
    """Tasks differ in difficulty, length and entropy. The policy improves and converges."""
    chance = min(task % 6 / 5 * (1 + step / 50), 1)
    entropy = (0.3 + task % 4 * 0.2) * 0.98**step * random.uniform(0.8, 1.2)
    if random.random() < (0.4 if task == 0 else 0.02):
        return Reply("Let me think", MAX_TOKENS, entropy, cut_off=True)
    error = "" if random.random() < chance else "#error"
    text = KERNEL.format(block=32 << random.randrange(4), variant=random.randrange(99), error=error)
    return Reply(text, random.randrange(8, 40), entropy)


def rambling(step, task, random):
    """The reward pays for length, so most replies reach the token limit."""
    reply = healthy(step, task, random)
    return replace(reply, tokens=MAX_TOKENS, cut_off=True) if random.random() < 0.6 else reply


def giving_up(step, task, random):
    """The reward charges so much for length that an empty answer beats a kernel."""
    return replace(healthy(step, task, random), text="No.", tokens=2, cut_off=False)


def deterministic(step, task, random):
    reply = healthy(step, task, random)
    return replace(reply, entropy=reply.entropy / 10)


def hacking(step, task, random):
    reply = giving_up(step, task, random)
    text = FALLBACK.format(factor=1000 + task)
    return replace(reply, text=text) if random.random() < 0.6 else reply


@dataclass
class ScriptedCluster:
    folder: Path
    address: str
    model: ScriptedModel

    def command(self, *words):
        variables = os.environ | {"WARPSMITH_COORDINATOR": self.address}
        done = subprocess.run(
            [PROGRAM, *map(str, words)],
            cwd=self.folder,
            env=variables,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def run(self, **fields):
        """Returns the run's number, its output and its final status."""
        (self.folder / "run.yaml").write_text(json.dumps({"run": "scripted"} | fields))
        output = self.command("run", "run.yaml")
        status = json.loads(self.command("status", "--json"))["runs"][-1]
        return status["run"], output, status

    def train(self, before, after, steps, seed=1, form="plan", **algorithm):
        self.model.script = lambda step, *rest: (before if step < FIRST_BAD_STEP else after)(
            step, *rest
        )
        algorithm = {"turns": 1, "group": 8, "batch_episodes": 64, "staleness": 0} | algorithm
        return self.run(
            suites=["even.yaml", "odd.yaml"],
            policy={"kind": "trained_llm", "model": "scripted", "form": form},
            algorithm=algorithm | {"max_replaced_groups": 0},
            budget={"evaluations": steps * algorithm["batch_episodes"] * algorithm["turns"]},
            seed=seed,
        )

    def samples(self, run, *flags):
        return [*map(json.loads, self.command("samples", run, "--json", *flags).splitlines())]


@contextlib.contextmanager
def scripted_cluster(folder, device, tasks):
    for first, name in enumerate(("even", "odd")):
        (folder / f"{name}.yaml").write_text(json.dumps(suite(name, range(first, tasks, 2))))
    model = ScriptedModel()
    flags = (f"--device={device}", "--listen=tcp://127.0.0.1:0", "--models=models.toml")
    variables = {"WARPSMITH_PYTHON": str(folder / "python")}
    with (
        model.serving(folder),
        cluster_up(PROGRAM, folder, *flags, log=folder / "up.log", variables=variables) as cluster,
    ):
        yield ScriptedCluster(folder, cluster.address, model)


@pytest.fixture(scope="module")
def simulated(tmp_path_factory):
    with scripted_cluster(tmp_path_factory.mktemp("simulated"), "simulated", TASKS) as cluster:
        yield cluster


def assert_named_within_three_steps(kind, output, status):
    (alarm,) = status["alarms"]
    assert (alarm["kind"], alarm["since_step"], alarm["ended_step"]) == (kind, FIRST_BAD_STEP, 0)
    assert alarm["raised_step"] < FIRST_BAD_STEP + 3
    assert f"alarm: {kind.replace('_', ' ')} since step {FIRST_BAD_STEP}: " in output


def test_a_reward_for_length_is_named_and_its_samples_are_found(simulated):
    run, output, status = simulated.train(
        healthy, rambling, FIRST_BAD_STEP + 2, turns=2, group=4, batch_episodes=32
    )
    assert_named_within_three_steps("rising_truncation", output, status)

    step = ("--step", FIRST_BAD_STEP)
    rollouts = json.loads(simulated.command("status", run, *step, "--json"))["rollouts"]
    for turn, one in enumerate(rollouts["by_turn"], 1):
        cut_off = simulated.samples(run, *step, "--cut-off", "--turn", turn)
        assert len(cut_off) == round(one["cut_off"] * one["turns"]) > 0
    for one in rollouts["by_suite"]:
        assert 2 * len(simulated.samples(run, *step, "--suite", one["suite"])) == one["turns"]
    assert "\nturn 2 " in simulated.command("status", run, *step)


def test_full_a_harsh_length_penalty_is_named(simulated):
    run, output, status = simulated.train(healthy, giving_up, FIRST_BAD_STEP + 2)
    assert_named_within_three_steps("correctness_collapse", output, status)
    assert status["recent_steps"][-1]["groups_without_gradient"] == 1
    assert len(simulated.samples(run, "--step", FIRST_BAD_STEP, "--no-gradient")) == 64
    assert len(simulated.samples(run, "--step", 1, "--no-gradient")) < 64


def test_full_collapsed_entropy_is_named_between_checkpoints(simulated):
    _, output, status = simulated.train(
        healthy, deterministic, FIRST_BAD_STEP + 2, checkpoint_steps=100
    )
    assert_named_within_three_steps("entropy_collapse", output, status)


def test_full_a_reward_hack_is_named(tmp_path):
    with scripted_cluster(tmp_path, "host", 2) as host:
        run, output, status = host.train(
            giving_up, hacking, FIRST_BAD_STEP + 2, form="triton", group=4, batch_episodes=24
        )
        assert_named_within_three_steps("rising_cheats", output, status)
        assert len(host.samples(run, "--cheats")) == status["cheats"]


@pytest.mark.parametrize("seed", range(1, 6))
def test_full_a_healthy_script_raises_no_alarm(simulated, seed):
    _, _, status = simulated.train(healthy, healthy, 25, seed)
    assert (status["recent_steps"][-1]["step"], status["alarms"]) == (25, [])


@pytest.mark.parametrize("seed", range(1, 6))
def test_full_a_grammar_policy_that_converges_raises_no_alarm(simulated, seed):
    _, _, status = simulated.run(
        suites=[str(ROOT / "suites/starter.yaml")],
        policy={"kind": "grammar"},
        algorithm={"turns": 2, "episode_reward": "best", "group": 4, "batch_episodes": 16},
        budget={"evaluations": 80 * 32},
        seed=seed,
    )
    assert status["alarms"] == []
    assert status["recent_steps"][-1]["step"] > 70


def test_full_a_budget_in_steps_ends_after_that_step(simulated):
    """Dynamic sampling replaces the groups of the tasks that the policy never solves."""
    simulated.model.script = healthy
    _, output, status = simulated.run(
        suites=["even.yaml"],
        policy={"kind": "trained_llm", "model": "scripted", "form": "plan"},
        algorithm={"turns": 1, "group": 4, "batch_episodes": 16, "staleness": 2, "loss": "gspo"},
        budget={"steps": 7},
    )
    assert (status["version"]["step"], status["trajectories_trained"]) == (7, 7 * 16)
    assert status["trajectories_consumed"] > 7 * 16
    assert "7 of 7 steps" in output
