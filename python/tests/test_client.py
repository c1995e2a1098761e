"""The client against a real gateway, coordinator and worker."""
import asyncio
import functools
import signal
import ssl
import subprocess

import httpx
import pytest

import warpsmith
from processes import await_

TASK = "starter/softmax_rows"
TIMEOUT_S = 180  # This only guards against hangs.
get = functools.partial(httpx.get, timeout=TIMEOUT_S)


@pytest.fixture
def client(gateway):
    with warpsmith.Client(gateway.url) as client:
        yield client


def test_nobody_knows_a_gateway(monkeypatch, tmp_path):
    monkeypatch.delenv("WARPSMITH_URL", raising=False)
    monkeypatch.chdir(tmp_path)
    with pytest.raises(warpsmith.NoGateway, match="warpsmith up"):
        warpsmith.Client()


def test_does_not_ask_to_start_an_up_that_is_starting(monkeypatch, tmp_path):
    monkeypatch.delenv("WARPSMITH_URL", raising=False)
    monkeypatch.chdir(tmp_path)
    (tmp_path / "runs/current").mkdir(parents=True)
    (tmp_path / "runs/current/up.pid").write_text("1")
    with pytest.raises(warpsmith.NoGateway, match="not ready: try again"):
        warpsmith.Client()


def test_a_gateway_that_is_away_is_waited_for_and_then_told():
    client = warpsmith.Client("http://127.0.0.1:1", patience_s=0.3)
    with pytest.raises(warpsmith.Unavailable, match="WARPSMITH_URL"):
        client.evaluate(TASK, ["x"])


def test_a_wrong_request_says_what_to_write(client, starter):
    with pytest.raises(warpsmith.Refused, match="did you mean starter/softmax_rows"):
        client.evaluate("softmax_row", [starter])
    with pytest.raises(warpsmith.Refused, match="abacus"):
        client.evaluate(TASK, [starter], device="abacus")
    with pytest.raises(warpsmith.Refused, match="unknown member `sed`"):
        client.evaluate(TASK, [starter], sed=1)
    with pytest.raises(ValueError, match="there are: "):
        client.rewards(TASK, [starter], kind="fame")


def test_verdicts_come_in_the_order_of_the_candidates(client, starter):
    told = []
    candidates = [starter, "no kernel", starter + "// two\n"]
    results = client.evaluate(TASK, candidates, progress=lambda done, of: told.append((done, of)))
    assert [result.index for result in results] == [0, 1, 2]
    assert [result.correct for result in results] == [True, False, True]
    assert results[1].label == "rejected" and results[1].describe
    assert results[0].device["kind"] == "simulated" and results[0].model_extra["depth"] == "measure"
    assert told == [(1, 3), (2, 3), (3, 3)]
    good, bad, _ = client.rewards(TASK, candidates)
    assert good > 0 > bad


def test_a_task_of_ones_own(client, tmp_path):
    suite = tmp_path / "mine.yaml"
    suite.write_text("""suite: mine
tasks:
  - id: twice
    inputs: {x: {dtype: float32, shape: [n]}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * 2
    cases: {train: [{n: 64}]}
    starter: twice.cu
""")
    kernel = """/* warpsmith
launches:
  - {kernel: twice, grid: "ceil_div(n, 256)", block: 256, args: "x, y, n"}
*/
__global__ void twice(const float* x, float* y, int n) {}
"""
    [result] = client.evaluate("twice", [kernel], suite=suite)
    assert result.model_extra["task"] == "mine/twice" and result.rewards, result


def test_many_candidates_come_once_each(client, starter):
    results = client.evaluate(TASK, [f"{starter}// {i}\n" for i in range(500)])
    assert [result.index for result in results] == list(range(500))
    assert all(result.correct for result in results)


def test_a_gateway_that_is_killed_costs_no_verdict(gateway, starter):
    """The same request finds the same evaluation, by a gateway that knows nothing of the one before."""
    url = gateway.start(name="gateway-2")
    client = warpsmith.Client(url)
    seen = []
    for result in client.stream(TASK, [f"{starter}// killed {i}\n" for i in range(200)]):
        seen.append(result.index)
        if len(seen) == 5:
            gateway.cluster.kill("gateway-2")
            assert gateway.start(name="gateway-2", listen=url.rpartition("/")[2]) == url
    assert sorted(seen) == list(range(200))


def test_many_wait_at_once(gateway, starter):
    async def all_of_them():
        async with warpsmith.AsyncClient(gateway.url) as client:
            return await asyncio.gather(*(client.rewards(TASK, [f"{starter}// alone {i}\n"]) for i in range(100)))

    assert all(reward is not None and reward > 0 for [reward] in asyncio.run(all_of_them()))


def test_runs_are_submitted_followed_and_cancelled(client, gateway):
    run = client.submit_run("run: http\nsuites: [starter]\npolicy: {kind: random}\nbudget: {evaluations: 100000}\n"
                            "device: simulated\n")
    assert client.run(run)["name"] == "http"
    assert client.request("DELETE", f"/v1/runs/{run}")["state"] == "cancelled"
    assert isinstance(client.champions(run), list)
    with pytest.raises(warpsmith.Refused, match="no run 999"):
        client.run(999)


def test_only_devices_that_will_do_judge(client, starter):
    unjudged, = client.evaluate(TASK, [starter], needs={"model": "Z9000"}, deadline_s=0.2)
    assert "(model Z9000)" in unjudged.error
    assert client.evaluate(TASK, [starter], needs={"devices": 1})[0].correct


def test_a_confirmed_kernel_stands_on_the_leaderboard(client, starter):
    assert client.evaluate(TASK, [starter], depth="confirm", tenant="vision")[0].correct
    board, = client.leaderboard("softmax_rows")
    assert board["kernels"][0]["candidate"] == starter and board["kernels"][0]["tenant"] == "vision"
    assert client.leaderboard()[0]["kernels"][0]["candidate"] == ""


def test_the_coordinator_is_away_and_comes_back(gateway, client, starter):
    process = gateway.cluster.processes["coordinator"]
    process.send_signal(signal.SIGSTOP)
    try:
        answer = get(f"{gateway.url}/readyz")
        assert answer.status_code == 503 and answer.headers["retry-after"]
        assert "check that it is running" in answer.json()["detail"]
        assert get(f"{gateway.url}/healthz").status_code == 200
    finally:
        process.send_signal(signal.SIGCONT)
    assert client.rewards(TASK, [starter + "// back\n"])[0] > 0


def test_prometheus_sees_every_process(gateway, client, starter):
    assert client.evaluate(TASK, [starter + "// counted\n"])[0].correct
    addresses = [gateway.url, *(f"http://{address}" for address in gateway.metrics.values())]
    for address, metric in zip(addresses, ('gateway_requests_total{status="200"}', "evaluations_total{",
                                           'worker_evaluations_total{outcome="correct"}')):
        assert get(f"{address}/readyz").status_code == get(f"{address}/healthz").status_code == 200
        await_(metric, lambda at=address, name=metric: f"\nwarpsmith_{name}" in get(f"{at}/metrics").text)


def test_tokens_say_who_may_do_what(gateway, starter, tmp_path):
    secret = "s" * 32
    (tmp_path / "tokens").write_text(f"submitter sven {secret}\n")
    url = gateway.start("--tokens", str(tmp_path / "tokens"), name="gateway-3")
    with pytest.raises(warpsmith.Refused, match="needs a token") as refused:
        warpsmith.Client(url).evaluate(TASK, [starter])
    assert refused.value.status == get(f"{url}/metrics").status_code == 401
    assert get(f"{url}/metrics?all", headers={"authorization": f"Bearer {secret}"}).status_code == 200
    client = warpsmith.Client(url, secret)
    assert client.rewards(TASK, [starter])[0] > 0
    with pytest.raises(warpsmith.Refused, match="sven is a submitter"):
        client.request("POST", "/v1/workers/drain", json={"worker": "any"})


def test_other_machines_need_tokens_and_a_certificate(gateway, tmp_path):
    def refused(*flags):
        done = subprocess.run([gateway.program, "--coordinator", gateway.cluster.address, *flags],
                              capture_output=True, text=True, timeout=60)
        assert done.returncode == 2, done.stderr
        return done.stderr

    assert "--certificate" in refused("--listen", "0.0.0.0:0")
    key, certificate = str(tmp_path / "key.pem"), str(tmp_path / "certificate.pem")
    assert "PEM" in refused("--listen", "127.0.0.1:0", "--certificate", certificate, "--certificate-key", key)
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                    "-keyout", key, "-out", certificate, "-days", "1", "-subj", "/CN=localhost", "-addext",
                    "subjectAltName=IP:127.0.0.1"], check=True, capture_output=True)
    url = gateway.start("--certificate", certificate, "--certificate-key", key, name="gateway-5")
    assert url.startswith("https://")
    trusted = ssl.create_default_context(cafile=certificate)
    assert "starter" in [suite["name"] for suite in get(f"{url}/v1/suites", verify=trusted, trust_env=False).json()]


def test_what_is_too_long_is_refused_and_said(gateway):
    url = gateway.start("--max-body-mb", "1", name="gateway-4")
    answer = httpx.post(f"{url}/v1/evaluations", content=b" " * (3 << 20),
                        headers={"Content-Type": "application/json"}, timeout=TIMEOUT_S)
    assert answer.status_code == 413 and "fewer candidates" in answer.json()["detail"]


def test_a_gateway_that_is_asked_too_much_still_says_that_it_lives(gateway):
    url = gateway.start("--requests-per-second", "0.001", name="gateway-6")
    assert get(f"{url}/v1/suites").status_code == 200
    assert get(f"{url}/v1/suites").status_code == 429
    assert get(f"{url}/healthz").status_code == 200


def test_a_wait_for_a_device_is_logged(client, starter, caplog):
    client.rewards(TASK, ["no kernel"])  # This waits until the worker has joined.
    [result] = client.evaluate(TASK, [starter], needs={"triton": True}, deadline_s=10)
    assert result.reward() is None and "(Triton)" in caplog.text
