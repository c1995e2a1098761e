"""The store on a real PostgreSQL server."""

import os
import signal
import subprocess
import types

import pytest
from exactly_once import check_consumed_once
from lab import BIN, STARTER, Lab
from standby import StandbyCluster

from cluster import PATIENCE_S
from processes import await_
from services import postgres

# These tests damage, replace or lock SQLite's file, count its instructions, or migrate it.
_FILE_TESTS = [
    "SqliteTest.*",
    "StoreCareTest.*",
    "MissingStoreFile.*",
    "*.ABitThatFlippedOnTheDiskIsNoticed",
    "*.ADamagedFileIsRefusedWithAdvice",
    "*.ADamagedPageIsToldAndNothingIsAcknowledged",
    "*.AFileOfAnotherFormatIsRefusedAndLeftAlone",
    "*.AFullDiskIsToldNothingIsLostAndItGoesOnWhenThereIsRoom",
    "*.ASecondCoordinatorIsRefused",
    "*.AStoreThatIsGoneIsNotTakenForANewCluster",
    "*.NothingIsAcknowledgedIntoAFile*",
    "*.WhatCameAfterACommitIntoALostFileIsWrittenOnceThatIsBack",
    "*.WhatARunHasDoneCostsAStartNothingOnceItHasEnded",
    "*.ARoundOfFormat12KeepsItsScoresAndHasNoEstimatesOrSamples",
]


@pytest.fixture
def database():
    with postgres() as server:
        yield server


def run_tests(database, program, selection):
    words = [BIN / program, "--gtest_also_run_disabled_tests", f"--gtest_filter={selection}"]
    variables = os.environ | {"WARPSMITH_TEST_POSTGRES": database.url}
    subprocess.run([*words, "--gtest_brief=1"], env=variables, check=True, timeout=600)
    return database.number("SELECT count(*) FROM pg_tables WHERE tablename = 'jobs'")


def test_the_stores_own_tests_pass(database):
    assert run_tests(database, "coordinator_store_test", "-" + ":".join(_FILE_TESTS)) > 30


def test_full_every_releases_store_moves_across_whole(database):
    releases = list((STARTER.parents[1] / "tests/compatibility").glob("*/up-directory.tar.xz"))
    assert run_tests(database, "compatibility_test", "*KilledStore*") >= len(releases) > 0


def test_a_run_moves_to_the_database_and_survives_two_leaders_and_a_crash(database, tmp_path):
    (tmp_path / "before").mkdir()
    with Lab(tmp_path / "before") as lab:
        lab.start_all("coordinator")
        lab.submit(480)
        lab.stop()
    migrate = [BIN / "warpsmith", "migrate", database.url, "--directory", "before/coordinator"]
    subprocess.run(migrate, cwd=tmp_path, check=True)

    with StandbyCluster(tmp_path, BIN, database) as cluster:
        with (tmp_path / "coordinator.toml").open("a") as settings:
            settings.write("takeover_ms = 1500\n")
        for name in ("coordinator", "learner", "worker"):
            cluster.start(name)
        cluster.await_verdicts()
        first = cluster.leader()
        cluster.processes[first].send_signal(signal.SIGSTOP)
        # A stall on a loaded machine may have deposed the standby, which then needs a restart.
        await_("the takeover", lambda: cluster.tend() or cluster.leader() != first)
        cluster.processes[first].send_signal(signal.SIGCONT)
        assert cluster.processes[first].wait(120) == 4
        cluster.tend()

        database.crash()
        database.start()
        await_(
            "a write",
            lambda: cluster.command(BIN, "quota", "after-crash", "--weight=2").returncode == 0,
        )

        def is_complete():
            cluster.tend()  # The crash may have deposed the other coordinator.
            return (cluster.status(BIN, "1") or {}).get("state") == "complete"

        cluster.kill(cluster.leader())
        await_("the run's end", is_complete)
        cluster.stop()
    check_consumed_once(tmp_path, 1)


def test_no_coordinator_takes_an_empty_a_foreign_or_an_older_database(database, tmp_path):
    def url(name):
        return database.url.replace("/postgres?", f"/{name}?")

    def create(name, template="template1"):
        database.number(f"DROP DATABASE IF EXISTS {name} WITH (FORCE)")
        database.number(f"CREATE DATABASE {name} TEMPLATE {template}")

    def call(*words):
        subprocess.run([BIN / "warpsmith", *words], cwd=tmp_path, check=True)

    def serve(name, store):
        cluster.database.url = url(store)
        cluster.start(name)
        await_("the leader", (tmp_path / name / "address").exists)

    def refusal(name):
        assert cluster.processes.pop(name).wait(PATIENCE_S) == 6
        return cluster.log(name).splitlines()[-1]

    create("lab")
    with StandbyCluster(tmp_path, BIN, types.SimpleNamespace(url="")) as cluster:
        with (tmp_path / "coordinator.toml").open("a") as settings:
            settings.write("takeover_ms = 600000\n")
        serve("coordinator-a", "lab")
        cluster.start("coordinator-b")
        await_("the standby", lambda: "standing_by" in cluster.log("coordinator-b"))
        assert cluster.command(BIN, "quota", "vision", "--weight=2").returncode == 0
        call("backup", "monday.sqlite", "--database", url("lab"))

        create("lab")
        assert "the database is empty" in refusal("coordinator-b")
        cluster.run(
            "client",
            [BIN / "warpsmith", "quota", "a", "--weight=2", "--coordinator", cluster.address],
        )
        assert "no longer holds this cluster's store" in refusal("coordinator-a")

        # This directory has seen more epochs than the restore can know.
        identity = tmp_path / "coordinator-a/store.identity"
        name, epoch, *numbers = identity.read_text().split()
        identity.write_text(" ".join([name, str(int(epoch) + 1000), *numbers]))
        call("restore", "monday.sqlite", "--database", url("lab"))
        serve("coordinator-b", "lab")
        cluster.kill("coordinator-b")
        serve("coordinator-a", "lab")
        status = cluster.status(BIN)
        assert status["epoch"] > int(epoch) + 1000
        assert "vision" in [tenant["name"] for tenant in status["tenants"]]
        cluster.kill("coordinator-a")

        await_(
            "the sessions' end",
            lambda: (
                database.number("SELECT count(*) FROM pg_stat_activity WHERE datname = 'lab'") == 0
            ),
        )
        create("older", template="lab")
        serve("coordinator-a", "lab")
        cluster.kill("coordinator-a")
        create("other")
        (tmp_path / "coordinator-b/store.identity").unlink()
        serve("coordinator-b", "other")
        for store, reason in (("older", "an older copy"), ("other", "holds the store of cluster")):
            cluster.database.url = url(store)
            cluster.start("coordinator-a")
            assert reason in refusal("coordinator-a")
