"""What can go wrong with a cluster of real programs. Each fault begins, lasts for a while, and ends.

`kinds`: what it is called, and to whom it happens ("worker": to one of them). `stops_all`: where it happens
to the coordinator nobody can work as long as it lasts.
"""
import os
import pathlib
import signal
import struct
import subprocess

from work import LEASE_S

WORKERS = [f"worker-{i}" for i in range(4)]
ALL = ("coordinator", "learner", "redis", "worker")


class Kill:
    """SIGKILL; whoever keeps it alive starts it again soon."""
    kinds = [("kill", name) for name in ALL]
    stops_all = True

    def lasts_s(self, random):
        return random.uniform(0, 0.5)

    def begin(self, house, name, _random):
        house.kill(name)

    def end(self, house, name):
        house.start(name)


class Stop:
    """SIGSTOP for longer than a lease: everybody else goes on, and it wakes into another world."""
    kinds = [("stop", name) for name in ALL]
    stops_all = True

    def lasts_s(self, random):
        return random.uniform(1.1, 1.7) * LEASE_S

    def begin(self, house, name, _random):
        house.processes[name].send_signal(signal.SIGSTOP)

    def end(self, house, name):
        house.processes[name].send_signal(signal.SIGCONT)


class Cut:
    """Nothing passes between it and the coordinator; no connection ends."""
    kinds = [("cut", name) for name in ("learner", "worker")]
    stops_all = False

    def lasts_s(self, random):
        return random.uniform(0.2, 1.7) * LEASE_S

    def begin(self, house, name, _random):
        house.doors[name].cut()

    def end(self, house, name):
        house.doors[name].mend()


class Wiped:
    """Redis forgets everything."""
    kinds = [("wipe", "redis")]
    stops_all = False

    def lasts_s(self, _random):
        return 0

    def begin(self, house, _name, _random):
        subprocess.run(["redis-cli", "-s", str(house.redis), "FLUSHALL"], check=True, timeout=60,
                       stdout=subprocess.DEVNULL)

    def end(self, house, name):
        pass


class DiskFull:
    """The store's disk has no byte left. Root only: it takes a file system of its own."""
    kinds = [("disk full", "coordinator")]
    stops_all = True

    def lasts_s(self, random):
        return random.uniform(0.5, 3)

    def begin(self, house, _name, _random):
        for tries_left in reversed(range(50)):
            disk = os.statvfs(house.disk)
            try:
                house.resize_disk((disk.f_blocks - disk.f_bfree) * disk.f_frsize)
                return
            except subprocess.CalledProcessError:  # the store has grown since, and no disk is smaller than what it holds
                if not tries_left:
                    raise

    def end(self, house, _name):
        house.resize_disk()


class StoreAway:
    """Somebody moves the store's folder away, and back."""
    kinds = [("store away", "coordinator")]
    stops_all = True

    def lasts_s(self, random):
        return random.uniform(0.2, 2)

    def begin(self, house, _name, _random):
        self.place = pathlib.Path(house.house, "coordinator", "store.sqlite")
        self.place.rename(self.place.with_name("elsewhere"))

    def end(self, _house, _name):
        self.place.with_name("elsewhere").rename(self.place)


class Disturbed:
    """Numbers that disturb.cc reads."""
    stops_all = False

    def set(self, house, sync_us=0, clock_s=0):
        with open(house.disturbance, "r+b") as file:  # never shorter: the coordinator has it mapped
            file.write(struct.pack("qq", sync_us, clock_s))


class DiskSlow(Disturbed):
    """Every sync of the store takes 20 to 100 ms more."""
    kinds = [("disk slow", "coordinator")]

    def lasts_s(self, random):
        return random.uniform(1, 4)

    def begin(self, house, _name, random):
        self.set(house, sync_us=random.randrange(20_000, 100_000))

    def end(self, house, _name):
        self.set(house)


class ClockJumps(Disturbed):
    """The coordinator's wall clock is off by up to a day, and comes back."""
    kinds = [("clock jumps", "coordinator")]

    def lasts_s(self, random):
        return random.uniform(0.2, 2)

    def begin(self, house, _name, random):
        self.set(house, clock_s=random.randrange(-86_400, 86_400))

    def end(self, house, _name):
        self.set(house)


def possible(house):
    """Kind and victim -> fault, of all that this machine can do."""
    faults = [Kill(), Stop(), Cut(), Wiped(), StoreAway()]
    if house.disk:
        faults.append(DiskFull())
    if house.library:
        faults += [DiskSlow(), ClockJumps()]
    return {kind: fault for fault in faults for kind in fault.kinds}
