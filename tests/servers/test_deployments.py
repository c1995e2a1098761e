"""Training on two real replicas, which start as the Slurm script and the chart start them."""

import contextlib
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import httpx
import psutil
import pytest
from local_cluster import RUN_TIMEOUT_S, Cluster, Object, call, local_cluster, running
from real_server import RealServer, require
from rendered import BIN, MODEL, from_chart, from_slurm

from processes import await_, free_port


@dataclass(frozen=True)
class Deployment:
    kind: str
    tuning: str
    folder: Path
    servers: list[RealServer]
    cluster: Cluster

    def loads(self, replica: int, run: int) -> int:
        """Returns how many versions of the run this replica's puller has loaded."""
        lines = (self.folder / f"puller-{replica}.log").read_text().splitlines()
        name = re.compile(rf"warpsmith-(adapter|model)-{run}-")
        return sum("weights_loaded" in line and bool(name.search(line)) for line in lines)


@pytest.fixture(
    scope="module", params=["vllm-lora", "vllm-full", "sglang-lora", "sglang-full"], name="site"
)
def deployment(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Deployment]:
    kind, tuning = request.param.split("-")
    require(kind)
    base, folder = request.getfixturevalue("base"), tmp_path_factory.mktemp(request.param)
    port = free_port(4)
    slurm = from_slurm(kind, tuning == "full", base, port, folder)
    # With LoRA, each of vLLM's two front ends serves one replica.
    env = {"VLLM_USE_RUST_FRONTEND": "1"} if request.param == "vllm-lora" else {}
    chart = from_chart(kind, tuning == "full", base, port + 2, folder, **env)
    with contextlib.ExitStack() as stack:
        servers = []
        for index, replica in enumerate([slurm, chart]):
            servers.append(RealServer(kind, replica.command, port + 2 * index, folder))
            stack.callback(servers[-1].kill)
            servers[-1].start()
            puller = [BIN / "warpsmith-puller", "--models", replica.models, "--model", MODEL]
            puller += ["--listen", f"127.0.0.1:{port + 2 * index + 1}"]
            puller += ["--directory", replica.directory]
            stack.enter_context(running(puller, folder, f"puller-{index}.log"))
        cluster = stack.enter_context(local_cluster(folder, slurm.models))
        for server in servers:
            server.await_ready()
        yield Deployment(kind, tuning, folder, servers, cluster)


def check_gaps(history: Object) -> None:
    """The gap must stay small after updates that have changed the weights."""
    steps = [step for step in history["steps"] if step["turns"] > 0]
    gaps = [step["sampler_gap"] for step in steps]
    print(f"largest sampler gap of {len(gaps)} steps: {max(gaps):.1e}")
    assert any(step["gradient_norm"] > 0 for step in steps[:-1])
    assert 0 < max(gaps) < 1e-4


def test_doctor_passes_both_replicas_and_names_the_flag_of_the_other_tuning(site: Deployment):
    table = call(site.folder, "doctor", "--models", "models.toml")
    print(table)
    other_tuning = {
        ("vllm", "lora"): "note +{} tuning: full .*VLLM_SERVER_DEV_MODE=1",
        ("vllm", "full"): "note +{} tuning: lora .*--enable-lora and VLLM_ALLOW_RUNTIME_LORA_UPD",
        ("sglang", "lora"): "ok +{} tuning: full",
        ("sglang", "full"): "note +{} tuning: lora .*start the server with --enable-lora",
    }[site.kind, site.tuning]
    parts = ["key", "token ids", "sampler gap", f"tuning: {site.tuning}"]
    for replica in (f"{MODEL}.0", f"{MODEL}.1"):
        for row in [*(f"ok +{{}} {part}" for part in parts), other_tuning]:
            assert re.search(row.format(replica), table), table
    assert table.count("note ") == 2 * other_tuning.count("note "), table


def test_slurms_server_needs_a_key_that_is_not_on_its_command_line(site: Deployment):
    server, key = site.servers[0], (site.folder / "secrets/model-key").read_text().strip()
    route = {"vllm": "/collective_rpc", "sglang": "/update_weights_from_disk"}[site.kind]
    with httpx.Client(base_url=server.url, trust_env=False, timeout=RUN_TIMEOUT_S) as client:
        assert client.post(route, json={}).status_code == 401
        assert client.get("/v1/models").status_code == 401
        assert client.get("/v1/models", headers={"Authorization": f"Bearer {key}"}).is_success
    port = "--port=" + server.url.rpartition(":")[2]
    commands = [each.info["cmdline"] or [] for each in psutil.process_iter(["cmdline"])]
    (command,) = {" ".join(words) for words in commands if port in words}
    assert key not in command


def test_both_replicas_sample_from_each_version(site: Deployment):
    before = [server.replies() for server in site.servers]
    run = site.cluster.submit(4, tuning=site.tuning)
    history = site.cluster.finish(run)
    check_gaps(history)
    assert history["status"]["correct_evaluations"] > 0
    assert history["status"]["infrastructure_evaluations"] == 0
    for index, server in enumerate(site.servers):
        assert site.loads(index, run) >= 4
        assert server.replies() > before[index]


def test_tool_calls_keep_the_trainers_distribution(site: Deployment):
    run = site.cluster.submit(3, tuning=site.tuning, tools=["compile"], tool_calls=1)
    history = site.cluster.finish(run)
    check_gaps(history)
    assert history["status"]["spent"]["calls"] >= 4
    assert history["status"]["correct_evaluations"] > 0


def test_a_run_survives_the_death_of_one_server_and_then_of_both(site: Deployment):
    run = site.cluster.submit(8, tuning=site.tuning)
    site.cluster.await_step(run, 1)
    site.servers[0].kill()
    site.cluster.await_step(run, site.cluster.client.run(run)["version"]["step"] + 2)
    site.servers[1].kill()
    await_("the hold", lambda: "puller" in site.cluster.client.run(run)["problem"], RUN_TIMEOUT_S)
    loads = site.loads(0, run)
    site.servers[0].start()
    history = site.cluster.finish(run)
    check_gaps(history)
    assert site.loads(0, run) > loads
    assert history["status"]["finished_evaluations"] == 64
