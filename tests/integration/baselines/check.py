#!/usr/bin/env python3
"""Compiles a reference as tools/baselines does it, and confirms a candidate against every baseline.

check.py --warpsmith PROGRAM --device host|cuda

Exits 1 where the device has a baseline without a figure, or where a second call makes anything again; 77
where there is no such device.
"""
import argparse
import json
import pathlib
import re
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
EXPECTED = {"host": ["eager", "compile"], "cuda": ["eager", "graph", "compile"]}


NOISY = 4  # the exit status of `warpsmith eval` where the machine was in the way


def run(*command, status=0, tries=1):
    done = subprocess.run([str(part) for part in command], capture_output=True, text=True, timeout=280)
    if done.returncode == NOISY and tries > 1:
        return run(*command, status=status, tries=tries - 1)
    if done.returncode != status:
        sys.exit(f"{command[0]} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--warpsmith", required=True)
    parser.add_argument("--device", required=True, choices=EXPECTED)
    given = parser.parse_args()
    if given.device == "cuda" and not list(pathlib.Path("/dev").glob("nvidia[0-9]*")):
        print("no GPU here")
        sys.exit(77)
    suite = HERE / "suite.yaml"
    bundled = pathlib.Path(given.warpsmith).resolve().parent / "tools" / "baselines"
    tool = bundled if bundled.exists() else HERE.parents[2] / "tools" / "baselines"
    with tempfile.TemporaryDirectory() as packages:
        make = [tool, "--device", given.device, "-o", packages, suite]
        said = run(*make, status=1)
        if not re.search(r"/scale_rows, .*: made", said) or not re.search(r"/scale_by_count, .*FAILED: ", said):
            sys.exit(f"one package is made, and one fails and is named:\n{said}")
        if "0 to make" not in run(*make, "--task", "scale_rows"):
            sys.exit("the second call made a package that was there")
        record = json.loads(run(given.warpsmith, "eval", suite, "scale_rows", HERE / "scale_rows.cu", "--json",
                                "--depth", "confirm", "--device", given.device, "--baselines", packages,
                                "--seed", 1, tries=3))
    correct = record["outcome"]["correct"]
    figures = {m["baseline"]: f"{m['speedup']:.2f}x, {m['validity']}" for m in correct["measurements"]}
    print(figures, correct["missing"])
    if list(figures) != EXPECTED[given.device] or correct["missing"]:
        sys.exit(f"expected figures over {', '.join(EXPECTED[given.device])}")


if __name__ == "__main__":
    main()
