"""The benchmark lists every reader of the product, and can run and judge each."""

import ast
import asyncio
import inspect
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from earlier_records import keeps
from measurement import MAX_GROWTH, PACKAGE, Cost, fetch, growths, measure, run_facts
from readers import OTHERS, READERS
from stores import filled, served

import warpsmith

BINARIES = Path(os.environ["WARPSMITH_BIN"])
TASKS = 20


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    return filled(tmp_path_factory.mktemp("stores"), BINARIES, "tasks", TASKS)


@pytest.fixture(scope="module")
def facts(store):
    return run_facts(store, BINARIES)


def covered_by(reader):
    if reader.kind == "route":
        names = [f"GET {reader.text.partition('?')[0]}"]
    elif reader.kind == "call":
        calls = [node for node in ast.walk(ast.parse(reader.text)) if isinstance(node, ast.Call)]
        names = [ast.unparse(call.func) for call in calls]
    else:
        names = re.findall(r"^[\w-]+", reader.text)
    return {f"{reader.kind} {name}" for name in names} | set(reader.also)


def names_of_the_product(store):
    from warpsmith.mcp import server

    with served(store, BINARIES) as (_, url), fetch(f"{url}/openapi.json") as response:
        paths = json.load(response)["paths"]
    yield from (f"route {method.upper()} {path}" for path in paths for method in paths[path])
    commands = subprocess.check_output([BINARIES / "warpsmith", "help"], text=True)
    yield from (f"command {name}" for name in re.findall(r"(?m)^  ([a-z][\w-]*) ", commands))
    for client in (warpsmith.Client, warpsmith.AsyncClient):
        methods = inspect.getmembers(client, callable)
        yield from (f"call client.{name}" for name, _ in methods if not name.startswith("_"))
    yield from (f"call warpsmith.{name}" for name in warpsmith.__all__ if name.islower())
    for module in (PACKAGE / "warpsmith").glob("*.py"):
        if '__name__ == "__main__"' in module.read_text():
            yield f"module {module.stem}"
    yield from (f"mcp {tool.name}" for tool in asyncio.run(server.list_tools()))


def test_each_command_route_and_call_is_measured_or_reads_no_run(store):
    measured = set().union(*map(covered_by, READERS))
    others = {f"{kind} {name}" for kind, names in OTHERS.items() for name in names}
    assert not measured & others
    assert set(names_of_the_product(store)) == measured | others, "update readers.py"
    assert not [name for name in others if name.startswith("route GET /v1/runs")]


@pytest.mark.parametrize("kind", sorted({reader.kind for reader in READERS} - {"mcp"}))
def test_a_reader_of_each_kind_is_measured(store, facts, kind):
    assert facts["number"] == 2 * TASKS
    costs = measure(next(one for one in READERS if one.kind == kind), store, facts, BINARIES)
    assert ("client" in costs) == (kind != "route")
    assert costs["coordinator"].cpu_s > 0
    assert all(cost.peak_mib > 1 for cost in costs.values())


@pytest.mark.parametrize("reader", READERS, ids=lambda reader: reader.name)
def test_full_run_of_every_reader(store, facts, reader):
    assert measure(reader, store, facts, BINARIES)["coordinator"].peak_mib > 1


def test_the_script_reuses_stores_and_compares_two_sizes(store):
    shutil.copytree(store, store.with_name(f"tasks-{10 * TASKS}"))
    words = [sys.executable, Path(__file__).with_name("run"), "--bin", BINARIES, "--shapes=tasks"]
    words += [f"--tasks={TASKS}", "--stores", store.parent, "--repetitions=1", "--only=/scores"]
    heading, line = subprocess.run(words, stdout=subprocess.PIPE, text=True).stdout.splitlines()
    assert heading == "20 -> 200 tasks"
    assert re.search(
        r"x \(.*\) route /v1/runs/{run}/scores: gateway .* -> .* MiB; coordinator", line
    )


def test_a_failing_reader_is_an_error(store, facts):
    [reader] = [one for one in READERS if one.text == "status {run}"]
    with pytest.raises(RuntimeError, match="no run 2"):
        measure(reader, store, facts | {"run": 2}, BINARIES)


def test_one_process_that_grows_too_fast_is_not_hidden_by_another():
    usual = {"client": Cost(1, 50), "coordinator": Cost(0.01, 20), "gateway": Cost(1e-5, 10)}
    linear = {"client": Cost(1.1, 500), "coordinator": Cost(0.1, 20), "gateway": Cost(1e-3, 10)}
    assert max(growths(usual, linear))[0] <= MAX_GROWTH
    assert max(growths(usual, linear | {"coordinator": Cost(1, 20)})) == (
        100,
        "coordinator CPU time",
    )
    assert max(growths(usual, linear | {"gateway": Cost(0, 130)})) == (13, "gateway memory")


def test_records_may_gain_members_but_not_change():
    earlier = {"task": {"id": "a"}, "ids": [1, 2]}
    assert keeps(earlier, {"task": {"id": "a", "new": 0}, "ids": [1, 2]})
    for changed in ({"task": {}}, {"task": {"id": "b"}}, {"ids": [1]}):
        assert not keeps(earlier, earlier | changed)
