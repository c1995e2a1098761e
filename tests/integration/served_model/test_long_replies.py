"""Scores a hosted model whose replies are long, and whose requests fail after they are billed."""

import json
import os
import pathlib
import subprocess
import time

import pytest
from scripted_server import ScriptedServer

from doubling_task import FAST, SUITE

WARPSMITH = pathlib.Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
USAGE = {"prompt_tokens": 3000, "completion_tokens": 50_000}
# A reply token costs 1, and a prompt token nothing.
ENTRY = "model = 'm'\nreply_price = 1e6\nbackoff_s = 0.01\n"


def chunk(text, finish_reason=None):
    return {"choices": [{"index": 0, "delta": {"content": text}, "finish_reason": finish_reason}]}


def answer(request, finish_reason="stop"):
    yield chunk(f"```cuda\n{FAST}```", finish_reason)
    if request.get("stream_options", {}).get("include_usage"):
        yield {"choices": [], "usage": USAGE}
    yield "[DONE]"


@pytest.fixture
def score(tmp_path):
    """Returns a function that scores a server, and returns the score if there is one."""

    def run(server, settings=""):
        (tmp_path / "suite.yaml").write_text(SUITE)
        (tmp_path / "models.toml").write_text(f"[m]\nurl = '{server.url}'\n{ENTRY}{settings}")
        flags = ["--models=models.toml", "--model=m", "--device=simulated", "--depth=verify"]
        flags += ["--max-tokens=64000", "--context-tokens=200000", "--out=out"]
        done = subprocess.run(
            [WARPSMITH, "score", "suite.yaml", *flags], cwd=tmp_path, timeout=300, check=False
        )
        return (
            json.loads((tmp_path / "out/score.json").read_text()) if not done.returncode else None
        )

    return run


def test_a_reply_outlasts_the_gateway_the_timeout_and_the_patience(score):
    def slowly(request):
        for _ in range(30):
            yield chunk(" ")
            time.sleep(0.1)
        yield from answer(request)

    def script(number, request):
        if not request["stream"]:
            return "status", 504, {}
        if number == 0:
            time.sleep(0.5)
            return "status", 502, {}
        return "events", slowly(request)

    server = ScriptedServer(script)
    result = score(server, "timeout_s = 2\npatience_s = 0.2\n")
    assert (result["correct_rate"], result["cost"]) == (1, USAGE["completion_tokens"])
    assert len(server.requests) == 2


def test_every_billed_try_is_in_the_cost(score):
    def script(number, request):
        failure = {"error": {"message": "The server had an error.", "type": "server_error"}}
        billed_failure = [chunk("a"), failure | {"choices": [], "usage": USAGE}]
        return [
            # The first score fails before any step can carry the cost.
            ("events", billed_failure),
            ("status", 401, {}),
            # The second one's episode is set aside.
            ("events", answer(request, "content_filter")),
            # The third one's reply comes from a retry.
            ("events", billed_failure),
            ("events", answer(request)),
        ][number]

    server = ScriptedServer(script)
    assert score(server) is None
    assert score(server) is None
    result = score(server)
    assert (result["correct_rate"], result["cost"]) == (1, 4 * USAGE["completion_tokens"])


def test_a_model_that_may_not_be_streamed_is_asked_for_a_whole_reply(score):
    message = "Your organization must be verified to stream this model."
    refusal = "error", 400, {"error": {"message": message, "param": "stream"}}
    server = ScriptedServer(lambda _, request: refusal if request["stream"] else ("says", FAST))
    assert score(server)["correct_rate"] == 1
