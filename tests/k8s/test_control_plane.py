"""The chart and its manual against Kubernetes' own controllers, on 16 tainted nodes of 8 GPUs."""

import base64
import itertools
import json
import os
import subprocess
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import pytest
from control_plane import ControlPlane, gpu_cluster
from rendering import CHART, PAGE, ROOT, RUNBOOKS, Object, example, merged

import manual
from processes import await_

NODES = 16
RELEASE_0_2 = "e5dc997"
TOLERANT = example("pod-settings")
GPUS = example("gpu-pools")
TRAINING = example("training-on-kubernetes")
_numbers = itertools.count()


class Release:
    """The release `warpsmith` in a namespace of its own."""

    def __init__(self, cluster: ControlPlane) -> None:
        self.cluster, self.shell = cluster, cluster.shell
        self.namespace = f"test-{next(_numbers)}"
        cluster.create("/api/v1/namespaces", self.namespace)
        self.shell(f"kubectl config set-context --current --namespace {self.namespace}")

    def install(self, *values: Object, chart: Path = CHART) -> None:
        self.shell(f"helm install warpsmith {chart} --values -", merged(*values))

    def upgrade(self, flags: str, values: Object | None = None) -> None:
        self.shell(f"helm upgrade warpsmith {CHART} {flags} --values -", values)

    def get(self, kind: str) -> dict[str, Object]:
        items = json.loads(self.shell(f"kubectl get {kind} --output json"))["items"]
        return {each["metadata"]["name"].removeprefix("warpsmith-"): each for each in items}

    def await_running(self, **wanted: int) -> list[Object]:
        """Returns the running pods once each named component has that many."""

        def reached() -> list[Object] | None:
            time.sleep(0.5)
            pods = self.cluster.run_pods(self.namespace)
            running = [pod for pod in pods if pod["status"]["phase"] == "Running"]
            counts = Counter(component(pod) for pod in running)
            return running if all(counts[name] == n for name, n in wanted.items()) else None

        running: list[Object] = await_(f"running pods {wanted}", reached, 300)
        return running

    def evict_workers(self, pods: list[Object], node: str, healthy: int) -> Counter[int]:
        """Asks once to evict each of a node's workers, and counts the HTTP statuses."""
        await_(
            "the disruption controller",
            lambda: self.get("pdb")["worker-h200"]["status"]["currentHealthy"] == healthy,
        )
        path = f"/api/v1/namespaces/{self.namespace}/pods"
        return Counter(
            self.cluster.api.post(
                f"{path}/{name}/eviction",
                json={"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}},
            ).status_code
            for pod in pods
            if component(pod) == "worker" and pod["spec"]["nodeName"] == node
            if (name := pod["metadata"]["name"])
        )

    def remove(self) -> None:
        self.shell("kubectl delete deploy,sts,ds,job --all")
        await_("the pods to vanish", lambda: not self.cluster.run_pods(self.namespace), 300)
        self.cluster.run_pods(self.namespace)
        self.shell("kubectl uncordon --selector nvidia.com/gpu.present")


def component(pod: Object) -> str:
    return str(pod["metadata"]["labels"]["app.kubernetes.io/component"])


def pool(**settings: object) -> Object:
    return {"workerPools": {"h200": settings}}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    with gpu_cluster(tmp_path_factory.mktemp("control-plane"), NODES) as started:
        yield started


@pytest.fixture
def release(cluster: ControlPlane) -> Iterator[Release]:
    made = Release(cluster)
    yield made
    made.remove()


@pytest.fixture(scope="module")
def released_chart(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("released")
    command = ["git", "-C", str(ROOT), "archive", RELEASE_0_2, "helm"]
    archive = subprocess.run(command, capture_output=True, check=False)
    if archive.returncode != 0:
        pytest.skip(f"the repository lacks commit {RELEASE_0_2}")
    subprocess.run(["tar", "-xC", folder], input=archive.stdout, check=True)
    return folder / "helm/warpsmith"


def test_all_pods_are_scheduled_and_two_nodes_of_a_full_cluster_drain(release: Release) -> None:
    release.install(GPUS, TOLERANT, pool(replicas=8 * NODES))
    singles = dict.fromkeys(["coordinator", "learner", "gateway", "redis", "keys"], 1)
    pods = release.await_running(worker=8 * NODES, clockd=NODES, **singles)
    for drained, node in enumerate(["gpu-2", "gpu-3"]):
        release.shell(f"kubectl cordon {node}")
        assert release.evict_workers(pods, node, 8 * (NODES - drained)) == {201: 8}


def test_the_released_chart_blocks_a_drain_until_it_is_upgraded(
    release: Release, released_chart: Path
) -> None:
    values = merged(GPUS, pool(replicas=8))
    settings = values["workerPools"]["h200"]
    settings["pod"] = merged(settings["pod"], {"nodeSelector": {"kubernetes.io/hostname": "gpu-2"}})
    release.install(values, chart=released_chart)
    pods = release.await_running(worker=8, clockd=0)
    release.shell("kubectl cordon gpu-2")
    assert release.evict_workers(pods, "gpu-2", 8) == {201: 1, 429: 7}

    release.upgrade("--reuse-values")
    release.await_running(clockd=NODES)
    assert set(release.get("deployments")) == {"gateway", "redis", "worker-h200"}
    (drain, _) = manual.commands(RUNBOOKS, "replace-a-gpu-node", "Kubernetes")
    release.shell(f"{drain.strip()} --dry-run=server --timeout=2m")


def test_the_default_values_of_the_released_chart_can_be_reused(
    release: Release, released_chart: Path
) -> None:
    release.install(chart=released_chart)
    release.upgrade("--reuse-values", TOLERANT)
    release.await_running(worker=1, gateway=1, redis=1, keys=1)
    release.upgrade("--reset-then-reuse-values")
    coordinator = release.get("statefulsets")["coordinator"]
    assert "WARPSMITH_KEEP_STORE_PERCENT" in json.dumps(coordinator["spec"])


def test_the_gpu_example_survives_repeated_upgrades(release: Release) -> None:
    release.install(GPUS)
    for replicas, reuse in enumerate(["--reuse-values"] * 2 + ["--reset-then-reuse-values"] * 2):
        release.upgrade(
            f"{reuse} --set workerPools.h200.replicas={replicas},image.tag=next{replicas}"
        )
        deployments = release.get("deployments")
        assert set(deployments) == {"gateway", "redis", "worker-h200"}, reuse
        workers = deployments["worker-h200"]["spec"]
        assert workers["replicas"] == replicas
        assert workers["template"]["spec"]["containers"][0]["image"].endswith(f"{replicas}-cuda")


def test_the_manual_grows_the_volume_without_restarting_the_coordinator(release: Release) -> None:
    def coordinator_uid() -> str:
        pods = release.await_running(coordinator=1)
        return str(next(pod for pod in pods if component(pod) == "coordinator")["metadata"]["uid"])

    release.install(TOLERANT)
    before = coordinator_uid()
    (commands,) = manual.commands(PAGE, "growing-a-volume", "Kubernetes")
    release.shell(commands)
    await_(
        "the StatefulSet to adopt its pod",
        lambda: release.get("statefulsets")["coordinator"]["status"].get("updatedReplicas"),
    )
    claim = release.get("pvc")["data-warpsmith-coordinator-0"]
    assert claim["spec"]["resources"]["requests"] == {"storage": "500Gi"}
    assert coordinator_uid() == before


@pytest.mark.parametrize("kind", ["embedded", "vllm", "sglang"])
def test_training_pods_are_restricted_and_ranks_get_whole_nodes(
    release: Release, kind: str
) -> None:
    restricted = "pod-security.kubernetes.io/enforce=restricted"
    release.shell(f"kubectl label namespace {release.namespace} {restricted}")
    release.install(TRAINING, {"training": {"nodes": 3, "servers": {"kind": kind}}})
    pods = release.await_running(learner=1, trainer=2, server=4, worker=1)
    ranks = [pod for pod in pods if component(pod) in ("learner", "trainer")]
    assert len({pod["spec"]["nodeName"] for pod in ranks}) == 3
    assert sum(name.startswith("cache-") for name in release.get("pvc")) == 7


def test_training_can_be_enabled_on_the_released_chart(
    release: Release, released_chart: Path
) -> None:
    release.install(chart=released_chart)
    with pytest.raises(AssertionError, match="upgrade once with --reset-then-reuse-values"):
        release.upgrade("--reuse-values", TRAINING)
    release.upgrade("--reset-then-reuse-values", TRAINING)
    release.await_running(trainer=1, server=4)
    release.upgrade("--reuse-values --set training.servers.replicas=2")
    release.await_running(server=2)


def test_the_key_job_adds_missing_keys_and_replaces_none(release: Release, tmp_path: Path) -> None:
    release.install()
    (job,) = release.get("jobs").values()
    (container,) = job["spec"]["template"]["spec"]["containers"]
    release.shell(f"kubectl create token warpsmith-keys >{tmp_path}/token")
    (tmp_path / "ca.crt").symlink_to(release.cluster.certificate)
    script = container["args"][-1].replace("/account/", "/work/").replace("/work/", f"{tmp_path}/")
    server = str(release.cluster.api.base_url).rstrip("/")
    env = {"PATH": os.pathsep.join([os.environ["WARPSMITH_BIN"], os.environ["PATH"]])}
    for each in container["env"]:
        value = each.get("value", "")  # The API omits an empty value.
        env[each["name"]] = value.replace("https://kubernetes.default.svc", server)

    def run_job() -> Object:
        subprocess.run([*container["args"][:-1], script], env=env, check=True)
        return dict(release.get("secrets")["keys"]["data"])

    first = run_job()
    assert {"peers.toml", "tls.crt", "model-key", "model-admin-key", "trainer-token"} <= set(first)
    assert run_job() == first
    removal = json.dumps({"data": {"trainer-token": None}})
    release.shell(f"kubectl patch secret warpsmith-keys --type merge --patch '{removal}'")
    second = run_job()
    assert {name for name in first if first[name] != second[name]} == {"trainer-token"}

    def lines_after(**values: str) -> list[list[str]]:
        env.update(values)
        return [
            line.split() for line in base64.b64decode(run_job()["tokens"]).decode().splitlines()
        ]

    before = lines_after()
    assert before[1][3] == "tenant=default"
    added = lines_after(TENANTS="red", RULES="reader sub=*\nsubmitter a=b tenant=$c")
    assert added[:3] == before
    assert [(line[1], line[3]) for line in added[3:5]] == [
        ("red-reader", "tenant=red"),
        ("red-submitter", "tenant=red"),
    ]
    assert added[6] == ["oidc", "submitter", "a=b", "tenant=$c"]
    assert lines_after(RULES="") == added[:5]
