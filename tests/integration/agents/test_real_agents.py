"""The real agents play against a scripted model, and the host device judges their kernels."""

import json
import os

import pytest
from conftest import cluster_with, command, score
from scripted_model import play
from scripted_server import ScriptedServer

from agent_machine import INSTALLED, installed, needs_sandbox
from doubling_task import FAST, SLOW, SUITE, WRONG
from model_list import toml_of

pytestmark = needs_sandbox
PROGRAMS = {"mini-swe-agent": "mini", "codex": "codex", "claude-code": "claude"}
STREAMING_CLIENT = """
import openai
client = openai.OpenAI(base_url="{url}/v1", api_key="unused")
tools = [{"type": "function", "function": {"name": "bash", "parameters": {"type": "object"}}}]
messages = [{"role": "user", "content": "Begin."}]
with client.chat.completions.stream(model="any", messages=messages) as stream:
    print(stream.get_final_completion().choices[0].message.content)
for chunk in client.chat.completions.create(model="", messages=messages, tools=tools, stream=True):
    for call in chunk.choices[0].delta.tool_calls or []:
        print(call.index, call.function.arguments)
"""


@pytest.fixture(scope="module")
def model():
    with ScriptedServer(play, lists_models=True) as server:
        yield server
        server.shutdown()


@pytest.fixture(scope="module")
def folder(tmp_path_factory, model):
    path = tmp_path_factory.mktemp("real")
    tables = {name: {"agent": name, "program": installed(one)} for name, one in PROGRAMS.items()}
    python = str(INSTALLED.parent / "python/bin/python3")
    tables["streaming"] = {"command": [python, "-c", STREAMING_CLIENT]}
    tables["scripted"] = {"url": model.url, "key_env": "MODEL_KEY"}
    with cluster_with(path, tables, "host"):
        yield path


def check_repaired_and_improved(result, episode):
    evaluations = [one for one in episode["transcript"] if "evaluation" in one]
    assert [one["candidate"] for one in evaluations] == [WRONG, SLOW, FAST], episode
    assert evaluations[0]["result"].startswith("wrong_output")
    commands = [text for one in episode["transcript"] for text in one.get("commands", [])]
    assert commands[0] == "cat AGENTS.md"
    assert any("left a wrong kernel" in one.get("input", "") for one in episode["transcript"])
    [answer] = episode["turns"]
    assert answer["reply"].startswith("The agent exited with status 0."), answer["reply"]
    assert answer["candidate"] == FAST
    assert "correct" in answer["outcome"]
    assert result["scored"] == 1
    assert episode["spent"]["tokens"] == 15 * sum("reply" in one for one in episode["transcript"])


@pytest.mark.parametrize("agent", PROGRAMS)
def test_an_agent_repairs_a_kernel_improves_it_and_is_scored(folder, model, agent):
    result, [episode] = score(folder, agent)
    check_repaired_and_improved(result, episode)
    assert model.keys == {"Bearer secret-of-the-operator"}
    requests = len(model.requests)
    assert score(folder, agent, "--same-model")[1] == [episode]
    assert len(model.requests) == requests, "the second call resumes"


def test_the_openai_client_reads_a_streamed_reply(folder):
    _, [episode] = score(folder, "streaming")
    assert episode["turns"][0]["reply"].endswith('Hello.\n0 {"command": "cat AGENTS.md"}\n')


def test_full_a_shipped_agent_needs_only_a_url(tmp_path, model, monkeypatch):
    monkeypatch.setenv("PATH", f"{os.path.dirname(installed('codex'))}:{os.environ['PATH']}")
    (tmp_path / "suite.yaml").write_text(SUITE)
    result, [episode] = score(tmp_path, "codex", f"--url={model.url}", "--device=host")
    check_repaired_and_improved(result, episode)


def test_full_optimize_gives_an_agent_the_best_kernel(tmp_path, monkeypatch):
    edit = "echo '// edited by the agent' >> kernel.cu; ./measure; echo broken > kernel.cu; exit 1"
    tables = {"editor": {"command": ["sh", "-c", edit], "api": "none"}}
    (tmp_path / "models.toml").write_text(toml_of(tables))
    (tmp_path / "f.py").write_text("import torch\ndef f(x):\n    return (x * 2).relu() + 1\n")
    monkeypatch.setenv("WARPSMITH_MODELS", str(tmp_path / "models.toml"))
    words = ["optimize", "f.py:f", "--input=torch.randn(256, 256)", "--device=host", "--json"]
    words += ["--agent=editor", "--store=store", "--no-compile", "--keep-slower"]
    report = json.loads(command(tmp_path, *words, "--evaluations=4").stdout)
    assert (report["agent"], report["outcomes"]) == ("editor", {"correct": 1})

    command(tmp_path, "workspace", "optimized", "work", "--device=host")
    start = (tmp_path / "work/kernel.cu").read_text()
    assert start == (tmp_path / "optimized/kernel.cu").read_text()
    command(tmp_path, "attempt", "verify", "work")
