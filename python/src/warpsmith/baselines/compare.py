#!/usr/bin/env python3
"""Confirms kernels from scratch and prints their speed-ups over every baseline, in one table.

    tools/compare suites/starter.yaml KERNELS --baselines DIR [--device auto|cuda|host] [--json FILE]

KERNELS is a folder with a file for each task: TASK.cu or SUITE-TASK.cu, as `warpsmith best --export` names
them; the suite's own folder has the starters. DIR is what tools/baselines made; without it the compiler's
column stays empty, and the reason is printed below the table.
"""
import argparse
import json
import math
import pathlib
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))
import programs  # noqa: E402

BASELINES = ["eager", "graph", "compile"]


def judge(given, task, kernel):
    command = [*programs.command("warpsmith"), "eval", given.suite, task, kernel, "--depth", "confirm", "--json", "--device",
               given.device] + (["--baselines", given.baselines] if given.baselines else [])
    done = subprocess.run([str(part) for part in command], stdout=subprocess.PIPE, text=True)
    if not done.stdout.strip():
        sys.exit(done.returncode)  # it has said why
    return json.loads(done.stdout)


def speedups(record):
    """Over each baseline the geometric mean over the cases, where every one is valid."""
    found = record["outcome"].get("correct", {}).get("measurements", [])
    cases = sum(m["baseline"] == "eager" for m in found)
    means = {}
    for baseline in BASELINES:
        logs = [math.log(m["speedup"]) for m in found if m["baseline"] == baseline and m["validity"] == "valid"]
        if logs and len(logs) == cases:
            means[baseline] = math.exp(sum(logs) / len(logs))
    return means


def line(name, means, note=""):
    figures = "".join(f"{means[b]:>9.3f}x" if b in means else f"{'-':>10}" for b in BASELINES)
    print(f"{name:<28}{figures}  {note}".rstrip(), flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("suite", type=pathlib.Path)
    parser.add_argument("kernels", type=pathlib.Path)
    parser.add_argument("--baselines", metavar="DIR")
    parser.add_argument("--device", default="auto", choices=["auto", "cuda", "host"])
    parser.add_argument("--json", type=pathlib.Path, metavar="FILE",
                        help="also write the records to this file, one per line")
    given = parser.parse_args()
    records, missing = {}, {}
    print(f"{'speed-up over':<28}" + "".join(f"{b:>10}" for b in BASELINES))
    for name in dict.fromkeys(order["task"] for order in programs.orders(given.device, [given.suite])):
        task = name.split("/")[-1]
        files = [given.kernels / f"{stem}.cu" for stem in (name.replace("/", "-"), task)]
        kernel = next((file for file in files if file.exists()), None)
        if kernel is None:
            line(task, {}, "no kernel")
            continue
        records[task] = record = judge(given, task, kernel)
        line(task, speedups(record), "" if "correct" in record["outcome"] else record["describe"])
        for one in record["outcome"].get("correct", {}).get("missing", []):
            missing.setdefault((one["baseline"], one["why"]), []).append(task)
    all_means = [speedups(record) for record in records.values()]
    line("geometric mean", {b: math.exp(sum(math.log(m[b]) for m in all_means) / len(all_means))
                            for b in BASELINES if all_means and all(b in m for m in all_means)})
    for (baseline, why), tasks in missing.items():
        print(f"\nno speed-up over {baseline} for {', '.join(tasks)}: {why}")
    if given.json:
        given.json.write_text("".join(json.dumps(record) + "\n" for record in records.values()))
    return 0 if records and all("correct" in record["outcome"] for record in records.values()) else 1


if __name__ == "__main__":
    sys.exit(main())
