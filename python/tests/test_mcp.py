"""`warpsmith mcp`, asked by the SDK's own client as an editor asks it."""
import asyncio
import json
import os
import re
import socket
import subprocess

from conftest import BINARIES
from mcp import Client
from mcp.client.stdio import StdioServerParameters, stdio_client
from processes import await_, die_with_parent, free_port

import warpsmith

WARPSMITH = str(BINARIES / "warpsmith")
TASK = "starter/softmax_rows"
PYTHONPATH = {"PYTHONPATH": os.environ["PYTHONPATH"]}


def ask(folder, *calls, address=None):
    """The text of each tool's answer, and whether it is an error."""
    async def all_of_them():
        over = address or stdio_client(StdioServerParameters(command=WARPSMITH, args=["mcp"], cwd=folder, env=PYTHONPATH))
        async with Client(over) as client:
            answers = [await client.call_tool(name, arguments) for name, arguments in calls]
            return [(answer.content[0].text, answer.is_error) for answer in answers]

    return asyncio.run(all_of_them())


def test_without_the_package_it_says_what_to_install(tmp_path):
    done = subprocess.run([WARPSMITH, "mcp"], capture_output=True, text=True, env={"PATH": str(tmp_path)}, timeout=60)
    assert done.returncode == 3 and "pip install './python[mcp]'" in done.stderr


def test_mistakes_are_answered_with_what_to_do(house, tmp_path):
    [(said, wrong)] = ask(tmp_path, ("tasks", {}))
    assert wrong and "warpsmith up" in said
    answers = ask(house, ("tasks", {"task": "a/b"}), ("evaluate", {"task": "softmax_row", "candidate": "x\n"}),
                  ("evaluate", {"task": TASK, "candidate": "no.cu"}), ("explain", {"run": 9, "evaluation": 1}),
                  ("best_kernel", {"task": "none"}))
    for (said, wrong), expected in zip(answers, ("no task a/b", f"did you mean {TASK}", "no.cu", "no run 9",
                                                 "was confirmed yet"), strict=True):
        assert wrong and re.search(expected, said), said


def test_a_kernel_is_written_and_judged(house, starter, tmp_path):
    (tmp_path / "mine.cu").write_text(starter)
    names, task, guide, good, bad, profiled = ask(
        house, ("tasks", {}), ("tasks", {"task": TASK}), ("how_to_write", {}),
        ("evaluate", {"task": TASK, "candidate": str(tmp_path / "mine.cu")}),
        ("evaluate", {"task": TASK, "candidate": starter.replace("expf", "exp2f")}),
        ("profile", {"task": TASK, "candidate": starter}))
    assert TASK in names[0] and json.loads(task[0])["starter"] == starter and "block_reduce_sum" in guide[0]
    assert good[0].startswith("correct") and "eager" in good[0]
    assert bad[0].startswith("wrong_output") and "profile" in profiled[0]


def test_the_generators_kernel_is_a_starting_point(house):
    (generated, wrong), (_, unknown) = ask(
        house, ("generate", {"task": TASK}), ("baseline", {"task": "a/b"}))
    assert "__global__" in generated and not wrong and unknown


def test_what_a_run_found(ended_run):
    with warpsmith.Client((ended_run / "runs/current/gateway/address").read_text().strip()) as client:
        task = client.leaderboard()[0]["task"]["id"]
    (told, _), (best, _) = ask(ended_run, ("explain", {"run": 1, "evaluation": 1}),
                               ("best_kernel", {"task": task, "dims": {"rows": 100}}))
    assert "```cuda" in told and re.search(r"us at cols=.* on simulated device(?s:.)*/\* warpsmith", best)


def test_resources_and_a_prompt(house):
    async def read():
        server = StdioServerParameters(command=WARPSMITH, args=["mcp"], cwd=house, env=PYTHONPATH)
        async with Client(stdio_client(server)) as client:
            task = await client.read_resource(f"warpsmith://tasks/{TASK}")
            prompt = await client.get_prompt("write_kernel", {"task": TASK})
            return task.contents[0].text, prompt.messages[0].content.text

    task, prompt = asyncio.run(read())
    assert json.loads(task)["id"] == TASK and "torch.softmax" in prompt and "launches:" in prompt


def test_over_http(house):
    port = free_port()
    server = subprocess.Popen([WARPSMITH, "mcp", f"--http={port}"], cwd=house, preexec_fn=die_with_parent)

    def listens():
        with socket.socket() as one:
            return one.connect_ex(("127.0.0.1", port)) == 0

    try:
        await_("the server", listens)
        assert TASK in ask(house, ("tasks", {}), address=f"http://127.0.0.1:{port}/mcp")[0][0]
        if os.geteuid() == 0:
            curl = ["curl", "-q", "-s", "-m", "60", "--noproxy", "*", f"http://127.0.0.1:{port}/mcp"]
            assert b"only the user who started it" in subprocess.check_output(curl, user=65534, cwd="/")
    finally:
        server.terminate()
        server.wait(60)
