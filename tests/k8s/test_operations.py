"""What the chart renders for unusual names, a parent chart, rollouts and outside services."""

import json
import shutil
import subprocess
from pathlib import Path

import kubernetes_validate
import pytest
import yaml
from rendering import CHART, Object, helm_path, pods, render


def template(*words: object, values: Object) -> list[Object]:
    command = [helm_path(), "template", *map(str, words), "--values", "-"]
    output = subprocess.check_output(command, input=json.dumps(values), text=True)
    return [each for each in yaml.load_all(output, yaml.CSafeLoader) if each]


def scalars(node: object) -> list[object]:
    if isinstance(node, dict | list):
        children = node.values() if isinstance(node, dict) else node
        return [each for child in children for each in scalars(child)]
    return [node]


def naming_everything(name: str) -> Object:
    secrets = {"passwordSecret": name, "caSecret": name}
    autoscale = {"min": 1, "max": 2, "jobs": 1}
    return {
        "image": {"pullSecrets": [name]},
        "objectStore": {"url": "s3://a", "credentialsSecret": name, "caSecret": name},
        "redis": {"address": "tls:redis:6379", "user": name, **secrets},
        "coordinator": {
            "database": {"address": "postgresql://database/a", **secrets},
            "storage": {"className": name},
        },
        "gateway": {
            "oidc": {"issuer": "https://issuer", "audience": name, "caSecret": name},
            "ingress": {"host": "*.example.com", "className": name, "tlsSecret": name},
        },
        "workerPools": {name: {"queue": name, "modelsSecret": name, "autoscale": autoscale}},
        "training": {
            "enabled": True,
            "model": name,
            "base": name,
            "hubTokenSecret": name,
            "gang": {"scheduler": "volcano", "queue": name},
            "cache": {"className": name},
            "servers": {"kind": "sglang", "image": name},
        },
    }


@pytest.mark.parametrize("own_keys", [False, True])
def test_a_name_of_digits_stays_a_string(own_keys: bool) -> None:
    name = "4090"
    values = naming_everything(name)
    if own_keys:
        values |= {"keys": {"existingSecret": name}, "redis": {"tls": True}}
    flags = ["--namespace", name, "--api-versions", "monitoring.coreos.com/v1"]
    found = scalars(template(name, CHART, *flags, values=values))
    assert name in found
    assert int(name) not in found


def test_a_parent_chart_switches_the_chart_with_a_condition(tmp_path: Path) -> None:
    shutil.copytree(CHART, tmp_path / "charts/warpsmith")
    dependency = {"name": "warpsmith", "version": "*", "condition": "warpsmith.enabled"}
    parent = {"apiVersion": "v2", "name": "lab", "version": "1.0.0", "dependencies": [dependency]}
    (tmp_path / "Chart.yaml").write_text(json.dumps(parent))
    objects = template("lab", tmp_path, values={"warpsmith": {"enabled": True}})
    assert "lab-warpsmith-coordinator" in {each["metadata"]["name"] for each in objects}
    assert not template("lab", tmp_path, values={"warpsmith": {"enabled": False}})


def test_no_stateful_set_waits_for_a_failing_pod() -> None:
    objects = render({"training": {"enabled": True, "base": "/cache/model", "nodes": 3}})
    policies = {
        name: each["spec"].get("podManagementPolicy")
        for (kind, name), each in objects.items()
        if kind == "StatefulSet"
    }
    assert policies == dict.fromkeys(["coordinator", "learner", "server", "trainer"], "Parallel")


def test_a_gateway_serves_until_its_successor_does_and_while_the_coordinator_restarts() -> None:
    spec = render({})["Deployment", "gateway"]["spec"]
    (container,) = spec["template"]["spec"]["containers"]
    assert spec["strategy"]["rollingUpdate"]["maxUnavailable"] == 0
    assert container["lifecycle"]["preStop"]["exec"]["command"][0] == "sleep"
    assert container["startupProbe"]["httpGet"]["path"] == "/readyz"
    assert container["readinessProbe"]["httpGet"]["path"] == "/healthz"


@pytest.mark.parametrize("secret", ["", "keys"])
def test_only_pods_without_an_access_key_may_reach_the_credential_endpoints(secret: str) -> None:
    objects = render({"objectStore": {"url": "s3://a", "credentialsSecret": secret}})
    for name in ("coordinator", "learner"):
        egress = objects["NetworkPolicy", name]["spec"]["egress"]
        assert ({"ports": [{"port": 80}, {"port": 443}]} in egress) == (not secret)


def test_values_reach_the_service_the_policies_and_the_object_stores_clients() -> None:
    storage, issuer = {"ports": [{"port": 8333}]}, {"ports": [{"port": 8443}]}
    objects = render(
        {
            "gateway": {"service": {"type": "LoadBalancer", "annotations": {"a": "1"}}},
            "objectStore": {"url": "s3://a", "endpoint": "https://s3.lab", "caSecret": "lab"},
            "networkPolicy": {"storageEgress": [storage], "gatewayEgress": [issuer]},
        }
    )
    service = objects["Service", "gateway"]
    kubernetes_validate.validate(service, "1.30", strict=True)
    assert service["spec"]["type"] == "LoadBalancer"
    assert service["metadata"]["annotations"] == {"a": "1"}
    assert issuer in objects["NetworkPolicy", "gateway"]["spec"]["egress"]
    assert storage not in objects["NetworkPolicy", "worker"]["spec"]["egress"]
    for name in ("coordinator", "learner"):
        assert storage in objects["NetworkPolicy", name]["spec"]["egress"]
        spec = pods(objects)[name]["spec"]
        (container,) = spec["containers"]
        (file,) = (each["value"] for each in container["env"] if each["name"] == "SSL_CERT_FILE")
        mounts = {each["mountPath"]: each["name"] for each in container["volumeMounts"]}
        volumes = {each["name"]: each for each in spec["volumes"]}
        secret = volumes[mounts[str(Path(file).parent)]]["secret"]
        assert (secret["secretName"], secret["items"][0]["path"]) == ("lab", Path(file).name)


@pytest.mark.parametrize(
    ("address", "size", "wanted"),
    [("", "", "20Gi"), ("postgresql://db/a", "", "1Gi"), ("postgresql://db/a", "5Gi", "5Gi")],
)
def test_a_coordinator_on_postgres_claims_a_small_volume(
    address: str, size: str, wanted: str
) -> None:
    objects = render({"coordinator": {"database": {"address": address}, "storage": {"size": size}}})
    for name, storage in ("coordinator", wanted), ("learner", "20Gi"):
        (claim,) = objects["StatefulSet", name]["spec"]["volumeClaimTemplates"]
        assert claim["spec"]["resources"]["requests"] == {"storage": storage}


def test_only_a_pool_with_a_claim_keeps_its_baselines_there() -> None:
    pools = {"host": {}, "kept": {"baselinesClaim": "4090", "modelsSecret": "models"}}
    training = {"enabled": True, "base": "/cache/model"}
    found = pods(render({"workerPools": pools, "training": training, "chownVolumes": True}))
    assert "WARPSMITH_BASELINES" not in scalars(found["worker-host"])
    spec = found["worker-kept"]["spec"]
    (container,) = spec["containers"]
    assert {"name": "WARPSMITH_BASELINES", "value": "/baselines"} in container["env"]
    assert {"name": "baselines", "mountPath": "/baselines"} in container["volumeMounts"]
    assert {"name": "baselines", "persistentVolumeClaim": {"claimName": "4090"}} in spec["volumes"]
    assert [each["name"] for each in spec["initContainers"]] == ["join-model-lists", "chown"]


@pytest.mark.parametrize(
    ("secret", "endpoint", "disabled"),
    [("keys", "http://s3", True), ("keys", "", False), ("", "http://s3", False)],
)
def test_a_pod_that_knows_its_key_and_server_does_not_wait_for_instance_metadata(
    secret: str, endpoint: str, disabled: bool
) -> None:
    storage = {"url": "s3://a", "credentialsSecret": secret, "endpoint": endpoint}
    found = pods(render({"objectStore": storage}))
    for name in ("coordinator", "learner"):
        assert ("AWS_EC2_METADATA_DISABLED" in scalars(found[name])) == disabled


def test_the_addressing_style_reaches_the_object_stores_clients() -> None:
    objects = render({"objectStore": {"url": "s3://a", "addressingStyle": "virtual"}})
    for name in ("coordinator", "learner"):
        variables = pods(objects)[name]["spec"]["containers"][0]["env"]
        assert {"name": "AWS_S3_ADDRESSING_STYLE", "value": "virtual"} in variables
