#!/usr/bin/env python3
"""The Helm chart without a cluster.

    chart_test.py [--chart DIR] values     files of values fit the schema, and wrong ones do not; every alert has
                                           a runbook
    chart_test.py [--chart DIR] render     helm renders every kind of values: the API knows each field, programs know
                                           their flags, who has privileges. 77: there is no helm
    chart_test.py manifests                k8s/warpsmith.yaml is what the chart renders. 77: there is no helm

`render` compares with the API's own schemas where Python has `kubernetes-validate`.
"""
import argparse
import functools
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import unittest

import jsonschema
import kubernetes_validate
import yaml

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "support"))
from manual import commands, sections  # noqa: E402
from services import installed  # noqa: E402

NAMESPACE = "kernels"
WRONG = [  # and what the message must name
    ({"workerPool": {}}, "workerPool"),
    ({"workerPools": {"h200": {"gpus": 1}}}, "gpus"),
    ({"workerPools": {"H200": {}}}, "H200"),
    ({"workerPools": {"host": {"replicas": "two"}}}, "replicas"),
    ({"workerPools": {"host": {"device": "gpu"}}}, "device"),
    ({"workerPools": {"host": {"maxUnavailable": "all"}}}, "maxUnavailable"),
    ({"podDefaults": {"volumeMounts": [{"name": "extra"}]}}, "mountPath"),
    ({"coordinator": {"keepStorePercent": 100}}, "keepStorePercent"),
    ({"training": {"settings": {"train_hosts": ["other"]}}}, "train_hosts"),
    ({"log": {"format": "xml"}}, "format"),
    ({"redis": {"address": "redis://server"}}, "address"),
    ({"coordinator": {"storage": {"size": "20"}}}, "size"),
    ({"gateway": {"args": "--suites=/suites"}}, "args"),
    ({"metrics": {"readers": []}}, "readers"),  # to a NetworkPolicy nobody named is everybody
]
# Of Pod Security's profile "restricted": what a volume may be.
VOLUMES = {"configMap", "csi", "downwardAPI", "emptyDir", "ephemeral", "persistentVolumeClaim", "projected", "secret"}


class Chart:
    def __init__(self, folder):
        self.folder = folder
        self.files = [folder / "values.yaml", *sorted((folder / "ci").glob("*-values.yaml"))]
        self.check = jsonschema.Draft7Validator(json.loads((folder / "values.schema.json").read_text()))

    def problems(self, values):
        pools = {name: pool for name, pool in values.get("workerPools", {}).items() if pool is not None}
        return [f"{error.json_path}: {error.message}" for error in
                self.check.iter_errors({**values, **({"workerPools": pools} if pools else {})})]


def operating():
    """The commands for Kubernetes of helm/warpsmith/README.md, by section."""
    found = {page: [line for block in commands("helm/warpsmith/README.md", page, "Kubernetes")
                    for line in block.replace("\\\n", "").splitlines()] for page in sections("helm/warpsmith/README.md")}
    assert any(found.values()), "helm/warpsmith/README.md has no commands for Kubernetes"
    return found


def test_values(chart):
    for file in chart.files:
        assert not (problems := chart.problems(yaml.safe_load(file.read_text()))), (file, problems)
    for values, word in WRONG:
        assert any(word in problem for problem in chart.problems(values)), (values, chart.problems(values))
    for group in yaml.safe_load((chart.folder / "files/alerts.yaml").read_text())["groups"]:
        for rule in group["rules"]:
            assert rule["alert"].lower() in sections("docs/reference/alerts.md"), f"{rule['alert']} has no runbook"


def helm(*arguments, expect=0):
    done = subprocess.run([installed("helm"), *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == expect, (arguments, done.stdout, done.stderr)
    return done.stdout + done.stderr if expect else done.stdout


def render(chart, *arguments):
    rendered = helm("template", "warpsmith", str(chart.folder), "--namespace", NAMESPACE,
                    "--api-versions", "monitoring.coreos.com/v1", *arguments)
    objects = [each for each in yaml.load_all(rendered, yaml.CSafeLoader) if each]
    names = [(each["kind"], each["metadata"]["name"]) for each in objects]
    assert len(set(names)) == len(names), names
    return objects


def pods(objects):
    """Name, labels and spec of all pods that the objects ask for."""
    for each in objects:
        if each["kind"] == "Pod":
            yield each["metadata"]["name"], each["metadata"]["labels"], each["spec"]
        elif "template" in each.get("spec", {}):
            template = each["spec"]["template"]
            yield each["metadata"]["name"], template["metadata"]["labels"], template["spec"]


@functools.cache
def validate(text):
    """Validates each distinct object once, because every call loads the API's schemas again."""
    kubernetes_validate.validate(json.loads(text), "1.30", strict=True)


def check_fields(objects):
    for each in objects:
        if not each["apiVersion"].startswith(("monitoring.coreos.com", "keda.sh")):
            validate(json.dumps(each))


def check_autoscaling(objects, pools):
    """KEDA alone sizes what it is given."""
    named = {(each["kind"], each["metadata"]["name"]): each.get("spec") for each in objects}
    for pool, settings in pools.items():
        name = f"warpsmith-worker-{pool}"
        if wanted := (settings or {}).get("autoscale"):
            scaled = named["ScaledObject", name]
            assert (scaled["minReplicaCount"], scaled["maxReplicaCount"]) == (wanted["min"], wanted["max"]), scaled
            assert "replicas" not in named["Deployment", scaled["scaleTargetRef"]["name"]], name


def check_privileges(name, pod, locks_clocks):
    """Pod Security's profile "restricted", but for clockd, and for the folder by which workers reach it."""
    if name == "warpsmith-clockd":
        return
    assert not {"hostNetwork", "hostPID", "hostIPC"} & set(pod), name
    assert pod["automountServiceAccountToken"] is False, name
    whole = pod["securityContext"]
    assert whole["runAsNonRoot"] and whole["runAsUser"] > 0 and whole["seccompProfile"]["type"] == "RuntimeDefault", name
    for container in pod["containers"] + pod.get("initContainers", []):
        own = container["securityContext"]
        assert own.get("runAsUser", 1) > 0 and own.get("runAsNonRoot", True) and not own.get("privileged"), name
        assert own["allowPrivilegeEscalation"] is False and own["capabilities"] == {"drop": ["ALL"]}, name
        assert own["readOnlyRootFilesystem"], name
    kinds = {kind for volume in pod.get("volumes", []) for kind in volume if kind != "name"}
    assert kinds <= VOLUMES | ({"hostPath"} if locks_clocks else set()), (name, kinds)


@functools.cache
def print_config(program, flags, variables):
    return subprocess.run([program, *flags, "--print-config"], env=os.environ | dict(variables), capture_output=True,
                          text=True, check=False)


def check_flags(name, pod):
    """Each program reads its own command line, where it is built."""
    for container in pod["containers"]:
        program, *flags = container.get("args", [""])
        built = pathlib.Path(os.environ.get("WARPSMITH_BIN", ROOT / "build/release/bin"), program)
        if program.startswith("warpsmith-") and built.exists():
            variables = {each["name"]: each["value"] for each in container.get("env", []) if "value" in each}
            done = print_config(built, tuple(flags), tuple(variables.items()))
            assert done.returncode == 0, (name, done.stderr)


def check_references(objects):
    """Whatever selects pods selects some, by ports that they have; mounts are of volumes that there are."""
    found = list(pods(objects))
    for each in objects:
        spec, name = each.get("spec", {}), (each["kind"], each["metadata"]["name"])
        wanted = {"Service": lambda: spec["selector"], "NetworkPolicy": lambda: spec["podSelector"]["matchLabels"],
                  "PodDisruptionBudget": lambda: spec["selector"]["matchLabels"],
                  "PodMonitor": lambda: spec["selector"]["matchLabels"]}.get(each["kind"])
        if not wanted:
            continue
        selector = {key: value for key, value in wanted().items() if key != "statefulset.kubernetes.io/pod-name"}
        chosen = [pod for _, labels, pod in found if selector.items() <= labels.items()]
        assert chosen, f"{name} selects nothing"
        if each["kind"] == "Service":
            ports = {port["name"] for pod in chosen for one in pod["containers"] for port in one.get("ports", [])}
            assert {port["targetPort"] for port in spec["ports"]} <= ports, (name, ports)
    for name, _, pod in found:
        volumes = {volume["name"] for volume in pod.get("volumes", [])} | {"data", "cache"}
        for container in pod["containers"]:
            assert {mount["name"] for mount in container.get("volumeMounts", [])} <= volumes, name


def check_pages(chart, objects):
    """What runbooks tell operators to type names objects and values of the chart."""
    names = {each["metadata"]["name"] for each in objects}
    for page, lines in operating().items():
        for line in lines:
            for name in re.findall(r"(?:/|\s)(warpsmith-[\w-]+)(?=[\s/;]|$)", line) if "kubectl" in line else []:
                assert re.sub(r"-\d+$", "", name) in names, f"{page}: the chart makes no {name}"
            if "helm upgrade" in line:
                words = shlex.split(line, comments=True)
                render(chart, *[word for flag, value in zip(words, words[1:]) if flag == "--set" for word in (flag, value)])


def test_render(chart):
    for file in chart.files:
        helm("lint", "--strict", str(chart.folder), "--values", str(file))
        objects = render(chart, "--values", str(file))
        check_fields(objects)
        check_references(objects)
        values = yaml.safe_load(file.read_text())
        check_autoscaling(objects, values.get("workerPools") or {})
        for name, _, pod in pods(objects):
            pool = (values.get("workerPools") or {}).get(name.removeprefix("warpsmith-worker-")) or {}
            check_privileges(name, pod, pool.get("lockClocks"))
            check_flags(name, pod)
        kinds = {each["kind"] for each in objects}
        given = file.name == "given-values.yaml"
        assert ("Secret" in kinds, "Role" in kinds, "PrometheusRule" in kinds) == (not given,) * 3, (file, kinds)
    check_fields(render(chart, "--set", "chownVolumes=true", "--values", str(chart.folder / "ci/training-values.yaml")))
    check_pages(chart, render(chart))
    with tempfile.TemporaryDirectory() as folder:
        file = pathlib.Path(folder) / "wrong.json"
        for values, word in [*WRONG, ({"workerPools": {"host": {"lockClocks": True}}}, "clockd.enabled"),
                             ({"coordinator": {"replicas": 2}}, "database.address")]:
            file.write_text(json.dumps(values))
            said = helm("template", str(chart.folder), "--values", str(file), expect=1)
            assert word in said, (values, said)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--chart", type=pathlib.Path, default=ROOT / "helm/warpsmith")
    parser.add_argument("what", choices=["values", "render", "manifests"], nargs="?")
    args = parser.parse_args()
    chart = Chart(args.chart.resolve())
    if args.what == "values":
        test_values(chart)
    elif args.what == "render":
        test_render(chart)
    elif args.what == "manifests":
        installed("helm")
        sys.exit(subprocess.call([ROOT / "k8s/render", "--check"]))
    else:
        parser.error("say what to test")


try:
    main()
except unittest.SkipTest as reason:
    print(reason)
    sys.exit(77)
