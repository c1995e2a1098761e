"""Machines for runbooks: each has a name, systemd, and folders, users and services of its own, in namespaces of this
one. They share one loopback network, and reach each other by `ssh` and `scp` as pages write them."""
import contextlib
import os
import pathlib
import subprocess
import sysconfig

from processes import await_, die_with_parent

OWN = ("etc", "opt", "var", "usr/local", "root")  # what a host changes is its own
TARGETS = ("sysinit", "basic", "network-online", "multi-user", "shutdown", "umount", "final")

BOOT = """
set -e
mount --make-rprivate /
mount -t tmpfs tmpfs "$HOUSE"
mkdir "$HOUSE/site"
mount --bind "$SITE" "$HOUSE/site"
for folder in $OWN; do
  mkdir -p "$HOUSE/$folder/upper" "$HOUSE/$folder/work"
  mount -t overlay overlay -o "lowerdir=/$folder,upperdir=$HOUSE/$folder/upper,workdir=$HOUSE/$folder/work" "/$folder"
done
rm -rf /etc/systemd/system/* /etc/warpsmith /opt/warpsmith* /usr/local/bin/warpsmith /var/lib/warpsmith
# The units hide /home, /root, /tmp and /var/tmp, where the checkout and its Python packages may be.
mkdir -p /opt/site-packages
mount --bind "$HOUSE/site" /opt/site-packages
echo "$NAME" >/etc/hostname
mount -t tmpfs tmpfs /run
mount -t tmpfs -o mode=1777 tmpfs /var/tmp
mount -t cgroup2 cgroup2 /sys/fs/cgroup
exec env -i container=namespaces PATH="$PATH" SYSTEMD_UNIT_PATH="/etc/systemd/system:$UNITS" /lib/systemd/systemd
"""
# Neither leaves the machine: `ssh HOST COMMAND` and `scp FILES HOST:PATH`.
SSH = """#!/bin/sh
host=$1; shift
exec nsenter --target "$(cat /run/hosts/$host)" --mount --pid --uts --ipc --cgroup --wdns=/root sh -c "$*"
"""
SCP = """#!/bin/sh
for last; do :; done
host=${last%%:*}; path=${last#*:}
case $path in /*) ;; *) path=root/$path ;; esac
while [ $# -gt 1 ]; do words="$words $1"; shift; done
exec cp -L $words "/proc/$(cat /run/hosts/$host)/root/$path"
"""


def cgroups():
    """Where the second version is mounted."""
    for line in pathlib.Path("/proc/self/mountinfo").read_text().splitlines():
        if " - cgroup2 " in line:
            return pathlib.Path(line.split()[4])
    return None


def missing():
    """Why there can be no hosts here, or nothing."""
    if os.geteuid() != 0:
        return "only root makes namespaces with services in them"
    if not pathlib.Path("/lib/systemd/systemd").exists():
        return "systemd is not installed"
    if not cgroups():
        return "no control groups of the second version"
    tried = subprocess.run(["unshare", "--mount", "--pid", "--fork", "--net", "mount", "-t", "tmpfs", "tmpfs", "/run"],
                           capture_output=True, text=True, check=False)
    return tried.stderr.strip()


def processes(group):
    """Those of a control group and all below it."""
    pids = []
    for folder in [group, *group.rglob("*/")]:
        with contextlib.suppress(FileNotFoundError):  # it ended with its last
            pids += (folder / "cgroup.procs").read_text().split()
    return pids


class Hosts:
    """As a context: nothing outlives it, and an error shows the logs. The first host is where commands are given."""

    def __init__(self, folder, names):
        self.folder, self.names, self.pids, self.groups = folder, names, {}, []

    def __enter__(self):
        units = self.folder / "units"
        (units / "warpsmith-.service.d").mkdir(parents=True)
        for target in TARGETS:
            (units / f"{target}.target").write_text("[Unit]\nDefaultDependencies=no\n")
        (units / "default.target").symlink_to("basic.target")
        (units / "redis-server.service").symlink_to("/lib/systemd/system/redis-server.service")
        (units / "warpsmith-.service.d" / "log.conf").write_text("[Service]\nStandardError=append:/var/log/%N.log\n")
        for name in self.names:
            self.boot(name, units)
        for name in self.names:
            self.run("mkdir /run/hosts\n" + "".join(
                f"echo {self.inner(pid)} >/run/hosts/{host}\n" for host, pid in self.pids.items()), name)
            for tool, text in (("ssh", SSH), ("scp", SCP)):
                self.run(f"cat >/usr/local/bin/{tool}; chmod +x /usr/local/bin/{tool}", name, text)
        return self

    def boot(self, name, units):
        house = self.folder / name
        house.mkdir()
        group = cgroups() / f"{self.folder.name}-{name}"
        group.mkdir()
        self.groups.append(group)
        # All others live within the first, so that it reaches them and they go with it.
        within = ["nsenter", "--target", str(self.pids[self.names[0]]), "--pid", "--net"] if self.pids else []
        own = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "--uts", "--ipc", "--cgroup"]

        def join():
            die_with_parent()
            (group / "cgroup.procs").write_text("0")

        started = subprocess.Popen(
            [*within, *own, *([] if within else ["--net"]), "sh", "-c", BOOT], preexec_fn=join, stderr=subprocess.DEVNULL,
            env={"PATH": os.environ["PATH"], "NAME": name, "HOUSE": str(house), "OWN": " ".join(OWN), "UNITS": str(units),
                 "SITE": sysconfig.get_path("platlib")})
        self.pids[name] = await_(f"{name} to boot", lambda: self.first_process(started, group))
        await_(f"{name} to be up", lambda: self.run("systemctl is-system-running || true", name) == "running\n")

    @staticmethod
    def first_process(started, group):
        assert started.poll() is None, "a host did not boot"
        for pid in processes(group):  # it soon moves itself to a group below
            try:
                if pathlib.Path(f"/proc/{pid}/comm").read_text() == "systemd\n":
                    return int(pid)
            except OSError:
                pass  # it has just ended
        return None

    def inner(self, pid):
        """The number that a host's first process has within the first host."""
        numbers = next(line for line in pathlib.Path(f"/proc/{pid}/status").read_text().splitlines()
                       if line.startswith("NSpid:")).split()
        return numbers[2]

    def run(self, script, host=None, text=None):
        """What a shell of root's says there."""
        done = subprocess.run(
            ["nsenter", "--target", str(self.pids[host or self.names[0]]), "--mount", "--pid", "--net", "--uts", "--ipc",
             "--cgroup", "--wdns=/root", "bash", "-lec", script],
            input=text, capture_output=True, text=True, timeout=180, check=False)
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout

    def __exit__(self, kind, error, trace):
        if error:
            for name in self.pids:
                print(f"== {name}\n{self.run('tail -n 40 /var/log/warpsmith-*.log || true', name)}")
        subprocess.run(["kill", "-9", str(self.pids[self.names[0]])], check=False)
        for group in self.groups:
            await_("all of a host's processes to end", lambda group=group: not processes(group))
            for folder in sorted([group, *group.rglob("*/")], reverse=True):
                folder.rmdir()
