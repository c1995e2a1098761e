"""What a cluster does while things go wrong with it, and what must have come of that in the end."""
import pathlib
import sqlite3
import sys
import threading

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests" / "support"), str(ROOT / "tests" / "compatibility")]
from cluster import PATIENCE_S, Cluster  # noqa: E402
from exactly_once import check_consumed_once  # noqa: E402
from processes import await_  # noqa: E402

LEASE_S = 3
SUITE = ROOT / "suites" / "starter.yaml"
# A worker is declared dead soon, so that short faults move its jobs. A busy machine can have the same effect at any
# moment, and no check may depend on its absence. Cordons are therefore off: they idle a worker for minutes.
SETTINGS = {
    "coordinator": f"lease_ms = {LEASE_S * 1000}\nheartbeat_ms = 300\ntorpid_ms = 1000\ndead_ms = 2000\n"
                   "retry_base_ms = 100\nrepeat_ms = 500\nweights_grace_ms = 1000\ncordon_losses = 0\n",
    "worker": "simulated_delay_ms = 20\nsimulated_trouble = 0.01\ncapacity = 4\ndrain_grace_s = 1\n",
    "learner": "repeat_s = 1\n",
}
RUN = """
run: chaos
suites: [{suite}]
policy: {{kind: grammar}}
algorithm: {{turns: 2, group: 4, batch_episodes: 16, staleness: 2, checkpoint_steps: {checkpoint_steps}}}
reward: hybrid
budget: {{evaluations: {evaluations}}}
device: simulated
seed: {seed}
"""
EVALUATIONS = 1200  # of a run; the next one follows
# Of lists, and of runs.
VERDICTS = """SELECT record FROM records AS r JOIN jobs USING (job) WHERE place >= 0 AND
              (run IS NULL OR EXISTS (SELECT 1 FROM evaluations WHERE job = r.job AND place = r.place))"""
LIST = 8
# The command says that the coordinator is away for too long, or its disk full. The store says what became
# of what it asked for.
AWAY = (4, 5)


class Workshop(Cluster):
    """A cluster of one release that notices faults soon."""

    def __init__(self, folder, binaries, settings=SETTINGS):
        self.binaries = binaries
        super().__init__(folder, settings)

    def start(self, name, address=None, environment=None):
        super().start(self.binaries, name, address, environment)

    def accepted(self):
        """The newest verdict in the store; nothing while that cannot be read."""
        try:
            with sqlite3.connect(f"file:{self.house}/coordinator/store.sqlite?mode=ro", uri=True) as store:
                return store.execute(f"SELECT MAX(record) FROM ({VERDICTS} ORDER BY record DESC LIMIT 1)").fetchone()[0]
        except sqlite3.Error:
            return None

    def await_verdicts(self):
        before = await_("the store", self.accepted)
        await_("a new verdict", lambda: (self.accepted() or 0) > before)

    def await_status(self, what, condition):
        return await_(what, lambda: (status := self.status(self.binaries)) and condition(status) and status)


    def tend(self):
        """Starts again who ended by himself, as `warpsmith up` does. The coordinator never may."""
        for name, process in list(self.processes.items()):
            if process.poll() is not None:
                assert name not in ("coordinator", "redis"), f"the {name} ended with {process.returncode}"
                del self.processes[name]
                self.start(name)


class Work(threading.Thread):
    """Keeps the cluster busy until `enough` is set: learning runs, and lists of candidates beside them."""

    def __init__(self, house, seed, checkpoint_steps=1, evaluations=EVALUATIONS):
        super().__init__(daemon=True)
        self.house, self.seed, self.checkpoint_steps = house, seed, checkpoint_steps
        self.evaluations = evaluations
        self.enough = threading.Event()
        self.runs = self.lists = 0
        self.problem = None

    def run(self):
        try:
            candidate = str(SUITE.parent / "starter" / "softmax_rows.cu")
            while not self.enough.is_set() or not self.lists:
                status = self.house.status(self.house.binaries)
                if status is not None and not self.enough.is_set() and all(
                        run["state"] not in ("running", "finishing") for run in status["runs"]):
                    self.submit()
                done = self.house.command(self.house.binaries, "eval", str(SUITE), "softmax_rows",
                                          *[candidate] * LIST, "--json")
                assert done.returncode in (0, *AWAY), f"eval: {done.returncode} {done.stdout}{done.stderr}"
                self.lists += done.returncode == 0
        except Exception as error:  # for the main thread
            self.problem = error

    def submit(self):
        path = self.house.house / "run.yaml"
        path.write_text(RUN.format(suite=SUITE, evaluations=self.evaluations, seed=self.seed + self.runs,
                                   checkpoint_steps=self.checkpoint_steps))
        done = self.house.command(self.house.binaries, "run", str(path), "--detach")
        assert done.returncode in (0, *AWAY), f"run: {done.returncode} {done.stdout}{done.stderr}"
        self.runs += done.returncode == 0


def await_the_end(house, work):
    """The last status, when all that was begun has ended."""
    def ended():
        house.tend()
        status = house.status(house.binaries)
        return status and status["jobs_queued"] + status["jobs_leased"] == 0 and all(
            run["state"] not in ("running", "finishing") for run in status["runs"]) and status
    work.enough.set()
    last = await_("everything to end", ended, 3 * PATIENCE_S)
    work.join(PATIENCE_S)
    assert not work.is_alive() and not work.problem, f"lists of candidates: {work.problem or 'no end'}"
    return last


def count_losses(house, runs):
    """What the store and the learner's folder say, once everything has stopped."""
    with sqlite3.connect(f"file:{house.house}/coordinator/store.sqlite?mode=ro", uri=True) as store:
        one = lambda query: store.execute(query).fetchone()[0]
        found = {
            "lost": one("SELECT COUNT(*) FROM trajectories WHERE consumed = 0") +
                    one("SELECT COUNT(*) FROM jobs WHERE state < 2") +
                    one(f"""SELECT COUNT(*) FROM jobs WHERE key IS NOT NULL AND {LIST} <> masked_evaluations +
                            (SELECT COUNT(*) FROM records WHERE records.job = jobs.job AND place >= 0)"""),
            "trained_twice": one("SELECT COUNT(*) FROM (SELECT run, step FROM checkpoints "
                                 "GROUP BY run, step HAVING COUNT(*) > 1)"),
            "accepted": one("SELECT COUNT(*) FROM trajectories"),
            "evaluations": one(f"SELECT COUNT(*) FROM ({VERDICTS})"),
            "masked": one("SELECT SUM(masked_evaluations) FROM jobs"),
        }
    for run in runs:
        assert run["state"] == "complete", f"run {run['run']} is {run['state']}: {run['problem']}"
        check_consumed_once(house.house, run["run"])
    return found
