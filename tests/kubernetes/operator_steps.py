"""What an operator does to a release during a run. STEPS has the order."""

import json
import re
from collections.abc import Callable

import pytest
from helm_release import COORDINATOR, LEARNER, SMALL, SMALL_VALUES
from installation import RUN, Installation, checkpoint_of, poll, runbook
from laptop import report
from rendering import ROOT, Object, merged
from service_pods import BUCKET, HTTP_PORT, HTTPS_PORT, PASSWORD, PREFIX

STANDBY = "warpsmith-coordinator-1"
_BAD_FLAG = "--keep-runs-day=30"
_REFUSED, _WRONG_STORE = 2, 6  # These are exit statuses.
_SERVICE = {"type": "NodePort", "annotations": {"example.com/team": "kernels"}}
_EVALUATE = """
import json, sys, warpsmith
[result] = warpsmith.Client().evaluate("starter/bias_residual_scale", [sys.stdin.read()],
                                       depth="screen", baselines=["compile"], seed=int(sys.argv[1]))
print(json.dumps(result.outcome))
"""


def _claim_sizes(site: Installation) -> list[str]:
    claims = (site.release.get(f"pvc/data-{pod}") for pod in (COORDINATOR, STANDBY))
    return [claim["spec"]["resources"]["requests"]["storage"] for claim in claims]


def _await_exit(site: Installation, pod: str, status: int) -> str:
    """Waits until a pod's container has exited with a status, and returns that container's log."""

    def log() -> str | None:
        found = [each for each in site.release.pods() if each["metadata"]["name"] == pod]
        for container in found[0]["status"].get("containerStatuses", []) if found else []:
            for state, flag in ("state", ""), ("lastState", "--previous"):
                if container[state].get("terminated", {}).get("exitCode") == status:
                    text = site.type(f"kubectl logs {pod} {flag} || true")
                    return text if re.search("failed why=|keep.runs.day", text) else None
        return None

    return poll(f"{pod} to exit with status {status}", log)


def _await_health(site: Installation) -> None:
    site.release.await_pods()
    poll("a status without warnings", lambda: not site.status()["warnings"])


def _start_restore_pod(site: Installation) -> None:
    site.type(runbook("back-up-and-restore")[1])


def _restore(site: Installation, step: int) -> None:
    """Restores from the bucket, whose newest backup must have at least this step."""
    _start_restore_pod(site)
    (commands,) = runbook("restore-from-object-storage")
    output = site.type(commands)
    resumed = re.search(rf"run {RUN} resumes from step (\d+).*", output)
    assert resumed and int(resumed[1]) >= step, output
    report(f"  restored from the bucket: {resumed[0]}")
    site.type("kubectl scale statefulset/warpsmith-coordinator --replicas=2")
    _await_health(site)


def install(site: Installation) -> None:
    """Installs the chart on SQLite, and starts the run."""
    site.start_outside()
    storage = {"url": f"s3://{BUCKET}/{PREFIX}", "endpoint": "http://seaweedfs"}
    values = {
        "image": {"registry": site.registry},
        "chownVolumes": True,  # The cluster's storage may ignore fsGroup.
        "objectStore": storage | {"credentialsSecret": "storage", "backupSeconds": 10},
        "keys": {"tenants": ["red", "blue"]},
        "gateway": {"service": _SERVICE},
        "workerPools": {"host": {"baselinesClaim": "baselines"}},
    }
    site.install(merged(SMALL_VALUES | {"coordinator": SMALL}, values))
    site.release.await_pods()
    site.submit()
    site.train()


def standby(site: Installation) -> None:
    """A standby before the migration is rejected, and the README's order keeps the run."""
    database = "coordinator.database.address=postgresql://warpsmith@database/warpsmith"
    flags = f"--set coordinator.replicas=2,{database},coordinator.database.passwordSecret=database"
    with pytest.raises(RuntimeError, match="the runs are in SQLite"):
        site.upgrade(flags)
    site.allow()
    before = site.run()
    _start_restore_pod(site)
    with pytest.raises(RuntimeError, match=r"keep coordinator\.replicas at 1"):
        site.upgrade(flags)
    assert not site.database.tables()
    (commands,) = runbook("move-the-store-to-postgresql")
    *migration, add_standby = commands.splitlines()
    site.type("\n".join(migration), f"{PASSWORD}\n")
    report("  the store has moved to PostgreSQL")
    (recreate,) = runbook("recreate-the-statefulsets")
    site.type(recreate + add_standby)
    _await_health(site)
    assert site.database.tables()
    assert _claim_sizes(site) == ["20Gi", "1Gi"]
    assert site.run()["finished_evaluations"] >= before["finished_evaluations"]
    site.train()


def rollback(site: Installation) -> None:
    """`helm rollback` replaces a coordinator that a mistyped flag keeps from starting."""
    site.allow()
    site.upgrade(f"--set 'coordinator.args={{{_BAD_FLAG}}}'")
    _await_exit(site, STANDBY, _REFUSED)
    site.type(runbook("upgrade")[1])
    _await_health(site)
    assert _BAD_FLAG not in json.dumps(site.release.pods("coordinator"))
    site.train()


def force(site: Installation) -> None:
    """A forced upgrade and the next ordinary one keep all keys and tokens."""
    keys = site.release.get("secret/warpsmith-keys")["data"]
    site.allow()
    for flags in "--force-replace --server-side=false", "":
        site.upgrade(flags)
        site.await_keys()
        assert site.release.get("secret/warpsmith-keys")["data"] == keys
    report(f"  the Secret has the same {len(keys)} entries")
    _await_health(site)
    site.train()


def _switch_storage(site: Installation, port: int, **settings: str) -> None:
    site.allow()
    egress = {"storageEgress": [{"ports": [{"port": port}]}]}
    site.upgrade(values={"objectStore": settings, "networkPolicy": egress})
    site.release.await_pods()
    site.train()
    site.await_backup()
    _await_health(site)


def mapped_port(site: Installation) -> None:
    """The policies admit S3 behind a Service from 80 to 8333, in this namespace and in another."""
    # All uploads so far have used the first Service. The closed port shows that policies apply.
    assert site.bucket.objects("backups") and site.bucket.objects("learner")
    connect = "timeout 5 bash -c '</dev/tcp/{}/{}' 2>/dev/null && echo open || true".format
    assert site.client(connect(site.bucket.host, 443))
    assert site.release.shell(LEARNER, connect("seaweedfs", 80))
    assert not site.release.shell(LEARNER, connect(site.bucket.host, 443))
    _switch_storage(site, HTTP_PORT, endpoint=f"http://{site.bucket.host}")


def empty_database(site: Installation) -> None:
    """Neither coordinator adopts a database that comes back empty, and the bucket restores it."""
    run = site.train()
    site.await_backup()
    site.database.recreate()
    for pod in COORDINATOR, STANDBY:
        assert "warpsmith restore" in _await_exit(site, pod, _WRONG_STORE)
    objects = site.bucket.objects("learner")
    site.release.kubectl("delete", "pod", COORDINATOR, STANDBY)
    for pod in COORDINATOR, STANDBY:
        assert "the database is empty" in _await_exit(site, pod, _WRONG_STORE)
    assert not site.database.tables()
    report("  both coordinators refuse the database, which stays empty")
    _restore(site, run["version"]["step"])
    site.train()
    assert checkpoint_of(run) <= objects <= site.bucket.objects("learner")


def removed_tenant(site: Installation) -> None:
    """The gateway rejects the tokens of a name that is removed from `keys.tenants`."""
    before = site.tokens()
    revoked = [before.pop("red-reader"), before.pop("red-submitter")]
    assert [site.http_status(token) for token in revoked] == [200, 200]
    site.upgrade(values={"keys": {"tenants": ["blue"]}})
    site.await_keys()
    assert site.tokens() == before
    site.train()
    poll("the revocation", lambda: [site.http_status(token) for token in revoked] == [401, 401])
    assert site.http_status(before["blue-submitter"]) == 200


def gateway_service(site: Installation) -> None:
    """The Service has its type and annotations, and the certificate has its full name."""
    service = site.release.get("service/warpsmith-gateway")
    assert _SERVICE["annotations"].items() <= service["metadata"]["annotations"].items()
    node = site.release.pods("gateway")[0]["status"]["hostIP"]
    node_port = f"--connect-to ::{node}:{service['spec']['ports'][0]['nodePort']}"
    assert site.gateway_host.endswith(".svc.cluster.local")
    for flags in "", node_port:
        assert site.http_status(site.tokens()["reader"], flags) == 200


def storage_authority(site: Installation) -> None:
    """Uploads use HTTPS with a private certificate authority."""
    _switch_storage(site, HTTPS_PORT, endpoint=f"https://{site.bucket.host}", caSecret="storage")


def _requests_during(site: Installation, name: str, action: Callable[[], object]) -> set[str]:
    """Returns the answers that requests got while an action replaced the gateway's pod."""

    def names() -> set[str]:
        return {pod["metadata"]["name"] for pod in site.release.pods("gateway")}

    old = names()
    site.allow()
    with site.counting_requests() as counts:
        action()
        site.release.await_pods()
        poll("the old gateway to exit", lambda: not old & names())
    site.figures[name] = counts
    report(f"  {name}: {counts}")
    assert all(counts.values()), counts
    return {answer for kind in counts.values() for answer in kind}


def rollout(site: Installation) -> None:
    """A gateway rollout drops no request, and the gateway answers while every pod is replaced."""
    restart = "kubectl rollout restart deployment/warpsmith-gateway"
    assert _requests_during(site, "gateway rollout", lambda: site.type(restart)) == {"200", "202"}
    revision = json.loads(site.type("helm status warpsmith --output=json"))["version"]
    values = {"podDefaults": {"annotations": {"example.com/after": str(revision)}}}
    answers = _requests_during(site, "upgrade of all pods", lambda: site.upgrade(values=values))
    assert answers <= {"200", "202", "503"}  # Status 503 means that no coordinator leads yet.
    site.train()


def baselines(site: Installation) -> None:
    """A replaced worker times `torch.compile` without building it again."""
    kernel = (ROOT / "suites/starter/bias_residual_scale.cu").read_text()

    def builds(seed: int) -> int:
        outcome: Object = json.loads(site.client(f"python3 -c '{_EVALUATE}' {seed}", kernel))
        measurements = outcome["correct"]["measurements"]
        assert "compile" in {each["baseline"] for each in measurements}, outcome
        return site.type("kubectl logs deployment/warpsmith-worker-host").count("baseline_built")

    assert builds(1) > 0
    report("  the first worker has built the baseline")
    site.release.kubectl("delete", "pod", "--selector=app.kubernetes.io/component=worker")
    site.release.await_pods()
    assert builds(2) == 0


def helm_test(site: Installation) -> None:
    """`helm test` passes three times in a row."""
    for _ in range(3):
        site.type("helm test warpsmith")


def lost_namespace(site: Installation) -> None:
    """The namespace is deleted with its volumes, and a new installation restores the bucket."""
    run = site.train()
    site.await_backup()
    values = json.loads(site.type("helm get values warpsmith --output=json"))
    volumes = {claim["spec"]["volumeName"] for claim in site.release.get("pvc")["items"]}
    site.allow()
    site.release.kubectl("delete", "namespace", site.release.namespace)
    poll(
        "the volumes' deletion",
        lambda: not volumes & {pv["metadata"]["name"] for pv in site.release.get("pv")["items"]},
    )
    report(f"  the namespace and its {len(volumes)} volumes are deleted")
    site.install(values)
    for pod in COORDINATOR, STANDBY:
        assert "warpsmith restore" in _await_exit(site, pod, _REFUSED)
    assert not site.database.tables()
    assert _claim_sizes(site) == ["1Gi", "1Gi"]
    _restore(site, run["version"]["step"])
    site.train()


def finish(site: Installation) -> None:
    """The run spends its whole budget, and its final weights have passed every trajectory."""
    site.allow("none")
    run = poll("the run's end", lambda: (now := site.run())["ended_at_ms"] and now)
    assert run["state"] == "complete", run
    assert run["finished_evaluations"] == site.evaluations, run
    assert run["trajectories_accepted"] == run["trajectories_consumed"] == site.evaluations, run
    poll("the final checkpoint", lambda: checkpoint_of(run) <= site.bucket.objects("learner"))
    manifest = json.loads(site.bucket.read(f"learner/{min(checkpoint_of(run))}"))
    assert manifest["watermark"] == {"below": site.evaluations, "exceptions": []}, manifest
    names = "state", "finished_evaluations", "infrastructure_evaluations", "trajectories_consumed"
    site.figures |= {name: run[name] for name in names}
    site.figures["conservation_error"] = site.status()["conservation_error"]


STEPS = {
    step.__name__: step
    for step in (
        install,
        standby,
        rollback,
        force,
        mapped_port,
        empty_database,
        removed_tenant,
        gateway_service,
        storage_authority,
        rollout,
        baselines,
        helm_test,
        lost_namespace,
        finish,
    )
}
