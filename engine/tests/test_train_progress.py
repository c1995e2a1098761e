"""The progress file changes with finished work, and not with the passing of time."""

import subprocess
import sys

# The reporter lasts as long as its process, so it gets a process of its own.
SCRIPT = """
import os, sys, time
from pathlib import Path
from warpsmith_engine.train import progress

path = Path(sys.argv[1])
path.touch()
os.utime(path, (0, 0))
progress.report_to(path)
end = time.monotonic() + 0.8
while time.monotonic() < end:
    pass
assert path.stat().st_mtime == 0, "a busy core is no progress"
progress.mark()
while path.stat().st_mtime == 0:
    time.sleep(0.05)
"""


def test_only_work_updates_the_file(tmp_path):
    subprocess.run([sys.executable, "-c", SCRIPT, tmp_path / "progress"], check=True, timeout=120)
