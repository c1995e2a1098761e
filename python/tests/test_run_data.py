"""What a run found, as data and as functions."""
import json
import re

import pyarrow.parquet
import pytest
from conftest import ROOT

import warpsmith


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
