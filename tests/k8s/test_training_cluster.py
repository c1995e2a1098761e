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
from helm_release import LEARNER, MODELS_CLAIM, SMALL_VALUES, Release
from local_pods import BIN
from rendering import Object, example, merged
from tiny_training import PRETRAINING, RUN, SUITE, TIMEOUT_S, check_budget_spent, write_run

from cluster_up import cluster_up
from processes import await_

RELEASE = Release("warpsmith-training-test")
GATEWAY, WORKER = "deploy/warpsmith-gateway", "deploy/warpsmith-worker-host"
kubectl, shell, await_pods = RELEASE.kubectl, RELEASE.shell, RELEASE.await_pods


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
    kubectl("create", "namespace", RELEASE.namespace)
    try:
        yield name
        print(kubectl("get", "pods,events").decode())  # pytest shows this after a failure.
    finally:
        kubectl("delete", "namespace", RELEASE.namespace)


def pretrain(folder: Path) -> None:
    """Writes the tiny model to `folder`/tiny, with a local cluster that evaluates its data."""
    program, variables = BIN / "warpsmith", {"WARPSMITH_PYTHON": sys.executable}
    with cluster_up(program, folder, "--device=host", variables=variables):
        command = [program, "tiny-model", SUITE, "tiny", PRETRAINING]
        subprocess.check_call(command, cwd=folder, env=os.environ | variables)


def install(registry: str, model: Path) -> None:
    RELEASE.apply(MODELS_CLAIM)
    values = merged(
        example("local-models"), SMALL_VALUES, {"training": {"servers": {"replicas": 2}}}
    )
    # The first revision takes ownership of the volumes, in case the storage ignores fsGroup.
    RELEASE.helm("install", values=values | {"image": {"registry": registry}, "chownVolumes": True})
    await_pods("statefulset/warpsmith-learner")
    kubectl("cp", str(model), f"{LEARNER}:/cache/tiny")
    await_pods()
    RELEASE.helm("upgrade", "--reuse-values", values={"chownVolumes": False})
    await_pods()
    kubectl(
        "label", "namespace", RELEASE.namespace, "pod-security.kubernetes.io/enforce=restricted"
    )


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

    victims = RELEASE.pods()
    components = {pod["metadata"]["labels"]["app.kubernetes.io/component"] for pod in victims}
    assert components == set("coordinator gateway learner redis server trainer worker".split())
    for name in (pod["metadata"]["name"] for pod in victims):
        kubectl("delete", "pod", name)
        step = await_run(f"the status after {name}", lambda run: True)["version"]["step"]
        await_pods()
        # One step may have finished just before the deletion, so only a second one shows recovery.
        await_run(f"two steps after {name}", lambda run, s=step: run["version"]["step"] >= s + 2)

    run = await_run("the end", lambda run: run["ended_at_ms"])
    check_budget_spent(run)
    assert run["trajectories_consumed"] == run["trajectories_accepted"]
    assert b"received a command" in kubectl("logs", "warpsmith-trainer-0"), "no second rank ran"
    RELEASE.copy_results(tmp_path / "results")
    assert len(check_consumed_once(tmp_path / "results", 1)) == run["version"]["step"]
