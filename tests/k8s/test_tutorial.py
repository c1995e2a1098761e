"""Follows step 5 of docs/tutorial.md on the cluster that KUBECONFIG names.

WARPSMITH_TEST_REGISTRY names the registry of the images, which include `engine` and `puller`. The
pods need no network, because the test copies the model into a ReadWriteMany volume.
"""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml
from helm_release import LEARNER, MODELS_CLAIM, SMALL_VALUES, Release
from local_pods import BIN
from rendering import merged

import tutorial
from processes import free_port

RELEASE = Release("warpsmith-tutorial-test")
TEST_VALUES = {
    "chownVolumes": True,  # The cluster's storage may ignore fsGroup.
    "training": {"cache": {"existingClaim": "models"}},
    "podDefaults": {"env": [{"name": "HF_HUB_OFFLINE", "value": "1"}]},
}


def copy_model(snapshot: Path) -> None:
    """Fills the pods' shared cache as a download would."""
    RELEASE.apply(MODELS_CLAIM)
    RELEASE.await_pods("statefulset/warpsmith-learner")
    model = snapshot.parents[1]
    parts = [f"{model.name}/refs", f"{model.name}/snapshots/{snapshot.name}"]
    archive = subprocess.check_output(["tar", "-chC", model.parent, *parts])
    RELEASE.shell(LEARNER, "mkdir -p $HF_HOME/hub; tar -xC $HF_HOME/hub", stdin=archive)


def test_the_same_run_trains_on_a_cluster(tmp_path: Path):
    registry = os.environ.get("WARPSMITH_TEST_REGISTRY")
    if not registry or not shutil.which("kubectl"):
        pytest.skip("needs kubectl, a cluster, and the images in WARPSMITH_TEST_REGISTRY")
    if not (snapshot := tutorial.download_model()):
        pytest.skip(f"needs {tutorial.MODEL} from the Hugging Face hub")
    port = str(free_port())

    def localized(commands: str) -> str:
        commands = re.sub(r"(-n|namespace) tutorial", rf"\1 {RELEASE.namespace}", commands)
        return commands.replace("registry.example.com/team", registry).replace("7480", port)

    install, *others = [(localized(commands), shown) for commands, shown in tutorial.examples(5)]
    with tutorial.terminal(BIN, tmp_path) as terminal:
        values = terminal.folder / "values.yaml"
        shipped = yaml.safe_load(values.read_text())
        values.write_text(yaml.safe_dump(merged(shipped, SMALL_VALUES, TEST_VALUES)))
        try:
            terminal.paste(*install)
            copy_model(snapshot)
            output = "".join(terminal.paste(*example) for example in others)
        finally:
            RELEASE.kubectl("delete", "namespace", RELEASE.namespace, "--ignore-not-found")
    assert int(re.findall(r"(?m)^(\d+)$", output)[-1]) >= 12
    assert (terminal.folder / "cluster-adapter/adapter_model.safetensors").exists()
