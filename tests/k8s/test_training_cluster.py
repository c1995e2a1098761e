"""The chart trains the tiny model with two ranks on the cluster that KUBECONFIG names.

WARPSMITH_TEST_REGISTRY names the registry of the images, which include `engine` and `puller`. The
cluster needs a default storage class that offers ReadWriteMany, and enforced NetworkPolicies.
"""

import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from exactly_once import check_consumed_once
from local_pods import BIN
from rendering import CHART, Object, example, helm_path, merged
from tiny_training import EVALUATIONS, PRETRAINING, RUN, SUITE, TIMEOUT_S, write_run

from processes import await_, die_with_parent

NAMESPACE = "warpsmith-training-test"
GATEWAY, WORKER = "deploy/warpsmith-gateway", "deploy/warpsmith-worker-host"
COORDINATOR, LEARNER = "warpsmith-coordinator-0", "warpsmith-learner-0"
SMALL = {"resources": {"requests": {"cpu": "20m", "memory": "64Mi"}}}  # All pods fit one node.
STORAGE = {"storage": {"size": "1Gi", "whenDeleted": "Delete"}}
VALUES = {
    "training": {"settings": {"backoff_s": 0.1}, "servers": SMALL | {"replicas": 2}},
    "redis": SMALL,
    "coordinator": SMALL | STORAGE,
    "learner": SMALL | STORAGE,
    "gateway": SMALL,
    "workerDefaults": SMALL | {"drainSeconds": 5},
}
CLAIM = {
    "apiVersion": "v1",
    "kind": "PersistentVolumeClaim",
    "metadata": {"name": "models"},
    "spec": {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}},
}


def kubectl(*words: str, stdin: bytes = b"") -> bytes:
    command = ["kubectl", "--namespace", NAMESPACE, *words]
    return subprocess.check_output(command, input=stdin, timeout=TIMEOUT_S)


def helm(verb: str, *words: str, values: Object) -> None:
    command = [helm_path(), verb, "warpsmith", str(CHART), "--namespace", NAMESPACE, *words]
    subprocess.run([*command, "--values=-"], input=json.dumps(values), text=True, check=True)


def shell(pod: str, script: str) -> bytes:
    return kubectl("exec", "--quiet", pod, "--", "bash", "-ec", script)


def pods() -> list[Object]:
    listed = json.loads(kubectl("get", "pods", "--output=json"))["items"]
    return [pod for pod in listed if pod["status"]["phase"] != "Succeeded"]


def await_pods() -> None:
    kubectl("rollout", "status", "statefulset,deployment", f"--timeout={TIMEOUT_S}s")


def await_run(what: str, condition: Callable[[Object], object]) -> Object:
    def reached() -> Object | None:
        time.sleep(2)
        try:
            run: Object = json.loads(shell(GATEWAY, "warpsmith status 1 --json"))
        except subprocess.CalledProcessError:  # The gateway or the coordinator is starting.
            return None
        assert condition(run) or not run["ended_at_ms"], f"the run ended before {what}: {run}"
        return run if condition(run) else None

    run: Object = await_(what, reached, TIMEOUT_S)
    print(f"{time.strftime('%X')} {what}: {run['finished_evaluations']} evaluations", flush=True)
    return run


@pytest.fixture
def registry() -> Iterator[str]:
    """Yields the images' registry, while the test's namespace exists."""
    name = os.environ.get("WARPSMITH_TEST_REGISTRY")
    if not name or not shutil.which("kubectl"):
        pytest.skip("needs kubectl, a cluster, and the images in WARPSMITH_TEST_REGISTRY")
    kubectl("create", "namespace", NAMESPACE)
    try:
        yield name
        print(kubectl("get", "pods,events").decode())  # pytest shows this after a failure.
    finally:
        kubectl("delete", "namespace", NAMESPACE)


def pretrain(folder: Path) -> None:
    """Writes the tiny model to `folder`/tiny, with a local cluster that evaluates its data."""
    how = {"cwd": folder, "env": os.environ | {"WARPSMITH_PYTHON": sys.executable}}
    command = [BIN / "warpsmith", "up", "--device=host"]
    with subprocess.Popen(command, preexec_fn=die_with_parent, **how) as up:
        try:
            await_("the local cluster", (folder / "runs/default/address").exists)
            subprocess.check_call([command[0], "tiny-model", SUITE, "tiny", PRETRAINING], **how)
        finally:
            up.terminate()


def install(registry: str, model: Path) -> None:
    kubectl("apply", "--filename=-", stdin=json.dumps(CLAIM).encode())
    values = merged(example("local-models"), VALUES)
    # The first revision takes ownership of the volumes, in case the storage ignores fsGroup.
    helm("install", values=values | {"image": {"registry": registry}, "chownVolumes": True})
    kubectl("rollout", "status", "statefulset/warpsmith-learner", f"--timeout={TIMEOUT_S}s")
    kubectl("cp", str(model), f"{LEARNER}:/cache/tiny")
    await_pods()
    helm("upgrade", "--reuse-values", values={"chownVolumes": False})
    await_pods()
    kubectl("label", "namespace", NAMESPACE, "pod-security.kubernetes.io/enforce=restricted")


def check_network_policies() -> None:
    def reaches(pod: str, host: str, port: int) -> bool:
        script = f"getent hosts {host} >/dev/null; timeout 5 bash -c '</dev/tcp/{host}/{port}'"
        return shell(pod, f"{script} && echo open || true") == b"open\n"

    agent = ("warpsmith-trainer-0.warpsmith-trainer", 7413)
    server = ("warpsmith-server-0.warpsmith-server", 8000)
    # A firewall may need some time to learn of a new pod.
    for allowed, denied, target in ((LEARNER, WORKER, agent), (WORKER, GATEWAY, server)):
        await_(f"{allowed} to reach {target}", lambda a=allowed, t=target: reaches(a, *t))
        await_(f"{denied} not to reach {target}", lambda d=denied, t=target: not reaches(d, *t))


def copy_results(folder: Path) -> None:
    """Copies the store and the checkpoints' manifests into the layout of a local cluster."""
    for name in ("coordinator", "learner"):
        (folder / name).mkdir(parents=True)
    store = shell(COORDINATOR, "warpsmith backup /tmp/copy --directory /data >&2; cat /tmp/copy")
    (folder / "coordinator/store.sqlite").write_bytes(store)
    manifests = shell(LEARNER, "cd /data; tar -c run-1/*.json")
    subprocess.run(["tar", "-xC", folder / "learner"], input=manifests, check=True)


def test_training_loses_nothing_when_each_pod_is_deleted_once(registry: str, tmp_path: Path):
    write_run(tmp_path)
    pretrain(tmp_path)
    install(registry, tmp_path / "tiny")
    check_network_policies()
    for name in (SUITE, RUN):
        text = (tmp_path / name).read_bytes()
        kubectl("exec", "--stdin", GATEWAY, "--", "tee", f"/tmp/{name}", stdin=text)
    shell(GATEWAY, f"cd /tmp; warpsmith run --detach {RUN}")
    run = await_run("the first step", lambda run: run["version"]["step"])
    assert b"received a command" in kubectl("logs", "warpsmith-trainer-0"), "no second rank ran"

    victims = pods()
    components = {pod["metadata"]["labels"]["app.kubernetes.io/component"] for pod in victims}
    assert components == set("coordinator gateway learner redis server trainer worker".split())
    for name in (pod["metadata"]["name"] for pod in victims):
        kubectl("delete", "pod", name)
        step = await_run(f"the status after {name}", lambda run: True)["version"]["step"]
        await_pods()
        # One step may have finished just before the deletion, so only a second one shows recovery.
        await_run(f"two steps after {name}", lambda run, s=step: run["version"]["step"] >= s + 2)

    run = await_run("the end", lambda run: run["ended_at_ms"])
    assert (run["state"], run["finished_evaluations"]) == ("complete", EVALUATIONS)
    assert run["trajectories_consumed"] == run["trajectories_accepted"]
    assert b"received a command" in kubectl("logs", "warpsmith-trainer-0"), "no second rank ran"
    copy_results(tmp_path / "results")
    assert len(check_consumed_once(tmp_path / "results", 1)) == run["version"]["step"]
