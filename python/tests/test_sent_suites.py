"""A suite reaches a real gateway once, and is named by its digest afterwards."""

import asyncio
import json
import pathlib
import uuid

import httpx
import pytest

import warpsmith
from warpsmith import sent_suites

TASK = """  - id: t{}
    inputs: {{x: {{dtype: float32, shape: [n]}}}}
    outputs: {{y: {{dtype: float32, shape: [n], rtol: 1e-4}}}}
    description: {}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * 2
    cases: {{train: [{{n: 64}}]}}
"""


def new_suite(tasks=2):
    body = "".join(TASK.format(number, "é" * 500) for number in range(tasks))
    return f"suite: s{uuid.uuid4().hex}\ntasks:\n{body}"


@pytest.fixture
def bodies(monkeypatch):
    """Records the JSON bodies of all requests."""
    sent = []
    build = httpx.Request.__init__

    def recording(request, *arguments, **keywords):
        build(request, *arguments, **keywords)
        sent.append(json.loads(request.content or "{}"))

    monkeypatch.setattr(httpx.Request, "__init__", recording)
    return sent


def test_rewards_and_prompts_send_a_suite_once(gateway, bodies):
    suite = new_suite()
    for _ in range(2):
        with warpsmith.Client(gateway.url) as client:
            assert client.rewards("t0", ["no kernel"], suite=suite) == [-0.9]
            assert client.rewards("t1", ["no kernel"], suite=suite) == [-0.9]
            assert client.prompt("t1", suite=suite)
    assert sum("suite" in body for body in bodies) == 1


def test_concurrent_requests_share_one_upload(gateway, bodies):
    suite = new_suite()

    async def evaluate():
        async with warpsmith.AsyncClient(gateway.url) as client:
            calls = [client.rewards("t0", ["no kernel"], suite=suite) for _ in range(8)]
            return await asyncio.gather(*calls)

    assert asyncio.run(evaluate()) == [[-0.9]] * 8
    assert sum("suite" in body for body in bodies) == 1


def test_a_broken_suite_and_a_wrong_task_are_reported(gateway):
    with warpsmith.Client(gateway.url) as client:
        with pytest.raises(warpsmith.Refused, match="dtype"):
            client.rewards("t0", ["x"], suite=new_suite().replace("float32", "float33"))
        with pytest.raises(warpsmith.Refused, match="there is no task t7"):
            client.rewards("t7", ["x"], suite=new_suite())


def test_a_gateway_that_lacks_the_uploaded_suite_gets_the_text():
    suite = new_suite()
    judging = sent_suites.DigestJudging("t0", ["x"], first=0, suite=suite, patience_s=1, options={})
    assert "suite" not in json.loads(judging.body)
    refusal = warpsmith.Refused(404, "suite_digest: this gateway does not have that suite")
    assert judging.refused(refusal)
    assert not judging.refused(refusal)
    assert json.loads(judging.body) == {"task": "t0", "candidates": ["x"], "suite": suite}
    with pytest.raises(warpsmith.Refused):
        judging.refused(refusal)


def test_a_retry_with_the_text_is_the_same_evaluation(gateway):
    suite = new_suite()
    request = {"task": "t0", "candidates": ["no kernel"]}
    with warpsmith.Client(gateway.url) as client:
        ids = [
            client.request(
                "POST", "/v1/evaluations", json=request | named, headers={"Idempotency-Key": "k"}
            )["id"]
            for named in ({"suite": suite}, {"suite_digest": sent_suites.text_digest(suite)})
        ]
    assert ids[0] == ids[1]


def test_a_file_is_read_again_only_after_a_change(tmp_path, monkeypatch):
    monkeypatch.setattr(sent_suites, "_SETTLED_NS", -(10**9))
    reads = []
    real_open = pathlib.Path.open

    def counting_open(path, mode="r", *arguments, **options):
        if mode == "rb":
            reads.append(path)
        return real_open(path, mode, *arguments, **options)

    monkeypatch.setattr(pathlib.Path, "open", counting_open)
    path = tmp_path / "mine.yaml"
    for count in (1, 2):
        text = new_suite(count)
        path.write_text(text)
        assert [sent_suites.sent_suite(path).text for _ in range(3)] == [text] * 3
        assert len(reads) == count


def test_a_large_run_is_packed_and_its_files_are_sent_once(gateway, bodies, tmp_path):
    (tmp_path / "large.yaml").write_text(new_suite(300))
    run_file = tmp_path / "run.yaml"
    run_file.write_text(
        "run: large\nsuites: [large.yaml]\npolicy: {kind: random}\nbudget: {evaluations: 8}\n"
        "task_order: learning_progress\n"
    )
    with warpsmith.Client(gateway.url) as client:
        for _ in range(2):
            run = client.submit_run(run_file)
            spec = client.request("GET", f"/v1/runs/{run}/history")["spec"]
            assert (spec["packed_tasks"], spec["task_order"]) == (300, "learning_progress")
            assert client.champions(run) == []
            client.request("DELETE", f"/v1/runs/{run}")
    assert sum("files" in body for body in bodies) == 1
