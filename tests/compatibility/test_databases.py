"""Today's programs take over the PostgreSQL databases and object storage of earlier releases."""

import contextlib
import json
import shutil
import subprocess

import pyarrow.parquet
import pytest
from database_cluster import (
    BUCKET,
    Database,
    DatabaseSystem,
    download_objects,
    object_names,
    upload_objects,
)
from exactly_once import check_consumed_once
from golden_archives import PROGRAM, unpacked
from resume_test import (
    accepted_trajectories,
    await_,
    check_cluster_resumes,
    check_run_completes,
    expect_says,
)

from s3_server import SeaweedFs
from services import postgres

release = unpacked("database")

# These queries describe a database's tables. They ignore the order of columns.
LAYOUT = (
    "SELECT table_name, column_name, data_type, is_nullable, is_identity "
    "FROM information_schema.columns WHERE table_schema = 'public'",
    "SELECT indexdef FROM pg_indexes WHERE schemaname = 'public'",
    "SELECT pg_get_triggerdef(oid) FROM pg_trigger WHERE NOT tgisinternal",
    # Earlier releases spaced a function differently, and wrapped one without a condition in an IF.
    r"SELECT proname, regexp_replace(regexp_replace(prosrc, '\s+', ' ', 'g'), "
    r"'IF true THEN (.*) END IF;', '\1') FROM pg_proc WHERE pronamespace = 'public'::regnamespace",
)


@pytest.fixture(scope="module")
def storage(tmp_path_factory):
    server = SeaweedFs(tmp_path_factory.mktemp("s3"))
    with pytest.MonkeyPatch.context() as patch:
        for name, value in server.variables.items():
            patch.setenv(name, value)
        yield server
    server.kill()


@pytest.fixture(scope="module")
def new_database():
    """Gives a function that creates an empty database."""
    with postgres() as server:

        def create(name):
            Database(server.url).execute(f"CREATE DATABASE {name}")
            return Database(server.url.replace("/postgres?", f"/{name}?"))

        yield create


@pytest.fixture
def prefix(release, storage, tmp_path, monkeypatch):
    """Uploads the release's objects, and gives their prefix."""
    upload_objects(storage, tmp_path.name, tmp_path / "objects")
    monkeypatch.setenv("WARPSMITH_OBJECT_STORE", f"s3://{BUCKET}/{tmp_path.name}")
    return tmp_path.name


@pytest.fixture
def database(release, new_database, tmp_path):
    loaded = new_database(tmp_path.name)
    loaded.execute((tmp_path / "store.sql").read_text())
    return loaded


@pytest.fixture
def expected(release, tmp_path):
    return json.loads((tmp_path / "expected.json").read_text())


@contextlib.contextmanager
def running(folder, database):
    system = DatabaseSystem(PROGRAM, folder, database)
    with system.stack:
        try:
            yield system
        except BaseException:
            system.show_logs()
            raise


def episodes_of(database, run, condition):
    query = f"SELECT grp, episode FROM trajectories WHERE run = ? AND {condition}"
    return database.rows(query, run)


def archived_episodes(folder):
    """Reads all Parquet files in the folder as one data set."""
    table = pyarrow.parquet.read_table(sorted(folder.iterdir())).to_pylist()
    assert all(len(row["candidates"]) == len(row["rewards"]) > 0 for row in table)
    return [(row["group"], row["episode"]) for row in table]


def test_the_cluster_resumes_and_keeps_every_record(database, storage, prefix, expected, tmp_path):
    run = expected["archived"]["run"]
    records = "SELECT job, place, size FROM records WHERE job NOT IN (SELECT job FROM outgoing)"
    old_records = set(database.rows(records))
    old_archive = archived_episodes(tmp_path / "objects/episodes")
    waiting = episodes_of(database, run, "job IN (SELECT job FROM outgoing)")
    assert old_records and old_archive and set(waiting) - set(old_archive)
    accepted = accepted_trajectories(database.rows, expected["interrupted"])

    with running(tmp_path, database) as system:
        await_("the waiting episodes' upload", lambda: not database.rows("SELECT * FROM outgoing"))
        expect_says(system.status(run), expected["archived"]["status"], "the archived run")
        check_cluster_resumes(system, expected, accepted)

    assert old_records <= set(database.rows(records))
    download_objects(storage, f"{prefix}/episodes", tmp_path / "episodes")
    archive = archived_episodes(tmp_path / "episodes")
    assert set(archive) == {*old_archive, *waiting}
    kept = episodes_of(database, run, "job IN (SELECT job FROM records)")
    assert sorted(archive + kept) == sorted(episodes_of(database, run, "TRUE"))


def test_a_learner_with_an_empty_disk_resumes(database, storage, prefix, expected, tmp_path):
    interrupted = expected["interrupted"]
    run, version = interrupted["run"], interrupted["version"]
    # The learner uploads checkpoints, but not their unacknowledged reports.
    reports = (tmp_path / f"house/learner/run-{run}").glob("*.report")
    unreported = [int(path.stem.split(".")[1]) for path in reports]
    shutil.rmtree(tmp_path / "house/learner")
    with (tmp_path / "house/coordinator.toml").open("a") as settings:
        settings.write("backup_every_s = 0\n")  # A backup would keep the replaced checkpoint.
    with running(tmp_path, database) as system:
        check_run_completes(system, interrupted)
        system.stop()

    steps = check_consumed_once(system.house, run, unreported=unreported)
    incarnation, step = map(int, version.split("."))
    assert (incarnation + 1, step + 1) in steps
    forks = "SELECT incarnation, from_incarnation, from_step FROM forks WHERE run = ?"
    assert (incarnation + 1, incarnation, step) in database.rows(forks, run)
    names = object_names(storage, f"{prefix}/learner/run-{run}")
    assert "finished" in names and f"{version}.json" not in names


def test_a_backup_moves_into_a_new_database_like_the_upgraded_one(
    database, new_database, storage, prefix, expected, tmp_path
):
    [backup] = object_names(storage, f"{prefix}/backups")
    restored = new_database(f"{prefix}_restored")
    url = f"s3://{BUCKET}/{prefix}/backups/{backup}"
    for words in (("restore", url), ("migrate", restored.url)):
        subprocess.run([PROGRAM, *words, "--directory", tmp_path / "restored"], check=True)
    run = expected["archived"]["run"]
    with_steps = episodes_of(restored, run, "job IN (SELECT job FROM records)")
    assert sorted(with_steps) == sorted(episodes_of(database, run, "TRUE"))

    with running(tmp_path, database):
        pass  # The coordinator upgrades the tables before it serves.
    for query in LAYOUT:
        assert set(database.rows(query)) == set(restored.rows(query)) != set()
