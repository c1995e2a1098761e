"""The learner with rank 0, a worker with rank 1, and a server with its puller share no folder."""

import json
import shutil
import sys

import pytest
from conftest import PROGRAM
from exactly_once import check_consumed_once
from hosts import Hosts, namespaces_work

from processes import await_

MODELS = """[tiny]
base = "./tiny"
prompts = "tiny/prompts"
dialect = "vllm"
url = "http://{server}:8000/v1"
puller = "http://{server}:7412"
key_file = "model.key"
train_device = "cpu"
train_hosts = ["judge"]
train_address = "{head}"
remote_shell = "{disk}/ssh"
"""


@pytest.mark.parametrize("tuning", ["lora", "full"])
def test_full_a_run_on_three_hosts_completes(cluster, tmp_path, tuning):
    if not namespaces_work():
        pytest.skip("this user cannot make network and mount namespaces with a bridge")
    cluster.call("keys", "create", tmp_path / "keys")
    cluster.run_file(48, {"tuning": tuning}, learning_rate=1e-4, staleness=0)
    disk = tmp_path / "disk"
    disk.mkdir()
    with Hosts(disk, ["head", "judge", "server"]) as hosts:
        for host in hosts.address:
            files = hosts.files(host)
            shutil.copytree(cluster.folder / "tiny", files / "tiny")
            shutil.copytree(tmp_path / "keys", files / "keys")
            (files / "models.toml").write_text(MODELS.format(**hosts.address, disk=disk))
            (files / "model.key").write_text("a key of this test")
        head = hosts.files("head")
        for name in ("run.yaml", "two.yaml"):
            shutil.copy(cluster.folder / name, head)

        coordinator = f"tcp://{hosts.address['head']}:7411"
        common = "--models models.toml --keys"
        engine = PROGRAM.parents[1] / "share/warpsmith/engine"
        hosts.start("head", f"{PROGRAM} up --workers 0 --listen {coordinator} {common} keys")
        hosts.start(
            "judge",
            f"{PROGRAM}-worker --device host --coordinator {coordinator} {common} keys/worker.key",
        )
        hosts.start(
            "server",
            f"env PYTHONPATH={engine} VLLM_API_KEY='a key of this test' "
            f"{sys.executable} -m warpsmith_engine.serve "
            f"--model {disk}/tiny --name tiny --device cpu --listen 0.0.0.0:8000",
        )
        hosts.start(
            "server",
            f"{PROGRAM}-puller --model tiny --listen 0.0.0.0:7412 {common} keys/worker.key",
        )
        await_("the cluster", (head / "runs/default/address").exists)
        client = f"WARPSMITH_KEYS=keys/client.key timeout 900 {PROGRAM}"
        hosts.run("head", f"{client} run run.yaml")

        status = json.loads(hosts.run("head", f"{client} status 1 --json"))
        assert status["state"] == "complete"
        assert status["version"]["step"] >= 6
        assert list(hosts.files("server").glob("puller/served/warpsmith-*-1-*"))
        assert not list(hosts.files("judge").glob("worker/weights/*"))
        assert not list(disk.iterdir())
        shutil.copytree(head / "runs/default", tmp_path / "state", ignore=lambda *_: ["redis.sock"])
    check_consumed_once(tmp_path / "state", 1)
