"""Plays an operator's mistakes on a cluster with a standby, PostgreSQL and object storage.

Each mistake must be refused or repaired by the manual's steps. Afterwards, every kept backup must
have its checkpoints, every finished run's checkpoint must still be there, and training must go on.
"""

import collections
import json
import os
import random
import re
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

from database_cluster import BUCKET, Database, object_names
from exactly_once import TRAINING
from standby import COORDINATORS, StandbyCluster
from work import PATIENCE_S, RUN, SUITE

from processes import await_
from s3_server import SeaweedFs
from services import Postgres, postgres

_PREFIX = "lab"
_URL = f"s3://{BUCKET}/{_PREFIX}"
_EVALUATIONS = 1200  # A run of this size lasts through a few mistakes.
_REFUSED, _DEPOSED, _WRONG_STORE = 2, 4, 6  # These are exit statuses.
_TABLES = "SELECT tablename FROM pg_tables WHERE schemaname = 'public'"


class Operator:
    def __init__(self, folder: Path, binaries: Path, server: Postgres, storage: SeaweedFs) -> None:
        self._server, self._storage, self._folder = server, storage, folder
        self._database = self._empty_database("lab")
        self.cluster: Any = StandbyCluster(folder, binaries, self._database)
        self._settings = (folder / "coordinator.toml").read_text() + "takeover_ms = 1500\n"
        self._configure(backups=True)
        with (folder / "learner.toml").open("a") as settings:
            settings.write(f"object_store = '{_URL}'\n")
        self._final_checkpoints: set[str] = set()
        self.counts: collections.Counter[str] = collections.Counter()

    def mistakes(self) -> list[Callable[[], None]]:
        return [
            self.empty_database,
            self.wrong_database,
            self.lost_learner_disk,
            self.reinstall_on_the_old_prefix,
            self.restore_each_backup,
        ]

    def empty_database(self) -> None:
        """The database comes back empty while both coordinators run."""
        self._empty_database("lab")
        for name in COORDINATORS:
            assert self._exit_status(name) in (_DEPOSED, _WRONG_STORE)
            self.cluster.start(name)
            assert self._exit_status(name) == _WRONG_STORE
        assert not self._database.rows(_TABLES)
        self._restore(_URL)

    def wrong_database(self) -> None:
        """The coordinators get another database, first with their directories and then without."""
        self._halt(*COORDINATORS)
        self.cluster.database = self._empty_database("other")
        self.cluster.start("coordinator-a")
        assert self._exit_status("coordinator-a") == _WRONG_STORE
        (self._folder / "coordinator.toml").write_text(self._settings)
        shutil.rmtree(self._folder / "coordinator-b")
        self.cluster.start("coordinator-b")
        assert self._exit_status("learner") == _REFUSED
        self._halt("coordinator-b")
        shutil.rmtree(self._folder / "coordinator-b")
        self.cluster.database = self._database
        self._configure(backups=True)

    def lost_learner_disk(self) -> None:
        self.cluster.kill("learner")
        shutil.rmtree(self._folder / "learner")

    def reinstall_on_the_old_prefix(self) -> None:
        """Only the bucket is left."""
        for name in ("learner", *COORDINATORS):
            self.cluster.processes[name].kill()
            self._exit_status(name)
            shutil.rmtree(self._folder / name)
        self._empty_database("lab")
        self.cluster.start("coordinator-a")
        assert self._exit_status("coordinator-a") == _REFUSED
        self._restore(_URL)

    def restore_each_backup(self) -> None:
        """The learner keeps its disk, and is not stopped."""
        self._halt(*COORDINATORS)
        self._configure(backups=False)  # New backups would replace those that are still to come.
        backups = object_names(self._storage, f"{_PREFIX}/backups")
        for name in random.sample(backups, len(backups)):
            self._empty_database("lab")
            self._restore(f"{_URL}/backups/{name}")
            self.await_training()
            self._halt(*COORDINATORS)
        self._configure(backups=True)

    def await_training(self) -> None:
        """Starts what is missing, and waits for a new step, its upload and a backup."""
        before = self._steps()
        uploads = self._uploads()

        def has_trained() -> bool:
            self._tend(submits=True)
            return self._steps() > before and self._uploads() > uploads

        await_("a new step", has_trained)
        await_("a backup", lambda: object_names(self._storage, f"{_PREFIX}/backups"))

    def audit(self) -> None:
        """Checks the bucket. The pins are read twice, because their backup may expire meanwhile."""
        pins = set(object_names(self._storage, f"{_PREFIX}/pins"))
        names = set(object_names(self._storage, f"{_PREFIX}/learner"))
        pins &= set(object_names(self._storage, f"{_PREFIX}/pins"))
        found = (re.search(r"_(run-\d+)-([\d.]+)$", pin) for pin in pins)
        needed = {f"{pin[1]}/{pin[2]}" for pin in found if pin} | self._final_checkpoints
        lost = {one for one in needed if not {f"{one}.json", f"{one}.safetensors"} <= names}
        assert not lost, f"the bucket has lost {sorted(lost)}"
        for mark in (name for name in names if name.endswith("/finished")):
            self._final_checkpoints.add(_newest(names, mark.removesuffix("/finished")))

    def finish(self) -> dict[str, Any]:
        """Waits for all runs, and checks that their weights have passed exactly their episodes."""

        def ended() -> Any:
            status = self._tend(submits=False)
            return status and not _live_runs(status) and status

        status = await_("the end of all runs", ended, 3 * PATIENCE_S)
        self._halt("learner")
        self.audit()
        names = object_names(self._storage, f"{_PREFIX}/learner")
        for run in status["runs"]:
            assert run["state"] == "complete", run
            query = f"SELECT count(*), sum(consumed) FROM {TRAINING}"
            [(accepted, consumed)] = self._database.rows(query, run["run"])
            assert accepted == consumed, run
            name = "run-{}/{incarnation}.{step}.json".format(run["run"], **run["version"])
            if name not in names:  # A lost disk may take a last checkpoint before its upload.
                continue
            with self._storage.files.open_input_stream(
                f"{BUCKET}/{_PREFIX}/learner/{name}"
            ) as file:
                assert json.loads(file.read())["watermark"] == {"below": accepted, "exceptions": []}
            self.counts["verified_runs"] += 1
        assert self.counts["verified_runs"] > 0
        return {"runs": len(status["runs"]), "conservation_error": status["conservation_error"]}

    def _configure(self, backups: bool) -> None:
        schedule = f"backup_every_s = {6 if backups else 0}\nkeep_backups = 3\n"
        text = f"{self._settings}object_store = '{_URL}'\n{schedule}"
        (self._folder / "coordinator.toml").write_text(text)

    def _empty_database(self, name: str) -> Database:
        script = f"DROP DATABASE IF EXISTS {name} WITH (FORCE); CREATE DATABASE {name};"
        Database(self._server.url).execute(script)
        return Database(self._server.url.replace("/postgres?", f"/{name}?"))

    def _exit_status(self, name: str) -> int:
        status = int(self.cluster.processes[name].wait(PATIENCE_S))
        del self.cluster.processes[name]
        return status

    def _halt(self, *names: str) -> None:
        for name in names:
            self.cluster.processes[name].terminate()
        for name in names:
            assert self._exit_status(name) in (0, _DEPOSED)

    def _restore(self, source: str) -> None:
        words = [self.cluster.binaries / "warpsmith", "restore", source]
        words += ["--database", self._database.url]
        report = subprocess.check_output(words, cwd=self._folder, text=True)
        print(report, end="", file=sys.stderr)
        backup = report.split()[0].rpartition("/")[2]
        pins = object_names(self._storage, f"{_PREFIX}/pins")
        for run in re.findall(r"run (\d+) has no checkpoint", report):
            assert not any(pin.startswith(f"{backup}_run-{run}-") for pin in pins), report
        self.counts["restores"] += 1

    def _steps(self) -> int:
        if not self._database.rows(_TABLES):
            return 0
        return int(self._database.rows("SELECT count(*) FROM checkpoints")[0][0])

    def _uploads(self) -> int:
        if not (self._folder / "logs/learner.log").exists():
            return 0
        return int(self.cluster.log("learner").count("checkpoint_uploaded"))

    def _tend(self, submits: bool) -> Any:
        """Does what a supervisor and a user would, and returns the cluster's status."""
        for name in (*COORDINATORS, "learner", "worker"):
            process = self.cluster.processes.get(name)
            if process is None or process.poll() is not None:
                expected = _REFUSED if name == "learner" else _DEPOSED
                assert process is None or process.returncode == expected, f"the {name} failed"
                self.cluster.start(name)
        status = self.cluster.status(self.cluster.binaries)
        if status is None:
            return None
        for run in _live_runs(status):
            if "warpsmith restart" in run["problem"]:
                self._restart(run["run"])
        if submits and not _live_runs(status):
            self.counts["submissions"] += 1
            seed = self.counts["submissions"]
            text = RUN.format(suite=SUITE, evaluations=_EVALUATIONS, seed=seed, checkpoint_steps=1)
            (self._folder / "run.yaml").write_text(text)
            self.cluster.command(self.cluster.binaries, "run", "run.yaml", "--detach")
        return status

    def _restart(self, run: int) -> None:
        """Trains a run again, which is right only if the bucket has no checkpoint of its steps."""
        known = self._database.rows("SELECT incarnation, step FROM checkpoints WHERE run = ?", run)
        names = object_names(self._storage, f"{_PREFIX}/learner/run-{run}")
        assert not any(f"{incarnation}.{step}.json" in names for incarnation, step in known)
        self.cluster.command(self.cluster.binaries, "restart", str(run))
        self.counts["restarted_runs"] += 1


def _live_runs(status: Any) -> list[Any]:
    return [run for run in status["runs"] if run["state"] in ("running", "finishing")]


def _newest(names: set[str], folder: str) -> str:
    found = (re.fullmatch(rf"{folder}/(\d+)\.(\d+)\.json", name) for name in names)
    incarnation, step = max((int(one[1]), int(one[2])) for one in found if one)
    return f"{folder}/{incarnation}.{step}"


def play_mistakes(folder: Path, binaries: Path, count: int) -> dict[str, Any]:
    """Plays each mistake once in a random order, and then again. Returns the counts."""
    (folder / "s3").mkdir()
    storage = SeaweedFs(folder / "s3")
    os.environ.update(storage.variables)
    try:
        with postgres() as server:
            operator = Operator(folder, binaries, server, storage)
            with operator.cluster:
                operator.await_training()
                order: list[Callable[[], None]] = []
                for number in range(1, count + 1):
                    order = order or random.sample(operator.mistakes(), len(operator.mistakes()))
                    mistake = order.pop()
                    print(f"{number}/{count} {mistake.__name__}", file=sys.stderr, flush=True)
                    operator.audit()
                    mistake()
                    operator.counts[mistake.__name__] += 1
                    operator.await_training()
                return operator.finish() | dict(operator.counts)
    finally:
        storage.kill()
