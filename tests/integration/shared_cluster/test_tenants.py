"""A tenant calls every route of the gateway's own description with another tenant's identifiers."""

import json
import os
import subprocess

import pytest
from lab import BIN, Lab, client, run_file

from cluster_up import cluster_up
from doubling_task import FAST, SUITE
from processes import await_

# The secret of each token is its name, repeated.
_TOKENS = "".join(
    f"operator {name} {name * 16} {binding}\n"
    for name, binding in {"alice": "tenant=red", "eve": "tenant=blue", "root": ""}.items()
)
_TOKENS += f"submitter sam {'sam' * 16} tenant=green\n"
_MARK = "confidential"  # Every name and source of the victim has this word.
_SUITE = SUITE.replace("double", f"{_MARK}_task").replace("suite: s", f"suite: {_MARK}")
_KERNEL = f"{FAST}// {_MARK}\n"


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    with Lab(tmp_path_factory.mktemp("lab")) as cluster:
        cluster.start_all("coordinator", "worker")
        cluster.url = cluster.gateway(_TOKENS)
        yield cluster


@pytest.fixture(scope="module")
def victim(lab):
    """Returns the identifiers of a finished run and job, and those of a waiting run and job."""
    alice = client(lab.url, "alice" * 16)
    found = []
    for device, wait in (("simulated", 120), ("host", 0)):
        file = run_file(16, "random", "own.yaml", run=_MARK, device=device)
        run = alice.post("/v1/runs", json={"file": file, "files": {"own.yaml": _SUITE}})
        wanted = {"suite": _SUITE, "candidates": [_KERNEL], "device": device, "depth": "confirm"}
        wanted |= {"task": f"{_MARK}_task"}
        headers = {"Idempotency-Key": device} | ({"Prefer": f"wait={wait}"} if wait else {})
        job = alice.post("/v1/evaluations", json=wanted, headers=headers)
        assert run.is_success, run.text
        assert job.is_success, job.text
        found.append({"run": run.json()["run"], "id": (name := job.json()["id"])})
        found[-1]["job"] = name.partition("-")[0]
    await_("the run's end", lambda: alice.get("/v1/runs/1").json()["state"] == "complete")
    return found


def requests_of(lab, identifiers):
    """Yields a request for each described route."""
    root = client(lab.url, "root" * 16)
    (worker,) = root.get("/v1/cluster").json()["workers"]
    values = {"round": 0, "group": 0, "episode": 0, "number": 1, "suite": _MARK} | identifiers
    values |= {"task": f"{_MARK}_task", "worker": worker["place"], "paused": True}
    bodies = {"/v1/runs/pause": ("run", "paused"), "/v1/workers/cordon": ("worker",)}
    bodies |= {"/v1/workers/drain": ("worker",)}
    for path, methods in root.get("/openapi.json").json()["paths"].items():
        for method in methods:
            body = {name: values[name] for name in bodies.get(path, ())}
            yield method, path.format(**values), body if method == "post" else None


def state_of(lab):
    cluster = client(lab.url, "root" * 16).get("/v1/cluster").json()
    runs = [(run["state"], run["paused"]) for run in cluster["runs"]]
    workers = [(worker["state"], worker["cordons"]) for worker in cluster["workers"]]
    return runs, workers, cluster["jobs_submitted"], cluster["jobs_cancelled"]


def test_no_route_reads_or_changes_another_tenants_work(lab, victim):
    alice, eve = client(lab.url, "alice" * 16), client(lab.url, "eve" * 16)
    before, readable = state_of(lab), set()
    for identifiers in victim:
        for method, path, body in requests_of(lab, identifiers):
            reply = eve.request(method, path, json=body)
            if not path.startswith("/v1/suites/"):  # Its error quotes the request.
                assert _MARK not in reply.text, (method, path)
            if any(part[:1].isdigit() for part in path.split("/")) or body:
                assert reply.status_code == 404 or "is bound to" in reply.text, (path, reply.text)
            if method == "get" and _MARK in alice.get(path).text:
                readable.add(path)
    assert state_of(lab) == before
    assert len(readable) >= 8, "the owner must see what the other tenant does not"


def test_a_bound_token_submits_only_as_its_tenant(lab, victim):
    eve = client(lab.url, "eve" * 16)
    wanted = {"suite": SUITE, "task": "double", "candidates": [FAST], "device": "simulated"}
    assert eve.post("/v1/evaluations", json=wanted | {"tenant": "red"}).is_client_error
    # The same idempotency key must not return the other tenant's job.
    headers = {"Idempotency-Key": "simulated", "Prefer": "wait=120"}
    own = eve.post("/v1/evaluations", json=wanted, headers=headers).json()
    assert own["id"] != victim[0]["id"]
    assert [one["name"] for one in eve.get("/v1/cluster").json()["tenants"]] == ["blue"]
    assert eve.get("/v1/identity").json() == {"name": "eve", "role": "operator", "tenant": "blue"}


@pytest.mark.usefixtures("victim")
def test_the_command_works_with_a_bound_token_and_changes_have_an_author(lab):
    def call(name, *words):
        variables = os.environ | {"WARPSMITH_URL": lab.url, "WARPSMITH_TOKEN": name * 16}
        words = [BIN / "warpsmith", *words]
        return subprocess.run(words, cwd=lab.house, env=variables, capture_output=True, check=False)

    (lab.house / "own.yaml").write_text(run_file(8, "random", "suite.yaml"))
    assert call("eve", "run", "own.yaml").returncode == 0
    (run,) = json.loads(call("eve", "status", "--json").stdout)["runs"]
    assert run["owner"] == "eve"
    assert call("eve", "cancel", "2").returncode != 0
    assert call("alice", "cancel", "2").returncode == 0
    audit = [line for line in lab.log("coordinator").splitlines() if "audit" in line]
    assert "alice" in audit[-1]
    assert "cancel" in audit[-1].lower()


@pytest.mark.usefixtures("victim")
def test_a_submitter_pauses_its_own_run_but_cannot_lift_an_operators_pause(lab):
    sam = client(lab.url, "sam" * 16)
    lab.call("quota", "green", "--max-priority=low", "--cap=0")
    run = sam.post("/v1/runs", json={"file": run_file(8, "random", "starter")}).json()["run"]
    assert sam.get(f"/v1/runs/{run}").json()["claim"]["priority"] == "low"
    for paused in (True, False):
        reply = sam.post("/v1/runs/pause", json={"run": run, "paused": paused})
        assert reply.json()["paused"] == paused
    lab.call("pause", str(run))
    refused = sam.post("/v1/runs/pause", json={"run": run, "paused": False})
    assert "an operator has paused it" in refused.text


def test_a_bound_key_sees_only_its_tenants_runs(tmp_path):
    def call(name, *words):
        variables = os.environ | {"WARPSMITH_KEYS": f"keys/{name}.key"}
        words = [BIN / "warpsmith", *words]
        return subprocess.run(words, cwd=tmp_path, env=variables, capture_output=True, check=False)

    call("", "keys", "create", "keys")
    for name, tenant in (("alice", "red"), ("eve", "blue")):
        call("", "keys", "add", "keys", name, "--role=client", f"--tenant={tenant}")
    call("", "keys", "add", "keys", "bob", "--role=client")
    call("", "keys", "add", "keys", "root", "--role=client", "--all-tenants")
    (tmp_path / "run.yaml").write_text(run_file(8, "random"))
    with cluster_up(BIN / "warpsmith", tmp_path, "--keys=keys", "--workers=0"):
        assert call("alice", "run", "run.yaml", "--detach").returncode == 0
        owners = {
            name: [
                run["owner"] for run in json.loads(call(name, "status", "--json").stdout)["runs"]
            ]
            for name in ("alice", "eve", "bob", "client", "root", "all-tenants")
        }
        assert {name: seen for name, seen in owners.items() if seen} == {
            name: ["alice"] for name in ("alice", "root", "all-tenants")
        }
        assert call("alice", "priority", "1", "low").returncode == 0
        assert b"only an operator" in call("alice", "priority", "1", "high").stderr
        assert call("eve", "cancel", "1").returncode != 0
        assert call("alice", "cancel", "1").returncode == 0
