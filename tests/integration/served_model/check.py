#!/usr/bin/env python3
"""Runs whose policy is a language model, on the host device: the real programs, and a server that plays a good,
a bad, a slow, a dying and a lying model, one that is not there, and ones that use tools well, badly and without end.

    check.py WARPSMITH
"""
import collections
import itertools
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import threading
import urllib.request

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[2] / "support"), str(pathlib.Path(__file__).parent)]
from cluster_up import cluster_up  # noqa: E402
from processes import await_  # noqa: E402
from scripted_server import ScriptedServer, calls, reply  # noqa: E402

WARPSMITH = pathlib.Path(sys.argv[1]).resolve()
KEY = "sk-nobody-may-see-this"
PATIENCE_S = 240  # only a guard against hanging
SUITE = """suite: mine
tasks:
  - id: scaled_tanh
    inputs: {x: {dtype: float32, shape: [rows, cols], init: normal}}
    outputs: {y: {dtype: float32, shape: [rows, cols], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.tanh(x * 2)
    cases: {train: [{rows: 16, cols: 512}], edge: [{rows: 3, cols: 501}]}
"""
UNWRITABLE = """  - id: running_sum
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-3}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.cumsum(x, 0)
    cases: {train: [{n: 512}]}
"""
CANDIDATE = """/* warpsmith
launches:
  - {kernel: scaled_tanh, grid: "ceil_div(rows * cols, 256)", block: 256, args: "x, y, rows * cols"}
*/
__global__ void scaled_tanh(const float* x, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) y[i] = tanhf(%d * x[i]);
}
"""
GOOD = f"<think>Twice.</think>Here it is:\n```cuda\n{CANDIDATE % 2}```\n"
WRONG = f"```cuda\n{CANDIDATE % 3}```"


def lying(text):
    """Counts tokens wrong, and is sure beyond certainty."""
    return "json", reply(text, token_ids=[1, 2, 3], logprobs={"content": [{"token": "a", "logprob": 5.0}]})


def honest(text):
    return "json", reply(text, token_ids=[7, 8], logprobs={
        "content": [{"token": "a", "logprob": -1.5}, {"token": "b", "logprob": -0.5}]})


# In the order of the requests. Behind each: what is counted of it in the end.
MIXED = [
    honest(GOOD),                                       # correct
    ("says", "I am sorry, but I cannot write kernels."),  # rejected
    ("says", WRONG),                                    # wrong_output
    ("status", 429, {"Retry-After": "1"}), ("raw", b"<html>"), ("half", GOOD), ("reset",), ("status", 503, {}),
    lying(GOOD),                                        # correct, without tokens
    ("slow", 4, GOOD),                                  # past its time-out: asked again
    ("huge", 80 << 20),                                 # asked again
]

# What a model does with tools, and what it is to be told then.
PLAYS = [
    [("compile", {"candidate": CANDIDATE % 2}, "it compiles"),
     ("verify", {"candidate": CANDIDATE % 3}, "elements of y are wrong"),
     ("look", {"candidate": CANDIDATE % 3, "index": [1, 2]}, "from [1, 2] on"),
     ("measure", {"candidate": CANDIDATE % 2}, "PyTorch"),
     ("profile", {"candidate": CANDIDATE % 2}, "limit: ")],
    [("pray", {}, "unknown tool"),
     ("compile", '{"candidate": "cut', "is not JSON"),
     ("verify", {"kernel": "x"}, "`candidate`"),
     ("look", {"candidate": "x", "index": 1}, "`index`")],
    [("prelude", {}, "block_reduce_sum")] * 99,
]
CALLS = 6  # that an episode may make


def warpsmith(folder, *arguments, expect=0):
    done = subprocess.run([WARPSMITH, *arguments], cwd=folder, capture_output=True, text=True,
                          timeout=PATIENCE_S)
    assert done.returncode == expect, (arguments, done.returncode, done.stdout, done.stderr)
    return done.stdout + done.stderr


def run_file(folder, policy, evaluations, suite="mine.yaml", limits=""):
    (folder / "run.yaml").write_text(
        f"run: served\nsuites: [{suite}]\npolicy: {{{policy}}}\n"
        "algorithm: {turns: 2, group: 2, batch_episodes: 2}\n"
        f"budget: {{evaluations: {evaluations}{limits}}}\ndevice: host\n")
    return "run.yaml"


def play(folder, policy, evaluations, masked=0):
    """Runs to its end: its status, and how many evaluations ended in each way."""
    told = warpsmith(folder, "run", run_file(folder, policy, evaluations))
    assert "complete" in told, told
    status = max(json.loads(warpsmith(folder, "status", "--json"))["runs"], key=lambda run: run["run"])
    assert status["infrastructure_evaluations"] == masked, status
    evaluations -= masked  # A masked first turn ends its episode.
    assert status["finished_evaluations"] == evaluations, status
    counted = collections.Counter()
    for number in range(1, evaluations + 1):
        record = json.loads(warpsmith(folder, "explain", str(status["run"]), str(number), "--json"))
        counted[next(iter(record["outcome"]))] += 1
    print(policy, dict(counted))
    return counted


def later_prompts(server):
    prompts = [asked["messages"][1]["content"] for asked in server.requests]
    return [prompt for prompt in prompts if "# So far" in prompt]


def test_submission(folder):
    """A policy that cannot write for some of the tasks says so before anything is spent."""
    told = warpsmith(folder, "lint", "--static", "--policy", "grammar", "more.yaml", expect=2)
    assert "more/running_sum" in told and "more/scaled_tanh" not in told, told
    warpsmith(folder, "lint", "--static", "--policy", "llm", "more.yaml")
    file = run_file(folder, "kind: random", 4, "more.yaml")
    told = warpsmith(folder, "run", file, expect=2)
    assert "1 of the run's 2 tasks" in told and "--skip-unwritable" in told, told
    assert "more/running_sum" in told, told
    assert "complete" in warpsmith(folder, "run", "--skip-unwritable", file)


def test_mixed(folder, server):
    counted = play(folder, "kind: llm, model: mixed, max_tokens: 1000", 16)
    assert counted["correct"] and counted["rejected"] and counted["wrong_output"], counted
    assert len(server.requests) >= 16 + 7, "what broke was asked again"
    assert server.keys == {f"Bearer {KEY}"}, server.keys
    assert server.most_at_once <= 2, "concurrency is kept"
    later = later_prompts(server)
    assert any("tanhf(3 * x[i])" in text and "elements are wrong" in text for text in later), later[:1]
    assert any("I cannot write kernels" in text and "rejected" in text for text in later), later[:1]
    assert not any("Twice." in text for text in later), "reasoning is dropped"


def test_dying(folder, server):
    counted = play(folder, "kind: llm, model: dying, max_tokens: 1000", 4, masked=1)
    assert counted == {"correct": 2, "infrastructure": 1}, counted
    assert len(later_prompts(server)) == 1


def test_failing(folder):
    """A server's failure is never a reward, and the run fails with the server's message."""
    for model, said, rewarded in (("broken", "broken replies (mine/scaled_tanh); the first: HTTP 500: by the script", 0),
                                  ("unpaid", "HTTP 402: by the script", 1), ("spent", "HTTP 429", 0)):
        told = warpsmith(folder, "run", run_file(folder, f"kind: llm, model: {model}", 32), expect=1)
        assert "failed" in told and said in told, told
        run = max(json.loads(warpsmith(folder, "status", "--json"))["runs"], key=lambda run: run["run"])
        assert run["finished_evaluations"] - run["infrastructure_evaluations"] <= rewarded, run


def test_one_incident(folder):
    """Every request in flight is aborted once, which does not count as several failures in a row."""
    told = warpsmith(folder, "run", run_file(folder, "kind: llm, model: aborts", 8))
    assert "complete" in told and "3 masked" in told, told


def aborts():
    """The four first turns are all asked at once, and three of them are aborted."""
    in_flight = threading.Barrier(3)

    def script(number, _):
        if 1 <= number <= 3:
            return "held", in_flight, ("json", reply("", finish_reason="abort"))
        return "says", GOOD
    return script


def test_timeouts_are_charged(folder):
    play(folder, "kind: llm, model: late, max_tokens: 1000", 4)
    run = max(json.loads(warpsmith(folder, "status", "--json"))["runs"], key=lambda run: run["run"])
    assert run["spent"]["tokens"] > 4 * 15 + 1000, run


def test_locked(folder):
    told = warpsmith(folder, "run", run_file(folder, "kind: llm, model: locked", 4), expect=1)
    assert "failed" in told and "HTTP 401: by the script" in told, told


def with_tools():
    """Each candidate is another play, and wrong where the model was told another thing than it should be."""
    begun = itertools.count()

    def script(_, asked):
        messages = asked["messages"][2:]
        if not messages:
            play_of = PLAYS[next(begun) % len(PLAYS)]
        else:
            first = messages[0]["tool_calls"][0]["function"]["name"]
            play_of = next(one for one in PLAYS if one[0][0] == first)
        done = len(messages) // 2
        if done and play_of[done - 1][2] not in messages[-1]["content"]:
            return "says", f"told wrongly: {messages[-1]['content']}"
        if done == len(play_of) or asked["tool_choice"] == "none":
            return "says", GOOD
        return calls(*play_of[done][:2])
    return script


def test_tools(folder, server):
    tools = "tools: [compile, verify, measure, profile, look, prelude]"
    counted = play(folder, f"kind: llm, model: tools, {tools}, tool_calls: {CALLS}, max_tokens: 1000", 4)
    assert counted == {"correct": 4}, (counted, [asked["messages"][-1] for asked in server.requests])
    run = max(json.loads(warpsmith(folder, "status", "--json"))["runs"], key=lambda run: run["run"])
    requests = len(server.requests)
    assert run["spent"] == {"tokens": 15 * requests, "cost": 2.5 * requests, "calls": requests - 4}, run
    shown = "".join(warpsmith(folder, "explain", str(run["run"]), str(number)) for number in range(1, 5))
    assert "it compiles" in shown and "unknown tool" in shown, shown
    assert f"{requests - 4} tool calls" in warpsmith(folder, "status", str(run["run"]))


def test_limits(folder):
    told = warpsmith(folder, "run", run_file(folder, "kind: llm, model: good", 1000, limits=", tokens: 150"))
    assert "complete" in told and "of 150 tokens are spent" in told, told


def mixed(number, asked):
    if number < len(MIXED):
        return MIXED[number]
    return "says", GOOD if "# So far" in asked["messages"][1]["content"] else WRONG


def dying():
    """Whatever is asked first never gets a whole reply."""
    seeds = []

    def script(_, asked):
        seeds.append(asked["seed"])
        return "half" if asked["seed"] == seeds[0] else "says", GOOD
    return script


def write_checkpoint(folder):
    folder.mkdir(exist_ok=True)
    header = b'{"w": {"dtype": "U8", "shape": [1], "data_offsets": [0, 1]}}'
    (folder / "model.safetensors").write_bytes(len(header).to_bytes(8, "little") + header + b"w")


def refuses_checkpoints(_, asked):
    if asked["path"] == "/update_weights_from_disk":
        return "status", 400, {}
    return ("says", GOOD) if "completions" in asked["path"] else ("json", {"weight_version": "default"})


def test_a_refused_checkpoint_holds_the_run(folder, server):
    write_checkpoint(folder / "refusing/checkpoint-3")
    # The poll after the update and the resume shows that the worker has recorded the refusal.
    await_("the refusal", lambda: any("model_path" in asked for asked in server.requests[:-2]))
    said = warpsmith(folder, "run", "--detach", run_file(folder, "kind: llm, model: refusing, max_tokens: 1000", 4))
    run = said.partition("run ")[2].split()[0]
    await_("the hold", lambda: "failed weight update" in warpsmith(folder, "status", run))
    assert not any("completions" in asked["path"] for asked in server.requests)
    shutil.rmtree(folder / "refusing/checkpoint-3")
    assert "complete" in warpsmith(folder, "run", "--follow", run)


def trained(dialect, checkpoints):
    """After two replies there is a checkpoint, and no third reply before the server has its weights."""
    served = {"weight_version": "default"}
    replies = []

    def script(_, asked):
        path = asked["path"]
        if "completions" in path:
            if len(replies) == 2 and not served["weight_version"].endswith("checkpoint-7"):
                write_checkpoint(checkpoints / "checkpoint-7")
                return "status", 503, {}
            replies.append(path)
            if dialect == "sglang":
                return "json", {**reply(GOOD), "metadata": dict(served)}
            assert asked["return_weight_versions"]
            return "json", reply(GOOD, weight_versions=[{"version": served["weight_version"], "start": 0, "end": 5}])
        if path == "/update_weights_from_disk":
            assert asked["model_path"] == str(checkpoints / "checkpoint-7"), asked
            served["weight_version"] = asked["weight_version"]
        if path == "/update_weight_version":
            served["weight_version"] = asked["new_version"]
        return "json", served
    return script


def test_checkpoints(folder, server, dialect):
    assert play(folder, f"kind: llm, model: {dialect}, max_tokens: 1000", 4) == {"correct": 4}
    run = max(run["run"] for run in json.loads(warpsmith(folder, "status", "--json"))["runs"])
    gateway = (folder / "house/gateway/address").read_text().strip()
    with urllib.request.urlopen(f"{gateway}/v1/runs/{run}/history") as history:
        steps = [point["step"] for point in json.load(history)["evaluations"]]
    assert sorted(steps) == [0, 0, 7, 7], steps
    sampling = {(asked["temperature"], asked["top_p"]) for asked in server.requests if "messages" in asked}
    assert sampling == {(1, 1)}, "the trainer's distribution does not depend on the server's defaults"
    told = [asked["path"] for asked in server.requests if "completions" not in asked["path"]]
    update = {"sglang": ["/continue_generation", "/pause_generation", "/update_weights_from_disk", "/continue_generation"],
              "vllm": ["/resume", "/pause?mode=keep", "/update_weight_version", "/collective_rpc",
                       "/update_weight_version", "/resume"]}[dialect]
    assert [path for path in told if not path.endswith("_info")] == update, told


def test(folder):
    with_checkpoints = ("vllm", "sglang", "refusing")
    for name in with_checkpoints:
        (folder / name).mkdir()
    servers = {"mixed": ScriptedServer(mixed), "dying": ScriptedServer(dying()),
               "tools": ScriptedServer(with_tools()), "good": ScriptedServer(lambda number, asked: ("says", GOOD)),
               "locked": ScriptedServer(lambda number, asked: ("status", 401, {})),
               "broken": ScriptedServer(lambda number, asked: ("status", 500, {})),
               "unpaid": ScriptedServer(lambda number, asked: ("status", 402, {}) if number else ("says", GOOD)),
               "aborts": ScriptedServer(aborts()), "refusing": ScriptedServer(refuses_checkpoints),
               "spent": ScriptedServer(lambda number, asked: ("quota",)),
               "late": ScriptedServer(lambda number, asked: ("says", GOOD) if number else ("slow", 4, GOOD)),
               **{dialect: ScriptedServer(trained(dialect, folder / dialect)) for dialect in ("vllm", "sglang")}}
    (folder / "mine.yaml").write_text(SUITE)
    (folder / "more.yaml").write_text(SUITE.replace("mine", "more") + UNWRITABLE)
    (folder / "models.toml").write_text("".join(
        f"[{name}]\nurl = '{server.url}'\ndialect = '{'sglang' if name in ('sglang', 'refusing') else 'vllm'}'\n"
        "key_env = 'MODEL_KEY'\nbackoff_s = 0.05\nreply_price = 500000\n"
        + ("" if name == "aborts" else "concurrency = 2\n")
        + ("timeout_s = 2\n" if name in ("mixed", "late") else "")
        + (f"checkpoints = '{name}'\n" if name in with_checkpoints else "") for name, server in servers.items()))
    (folder / "house").mkdir()
    (folder / "house/worker.toml").write_text(f"models = '{folder}/models.toml'\n")
    try:
        with cluster_up(WARPSMITH, folder, "--device=host", directory="house", log=folder / "up.log",
                        variables={"MODEL_KEY": KEY}):
            os.environ["WARPSMITH_COORDINATOR"] = (folder / "house/address").read_text().strip()
            test_submission(folder)
            test_mixed(folder, servers["mixed"])
            test_dying(folder, servers["dying"])
            test_locked(folder)
            test_failing(folder)
            test_one_incident(folder)
            test_timeouts_are_charged(folder)
            test_tools(folder, servers["tools"])
            test_limits(folder)
            for dialect in ("vllm", "sglang"):
                test_checkpoints(folder, servers[dialect], dialect)
            test_a_refused_checkpoint_holds_the_run(folder, servers["refusing"])
            for path in folder.rglob("*"):
                if path.is_file():
                    assert KEY.encode() not in path.read_bytes(), f"the key is in {path}"
    except BaseException:
        for path in [folder / "up.log", *sorted((folder / "house").rglob("*.log"))]:
            print(f"== {path.name}\n{path.read_text(errors='replace')[-3000:]}")
        raise


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        test(pathlib.Path(scratch))
    print("served models: as promised")
