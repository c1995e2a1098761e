"""The programs of this tree's newest build, of the bundle that this file lies in, or else on PATH."""
import json
import pathlib
import shutil
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
# A bundle has this file in tools/, and the source tree has it in python/src/warpsmith/baselines/.
ROOT = HERE.parent if (HERE.parent / "exec").exists() else HERE.parent.parent.parent.parent


def command(name):
    """What starts a program: the beginning of a command line."""
    if (ROOT / "exec").exists():
        return [str(ROOT / "exec"), name]
    built = sorted(ROOT.glob(f"build/*/bin/{name}"), key=lambda path: path.stat().st_mtime)
    if not built and shutil.which(name):
        return [name]
    if not built:
        sys.exit(f"no {name} is built: run cmake --preset release && cmake --build --preset release")
    return [str(built[-1])]


def orders(device, suites, baselines=("compile",)):
    """What packages the timed cases of suites want on this machine (evaluator/oracle/packages.h)."""
    told = subprocess.run([*command("warpsmith-oracle"), "--packages", device, *map(str, suites)],
                          stdout=subprocess.PIPE, text=True)
    if told.returncode != 0:
        sys.exit(told.returncode)  # it has said why
    return [order for order in map(json.loads, told.stdout.splitlines()) if order["baseline"] in baselines]
