"""One bad reply or task costs only itself, in a frozen model's run and in a score."""

import json
import os
import pathlib
import subprocess

import pytest
from scripted_server import ScriptedServer, reply

from cluster_up import cluster_up

WARPSMITH = pathlib.Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
KERNEL = """/* warpsmith
launches: [{kernel: copy, grid: "ceil_div(n, 256)", block: 256, args: "x, y, n"}]
*/
__global__ void copy(const float* x, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) y[i] = x[i];
}
"""


def write_suite(path, names):
    """Writes a task for each name. The prompt of `long` exceeds the model's context."""
    buffer = {"dtype": "float32", "shape": ["n"]}
    tasks = [
        {
            "id": name,
            "inputs": {"x": buffer | {"init": "normal"}},
            "outputs": {"y": buffer | {"rtol": 1e-4}},
            "reference": "def reference(x: Tensor) -> Tensor:\n"
            + "    x = x * 1.0 + 0.000000000000000000000000000000000000000\n"
            * (200 * (name == "long"))
            + "    return x * 1",
            "cases": {"train": [{"n": 512}]},
        }
        for name in names
    ]
    path.write_text(json.dumps({"suite": "s", "tasks": tasks}))


class Model:
    def __init__(self):
        self.acts, self.chats = [], []
        self.server = ScriptedServer(self._script, lists_models=True)

    def _script(self, _, request):
        if request["path"] == "/v1/models":
            return "json", {"data": [{"id": "m", "max_model_len": 6000}]}
        self.chats.append(request)
        return self.acts.pop(0) if self.acts else ("says", KERNEL)


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    folder, model = tmp_path_factory.mktemp("items"), Model()
    (folder / "models.toml").write_text(f"[m]\nurl = '{model.server.url}'\nconcurrency = 1\n")
    with cluster_up(WARPSMITH, folder, "--device=simulated", "--models=models.toml"):
        yield folder, model


@pytest.fixture
def model(served, monkeypatch):
    monkeypatch.chdir(served[0])
    monkeypatch.delenv("WARPSMITH_COORDINATOR", raising=False)
    served[1].chats.clear()
    return served[1]


def command(*words, status=0):
    done = subprocess.run([WARPSMITH, *words], capture_output=True, text=True, check=False)
    assert done.returncode == status, done.stdout + done.stderr
    return done


def run(names, evaluations, status=0):
    """Returns the command's output and the status of the newest run."""
    write_suite(pathlib.Path("suite.yaml"), names)
    pathlib.Path("run.yaml").write_text(
        "run: r\nsuites: [suite.yaml]\npolicy: {kind: llm}\ndevice: simulated\n"
        f"algorithm: {{turns: 1, group: 1}}\nbudget: {{evaluations: {evaluations}}}\n"
    )
    done = command("run", "run.yaml", status=status)
    runs = json.loads(command("status", "--json").stdout)["runs"]
    return done, max(runs, key=lambda each: each["run"], default=None)


def counts(result):
    return {each["reason"]: each["count"] for each in result["set_aside"]}


def test_bad_replies_at_the_start_of_a_run_cost_only_their_turns(model):
    model.acts = [("status", 400, {}), ("says", ""), ("json", reply("", finish_reason="abort"))]
    done, status = run(["a"], 5)
    assert counts(status) == {"rejected_request": 1, "empty_reply": 1, "aborted_reply": 1}
    assert status["correct_evaluations"] == 2
    assert "set aside: 1 rejected request (s/a): HTTP 400" in done.stdout


def test_a_run_with_only_an_oversized_reply_fails_with_the_reason_and_the_cost(model):
    model.acts = [("says", "Let me think. " * 1_300_000 + f"\n```cuda\n{KERNEL}```")]
    _, status = run(["a"], 1, status=1)
    assert "no candidate was judged: 1 oversized reply" in status["problem"]
    assert (status["finished_evaluations"], status["spent"]["tokens"]) == (1, 15)


def test_a_task_that_cannot_fit_is_found_before_the_run(model):
    done, _ = run(["long"], 1, status=2)
    assert "no usable task is left" in done.stderr and not model.chats
    done, status = run(["a", "long"], 4)
    assert "1 task whose prompt is too long (s/long)" in done.stderr
    assert (counts(status), status["correct_evaluations"]) == ({"prompt_too_long": 1}, 4)


def test_a_worker_sets_aside_a_task_that_the_submitter_could_not_check(model):
    record = pathlib.Path("runs/current/model-list-path")
    record.rename("hidden")
    try:
        done, status = run(["a", "long"], 4)
    finally:
        pathlib.Path("hidden").rename(record)
    assert "s/long" not in done.stderr and "(s/long): the prompt may take" in done.stdout
    assert counts(status) == {"prompt_too_long": 1}
    assert len(model.chats) == status["correct_evaluations"] >= 2


def test_a_score_names_a_long_prompt_and_a_bad_reply_and_scores_the_rest(model):
    write_suite(pathlib.Path("suite.yaml"), ["a", "long", "b", "c"])
    model.acts = [("says", "")]
    words = ["score", "suite.yaml", "--model=m", "--device=simulated", "--depth=verify", "--json"]
    done = command(*words)
    assert "s/long cannot be sampled" in done.stderr.partition("evaluations")[0]
    result = json.loads(done.stdout)
    assert (result["correct"], result["unusable"]) == (2, 1)
    assert counts(result) == {"empty_reply": 1, "prompt_too_long": 1}
    model.acts = [("says", "")]
    assert json.loads(command(*words, "--same-model").stdout)["correct"] == 2
    assert json.loads(command(*words, "--same-model").stdout)["correct"] == 3
    assert len(model.chats) == 5
