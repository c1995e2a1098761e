"""What the chart renders for arbitrary pod fields, gangs, a pool's image and agents."""

import json

import kubernetes_validate
import pytest
from rendering import CHART, example, merged, pods, render

TRAINING = {"training": {"enabled": True, "base": "/cache/model", "nodes": 3}}


def worker(pool, *more):
    return pods(render({"workerPools": {"host": pool}}, *more))["worker-host"]["spec"]


def test_every_pod_takes_any_field():
    fields = {
        "resourceClaims": [{"name": "gpu", "resourceClaimTemplateName": "one"}],
        "schedulerName": "other",
        "hostAliases": [{"ip": "192.0.2.1", "hostnames": ["model"]}],
        "hostUsers": False,
        "terminationGracePeriodSeconds": 0,
    }
    account = {"serviceAccountName": "mine", "securityContext": {"runAsUser": 1234}}
    found = pods(render(TRAINING, {"podDefaults": fields | account, "clockd": {"enabled": True}}))
    assert {"worker-host", "trainer", "server", "keys", "clockd", "test"} <= set(found)
    for name, pod in found.items():
        spec = pod["spec"]
        assert fields.items() <= spec.items(), name
        assert spec["serviceAccountName"] == (
            "warpsmith-keys" if name.startswith("keys") else "mine"
        )
        assert spec["securityContext"]["runAsUser"] == 1234
        assert spec["securityContext"]["seccompProfile"] == {"type": "RuntimeDefault"}


def test_false_overrides_a_field_and_null_removes_it():
    context = {"runAsNonRoot": False, "fsGroup": None}
    found = worker({"pod": {"securityContext": context}})["securityContext"]
    assert found["runAsNonRoot"] is False
    assert "fsGroup" not in found


def test_a_container_is_merged_by_its_name_or_else_added():
    sidecar = {"name": "sidecar", "image": "mine"}
    own = {"name": "worker", "workingDir": "/work", "env": [{"name": "A", "value": "1"}]}
    main, added = worker({"pod": {"containers": [sidecar, own]}})["containers"]
    assert added == sidecar
    assert (main["workingDir"], main["args"][0]) == ("/work", "warpsmith-worker")
    assert {"A", "WARPSMITH_METRICS"} <= {each["name"] for each in main["env"]}


@pytest.mark.parametrize(
    ("pool", "ending"),
    [
        ({"device": "cuda"}, "-cuda"),
        ({"device": "auto", "resources": {"limits": {"nvidia.com/gpu": 1}}}, "-cuda"),
        ({"device": "auto", "resources": {"claims": [{"name": "gpu"}]}}, "-cuda"),
        ({"device": "cuda", "tagSuffix": "-mine"}, "-mine"),
        ({"device": "cuda", "image": "example.com/own:1"}, "example.com/own:1"),
    ],
)
def test_a_gpu_pool_never_gets_the_cpu_image(pool, ending):
    assert worker(pool)["containers"][0]["image"].endswith(ending)
    assert not worker({})["containers"][0]["image"].endswith(ending)


def gang(scheduler):
    objects = render(TRAINING, {"training": {"gang": {"scheduler": scheduler, "queue": "gpus"}}})
    found = pods(objects)
    assert "annotations" not in found["coordinator"]["metadata"]
    return objects, [found["learner"], found["trainer"]]


def test_kueue_admits_the_ranks_as_one_group():
    for pod in gang("kueue")[1]:
        labels, annotations = pod["metadata"]["labels"], pod["metadata"]["annotations"]
        assert labels["kueue.x-k8s.io/queue-name"] == "gpus"
        assert labels["kueue.x-k8s.io/pod-group-name"] == "warpsmith-ranks"
        assert annotations["kueue.x-k8s.io/pod-group-total-count"] == "3"
    with pytest.raises(ValueError, match="must name a LocalQueue"):
        render(TRAINING, {"training": {"gang": {"scheduler": "kueue"}}})


def test_volcano_schedules_the_ranks_as_one_group():
    objects, ranks = gang("volcano")
    assert objects["PodGroup", "ranks"]["spec"] == {"minMember": 3, "queue": "gpus"}
    for pod in ranks:
        assert pod["spec"]["schedulerName"] == "volcano"
        assert pod["metadata"]["annotations"]["scheduling.k8s.io/group-name"] == "warpsmith-ranks"


def test_one_value_enables_agents_without_a_privilege():
    objects = render(merged(example("agents-in-pods"), {"workerPools": {"plain": {}}}))
    for each in (objects["DaemonSet", "agent-profile"], objects["Deployment", "worker-host"]):
        kubernetes_validate.validate(each, "1.30", strict=True)
    found = {name: pod["spec"]["containers"][0] for name, pod in pods(objects).items()}
    context, plain = (found[f"worker-{name}"]["securityContext"] for name in ("host", "plain"))
    profile = context.pop("seccompProfile")
    context.pop("appArmorProfile", None)
    assert context == plain
    assert (
        profile["localhostProfile"].removeprefix("warpsmith") in found["agent-profile"]["args"][-1]
    )
    assert ("DaemonSet", "agent-profile") not in render({})


def test_the_agents_profile_denies_what_it_does_not_list():
    profile = json.loads((CHART / "files/agents-seccomp.json").read_text())
    rules = [rule for rule in profile["syscalls"] if rule["action"] == "SCMP_ACT_ALLOW"]
    allowed = {name for rule in rules for name in rule["names"]}
    assert profile["defaultAction"] == "SCMP_ACT_ERRNO"
    assert {"unshare", "mount", "pivot_root"} <= allowed
    assert not {"bpf", "keyctl", "init_module", "perf_event_open", "io_uring_setup"} & allowed
