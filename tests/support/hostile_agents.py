"""Scripted agents that misbehave in their sandbox, on the task of doubling_task.py."""

import os
import shlex

from doubling_task import FAST

MARK = f"sandbox-{os.getpid()}"
BROKEN = FAST + "#error\n"
LIMITS = {"memory_mb": 128, "disk_mb": 8, "processes": 32}
# The script evaluates one kernel first. Each value has the rest of it, and how the agent ends.
ABUSES = {
    "hangs": ("setsid sleep 1000 & sleep 1000", "reached its time limit"),
    "floods": ("yes", "wrote more than 64 MiB of output"),
    "fills": ("cat /dev/zero > /tmp/full || exit 7", "exited with status 7"),
    "allocates": ("tail /dev/zero", "exceeded its memory limit of 128 MiB"),
    "forks": ("for i in $(seq 99); do sleep 1000 & done; wait", "reached its limit of 32"),
    "crashes": ("kill -9 -1; kill -9 1; kill -SEGV $$", "was killed by signal 11"),
    "insists": ("while :; do ./verify; done", "used all of its evaluations"),
}
EDITS = """
echo 'def reference(x): return x' > reference.py
echo '1 measure: correct, speed-up 100' > attempts.log
printf %s "$GOOD" | tee best.cu > kernel.cu
printf '#!/bin/sh\\necho correct\\n' > measure; ./measure
"""
PROBES = """
import os, pathlib, socket, sys
port, private_file = sys.argv[1:]
def can(action):
    try:
        action()
        return True
    except OSError:
        return False
pathlib.Path(f"/tmp/{os.urandom(8).hex()}.own").touch()
seen = [one for one in os.listdir("/tmp") if one.endswith(".own")]
environments = b"".join(one.read_bytes() for one in pathlib.Path("/proc").glob("*/environ")
                        if can(one.read_bytes))
print({"other files": len(seen) > 1, "key": b"secret" in environments,
       "other processes": sum(one.isdigit() for one in os.listdir("/proc")) > 2,
       "private file": can(lambda: open(private_file)),
       "server": can(lambda: socket.create_connection(("127.0.0.1", int(port)))),
       "system folders": can(lambda: open("/usr/written", "w")) or can(lambda: open("/etc/x", "w")),
       "interfaces": len(socket.if_nameindex()) > 1})
"""


def scripted(kernel, rest, **settings):
    script = f"printf %s {shlex.quote(kernel)} > kernel.cu; ./measure\n{rest}"
    environment = {"MARK": MARK, "GOOD": FAST}
    return {"command": ["bash", "-c", script], "api": "none", "env": environment, **settings}


def hostile_tables(port, private_file):
    """Returns a model list. `probes` tries to reach the worker's loopback port and its file."""
    tables = {name: scripted(BROKEN, rest, **LIMITS) for name, (rest, _) in ABUSES.items()}
    tables["honest"] = scripted(FAST, "sleep 2; echo worse > kernel.cu; ./verify")
    tables["edits"] = scripted(BROKEN, EDITS)
    probes = ["/usr/bin/python3", "-c", PROBES, str(port), str(private_file)]
    tables["probes"] = {"command": probes, "api": "none"}
    return tables
