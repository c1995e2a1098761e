"""A laptop uses a cluster with only the gateway's address, its certificate and a token."""

import json
import os
import subprocess
from pathlib import Path

import pytest

import warpsmith
from cluster_up import cluster_up
from doubling_task import FAST, SUITE

PROGRAM = Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
TOKENS = {role: f"{role}-secret-of-sufficient-length" for role in ("reader", "submitter")}
RUN = """run: remote
suites: [suite.yaml]
device: simulated
policy: {kind: random}
algorithm: {group: 2, turns: 1}
budget: {evaluations: %d}
"""


@pytest.fixture(scope="module")
def gateway(tmp_path_factory):
    """Yields the variables of a submitter."""
    folder = tmp_path_factory.mktemp("cluster")
    certify = "openssl req -x509 -newkey ed25519 -nodes -keyout key.pem -out gateway.pem"
    names = "-subj /CN=gateway -addext subjectAltName=IP:127.0.0.1"
    subprocess.run(f"{certify} {names}".split(), cwd=folder, check=True)
    (folder / "tokens").write_text("".join(f"{one} {one} {TOKENS[one]}\n" for one in TOKENS))
    files = {"tokens": "tokens", "certificate": "gateway.pem", "certificate_key": "key.pem"}
    settings = "".join(f"{key} = '{folder / name}'\n" for key, name in files.items())
    (folder / "gateway.toml").write_text(settings)
    with cluster_up(PROGRAM, folder, "--device=simulated", directory=".") as cluster:
        yield {
            "WARPSMITH_URL": cluster.url,
            "WARPSMITH_TOKEN": TOKENS["submitter"],
            "SSL_CERT_FILE": str(folder / "gateway.pem"),
        }


@pytest.fixture
def call(gateway, tmp_path, monkeypatch):
    monkeypatch.delenv("WARPSMITH_COORDINATOR", raising=False)
    for name, value in {**gateway, "XDG_STATE_HOME": str(tmp_path / "state")}.items():
        monkeypatch.setenv(name, value)
    monkeypatch.chdir(tmp_path)
    files = {"suite.yaml": SUITE, "fast.cu": FAST, "short.yaml": RUN % 4, "long.yaml": RUN % 10**6}
    for name, text in files.items():
        (tmp_path / name).write_text(text)

    def run(*words, status=0):
        done = subprocess.run([PROGRAM, *words], capture_output=True, text=True, check=False)
        assert done.returncode == status, done.stdout + done.stderr
        return done.stderr if status else done.stdout

    return run


def newest_run(call):
    return max(json.loads(call("status", "--json"))["runs"], key=lambda run: run["run"])


def test_a_run_is_followed_ranked_and_reported(call):
    call("run", "short.yaml")
    run = newest_run(call)
    assert (run["state"], run["finished_evaluations"]) == ("complete", 4)
    assert "double" in call("best", str(run["run"]))
    call("report", str(run["run"]), "-o", "report.html")
    assert "remote" in Path("report.html").read_text()
    assert warpsmith.Client().run(run["run"])["state"] == "complete"


def test_a_run_is_cancelled(call):
    call("run", "long.yaml", "--detach")
    call("cancel", str(newest_run(call)["run"]))
    assert newest_run(call)["state"] == "cancelled"


def test_kernels_are_evaluated_scored_and_tried_in_a_workspace(call, gateway):
    there = [f"--coordinator={gateway['WARPSMITH_URL']}"]
    record = json.loads(call("eval", "suite.yaml", "double", "fast.cu", *there, "--json"))
    assert record["label"] == "correct"

    Path("answers.jsonl").write_text(json.dumps({"task": "double", "candidate": FAST}))
    score = call("score", "suite.yaml", "--answers=answers.jsonl", "--against=eager", "--json")
    assert json.loads(score)["scored"] == 1

    call("workspace", "suite.yaml", "double", "work", *there)
    Path("work/kernel.cu").write_text(FAST)
    subprocess.run(["work/measure"], check=True)
    assert call("attempt", "best", "work") == FAST


def test_a_token_has_only_its_roles_rights(call, monkeypatch):
    assert "operator" in call("drain", "any", status=2)
    monkeypatch.setenv("WARPSMITH_TOKEN", TOKENS["reader"])
    call("status")
    assert "submitter" in call("run", "short.yaml", status=2)
    monkeypatch.setenv("WARPSMITH_TOKEN", "unknown")
    assert "WARPSMITH_TOKEN" in call("status", status=2)


def test_an_unknown_certificate_is_refused(call, monkeypatch):
    monkeypatch.delenv("SSL_CERT_FILE")
    assert "SSL_CERT_FILE" in call("status", status=2)
