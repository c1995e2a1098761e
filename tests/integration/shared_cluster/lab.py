"""A cluster of real programs on the simulated device, with a gateway."""

import json
import os
from pathlib import Path

import httpx
from exactly_once import rows

from cluster import Cluster
from doubling_task import SUITE
from processes import await_, stopped_when

BIN = Path(os.environ["WARPSMITH_BIN"])
STARTER = Path(__file__).resolve().parents[3] / "suites/starter.yaml"
SETTINGS = {
    "coordinator": "repeat_ms = 500\nweights_grace_ms = 1000\n",
    "worker": "capacity = 4\ndrain_grace_s = 1\n",
    "learner": "repeat_s = 1\n",
}


def run_file(evaluations, policy="grammar", suite=STARTER, **more):
    run = {"run": "trial", "suites": [str(suite)], "device": "simulated"}
    run |= {"policy": {"kind": policy}, "budget": {"evaluations": evaluations}}
    return json.dumps(run | {"algorithm": {"turns": 2, "group": 4, "batch_episodes": 16}} | more)


class Lab(Cluster):
    def __init__(self, folder, **settings):
        super().__init__(
            folder, {name: SETTINGS[name] + settings.get(name, "") for name in SETTINGS}
        )
        (folder / "suite.yaml").write_text(SUITE)

    def start_all(self, *names):
        for name in names or ("coordinator", "learner", "worker"):
            self.start(BIN, name)

    def gateway(self, tokens, *flags):
        """Starts a gateway, and returns its URL."""
        if "coordinator" not in self.processes:
            self.start_all("coordinator")
        (self.house / "tokens").write_text(tokens)
        return self.start_gateway(BIN, "--tokens=tokens", *flags)

    def call(self, *words):
        done = self.command(BIN, *words)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def submit(self, evaluations):
        (self.house / "run.yaml").write_text(run_file(evaluations))
        self.call("run", "run.yaml", "--detach")

    def evaluations(self):
        """Counts the stored evaluations, which costs far less than starting `warpsmith status`."""
        return rows(self.house, "SELECT count(*) FROM evaluations")[0][0]

    def stalled_after(self, count):
        """Returns a context in which the worker is stopped, so that the run cannot end."""
        worker = self.processes["worker"].pid
        return stopped_when(worker, f"{count} evaluations", lambda: self.evaluations() > count)

    def await_completion(self):
        await_("the run's end", lambda: rows(self.house, "SELECT ended_at_ms FROM runs")[0][0])
        status = self.status(BIN, "1")
        assert status["state"] == "complete", status
        return status


def client(url, token, **options):
    headers = {"Authorization": f"Bearer {token}"}
    return httpx.Client(base_url=url, headers=headers, timeout=120, trust_env=False, **options)
