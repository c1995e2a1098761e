"""Checkpoints, backups and archived episodes on a real S3 server."""

import json
import re
import shutil
import sqlite3
import subprocess

import pyarrow.fs
import pyarrow.parquet
import pytest
from database_cluster import object_names
from exactly_once import check_consumed_once, rows
from lab import BIN, Lab

from cluster import PATIENCE_S
from meter import Meter
from processes import await_, free_port


def test_a_run_finishes_after_the_learners_disk_is_deleted(server, tmp_path):
    settings = {"learner": "object_store = 's3://kernels/disk'\n"}
    with Lab(tmp_path, **settings) as lab:
        lab.start_all()
        lab.submit(480)
        with lab.stalled_after(130):
            lab.call("pause", "1")
        await_("an upload", lambda: "checkpoint_uploaded" in lab.log("learner"))
        lab.call("resume", "1")
        with lab.stalled_after(260):
            lab.kill("learner")
            assert lab.status(BIN, "1")["state"] == "running"
        shutil.rmtree(tmp_path / "learner")
        lab.start_all("learner")
        lab.await_completion()
        assert "folder_downloaded" in lab.log("learner")
        lab.stop()
    check_consumed_once(tmp_path, 1, restored=True)


def test_archived_and_kept_episodes_add_up_through_an_outage(server, tmp_path, monkeypatch):
    # A proxy causes the outage, because SeaweedFS accepts no writes for 15 s after a restart.
    proxy = Meter(server.endpoint.replace("http:", "tcp:"))
    reachable, proxy.behind = proxy.behind, ("127.0.0.1", free_port())
    monkeypatch.setenv("AWS_ENDPOINT_URL", proxy.address.replace("tcp:", "http:"))
    storage = "object_store = 's3://kernels/archive'\n"
    retention = "keep_store_mb = 1\nbackup_every_s = 3600\n"
    with Lab(tmp_path, coordinator=storage + retention, learner=storage) as lab:
        lab.start_all("coordinator")
        (tmp_path / "learner/run-0").mkdir(parents=True)  # An empty learner would wait.
        lab.start_all("learner", "worker")
        lab.submit(800)
        lab.await_completion()
        await_("the failure", lambda: "object_store_failed what=episodes" in lab.log("coordinator"))
        for what in ("episodes", "backups", "checkpoints"):
            await_(what, lambda what=what: f"warning: uploads of {what}" in lab.call("status"))
        episodes = "SELECT run, grp, episode FROM trajectories"
        kept = f"{episodes} WHERE job IN (SELECT job FROM records WHERE place >= 0)"
        everything = sorted(rows(tmp_path, episodes))
        assert sorted(rows(tmp_path, kept)) == everything

        proxy.behind = reachable
        lab.kill("coordinator")
        lab.start_all("coordinator")
        await_("a backup", lambda: "backup_uploaded" in lab.log("coordinator"))
        await_("retention", lambda: len(rows(tmp_path, kept)) < len(everything) / 2)
        await_("the last part", lambda: not rows(tmp_path, "SELECT job FROM outgoing"))
        await_("the recovery", lambda: not lab.status(BIN)["warnings"])
        lab.stop()

    waiting = rows(tmp_path, f"{episodes} WHERE job IN (SELECT job FROM outgoing)")
    files = server.download("archive/episodes", tmp_path / "episodes")
    table = pyarrow.parquet.read_table(files).to_pylist()
    archived = [(row["run"], row["group"], row["episode"]) for row in table]
    # A part that was uploaded just before the stop is deleted from the store at the next start.
    pending = set(waiting) & set(archived)
    assert sorted(archived + list(set(rows(tmp_path, kept)) - pending)) == everything
    assert all(len(row["candidates"]) == len(row["rewards"]) > 0 for row in table)
    assert all(json.loads(row["steps"]) for row in table)
    assert {row["tenant"] for row in table} == {"default"}

    (backup,) = server.download("archive/backups", tmp_path / "backups")
    url = f"s3://kernels/archive/backups/{backup.name}"
    subprocess.run([BIN / "warpsmith", "restore", url, "--directory", tmp_path / "new"], check=True)
    with sqlite3.connect(tmp_path / "new/store.sqlite") as restored:
        assert sorted(restored.execute(episodes)) == everything


@pytest.mark.usefixtures("server")
def test_an_outdated_disk_does_not_replace_a_newer_checkpoint(tmp_path):
    def train_until(evaluations):
        """Stops the learner in an orderly way, so that it uploads its last checkpoint."""
        lab.start_all("learner")
        await_("progress", lambda: lab.evaluations() > evaluations)
        learner = lab.processes.pop("learner")
        learner.terminate()
        assert learner.wait() == 0
        return lab.evaluations()

    with Lab(tmp_path, learner="object_store = 's3://kernels/outdated'\n") as lab:
        lab.start_all("coordinator", "worker")
        lab.submit(10**6)
        done = train_until(200)
        shutil.copytree(tmp_path / "learner", tmp_path / "outdated")
        done = train_until(done + 300)
        shutil.rmtree(tmp_path / "learner")
        (tmp_path / "outdated").rename(tmp_path / "learner")
        train_until(done + 100)
        assert "folder_downloaded" in lab.log("learner")
        assert any((tmp_path / "learner/stale/run-1").glob("*.json"))


def test_full_a_new_cluster_leaves_the_prefix_alone_and_a_restore_needs_only_that(server, tmp_path):
    url = "s3://kernels/restored"
    storage = f"object_store = '{url}'\n"

    def halt(*names):
        for name in names:
            process = lab.processes.pop(name)
            process.terminate()
            assert process.wait(PATIENCE_S) == 0

    def refusal():
        lab.start_all("learner")
        assert lab.processes.pop("learner").wait(PATIENCE_S) == 2
        return lab.log("learner").splitlines()[-1]

    with Lab(tmp_path, coordinator=storage + "backup_every_s = 0\n", learner=storage) as lab:
        lab.start_all()
        lab.submit(288)
        with lab.stalled_after(100):
            uploaded = re.compile(r"checkpoint_uploaded .*/1\.[1-9]")
            await_("an upload", lambda: uploaded.search(lab.log("learner")))
            lab.kill("coordinator")
            lab.start(BIN, "coordinator", flags=["--backup-every-s=3600"])
            await_("a backup", lambda: "backup_uploaded" in lab.log("coordinator"))
        last = lab.await_completion()["version"]["step"]
        await_("the learner", (tmp_path / "learner/run-1/finished").exists)
        halt("learner", "coordinator")
        before = object_names(server, "restored")
        (pin,) = (name for name in before if name.startswith("pins/"))
        pinned = int(pin.rpartition(".")[2])
        manifests = {name for name in before if name.endswith(".json")}
        assert manifests == {f"learner/run-1/1.{step}.json" for step in (pinned, last)}

        shutil.rmtree(tmp_path / "coordinator")
        lab.start(BIN, "coordinator", flags=["--backup-every-s=3600"])
        assert "its directory belongs to cluster" in refusal()
        shutil.rmtree(tmp_path / "learner")
        assert f"{url} holds the state of another cluster" in refusal()
        await_("the warning", lambda: "state of another cluster" in lab.log("coordinator"))
        assert lab.processes.pop("worker").wait(PATIENCE_S) == 4
        halt("coordinator")
        assert object_names(server, "restored") == before

        restore = [BIN / "warpsmith", "restore", url, "--directory", tmp_path / "coordinator"]
        report = subprocess.check_output(restore, text=True)
        assert f"resumes from step {pinned}, and repeats the training up to step {last}" in report
        lab.start_all()
        lab.await_completion()
        lab.stop()
    check_consumed_once(tmp_path, 1, restored=True, unreported=[pinned])
    assert set(before) - {"learner/run-1/finished"} < set(object_names(server, "restored"))


def test_an_unmarked_prefix_of_release_0_6_is_not_taken_by_a_new_cluster(server, tmp_path):
    for prefix, name in (("a", "backups/0123456789ab-1.sqlite"), ("b", "learner/run-1/1.3.json")):
        with server.files.open_output_stream(f"kernels/unmarked-{prefix}/{name}"):
            pass
        (tmp_path / prefix).mkdir()
        storage = f"object_store = 's3://kernels/unmarked-{prefix}'\nbackup_every_s = 3600\n"
        with Lab(tmp_path / prefix, coordinator=storage) as lab:
            lab.start_all("coordinator")
            await_("both warnings", lambda: lab.log("coordinator").count("another cluster") > 1)
        assert object_names(server, f"unmarked-{prefix}") == [name]


def test_stray_objects_neither_stop_backups_nor_are_deleted_or_restored(server, tmp_path):
    url = "s3://kernels/stray"
    settings = f"object_store = '{url}'\nkeep_backups = 1\nbackup_every_s = 0\n"
    with Lab(tmp_path, coordinator=settings) as lab:
        lab.start_all("coordinator")
        lab.kill("coordinator")
        cluster = (tmp_path / "coordinator/store.identity").read_text().split()[0]
        copies = ("20200101T000000Z (1).sqlite", "before-upgrade.sqlite")
        stray = {"cluster/.DS_Store", *(f"backups/{cluster}-{name}" for name in copies)}
        expired = f"backups/{cluster}-20200101T000000Z.sqlite"
        for name in (*stray, expired):
            server.files.open_output_stream(f"kernels/stray/{name}").close()
        lab.start(BIN, "coordinator", flags=["--backup-every-s=3600"])
        await_("the old backup's deletion", lambda: expired not in object_names(server, "stray"))
        backup = re.search(r"backup_uploaded object=(\S+)", lab.log("coordinator"))[1]
    assert stray < set(object_names(server, "stray"))
    restore = [BIN / "warpsmith", "restore", url, "--directory", tmp_path / "new"]
    assert subprocess.check_output(restore, text=True).startswith(f"{url}/{backup} is the store")


def test_a_learner_with_runs_and_a_damaged_identity_file_joins_no_cluster(tmp_path):
    identity = tmp_path / "learner/cluster.identity"
    (tmp_path / "learner/run-1").mkdir(parents=True)
    identity.write_text("")
    with Lab(tmp_path) as lab:
        lab.start_all("coordinator", "learner")
        learner = lab.processes["learner"]
        await_("the learner", lambda: learner.poll() or "registered" in lab.log("learner"))
        assert "cluster.identity is empty: remove it if" in lab.log("learner")
    assert identity.read_text() == ""
