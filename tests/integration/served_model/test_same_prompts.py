"""The Python package builds the same prompts as a worker's policy, which is written in C++.

The package needs a builder of its own, because it can be installed without the programs.
"""

import contextlib
import json
import os
import pathlib

import pytest
from scripted_server import ScriptedServer
from test_archive import KERNEL, LEVELS, TASK

import warpsmith
from cluster import Cluster
from processes import await_
from warpsmith.prompts import FORMS, Limits, prompt_of

BINARIES = pathlib.Path(os.environ["WARPSMITH_BIN"])
MAX_TOKENS = 4000
# The best kernel is not the last one, and the kernels before and after it fail.
REPLIES = [
    "```cuda\n__global__ void without_a_plan() {}\n```",
    KERNEL.format(*LEVELS[3], task="double", level=3),
    KERNEL.format(*LEVELS[0], task="double", level=0),
    KERNEL.format(*LEVELS[0], task="double", level=0).replace("block: 1024", "block: 4096"),
    KERNEL.format(*LEVELS[1], task="double", level=1),
]
SUITE = (
    "suite: mine\ntasks:\n"
    + TASK.format("double", 2)
    + '    problem: {source: "class Model: ...", binding: "{}"}\n'
)


@contextlib.contextmanager
def serve(folder, device):
    replies = []
    server = ScriptedServer(lambda *_: ("says", replies[len(server.requests) - 1]))
    (folder / "mine.yaml").write_text(SUITE)
    (folder / "models.toml").write_text(f"[scripted]\nurl = '{server.url}'\nmodel = 'm'\n")
    settings = {"coordinator": "", "worker": "models = 'models.toml'\ndrain_grace_s = 0\n"}
    with Cluster(folder, settings, device) as cluster:
        for name in settings:
            cluster.start(BINARIES, name)
        flags = ["--coordinator", cluster.address, "--listen", "127.0.0.1:0", "--directory", "http"]
        cluster.run("gateway", [str(BINARIES / "warpsmith-gateway"), *flags])
        address = folder / "http/address"
        url = await_("the gateway", lambda: address.exists() and address.read_text().strip())
        with warpsmith.Client(url) as client:
            yield cluster, server, client, replies


@pytest.fixture(scope="module")
def simulated(tmp_path_factory):
    with serve(tmp_path_factory.mktemp("prompts"), "simulated") as served:
        yield served


@pytest.fixture(scope="module")
def host(tmp_path_factory):
    with serve(tmp_path_factory.mktemp("prompts"), "host") as served:
        yield served


def compare_episode(served, name, replies, form="plan"):
    """Compares both builders on every turn, and returns the episode's evaluations."""
    cluster, server, client, script = served
    server.requests.clear()
    script[:] = replies
    run = {
        "run": name,
        "suites": ["mine.yaml"],
        "policy": {"kind": "llm", "form": form, "max_tokens": MAX_TOKENS},
        "algorithm": {"turns": len(replies), "group": 1, "batch_episodes": 2},
        "budget": {"evaluations": len(replies)},
        "device": cluster.device,
    }
    (cluster.house / "run.yaml").write_text(json.dumps(run))
    number = client.submit_run(cluster.house / "run.yaml")
    await_("the end of the run", lambda: client.run(number)["state"] in ("complete", "failed"))
    assert len(server.requests) == len(replies), client.run(number)

    [task] = client.request("POST", "/v1/tasks", json={"suite": SUITE})
    attempts = []
    for turn, request in enumerate(server.requests):
        limits = Limits(turns_left=len(replies) - turn, max_tokens=MAX_TOKENS)
        ours = prompt_of(task, client.device(), attempts, form=form, limits=limits)
        for message, theirs in zip(ours, request["messages"], strict=True):
            assert message["content"].splitlines() == theirs["content"].splitlines()
        record = client.request("GET", f"/v1/runs/{number}/evaluations/{turn + 1}")
        # The recorded seed makes the simulated device repeat its timings.
        options = {"suite": SUITE, "depth": "screen", "seed": record["evaluation"]["seed"]}
        [result] = client.evaluate(task["id"], [record["candidate"]], **options)
        attempts.append((record["candidate"], result.model_dump()))
    return [evaluation for _, evaluation in attempts]


@pytest.mark.parametrize("form", FORMS)
def test_every_turn_of_an_episode_has_the_same_prompt(simulated, host, form):
    if "triton" in form:  # The simulated device has no Triton.
        compare_episode(host, form, [REPLIES[0], "```python\ndef solve(x, y): ...\n```"], form)
    else:
        compare_episode(simulated, form, REPLIES, form)


def test_a_long_episode_lists_the_same_turns(simulated):
    failures = [REPLIES[0].replace("without_a_plan", f"turn{turn}") for turn in range(2, 25)]
    compare_episode(simulated, "long", [REPLIES[1], *failures])


def test_a_long_compiler_log_is_truncated_at_the_same_byte(host):
    # The two prefixes move the limits within the two-byte characters.
    errors = [f'static_assert(false, "{prefix}{"é" * 200}");\n' * 20 for prefix in ("", "x")]
    replies = [REPLIES[1].replace("load(x);", text) for text in errors]
    for evaluation in compare_episode(host, "log", [*replies, REPLIES[0]])[:2]:
        assert len(evaluation["outcome"]["compile_error"]["log"].encode()) > 4096
