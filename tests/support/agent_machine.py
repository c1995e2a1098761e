"""What the tests of agents need of a machine. The probes use none of Warpsmith's code."""

import subprocess
import sys
from pathlib import Path

import psutil
import pytest

from services import missing_program

INSTALLED = Path(sys.prefix) / "agents/bin"
_UNSHARE = ["unshare", "--map-root-user", "--pid", "--fork", "--mount-proc", "--net", "true"]

needs_sandbox = pytest.mark.skipif(
    subprocess.run(_UNSHARE, capture_output=True, check=False).returncode != 0,
    reason="this machine allows no user namespaces",
)


def installed(program):
    """Returns the path of a real agent."""
    if not (INSTALLED / program).exists():
        missing_program(program)
    return str(INSTALLED / program)


def sandboxed_processes(mark):
    """Returns the processes of all sandboxes whose entry sets the variable MARK to this value.

    A process may exit at any time, so its command line is read here, into `info["cmdline"]`.
    """
    processes = psutil.process_iter(["environ", "cmdline"])
    return [one for one in processes if (one.info["environ"] or {}).get("MARK") == mark]
