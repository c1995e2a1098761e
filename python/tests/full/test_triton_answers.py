"""A model's Triton answers go through a run, `score`, `optimize` and the trainer adapters."""

import asyncio
import json
import subprocess

import pytest
from conftest import up
from test_optimize_command import WARPSMITH, Command, ScriptedServer

import warpsmith
from warpsmith import trl, verl

SUITE = """suite: mine
tasks:
  - id: squash
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4, atol: 1e-5}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.tanh(2 * x)
    cases: {train: [{n: 2048}]}
"""
GOOD = """import torch
import triton
import triton.language as tl


@triton.autotune([triton.Config({"BLOCK": size}) for size in (1024, 512)], key=["n"])
@triton.jit
def squash(x, y, n, BLOCK: tl.constexpr):
    i = tl.program_id(0) * BLOCK + tl.arange(0, BLOCK)
    tl.store(y + i, 2 * tl.sigmoid(4 * tl.load(x + i, i < n)) - 1, i < n)


def solve(x):
    y = torch.empty_like(x)
    squash[lambda meta: (triton.cdiv(x.numel(), meta["BLOCK"]),)](x, y, x.numel())
    return y
"""
WRONG = GOOD.replace("4 * tl.load", "3 * tl.load")


def reply(source):
    return f"Here it is.\n```python\n{source}```"


@pytest.fixture(scope="module")
def server():
    """Answers wrongly, and then correctly once the prompt shows that attempt."""

    def script(_, request):
        if "models" in request["path"]:
            return "json", {"data": [{"id": "tiny", "max_model_len": 32000}]}
        return "says", reply(GOOD if "3 * tl.load" in str(request["messages"]) else WRONG)

    return ScriptedServer(script, lists_models=True)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory, server):
    folder = tmp_path_factory.mktemp("triton")
    (folder / "mine.yaml").write_text(SUITE)
    (folder / "models.toml").write_text(f"[scripted]\nurl = '{server.url}'\nmodel = 'tiny'\n")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("WARPSMITH_MODELS", str(folder / "models.toml"))
        with up(folder, "host"):
            yield folder


def command(folder, *words):
    done = subprocess.run(
        [WARPSMITH, *words], cwd=folder, capture_output=True, text=True, timeout=600, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_a_run_asks_for_triton_and_its_champion_is_exported(cluster, server):
    run = {
        "run": "triton",
        "suites": ["mine.yaml"],
        "policy": {"kind": "llm", "form": "triton"},
        "algorithm": {"turns": 2, "group": 2, "batch_episodes": 2},
        "budget": {"evaluations": 4},
        "device": "host",
    }
    (cluster / "run.yaml").write_text(json.dumps(run))
    server.requests.clear()
    command(cluster, "run", "run.yaml")
    chats = [request for request in server.requests if request["path"] != "/v1/models"]
    first, *_, last = (request["messages"][-1]["content"] for request in chats)
    assert "def solve(" in first and "wrong_output" in last
    best = command(cluster, "best", "1", "--json")
    [row] = json.loads(best)["rows"]
    assert row["candidate"] == GOOD and row["evaluation"]["form"] == "python_function"
    warpsmith.export_kernel(row, cluster / "exported.py")
    assert "BLOCK=1024" in (cluster / "exported.py").read_text()


def test_trainer_adapters_reward_triton(cluster, monkeypatch):
    monkeypatch.chdir(cluster)
    good, wrong = trl.reward_function(task="squash", suite=SUITE)([reply(GOOD), reply(WRONG)])
    assert good > wrong and wrong < 0
    scored = verl.compute_score("kernels", reply(WRONG), "squash", {"suite": SUITE})
    assert asyncio.run(scored)["score"] == wrong


def test_score_samples_triton(cluster, server):
    words = [f"--url={server.url}", "--form=triton", "--turns=2", "--against=eager", "--json"]
    result = json.loads(command(cluster, "score", "mine.yaml", "--device=host", *words))
    assert (result["answers"], result["correct"]) == (1, 1), result


def test_optimize_on_a_cpu_keeps_its_search_if_the_model_answers_in_triton(tmp_path_factory):
    optimize = Command(tmp_path_factory.mktemp("o"))
    # The difference cancels near zero, which this task's tolerance does not allow.
    accurate = GOOD.replace(
        "tl.store(y + i, 2 * tl.sigmoid(4 * tl.load(x + i, i < n)) - 1, i < n)",
        "v = 2 * tl.load(x + i, i < n)\n"
        "    tl.store(y + i, tl.where(tl.abs(v) < 0.01, v, 2 * tl.sigmoid(2 * v) - 1), i < n)",
    )
    optimize.serve("").script = lambda *_: ("says", reply(accurate))
    flags = ("--model=scripted", "--no-compile", "--keep-slower", "--evaluations=2", "--json")
    report = json.loads(optimize.run("mine.py:tanh", *flags)[0])
    assert [kernel["policy"] for kernel in report["kernels"]] == ["search"]
    assert "Triton" in report["notes"][0]
