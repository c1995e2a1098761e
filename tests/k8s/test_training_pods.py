"""The chart's pods, run as local processes, train the tiny model with two ranks and two servers."""

import contextlib
import json
import os
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import httpx
import pytest
from exactly_once import check_consumed_once
from files_test import panels
from local_pods import BIN, LocalPods
from programs import program
from rendering import Object, example, render
from tiny_training import PRETRAINING, RUN, SUITE, TIMEOUT_S, check_budget_spent, write_run

from processes import await_, die_with_parent, free_port

VALUES = {
    "training": {"settings": {"backoff_s": 0.1}, "servers": {"replicas": 2}},
    "gateway": {"replicas": 0},
    "workerPools": {"host": {"modelsSecret": "hosted"}},
}


class Release:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.pods = LocalPods(render(example("local-models"), VALUES), folder)
        self._keys = self.pods.create_keys()
        hosted = self.pods.secrets / "hosted"
        hosted.mkdir()
        (hosted / "models.toml").write_text('[hosted]\nurl = "http://model.invalid/v1"\n')

    def call(self, *words: str) -> str:
        env = os.environ | {
            "WARPSMITH_COORDINATOR": f"tcp://{self.pods.address['coordinator-0']}:7411",
            "WARPSMITH_KEYS": str(self._keys / "client.key"),
        }
        return subprocess.check_output(
            [BIN / "warpsmith", *words], cwd=self.folder, env=env, text=True, timeout=TIMEOUT_S
        )

    def await_run(self, what: str, condition: Callable[[Object], object]) -> Object:
        def reached() -> Object | None:
            time.sleep(1)
            self.pods.check_running()
            try:
                run: Object = json.loads(self.call("status", "1", "--json"))
            except subprocess.CalledProcessError:  # The coordinator is starting.
                return None
            assert condition(run) or not run["ended_at_ms"], f"the run ended before {what}: {run}"
            return run if condition(run) else None

        run: Object = await_(what, reached, TIMEOUT_S)
        return run


@pytest.fixture
def release(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Release]:
    made = Release(tmp_path_factory.mktemp("pods"))
    with contextlib.ExitStack() as stack:
        for pod in made.pods.address:
            stack.callback(made.pods.delete, pod)
            if pod != "server-1":
                made.pods.start(pod)
        yield made


def check_dashboard(release: Release) -> None:
    """Has Prometheus scrape the pods, and expects data for each query of the dashboard."""
    ports = {"learner-0": 9464, "worker-host-0": 9464, "server-0": 7412, "server-1": 7412}
    targets = [
        {
            "targets": [f"{release.pods.address[pod]}:{port}"],
            "labels": {"pod": pod, "container": "warpsmith-server" if port == 7412 else pod},
        }
        for pod, port in ports.items()
    ]
    scrape = {"job_name": "pods", "scrape_interval": "1s", "static_configs": targets}
    (release.folder / "prometheus.yml").write_text(json.dumps({"scrape_configs": [scrape]}))
    address = f"127.0.0.1:{free_port()}"
    command = [program("prometheus", BIN.parent / "prometheus"), f"--web.listen-address={address}"]
    command += ["--config.file=prometheus.yml", "--storage.tsdb.path=series"]

    def has_data(query: str) -> bool:
        with contextlib.suppress(httpx.TransportError):
            parameters = {"query": query.replace("$__rate_interval", "1m")}
            reply = httpx.get(f"http://{address}/api/v1/query", params=parameters, trust_env=False)
            values = reply.json()["data"]["result"] if reply.is_success else []
            return any("_total" not in query or float(each["value"][1]) > 0 for each in values)
        return False

    queries = [each for title, texts in panels() if "language model" in title for each in texts]
    assert queries
    with subprocess.Popen(command, cwd=release.folder, preexec_fn=die_with_parent) as prometheus:
        try:
            for query in queries:
                await_(query, lambda query=query: has_data(query))
        finally:
            prometheus.kill()


def test_training_loses_nothing_when_each_pod_is_deleted_once(release: Release) -> None:
    write_run(release.folder)
    coordinator = f"--coordinator=tcp://{release.pods.address['coordinator-0']}:7411"
    await_("the coordinator", (release.pods.claims / "data-coordinator-0/address").exists)
    release.call("tiny-model", SUITE, "claims/models/tiny", PRETRAINING, coordinator)
    release.call("run", "--detach", RUN)
    release.await_run("the first step", lambda run: run["version"]["step"])
    release.pods.start("server-1")  # The operator scales the servers up.
    scaled = release.folder / "server-1.log"
    release.await_run("the new server's weights", lambda _: "weights_loaded" in scaled.read_text())
    check_dashboard(release)

    for pod in release.pods.address:
        step = release.await_run("the status", lambda run: True)["version"]["step"]
        release.pods.delete(pod)
        release.pods.start(pod)
        # One step may have finished just before the deletion, so only a second one shows recovery.
        release.await_run(
            f"two steps after {pod}", lambda run, step=step: run["version"]["step"] >= step + 2
        )
    run = release.await_run("the end", lambda run: run["ended_at_ms"])
    check_budget_spent(run)
    assert (release.folder / "trainer-0.log").read_text().count("received a command") >= 3

    for component in ("coordinator", "learner"):
        release.pods.delete(f"{component}-0")
        (release.folder / component).symlink_to(release.pods.claims / f"data-{component}-0")
    check_consumed_once(release.folder, 1)
