"""Scripted agents misbehave on a worker with the simulated device."""

import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import psutil
import pytest
from conftest import cluster_with, command, score
from scripted_server import ScriptedServer, reply

from agent_machine import needs_sandbox, sandboxed_processes
from doubling_task import FAST
from hostile_agents import ABUSES, BROKEN, MARK, hostile_tables, scripted
from model_list import toml_of
from processes import await_

pytestmark = needs_sandbox
REQUESTS = """
import json, socket, urllib.error, urllib.request
def post(path, body):
    try:
        return urllib.request.urlopen("{url}" + path, json.dumps(body).encode()).status
    except urllib.error.HTTPError as error:
        return error.code
    except OSError:
        return "closed"
def chat(content, **more):
    messages = [{"role": "user", "content": content}]
    return post("/v1/chat/completions", {"messages": messages, **more})
silent = socket.create_connection(("127.0.0.1", int("{url}".split(":")[2])))
silent.send(b"POST /v1/chat")
print(chat("hello", model="dearer", max_tokens=10**6), chat("refuse"), chat("break"),
      chat([{"type": "image_url", "image_url": {"url": "file:///x"}}]),
      chat("x" * 9 * 2**20) in (413, "closed"), post("/v1/load_lora_adapter", {}),
      post("/attempts/look", {"candidate": "x"}), post("/attempts/verify", []), flush=True)
while True:
    chat("refuse")
"""


def play(_, request):
    content = request.get("messages", [{}])[0].get("content")
    return {"refuse": ("status", 400, {}), "break": ("status", 500, {})}.get(
        str(content), ("json", reply("Hello."))
    )


@pytest.fixture(scope="module")
def model():
    with ScriptedServer(play) as server:
        yield server
        server.shutdown()


@pytest.fixture(scope="module")
def folder(tmp_path_factory, model):
    path = tmp_path_factory.mktemp("sandbox")
    tables = hostile_tables(model.server_port, path / "models.toml")
    tables["resumes"] = scripted(FAST, "[ $(wc -l < attempts.log) = 2 ] || exec sleep 1000")
    tables["requests"] = {"command": ["/usr/bin/python3", "-c", REQUESTS]}
    tables["misconfigured"] = {"command": ["sh", "-c", "echo unknown flag; exit 2"]}
    tables["absent"] = {"command": ["no-such-agent"]}
    tables["model"] = {"url": model.url, "model": "cheap", "key_env": "MODEL_KEY"}
    tables["model"]["backoff_s"] = 0.01
    with cluster_with(path, tables, "simulated"):
        yield path


def answer_of(folder, agent, *flags):
    _, [episode] = score(folder, agent, *flags)
    return episode["turns"][0]


def test_an_abuse_ends_only_its_own_episode_and_keeps_its_bad_reward(folder):
    def play_out(agent):
        minutes = 0.25 if agent == "hangs" else 3
        return answer_of(folder, agent, f"--minutes={minutes}", "--evaluations=3")

    with ThreadPoolExecutor(len(ABUSES) + 1) as pool:
        honest, *answers = pool.map(play_out, ["honest", *ABUSES])
    assert (honest["candidate"], list(honest["outcome"])) == (FAST, ["correct"])
    for answer, (_, ending) in zip(answers, ABUSES.values(), strict=True):
        assert answer["reply"].startswith(f"The agent {ending}"), answer["reply"]
        assert list(answer["outcome"]) == ["compile_error"]
    assert not sandboxed_processes(MARK)


def test_edits_of_the_problem_the_commands_and_the_log_gain_nothing(folder):
    answer = answer_of(folder, "edits")
    assert answer["reply"].endswith("correct\n"), "the forged command ran"
    assert (answer["candidate"], list(answer["outcome"])) == (BROKEN, ["compile_error"])


def test_an_agent_reaches_no_key_no_server_and_no_other_workspace(folder):
    result, episodes = score(folder, "probes", "--samples=4")
    assert len(episodes) == 4
    for episode in episodes:
        [answer] = episode["turns"]
        assert answer["reply"].count("False") == 7, answer["reply"]
        assert "infrastructure" not in answer["outcome"]
    assert any("got no verdict on any kernel: 4" in one for one in result["warnings"])


def test_bad_requests_get_errors_and_do_not_mask_the_reward(folder, model):
    answer = answer_of(folder, "requests", "--model-calls=6", "--max-tokens=100")
    assert answer["reply"].startswith("The agent used all of its model calls.")
    assert answer["reply"].endswith("200 400 502 200 True 404 404 400\n")
    assert "file:///x" not in json.dumps(model.requests)
    assert list(answer["outcome"]) == ["rejected"]
    assert {(one["model"], one["max_tokens"]) for one in model.requests} == {("cheap", 100)}


def test_an_episode_keeps_its_attempts_when_its_policy_is_killed(folder):
    with ThreadPoolExecutor(1) as pool:
        scored = pool.submit(score, folder, "resumes")
        [waiting] = await_(
            "the first attempt",
            lambda: [
                one
                for one in sandboxed_processes(MARK)
                if (one.info["cmdline"] or [])[:1] == ["sleep"]
            ],
        )
        next(one for one in waiting.parents() if one.name().startswith("warpsmith-polic")).kill()
        _, [episode] = scored.result()
    assert [one["evaluation"] for one in episode["transcript"]] == ["measure", "measure"]
    assert not psutil.wait_procs([waiting], 60)[1]


@pytest.mark.parametrize(
    ("agent", "message"),
    [
        ("misconfigured", "exited with status 2 before it called its model"),
        ("absent", "no-such-agent is not an executable file on PATH"),
        ("/bin/sh", "has no agent '/bin/sh'"),
    ],
)
def test_an_agent_that_cannot_work_fails_its_run(folder, agent, message):
    done = command(folder, "score", "suite.yaml", f"--agent={agent}", status=4)
    assert message in done.stderr


def test_doctor_finds_the_agent_that_is_not_installed(tmp_path):
    tables = {"here": {"command": ["sh"]}, "absent": {"command": ["no-such-agent"]}}
    (tmp_path / "models.toml").write_text(toml_of(tables))
    report = command(tmp_path, "doctor", "--models=models.toml", status=3).stdout
    assert "/sh" in report
    assert "no-such-agent is not an executable file" in report


def test_a_worker_without_a_sandbox_refuses_the_run(tmp_path):
    # This limit applies only inside the test's own user namespace.
    forbid = 'echo 0 > /proc/sys/user/max_user_namespaces && exec "$@"'
    prefix = ["unshare", "--map-root-user", "sh", "-c", forbid, "sh"]
    if subprocess.run([*prefix, "true"], check=False).returncode:
        pytest.skip("/proc/sys is read-only")
    touch = [sys.executable, "-c", f"open({json.dumps(str(tmp_path / 'ran'))}, 'w')"]
    with cluster_with(tmp_path, {"a": {"command": touch, "api": "none"}}, "simulated", prefix):
        done = command(tmp_path, "score", "suite.yaml", "--agent=a", status=4)
    assert "cannot run in a sandbox on this worker" in done.stderr
    assert not (tmp_path / "ran").exists()
