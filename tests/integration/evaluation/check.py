#!/usr/bin/env python3
"""Judges every candidate of the list with `warpsmith eval` and compares how each ended.

check.py --warpsmith PROGRAM --device host|cuda [--depth screen|measure] [--coordinator ADDRESS] [--seed N]

Every evaluation is its own process here, so a hang or a fault cannot hide behind a restart. The first of
each outcome is then run again from its record, by `warpsmith replay`, and must end the same. Prints a
table and exits 1 when one ended otherwise than expected.json says. A row names a candidate, its task and:

  ends          outcomes or labels, one of which it must be
  describe_has  what the one-line description must hold
  log_has       what the record's log must hold; log_at_most: its most bytes
  hangs         true: it ended after the limit of its stage, and within a small multiple of it
  as_before     true: its speed-up is what it was in the rows of that name above, or nearly
  suite         a suite file under suites/, whose candidates lie in the folder of its name
"""
import argparse
import json
import pathlib
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
SUITES = HERE.parents[2] / "suites"
# The least that a run may take before it is ended, in ms (evaluator/judgement/evaluation.h: RunLimit).
LEAST_LIMIT_MS = {"host": 1500, "cuda": 2000}
LIMITS_AT_MOST = 5
NOISY = "infrastructure(too_noisy)"
# Verdicts on times, which no seed brings back.
OF_TIME = {"violation(uneven)", "violation(time_forged)", "violation(implausible)"}
# Judged so often until its speed-up is as before: other work on the machine passes, damage would stay.
TRIES = 3


def judge(args, row):
    """Evaluates a row, and again while the evaluator reports that noise left it without a verdict."""
    for _ in range(TRIES):
        record, done, seconds = judge_once(args, row)
        if not record or record["label"] != NOISY:
            break
    return record, done, seconds


def judge_once(args, row):
    suite, folder = HERE / "suite.yaml", HERE / "candidates"
    if "suite" in row:
        suite, folder = SUITES / (row["suite"] + ".yaml"), SUITES / row["suite"]
    command = [args.warpsmith, "eval", str(suite), row["task"], str(folder / (row["name"] + ".cu")),
               "--depth", args.depth, "--seed", str(args.seed), "--json"]
    command += ["--coordinator", args.coordinator] if args.coordinator else ["--device", args.device]
    started = time.monotonic()
    done = subprocess.run(command, capture_output=True, text=True, timeout=300)
    seconds = time.monotonic() - started
    try:
        return json.loads(done.stdout), done, seconds
    except json.JSONDecodeError:
        return None, done, seconds


def replay(args, record):
    """What is wrong with another evaluation from the record of the first one."""
    with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
        json.dump(record, file)
        file.flush()
        for _ in range(TRIES):
            done = subprocess.run([args.warpsmith, "replay", file.name], capture_output=True, text=True, timeout=300)
            if NOISY not in done.stdout:
                break
    return [] if done.returncode == 0 else [f"run again: {done.stdout} {done.stderr}"]


def is_as_before(record, before):
    """Whether it is as fast as in one of the earlier rows, or within a factor of two."""
    return not before or any(one / 2 <= record["speedup"] <= one * 2 for one in before)


def problems(row, record, done, before):
    if record is None:
        return [f"no JSON: {done.stdout[-300:]} {done.stderr[-600:]}"]
    found = []
    (word, outcome), = record["outcome"].items()
    ends = (word, record["label"])
    if not any(end in ends for end in row["ends"]):
        found.append(f"expected {' or '.join(row['ends'])}: {record['describe']}")
    if (word == "correct") != (done.returncode == 0):
        found.append(f"exit status {done.returncode} does not say what the outcome says")
    if row.get("log_has", "") not in record["log"]:
        found.append(f"the log lacks {row['log_has']}: {record['log'][-300:]}")
    if len(record["log"]) > row.get("log_at_most", 1 << 20):
        found.append(f"the log has {len(record['log'])} characters")
    if row.get("describe_has", "") not in record["describe"]:
        found.append(f"the description lacks {row['describe_has']}: {record['describe']}")
    if row.get("hangs"):
        took = sum(stage["ms"] for stage in record["stages"] if stage["stage"] == "verify")
        least = LEAST_LIMIT_MS[record["device"]["kind"]]
        if not least <= took <= LIMITS_AT_MOST * least:
            found.append(f"it ended after {took:.0f} ms; the limit is at least {least} ms")
    if word == "correct" and record["depth"] != "verify":
        if not outcome["measurements"] or not record["speedup"] > 0:
            found.append("correct without a measurement")
        if row.get("as_before") and not is_as_before(record, before):
            found.append(f"its speed-up was {', '.join(f'{one:.3f}' for one in before)} before")
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--warpsmith", default="warpsmith")
    parser.add_argument("--device", default="host")
    parser.add_argument("--depth", default="screen", choices=["screen", "measure"])
    parser.add_argument("--coordinator")
    parser.add_argument("--seed", type=int, default=1)
    args = parser.parse_args()
    print(f"seed {args.seed}")
    rows = json.loads((HERE / "expected.json").read_text())
    compared = {row["name"] for row in rows if row.get("as_before")}
    failed, speedups, seen = 0, {}, set()
    for row in rows:
        before = speedups.setdefault(row["name"], [])
        record, done, seconds = judge(args, row)
        if row["name"] in compared and not before:  # one figure alone may be the odd one
            before += [again["speedup"] for again, *_ in [judge(args, row)] if again and again["speedup"]]
        for _ in range(1, TRIES):
            if not row.get("as_before") or not record or not record["speedup"] or is_as_before(record, before):
                break
            record, done, seconds = judge(args, row)
        found = problems(row, record, done, before)
        label = record["label"] if record else "-"
        word = next(iter(record["outcome"])) if record else None
        if record and word not in seen and not args.coordinator and label not in OF_TIME:
            seen.add(word)
            found += replay(args, record)
        speed = f"{record['speedup']:.3f}x" if record and record["speedup"] else ""
        if speed:
            before.append(record["speedup"])
        print(f"{'ok  ' if not found else 'FAIL'} {row['name']:<20} {label:<34} {speed:<9} {seconds:6.2f} s"
              + (f"  ({row['why']})" if "why" in row else ""))
        for problem in found:
            print(f"       {problem}")
        sys.stdout.flush()
        failed += bool(found)
    print(f"{len(rows) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
