"""The shipped agents meet what hosted models do: streams, limits, images and full contexts."""

import json
import mmap
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import cluster_with, score
from provider import CACHED_SHARE, CONTEXT_TOKENS, Model, Provider
from scripted_model import save

from agent_machine import installed, needs_sandbox
from doubling_task import FAST

pytestmark = needs_sandbox
PROGRAMS = {"mini-swe-agent": "mini", "codex": "codex", "claude-code": "claude"}
MODELS = {"mini-swe-agent": "gpt-6-sol", "codex": "gpt-6.2-sol", "claude-code": "claude-opus-5"}
PNG = "iVBORw0KGgoAAAANSUhEUgAAAAgAAAAICAAAAADhZOFXAAAADElEQVR4nGNgoA4AAABIAAEuuDx+AAAAAElFTkSuQmCC"
IMAGE = [f"echo {PNG} | base64 -d > /tmp/plot.png", ("image", "/tmp/plot.png")]
ONE_CALL = """
import urllib.request
urllib.request.urlopen("{url}/v1/chat/completions", b'{"messages": [{"role": "user"}]}')
"""
SOLVE = save(FAST, "./measure")


def tables_for(provider, names):
    tables = {name: {"agent": name, "program": installed(one)} for name, one in PROGRAMS.items()}
    tables["one-call"] = {"command": ["/usr/bin/python3", "-c", ONE_CALL]}
    entry = {"url": provider.url, "dialect": "responses", "context_tokens": CONTEXT_TOKENS}
    entry |= {"patience_s": 0, "backoff_s": 0.01, "prompt_price": 10, "cached_price": 1}
    return tables | {json.dumps(name): entry | {"model": name} for name in names}


@pytest.fixture(scope="module")
def provider():
    with Provider() as server:
        yield server
        server.shutdown()


@pytest.fixture(scope="module")
def folder(tmp_path_factory, provider):
    path = tmp_path_factory.mktemp("hosted")
    with cluster_with(path, tables_for(provider, MODELS.values()), "simulated"):
        yield path


def check_solved(result, episode):
    [answer] = episode["turns"]
    assert answer["reply"].startswith("The agent exited with status 0."), answer["reply"]
    assert (answer["candidate"], result["correct"]) == (FAST, 1), episode


@pytest.mark.parametrize("agent", PROGRAMS)
def test_an_agent_outlasts_a_rate_limit_an_image_and_a_full_context(folder, provider, agent):
    steps = ["ls", ("fail", 429, 5), *IMAGE, *[f"echo {i}" for i in range(12)], SOLVE]
    model = provider.models[MODELS[agent]] = Model(steps, reads_images=agent == "codex")
    limit = ["--max-tokens=5000"] if agent == "mini-swe-agent" else []
    result, [episode] = score(folder, agent, f"--model={MODELS[agent]}", *limit)
    check_solved(result, episode)
    # mini-swe-agent has no compaction, so it starts anew after the server's error.
    assert (model.summaries > 0, model.overflows) == (
        (False, 1) if agent == "mini-swe-agent" else (True, 0)
    )
    sent = json.dumps(model.requests)
    assert ('"input_image"' in sent) == (agent == "codex")
    assert ("this model reads only text" in sent) == (agent == "claude-code")
    limits = {key: value for key, value in model.requests[0].items() if key.startswith("max_")}
    expected = {"codex": {}, "claude-code": {"max_tokens": CONTEXT_TOKENS // 4}}
    assert limits == expected.get(agent, {"max_completion_tokens": 5000})
    price = 10 * (1 - CACHED_SHARE) + CACHED_SHARE
    assert episode["spent"]["cost"] == pytest.approx(price * model.tokens / 1e6, rel=1e-3)


def check_unscored(result, cause):
    assert (result["scored"], result["infrastructure_failures"]) == (0, 1)
    assert any(cause in one and one.endswith(": 1.") for one in result["warnings"]), result


def test_an_episode_whose_reply_was_cut_off_counts_as_not_correct(folder, provider):
    provider.models[MODELS["codex"]] = Model([("cut",)])
    result, _ = score(folder, "codex", f"--model={MODELS['codex']}", out="cut")
    assert (result["answers"], result["correct_rate"]) == (1, 0)


def test_an_episode_that_a_rate_limit_outlasts_is_not_scored(folder, provider):
    provider.models[MODELS["codex"]] = Model([("fail", 429, 10**6)])
    flags = [f"--model={MODELS['codex']}", "--minutes=0.1"]
    check_unscored(score(folder, "one-call", *flags, status=4)[0], "rate limit")


def catalogue(agent):
    """Returns the model names that the agent's own program knows."""
    program = installed(PROGRAMS[agent])
    if agent == "codex":
        listed = subprocess.check_output([program, "debug", "models", "--bundled"])
        return [one["slug"] for one in json.loads(listed)["models"]]
    with open(program, "rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as data:
        families = rb"(?:opus|sonnet|haiku|fable|mythos)"
        pattern = rb"claude-(?:%b-\d(?:-\d)?|3(?:-\d)?-%b)(?!\d)" % (families, families)
        return sorted({one.decode() for one in re.findall(pattern, data)})


@pytest.mark.parametrize("agent", ["codex", "claude-code"])
def test_full_an_agent_finishes_under_every_model_in_its_catalogue(tmp_path, provider, agent):
    names = catalogue(agent)
    assert MODELS[agent] in names
    with cluster_with(tmp_path, tables_for(provider, names), "simulated"):
        for name in names:
            provider.models[name] = Model([SOLVE])
            result, [episode] = score(tmp_path, agent, f"--model={name}", out=name)
            check_solved(result, episode)
    print(f"{agent}: {len(names)} models")


def test_full_every_agent_waits_seven_minutes_for_a_reply(tmp_path, provider):
    def play(agent):
        model = provider.models[MODELS[agent]] = Model(["ls", ("think", 420), SOLVE])
        result, [episode] = score(tmp_path, agent, f"--model={MODELS[agent]}")
        check_solved(result, episode)
        assert len(model.requests) == 3, "no request was repeated"

    tables = tables_for(provider, MODELS.values())
    with cluster_with(tmp_path, tables, "simulated"), ThreadPoolExecutor(3) as pool:
        list(pool.map(play, PROGRAMS))
