"""What a run found, as data and as functions."""
import json
import math
import re

import pyarrow.parquet
import pytest
from conftest import ROOT

import warpsmith
from warpsmith import run_pages
from warpsmith.prompts import prompt_of


@pytest.fixture(scope="module")
def client(ended_run):
    with warpsmith.Client((ended_run / "runs/current/gateway/address").read_text().strip()) as client:
        yield client


def test_the_best_kernel_of_a_task(client):
    for row in client.champions(1):
        if row["candidate"] and row["confirmation"] and "correct" in row["confirmation"]["outcome"]:
            champion = client.champion(1, row["task"])
            assert champion["candidate"] == row["candidate"] and champion["task"]["id"] == row["task"]
            assert warpsmith.load_kernel(champion).plan["launches"]
    with pytest.raises(LookupError, match="no correct kernel of none"):
        client.champion(1, "none")


def test_samples_come_in_pages(client, monkeypatch):
    whole, request = list(client.samples(1)), client.request
    monkeypatch.setattr(client, "request", lambda *words, params: request(*words, params={**params, "count": 1}))
    assert len(whole) == 4 and list(client.samples(1, newest_first=True)) == whole[::-1]
    with pytest.raises(warpsmith.Refused, match="wrong_output"):
        next(client.samples(1, outcome="wrong"))


@pytest.mark.parametrize(("page", "requests"), [(0, 2), (3, 4)])
def test_records_come_in_pages_and_equal_the_single_evaluations(client, monkeypatch, page, requests):
    request, paths = client.request, []

    def counted(method, path, params):
        paths.append(path)
        return request(method, path, params={**params, "count": page})

    monkeypatch.setattr(client, "request", counted)
    found = list(warpsmith.records(client, 1))
    assert len(paths) == requests
    for number, (record, point) in enumerate(zip(found, request("GET", "/v1/runs/1/history")["evaluations"], strict=True), 1):
        assert record == warpsmith.Record(run=1, number=number, reward=point["reward"], turn=point["turn"],
                                          policy_step=point["step"], **request("GET", f"/v1/runs/1/evaluations/{number}"))
    assert len({id(record.task["inputs"]) for record in found}) == len(found), "records share a task"
    with pytest.raises(warpsmith.Refused, match="no run 9"):
        next(warpsmith.records(client, 9))


@pytest.mark.parametrize("page", [3, 4])
def test_a_history_comes_in_pages(client, monkeypatch, page):
    whole = client.request("GET", "/v1/runs/1/history")
    monkeypatch.setattr(run_pages, "POINTS_PER_PAGE", page)
    assert run_pages.history(client, 1) == whole
    assert run_pages.history(client, 1, first=2)["evaluations"] == whole["evaluations"][2:]


def test_the_files_of_the_readme(client, tmp_path, monkeypatch):
    [code] = re.findall(r"```python\n(found = .*?)```", (ROOT / "docs/api.md").read_text(), re.S)
    monkeypatch.chdir(tmp_path)
    names = {"warpsmith": warpsmith, "client": client}
    exec(code, names)
    rows = pyarrow.parquet.read_table("run.parquet").to_pylist()
    assert [row["number"] for row in rows] == list(range(1, 9)) and {row["turn"] for row in rows} == {0, 1}
    assert all(json.loads(row["evaluation"])["task"] == row["task"] and row["candidate"] for row in rows)
    chats = [json.loads(line)["messages"] for line in (tmp_path / "good.jsonl").read_text().splitlines()]
    good = [one for one in names["found"] if one.reward > 0.5]
    assert [warpsmith.candidate_of(chat).strip() for chat in chats] == [one.candidate.strip() for one in good]
    assert all([one["role"] for one in chat] == ["system", "user", "assistant"] for chat in chats)


def test_models_are_asked_as_the_programs_ask_them(client):
    golden = (ROOT / "policy/llm/golden/first.md").read_text()
    # Only a trainer knows its own limits.
    golden = re.sub(r"(?m)^(Turns left|Your reply may have).*\n", "", golden)
    text = client.prompt("starter/softmax_rows")[1]["content"]
    assert text[text.index("# Format"):] == golden[golden.index("# Format"):]


@pytest.mark.parametrize(("form", "triton", "asked", "expected", "language"), [
    ("python_function", [True], "plan", "triton", "python"), ("launcher", [False], "triton", "launcher", "cuda"),
    ("plan", [False], "triton", "plan", "cuda"), ("plan", [], "triton", "triton", "python")])
def test_a_conversation_asks_for_the_form_of_its_answer(client, form, triton, asked, expected, language):
    record = next(warpsmith.records(client, 1))
    record.evaluation |= {"form": form, "kernels": [{"triton": one} for one in triton]}
    record.asked_form = asked
    *prompt, answer = record.chat()["messages"]
    assert prompt == prompt_of(record.task, record.evaluation["device"], form=expected)
    assert answer["content"].startswith(f"```{language}\n")


def test_a_masked_turn_has_no_reward(client, tmp_path, monkeypatch):
    [judged] = run_pages.retained_evaluations(client, 1, 1)
    judged["evaluation"]["outcome"] = {"infrastructure": {"kind": "worker_lost"}}
    monkeypatch.setattr(run_pages, "retained_evaluations", lambda *_: [judged])
    record = next(warpsmith.records(client, 1))
    assert math.isnan(record.reward)
    warpsmith.to_jsonl(tmp_path / "run.jsonl", [record])
    warpsmith.to_parquet(tmp_path / "run.parquet", [record])
    assert json.loads((tmp_path / "run.jsonl").read_text())["reward"] is None
    assert pyarrow.parquet.read_table(tmp_path / "run.parquet")["reward"].to_pylist() == [None]
