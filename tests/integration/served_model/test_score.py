"""Runs `warpsmith score` as a user does. Tests with `host` in their name are labelled `full`."""

import json
import os
import pathlib
import shutil
import signal
import subprocess
import threading
import urllib.request

import pytest
from scripted_server import ScriptedServer, reply

import warpsmith
from cluster_up import cluster_up
from processes import await_, die_with_parent, free_port

ROOT = pathlib.Path(__file__).resolve().parents[3]
WARPSMITH = pathlib.Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
TASK = """  - id: {}
    tags: [level{}]
    inputs: {{x: {{dtype: float32, shape: [n], init: normal}}}}
    outputs: {{y: {{dtype: float32, shape: [n], rtol: 1e-4}}}}
    reference: "def reference(x: Tensor) -> Tensor:\\n    return x * 1"
    cases: {{{}: {{train: [{{n: 512}}]}}}}
"""
TASKS = [("1_a", 1, "host"), ("2_b", 1, "host"), ("1_c", 2, "host"), ("2_gpu", 2, "gpu")]
KERNEL = """/* warpsmith
launches: [{kernel: copy, grid: "ceil_div(n, 256)", block: 256, args: "x, y, n"}]
*/
__global__ void copy(const float* x, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) y[i] = x[i];
}
"""
REPLY = f"Here it is.\n```cuda\n{KERNEL}```"
CARDS = ("json", {"data": [{"id": "org/tiny", "max_model_len": 8000}]})


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("WARPSMITH_COORDINATOR", "WARPSMITH_MODELS", "OPENAI_API_KEY"):
        monkeypatch.delenv(name, raising=False)
    write({"suite.yaml": "suite: s\ntasks:\n" + "".join(TASK.format(*task) for task in TASKS)})
    return tmp_path


def write(files):
    for name, text in files.items():
        pathlib.Path(name).parent.mkdir(parents=True, exist_ok=True)
        pathlib.Path(name).write_text(text)


def command(*words):
    return subprocess.run([WARPSMITH, *words], capture_output=True, text=True, timeout=900)


def score(*words):
    return command("score", "suite.yaml", "--device=simulated", *words)


def unscored(result):
    return {(one["kind"], one["problem"] or one["source"]) for one in result["unscored"]}


def test_answers_are_scored_and_the_rest_is_listed(folder):
    lines = [{"task": "2_b", "reply": REPLY}, {"task": "2_b", "candidate": KERNEL + "#error\n"}]
    write(
        {
            "mine/level_1_problem_1_sample_0_kernel.py": KERNEL,
            "mine/1_a/empty.py": "",
            "mine/1_a/same.cu": KERNEL,
            "mine/1_a/broken.cu": KERNEL + "#error\n",
            "mine/2_gpu.cu": KERNEL,
            "mine/typo.cu": KERNEL,
            "mine/plot.py": "print(1)",
            "more.jsonl": "".join(json.dumps(line) + "\n" for line in lines),
        }
    )
    words = ["--answers=mine", "--answers=more.jsonl"]
    done = score(*words)
    assert done.returncode == 0, done.stderr
    result = json.loads((folder / "scores/mine/score.json").read_text())
    counts = [result[name] for name in ("problems", "scored", "unusable", "missing", "answers")]
    assert counts == [4, 2, 1, 1, 6]
    assert result["pass_at_k"] == pytest.approx({"1": 0.5, "2": (5 / 6 + 1) / 2, "4": 1})
    assert result["levels"]["level2"]["correct_rate"] is None
    listed = {("unusable", "s/2_gpu"), ("missing", "s/1_c"), ("unmatched", "mine/typo.cu")}
    assert {one for one in unscored(result) if one[0] != "untimed"} == listed
    assert result["correct_rate_of_all_problems"] == 0.25
    assert "only 2 of 4 problems" in done.stdout and done.stdout.count("pass@1") == 1
    assert "Problems without an answer: 1." in done.stdout and "1_c" not in done.stdout
    assert "Tolerance: each task's own" in done.stdout and result["tolerance"]["value"] is None
    failures, _ = done.stdout.split("pass@1")
    assert "Failed answers (3 of 6)" in failures and "mine/1_a/broken.cu" in failures
    verdicts, _ = done.stderr.split("All verdicts are in")
    assert "broken.cu: compile_error" in verdicts
    assert "fast_p" in (folder / "scores/mine/report.html").read_text()
    assert not (folder / "runs").exists()
    assert command("kernel", "scores/mine", "2_b").returncode == 0
    exported = json.loads((folder / "kernel.json").read_text())["judged"]
    assert (exported["task"]["id"], exported["candidate"]) == ("s/2_b", KERNEL)
    assert "s/1_a, s/2_b" in command("kernel", "scores/mine").stderr
    assert command("kernel", "scores/mine", "1_a", "--answer=broken").returncode == 2
    assert "faster of eager, compile" in done.stdout and "against_faster" in result

    # Only the record that a crash has cut off is evaluated again.
    journal = folder / "scores/mine/evaluations.jsonl"
    assert score(*words, "--against=eager").returncode == 0
    whole = journal.read_text()
    journal.write_text(whole[:-20])
    write({"more.jsonl": (folder / "more.jsonl").read_text() + '{"task": "2_b", "cand'})
    done = score(*words, "--against=eager", "--json")
    assert journal.read_text().count("\n") == whole.count("\n")
    assert done.returncode == 2 and ("unreadable", "more.jsonl:3") in unscored(
        json.loads(done.stdout)
    )
    assert json.loads(done.stdout)["pass_at_k"] == result["pass_at_k"]
    assert (
        json.loads(score(*words, "--against=eager", "--samples=1", "--json").stdout)["answers"] == 2
    )

    # A score of other problems keeps the earlier one, and a score of more problems replaces it.
    out = folder / "scores/mine"
    earlier = [(out / name).read_text() for name in ("score.json", "report.html")]
    assert (
        "kept as scores/mine/score-1.json"
        in score(*words, "--against=eager", "--problems=1_a").stderr
    )
    assert [(out / name).read_text() for name in ("score-1.json", "report-1.html")] == earlier
    assert json.loads((out / "score.json").read_text())["problems"] == 1
    score(*words, "--against=eager")
    assert json.loads((out / "score.json").read_text())["problems"] == 4
    assert not (out / "score-2.json").exists()


def test_names_and_numbers_are_kept_apart(folder):
    run, name = "runs/qwen2.5-7b", "72_" + "x" * 60
    write({"suite.yaml": "suite: s\ntasks:\n" + TASK.format(name[:60], 1, "host")})
    write({f"{run}/{name}/{sample}.cu": "" for sample in (0, 2, 10)})
    result = json.loads(score(f"--answers={run}/", "--samples=2", "--json").stdout)
    assert result["name"] == "qwen2_5-7b"
    assert [pathlib.Path(one["source"]).stem for one in result["results"]] == ["0", "2"]

    # This problem cannot be read, so nothing is imported or evaluated.
    write({"level1/notes.txt": "", f"{name}1/{name}.cu": "", f"{name}2/{name}.cu": ""})
    (folder / f"level1/{name}.py").symlink_to("gone")
    for answers in (f"{name}1", f"{name}2"):
        words = [f"--answers={answers}", f"--problems={name}", "--device=simulated", "--json"]
        result = json.loads(command("score", "level1", *words).stdout)
        assert unscored(result) == {("unusable", f"level1/{name[:60]}")}
    assert len(list((folder / "scores").iterdir())) == 3


def test_a_missing_baseline_is_retried_once(folder):
    write({"mine/1_a.cu": KERNEL})
    words, journal = ["--answers=mine", "--against=eager"], folder / "scores/mine/evaluations.jsonl"
    assert score(*words).returncode == 0
    missing = '"missing":[{"baseline":"compile","why":"no package"}]'
    record = journal.read_text().replace('"missing":[]', missing)
    for records in (1, 2):
        journal.write_text(record * records)
        assert score(*words).returncode == 0
        assert journal.read_text().count("\n") == 2


def test_kept_replies_are_evaluated_again_and_flagged(folder):
    server = ScriptedServer(
        lambda _, one: CARDS if "models" in one["path"] else ("says", REPLY), lists_models=True
    )
    words = [f"--url={server.url}", "--problems=1_a", "--turns=2", "--archive", "--against=eager"]
    first = json.loads(score(*words, "--json").stdout)
    assert first["correct"] == 1 and "empty archive" not in str(first["warnings"])

    # The episode now looks as if it had failed both turns at other sizes.
    journal = folder / "scores/org_tiny/replies.jsonl"
    episode = json.loads(journal.read_text())
    episode["turns"] = [episode["turns"][0] | {"outcome": {"rejected": {"why": "too large"}}}] * 2
    journal.write_text(json.dumps(episode) + "\n")
    assert json.loads(score(*words, "--json").stdout)["correct"] == 0
    bad_task = {"outcome": {"infrastructure": {"kind": "bad_task", "detail": "broken"}}}
    blames = episode | {"episode": "second", "turns": [episode["turns"][0] | bad_task] * 2}
    journal.write_text(json.dumps(episode) + "\n" + json.dumps(blames) + "\n")
    assert json.loads(score(*words, "--samples=2", "--json").stdout)["unusable"] == 1
    journal.write_text(json.dumps(episode | {"context": "other sizes"}) + "\n")
    result = json.loads(score(*words, "--samples=2", "--json").stdout)
    assert result["correct"] == 2
    for warning in ("evaluated again: 1", "empty archive: 1"):
        assert warning in str(result["warnings"])

    # An episode that a failure cut short is sampled again.
    journal.write_text(json.dumps(episode | {"turns": episode["turns"][:1]}) + "\n")
    result = json.loads(score(*words, "--json").stdout)
    assert (result["answers"], result["correct"], result["reused"]["answers"]) == (1, 1, 0)


def test_replies_are_reused_only_for_the_same_weights(folder):
    def serve():
        return ScriptedServer(
            lambda _, one: CARDS if "models" in one["path"] else ("says", REPLY), lists_models=True
        )

    def score_at(server, *words):
        return score(f"--url={server.url}", "--problems=1_a", "--depth=verify", *words)

    server, moved = serve(), serve()
    assert "Reused" not in score_at(server).stdout
    assert "Reused from earlier calls: 1 sampled answers" in score_at(moved).stdout
    moved.weights = -0.501
    replaced = score_at(moved)
    assert replaced.returncode == 2 and "replies from other weights" in replaced.stderr
    moved.weights = None
    unknown = score_at(moved)
    assert unknown.returncode == 2 and "nothing proves" in unknown.stderr
    assert json.loads(score_at(moved, "--same-model", "--json").stdout)["reused"]["answers"] == 1
    assert all(request["path"] == "/v1/models" for request in moved.requests)

    server.weights = None
    assert "another server" in score_at(server).stderr


def test_an_interrupted_score_resumes_without_proof_only_if_the_user_vouches(folder):
    asked, interrupted = threading.Event(), threading.Event()

    def script(_, request):
        if request["path"] == "/v1/models":
            return CARDS
        asked.set()
        return "held", interrupted, ("says", REPLY)

    server = ScriptedServer(script, lists_models=True)
    server.weights = None
    words = [f"--url={server.url}", "--against=eager", "--samples=4"]
    first = [WARPSMITH, "score", "suite.yaml", "--device=simulated", *words]
    pipe = {"stderr": subprocess.PIPE, "text": True}
    with subprocess.Popen(first, preexec_fn=die_with_parent, **pipe) as process:
        await_("a request", asked.is_set)
        process.send_signal(signal.SIGINT)
        interrupted.set()
        assert "the same command with --same-model resumes" in process.communicate()[1]
    refused = score(*words)
    assert refused.returncode == 2 and "nothing proves" in refused.stderr
    assert json.loads(score(*words, "--same-model", "--json").stdout)["answers"] == 12


def test_openais_key_goes_only_to_the_address_that_it_belongs_to(folder, monkeypatch):
    monkeypatch.setenv("OPENAI_API_KEY", "secret-key")
    remote = "http://models.invalid/v1"

    def keys_sent(url, *words, base_url=""):
        """The mock is also the proxy, so it receives the requests for the remote address."""
        server = ScriptedServer(lambda *_: ("status", 401, {}), lists_models=True)
        monkeypatch.setenv("http_proxy", server.url.removesuffix("/v1"))
        monkeypatch.setenv("OPENAI_BASE_URL", base_url)
        assert score(f"--url={url or server.url}", *words).returncode == 2
        return server.keys

    assert keys_sent(remote) == {None}
    assert keys_sent(remote, base_url=remote) == {"Bearer secret-key"}
    assert keys_sent(remote, "--key-env=OPENAI_API_KEY") == {"Bearer secret-key"}
    assert keys_sent(None) == {"Bearer secret-key"}


def test_a_server_that_holds_a_runs_weights_is_not_scored_as_its_model(folder):
    card = {"data": [{"id": "org/tiny", "owned_by": "vllm"}]}
    weights = {"weight_version": "/served/warpsmith-model-7-ab_cd-1.3"}
    server = ScriptedServer(
        lambda _, one: ("json", card if "models" in one["path"] else weights), lists_models=True
    )
    done = score(f"--url={server.url}")
    assert done.returncode == 2 and "holds the weights of run 7" in done.stderr

    # SGLang names its weights in each reply, so a run also sees a later change.
    named = ("json", reply(REPLY) | {"metadata": weights})
    server = ScriptedServer(
        lambda _, one: CARDS if "models" in one["path"] else named, lists_models=True
    )
    done = score(f"--url={server.url}", "--problems=1_a")
    assert done.returncode == 4 and "holds the weights of run 7" in done.stderr


def test_a_line_that_is_not_json_is_quoted_where_it_breaks(folder):
    write({"nan.jsonl": json.dumps({"task": "1_a", "candidate": KERNEL, "x": float("nan")})})
    done = score("--answers=nan.jsonl")
    assert done.returncode == 2 and "not valid JSON" in done.stderr and ": NaN}" in done.stderr


@pytest.mark.parametrize(
    ("words", "status", "message"),
    [
        ([], 2, "--answers, --model, --url, --run or --agent"),
        (["--answers=empty"], 2, "holds no answer"),
        (["--answers=gone"], 2, "gone: cannot be read"),
        (["--answers=mine", "--level=2"], 2, "for other levels or problems"),
        (["--answers=mine", "--level=3"], 2, "no problem in level 3"),
        (["--answers=mine", "--problems=1,7-9"], 2, "no problem 7-9"),
        (["--model=m"], 2, "needs a model list"),
        (["--url=localhost"], 2, "write an address"),
        (["--url=http://127.0.0.1:PORT"], 4, "is unreachable"),
    ],
)
def test_mistakes_are_named_before_anything_starts(folder, words, status, message):
    write({"empty/notes.txt": "", "mine/1_a.cu": KERNEL})
    done = score(*(word.replace("PORT", str(free_port())) for word in words))
    assert (done.returncode, done.stdout) == (status, "") and message in done.stderr, done.stderr
    assert not (folder / "scores").exists()


def test_no_reply_is_requested_twice(folder, monkeypatch):
    monkeypatch.setenv("OPENAI_API_KEY", "secret-key")
    replies, interrupted, out_of_credit = [], threading.Event(), threading.Event()

    def script(_, request):
        if request["path"] == "/v1/models":
            return CARDS
        if out_of_credit.is_set():
            return ("quota",)
        replies.append(request)
        # The first replies take longer than a stopping worker waits.
        return ("held", interrupted, ("slow", 7, REPLY)) if len(replies) <= 2 else ("says", REPLY)

    server = ScriptedServer(script, lists_models=True)
    words = [f"--url={server.url.removesuffix('/v1')}", "--turns=2", "--against=eager"]
    first = [WARPSMITH, "score", "suite.yaml", "--device=simulated", *words]
    with subprocess.Popen(first, preexec_fn=die_with_parent) as process:
        await_("two requests", lambda: len(replies) >= 2)
        process.send_signal(signal.SIGINT)
        interrupted.set()
    assert process.returncode == 130 and len(replies) < 6

    settings = {"url": server.url, "turns": 2, "against": "eager", "device": "simulated"}
    result = warpsmith.score("suite.yaml", **settings)
    assert (result["scored"], result["correct_rate"], result["tokens"]) == (3, 1, 6 * 15)
    assert len(replies) == 6 and (replies[0]["model"], replies[0]["max_tokens"]) == (
        "org/tiny",
        4000,
    )

    out_of_credit.set()
    with pytest.raises(warpsmith.WarpsmithError, match="No credit"):
        warpsmith.score("suite.yaml", samples=3, **settings)
    out_of_credit.clear()
    assert warpsmith.score("suite.yaml", samples=3, **settings)["answers"] == 9
    assert len(replies) == 18 and server.keys == {"Bearer secret-key"}
    assert "choose another --out" in score(*words, "--temperature=0.5").stderr
    files = [path for path in (folder / "scores/org_tiny").rglob("*") if path.is_file()]
    assert files and not any(b"secret-key" in path.read_bytes() for path in files)


def test_a_running_cluster_is_used(folder):
    server = ScriptedServer(lambda *_: ("says", REPLY))
    write({"models.toml": f'[m]\nurl = "{server.url}"\nreply_price = 1000\n', "none/a.txt": ""})
    write({"run/level_2_problem_1_sample_0_kernel.py": KERNEL})
    with cluster_up(WARPSMITH, folder, "--device=simulated", "--models=models.toml") as cluster:
        await_("its worker", lambda: json.loads(command("status", "--json").stdout)["workers"])
        result = warpsmith.score(
            "suite.yaml", model="m", samples=2, archive=True, level=1, device="simulated"
        )
        assert result["cost"] == pytest.approx(4 * 5 / 1000)
        assert not (folder / "scores/m/cluster").exists()
        [published] = json.load(urllib.request.urlopen(f"{cluster.url}/v1/scores"))["scores"]
        assert (published["name"], published["all"]["samples"]) == ("m", 4)

        assert "1 candidates, 1 correct" in command("batch", "run", "--suite=suite.yaml").stderr
        done = command("batch", "none", "--suite=suite.yaml")
        assert done.returncode == 2 and "holds no candidate" in done.stderr


def test_a_clone_with_unusable_problems_on_the_host(folder):
    solutions, level = ROOT / "suites/solutions", folder / "clone/KernelBench/level1"
    swish = (solutions / "problems/swish.py").read_text()
    write({level / "1_Swish.py": swish, level / "3_Syntax.py": "def (", "runs/r/config.yaml": ""})
    write({level / "2_Zero.py": swish.replace("x * torch.sigmoid(x)", "x * 0")})
    for problem, sample, name in [(1, 0, ""), (1, 1, "_wrong_sign"), (2, 0, ""), (3, 0, "")]:
        answer = f"runs/r/level_1_problem_{problem}_sample_{sample}_kernel.py"
        shutil.copy(solutions / f"model_new/swish{name}.py", answer)
    result = warpsmith.score("clone", answers="runs/r", device="host")
    assert unscored(result) == {("unusable", "level1/2_Zero"), ("unusable", "level1/3_Syntax")}
    assert [one["outcome"] for one in result["results"]] == ["correct", "wrong_output"]
    assert result["against"]["compile"]["geometric_mean"] > 0


def test_a_sampled_answer_names_its_mode_on_the_host(folder):
    solutions = ROOT / "suites/solutions"
    write({"problems/swish.py": (solutions / "problems/swish.py").read_text()})
    source = (solutions / "triton/swish_tuned_restores.py").read_text()
    # Triton's interpreter takes milliseconds per program, so small blocks would miss its deadline.
    source = source.replace('"BLOCK": 128', '"BLOCK": 16384').replace(
        '"BLOCK": 512', '"BLOCK": 32768'
    )
    answer = ("says", f"```python\n{source}```")
    server = ScriptedServer(
        lambda _, request: CARDS if request["path"] == "/v1/models" else answer, lists_models=True
    )
    words = [f"--url={server.url}", "--device=host", "--against=eager", "--host-code=direct"]
    done = command("score", "problems", *words, "--json")
    assert done.returncode == 0, done.stderr
    assert [one["host_code"] for one in json.loads(done.stdout)["results"]] == ["direct"]
