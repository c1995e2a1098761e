#!/usr/bin/env python3
"""Cuts the network under a working cluster, each way that its programs talk in turn.

partitions.py FOLDER_OF_PROGRAMS

Coordinator, Redis, learner and two workers each have a network namespace and an address of their own, and talk with
keys through a router that drops packets. Each cut lasts until the cluster has shown what it does about it; in the
end nothing may be lost or trained twice. The router is this script's own namespace, and none has a name: all goes
with the processes. Exit status 77: namespaces cannot be made here.
"""
import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time

from work import ROOT, Work, Workshop, await_the_end, count_losses

sys.path.insert(0, str(ROOT / "tests" / "support"))
from processes import await_, die_with_parent  # noqa: E402

HOSTS = ("coordinator", "redis", "learner", "worker-0", "worker-1")
IN_NAMESPACE = "--in-namespace"


def address_of(host, last=2):
    """1: the router's, as seen from there."""
    return f"10.0.{HOSTS.index(host)}.{last}"


def ip(*commands, where=()):
    subprocess.run([*where, "ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


class Network:
    """Hosts in a star. Each lasts as long as this script."""

    def __init__(self):
        pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
        self.holders = {}
        for host in HOSTS:
            holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; read nothing"], stdin=subprocess.PIPE,
                                      stdout=subprocess.PIPE, preexec_fn=die_with_parent)
            assert holder.stdout.readline(), f"no namespace for the {host}"
            self.holders[host] = holder
            ip(f"link add name {host} type veth peer name eth0 netns {holder.pid}",
               f"address add {address_of(host, 1)}/24 dev {host}", f"link set dev {host} up")
            ip("link set dev lo up", f"address add {address_of(host)}/24 dev eth0", "link set dev eth0 up",
               f"route add default via {address_of(host, 1)}", where=self.on(host))

    def on(self, host):
        """The words before a command that is to run there."""
        return ["nsenter", f"--net=/proc/{self.holders[host].pid}/ns/net"]

    @contextlib.contextmanager
    def cut(self, one, other):
        """Packets between the two vanish, and nobody is told."""
        ways = [f"from {address_of(a)} to {address_of(b)} blackhole" for a, b in ((one, other), (other, one))]
        ip(*[f"rule add {way}" for way in ways])
        yield
        ip(*[f"rule delete {way}" for way in ways])

    @contextlib.contextmanager
    def unplugged(self, host):
        ip(f"link set dev {host} down")
        yield
        ip(f"link set dev {host} up")


class House(Workshop):
    def __init__(self, folder, binaries, network):
        self.network = network
        subprocess.run([binaries / "warpsmith", "keys", "create", folder / "keys"], check=True, capture_output=True)
        os.environ["WARPSMITH_KEYS"] = str(folder / "keys" / "client.key")
        super().__init__(folder, binaries)
        self.address = f"tcp://{address_of('coordinator')}:7411"
        self.redis_address = f"tcp:{address_of('redis')}:6379"

    def start_redis(self):
        super().start_redis("--port", "6379", "--protected-mode", "no")

    def run(self, name, words, environment=None):
        key = self.house / "keys" / f"{name.partition('-')[0]}.key"
        super().run(name, [*self.network.on(name), *words], {"WARPSMITH_KEYS": str(key)})

    def log(self, name):
        return (self.house / "logs" / f"{name}.log").read_text(errors="replace")

    def said(self, name, event):
        """How often."""
        return self.log(name).count(f" {event}")

    def step(self, name, event):
        """Of the newest weights that it has said this of."""
        return max(map(int, re.findall(rf" {event} .*version=\d+\.(\d+)", self.log(name))), default=0)

    def await_said(self, name, event, times):
        await_(f"{event} of the {name}", lambda: self.said(name, event) >= times)


def a_worker_does_not_reach_the_learner(house, network):
    """While the first run is young."""
    await_("first weights", lambda: house.step("worker-0", "weights_in_use"))
    with network.cut("worker-0", "learner"):
        unreached = house.step("learner", "checkpoint_saved") + 2  # one may be saved, and not told yet
        await_("newer weights", lambda: house.step("worker-1", "weights_in_use") > unreached + 1)
        assert house.step("worker-0", "weights_in_use") < unreached, "weights came through the cut"
    await_("weights after the cut", lambda: house.step("worker-0", "weights_in_use") > unreached)


def a_worker_is_unplugged(house, network):
    fenced = house.said("worker-1", "fenced")
    with network.unplugged("worker-1"):
        house.await_status("one worker less", lambda status: len(status["workers"]) == 1)
        house.await_said("worker-1", "fenced", fenced + 1)
        house.await_verdicts()
    house.await_status("both workers", lambda status: len(status["workers"]) == 2)


def the_learner_does_not_reach_the_coordinator(house, network):
    with network.cut("learner", "coordinator"):
        house.await_status("a learner that is away", lambda status: not status["learner_alive"])
        house.await_verdicts()
    house.await_status("the learner", lambda status: status["learner_alive"])


def the_coordinator_does_not_reach_redis(house, network):
    with network.cut("coordinator", "redis"):
        house.await_status("a Redis that is away", lambda status: not status["redis_alive"])
        house.await_verdicts()
    house.await_status("Redis", lambda status: status["redis_alive"])


def the_learner_does_not_reach_redis(house, network):
    away = house.said("learner", "queue_away")
    with network.cut("learner", "redis"):
        house.await_said("learner", "queue_away", away + 1)
        house.await_verdicts()
    house.await_said("learner", "queue_back", away + 1)


STORIES = (a_worker_does_not_reach_the_learner, a_worker_is_unplugged, the_learner_does_not_reach_the_coordinator,
           the_coordinator_does_not_reach_redis, the_learner_does_not_reach_redis)


def play(folder, binaries):
    network = Network()
    with House(folder, binaries, network) as house:
        for name in HOSTS:
            if name != "redis":
                house.start(name)
        house.await_status("everybody", lambda status: status["learner_alive"] and len(status["workers"]) == 2)
        work = Work(house, seed=1)
        work.start()
        for story in STORIES:
            began = time.monotonic()
            story(house, network)
            house.await_said("learner", "checkpoint_saved", house.said("learner", "checkpoint_saved") + 1)
            print(f"{story.__name__.replace('_', ' ')}: {time.monotonic() - began:.1f} s", flush=True)
        status = await_the_end(house, work)
        house.stop()
        report = count_losses(house, status["runs"])
        assert (report["lost"], report["trained_twice"], status["conservation_error"]) == (0, 0, 0), (report, status)
    print(report)


def enter_a_namespace():
    """Becomes this script again in a network of its own, or says why not."""
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    for program, package in (("ip", "iproute2"), ("unshare", "util-linux"), ("nsenter", "util-linux")):
        if not shutil.which(program):
            return f"there is no `{program}`: install {package}"
    trial = "ip link add name one type veth peer name other && ip rule add blackhole && echo 1 >/proc/sys/net/ipv4/ip_forward"
    for unshare in (["unshare", "--net"], ["unshare", "--net", "--map-root-user"]):
        tried = subprocess.run([*unshare, "sh", "-c", trial], capture_output=True, text=True)
        if tried.returncode == 0:
            os.execvp("unshare", [*unshare, sys.executable, *sys.argv, IN_NAMESPACE])
    return f"it takes root or user namespaces, and a kernel with veth and routing rules: {tried.stderr.strip()}"


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    if IN_NAMESPACE not in sys.argv:
        print(f"partitions: skipped: {enter_a_namespace()}")
        return 77
    with tempfile.TemporaryDirectory(prefix="warpsmith-partitions-", ignore_cleanup_errors=True) as folder:
        play(pathlib.Path(folder), pathlib.Path(sys.argv[1]).resolve())
    return 0


if __name__ == "__main__":
    sys.exit(main())
