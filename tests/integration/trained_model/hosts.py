"""Hosts in network and mount namespaces. Each has an address and a disk that no other can see."""

import contextlib
import subprocess
from pathlib import Path

from processes import die_with_parent

# The engine appends the host and one command, as for ssh.
REMOTE_SHELL = '#!/bin/sh\nexec nsenter --target "$(cat {disk}/pids/$1)" --net --mount sh -c "$2"\n'


def namespaces_work():
    probe = ["unshare", "--net", "--mount", "ip", "link", "add", "br0", "type", "bridge"]
    return subprocess.run(probe, capture_output=True, check=False).returncode == 0


class Hosts(contextlib.ExitStack):
    """A bridge in a namespace of its own joins the hosts, so this machine's network is untouched.

    Every host has its private disk at the path `disk`, and shares only the installation.
    """

    def __init__(self, disk, names):
        super().__init__()
        self.disk = disk
        self.address = {name: f"10.0.0.{i}" for i, name in enumerate(names, 1)}
        self._pids = {name: self._hold() for name in ("switch", *names)}
        self.run("switch", "ip link add br0 type bridge; ip link set br0 up")
        for name in names:
            self.run(
                "switch",
                f"ip link add {name} type veth peer name eth0 netns {self._pids[name]}; "
                f"ip link set {name} master br0 up",
            )
            self.run(
                name,
                f"ip link set lo up; ip address add {self.address[name]}/24 dev eth0; "
                f"ip link set eth0 up; mount -t tmpfs tmpfs {disk}; mkdir {disk}/tmp {disk}/pids",
            )
            for other in names:
                (self.files(name) / "pids" / other).write_text(str(self._pids[other]))
            (self.files(name) / "ssh").write_text(REMOTE_SHELL.format(disk=disk))
            (self.files(name) / "ssh").chmod(0o755)

    def files(self, host):
        """Returns the host's disk as the test sees it."""
        return Path(f"/proc/{self._pids[host]}/root{self.disk}")

    def run(self, host, script):
        done = subprocess.run(self._on(host, script), capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout

    def start(self, host, command):
        """Runs the command until the hosts end."""
        process = subprocess.Popen(self._on(host, f"exec {command}"), preexec_fn=die_with_parent)
        self.enter_context(process)
        self.callback(process.terminate)

    def _on(self, host, script):
        enter = ["nsenter", "--target", str(self._pids[host]), "--net", "--mount"]
        return [*enter, "sh", "-ec", f"cd {self.disk}; export TMPDIR={self.disk}/tmp; {script}"]

    def _hold(self):
        command = ["unshare", "--net", "--mount", "sh", "-c", "echo; read line"]
        holder = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.enter_context(holder).stdout.readline()
        return holder.pid
