"""A cluster with two coordinators on PostgreSQL, and the faults that only such a cluster has."""

import signal
import subprocess

from faults import Kill, Stop, Wiped
from work import VERDICTS, Workshop

from processes import await_, free_port

COORDINATORS = ("coordinator-a", "coordinator-b")
_DEPOSED = 4  # A coordinator exits with this status once another one leads.


class StandbyCluster(Workshop):
    def __init__(self, folder, binaries, database):
        super().__init__(folder, binaries)
        self.database = database
        self._listen = {name: f"tcp://127.0.0.1:{free_port()}" for name in COORDINATORS}
        self.address = ",".join(self._listen.values())

    def start(self, name):
        if name == "redis":
            self.start_redis()
        elif name == "coordinator":
            for each in COORDINATORS:
                self.start(each)
        elif name in COORDINATORS:
            (self.house / name / "address").unlink(missing_ok=True)
            words = [self.binaries / "warpsmith-coordinator", "--config=coordinator.toml"]
            words += [f"--directory={name}", f"--listen={self._listen[name]}"]
            self.run(name, [*words, "--redis", self.redis_address, "--database", self.database.url])
        else:
            super().start(name)

    def leader(self):
        """Returns the coordinator that has begun to listen last."""

        def files():
            return [each for name in COORDINATORS for each in (self.house / name).glob("address")]

        return max(await_("a leader", files), key=lambda each: each.stat().st_mtime).parent.name

    def accepted(self):
        return self.database.number(f"{VERDICTS} ORDER BY record DESC LIMIT 1")

    def tend(self):
        for name in COORDINATORS:
            if name in self.processes and self.processes[name].poll() is not None:
                status = self.processes[name].returncode
                assert status == _DEPOSED, f"the {name} ended with {status}"
        super().tend()

    def stop(self):
        """Stops all programs, and leaves a copy of the store where SQLite's would be."""
        super().stop()
        copy = self.house / "coordinator/store.sqlite"
        copy.parent.mkdir()
        backup = [self.binaries / "warpsmith", "backup", copy, "--database", self.database.url]
        subprocess.run(backup, check=True, stdout=subprocess.DEVNULL)

    def faults(self):
        others = [Kill(), Stop(), Wiped()]
        found = {kind: one for one in others for kind in one.kinds if kind[1] != "coordinator"}
        own = [KilledCoordinator(), FrozenLeader(), DatabaseCrash()]
        return found | {kind: one for one in own for kind in one.kinds}


class KilledCoordinator:
    kinds = (("kill", "leader"), ("kill", "standby"))
    stops_all = False

    def lasts_s(self, random):
        return random.uniform(1, 3)

    def begin(self, house, role, _random):
        leader = house.leader()
        (self._name,) = (name for name in COORDINATORS if (name == leader) == (role == "leader"))
        house.kill(self._name)

    def end(self, house, _role):
        house.start(self._name)


class FrozenLeader:
    """The leader stops for longer than `takeover_ms`, and must exit when it wakes."""

    kinds = (("stop", "leader"),)
    stops_all = False

    def lasts_s(self, random):
        return random.uniform(12, 14)

    def begin(self, house, _role, _random):
        self._name = house.leader()
        house.processes[self._name].send_signal(signal.SIGSTOP)

    def end(self, house, _role):
        await_("the takeover", lambda: house.leader() != self._name)
        house.processes[self._name].send_signal(signal.SIGCONT)
        await_("the former leader's exit", house.processes[self._name].poll)
        house.tend()


class DatabaseCrash:
    kinds = (("restart", "database"),)
    stops_all = False

    def lasts_s(self, random):
        return random.uniform(0, 1)

    def begin(self, house, _role, _random):
        house.database.crash()

    def end(self, house, _role):
        house.database.start()
