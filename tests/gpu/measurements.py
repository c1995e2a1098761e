"""The parts `quickstart`, `stream`, `races`, `energy` and `outside` read a command's report."""

import itertools
import json
import os
import shutil
import statistics
import sys
from collections.abc import Mapping, Sequence
from typing import Any

from bench import Bench
from judging import ROOT, figure, held

_WARPSMITH = ROOT / "warpsmith"
_ENERGY_KERNELS = ("softmax_rows", "swiglu", "transpose")
_STREAM_GOALS = {"small": 25, "starter": 12, "large": None}  # These are evaluations/s.
_Record = dict[str, Any]


def learning_figures(validation: Mapping[str, Any]) -> list[_Record]:
    """Compares the first and the last validation round of a run's status."""
    before, after = (validation[name]["estimates"] for name in ("first", "latest"))

    def estimate(of: Mapping[str, Any], name: str, member: str = "value") -> Any:
        return (of.get(name) or {}).get(member)

    return [
        figure("over torch.compile before RL", estimate(before, "speedup_compile")),
        figure("over torch.compile after RL", estimate(after, "speedup_compile"), least=1),
        figure("over the faster of it and eager", estimate(after, "speedup_faster")),
        figure("correct after RL", estimate(after, "correct_rate")),
        figure("gain from RL", estimate(after, "gain")),
        figure("lower end of its interval", estimate(after, "gain", "low"), least=1),
    ]


def quickstart(bench: Bench) -> tuple[Any, ...]:
    """A later call continues a quickstart that timed out, and starts anew after one that failed."""
    folder, failed = bench.args.out / "quickstart", bench.args.out / "quickstart-failed"
    flags = ["--full", "--bin", ROOT / "bin", "--device", bench.args.device, "--resume", folder]
    flags += [] if bench.args.device == "cuda" else ["--evaluations", 32]
    command = (ROOT / "exec", ROOT / "tools/quickstart", *flags)
    status, _ = bench.run(*command, at_most=bench.seconds_left())
    if status is None:
        return False, "it timed out, and another call continues it"
    if status != 0:
        shutil.rmtree(failed, ignore_errors=True)
        folder.rename(failed)
        return False, f"it failed: see the log and {failed.name}"
    result = json.loads((folder / "status.json").read_text())
    return tuple(held(learning_figures(result["validation"])))


def stream_report(bench: Bench, suite: str, seconds: float, *, usual: int) -> _Record | None:
    """Streams a suite's candidates, unless an earlier call did. Returns None after a failure."""
    kept = bench.args.out / "stream" / suite / "evaluate.json"
    if not kept.exists() and bench.seconds_left() > seconds + (150 if usual else 5):
        flags = [f"--device={bench.args.device}", f"--suites={suite}", f"--seconds={seconds}"]
        flags += [f"--usual={usual}", f"--out={kept.parent}"]
        flags += [f"--program={ROOT / 'exec'} evaluation_stream"]
        bench.run(sys.executable, ROOT / "benchmarks/evaluate/run", *flags)
    return json.loads(kept.read_text()) if kept.exists() else None


def stream_figures(suite: str, report: _Record) -> list[_Record]:
    own, goal = report["suites"][suite], _STREAM_GOALS[suite]
    found = [
        figure(f"{suite}: complete evaluations", own["complete_per_lane_second"], "/s", least=goal),
        figure(f"{suite}: early failures", own["early_per_lane_second"], "/s", least=150),
        figure(f"{suite}: all, with their compilation", own["per_second"], "/s"),
        figure(f"{suite}: misjudged", own["misjudged"], most=0),
    ]
    if usual := report["usual"]:
        with_builds = usual["candidates"] / (usual["build_s"] + usual["judge_s"])
        found += [
            figure("the usual way, with its builds", with_builds, "/s"),
            figure("the usual way, once built", usual["built"] / usual["judge_s"], "/s"),
        ]
    return found


def stream(bench: Bench) -> tuple[Any, ...]:
    """Evaluates candidates of each suite for half a minute."""
    found: list[_Record] = []
    for suite in _STREAM_GOALS:
        seconds, usual = 30 if bench.args.device == "cuda" else 3, 8 if suite == "small" else 0
        if not (report := stream_report(bench, suite, seconds, usual=usual)):
            return tuple(held(found, complete=False))
        found += stream_figures(suite, report)
    return tuple(held(found))


def races(bench: Bench) -> tuple[Any, ...]:
    report = bench.args.out / "races.json"
    report.unlink(missing_ok=True)
    command = (ROOT / "exec", sys.executable, ROOT / "benchmarks/solutions/run", "barriers")
    flags = [f"--warpsmith={_WARPSMITH}", f"--device={bench.args.device}", f"--racecheck={report}"]
    bench.run(*command, *flags, f"--jobs={os.cpu_count()}")
    if not report.exists():
        return False, "the benchmark wrote no report: see the log"
    rows = json.loads(report.read_text())
    checked = [row for row in rows if row["racecheck"] is not None]

    def count(*, ours: bool, theirs: bool) -> int:
        return sum((row["detector"], row["racecheck"]) == (ours, theirs) for row in checked)

    found = [
        figure(f"{len(rows)} sources: both report a race", count(ours=True, theirs=True)),
        figure("neither does", count(ours=False, theirs=False)),
        figure("only the detector", count(ours=True, theirs=False), most=0),
        figure("only compute-sanitizer", count(ours=False, theirs=True), most=0),
        figure("compute-sanitizer gave no verdict", len(rows) - len(checked), most=0),
    ]
    return tuple(held(found, complete=bool(checked)))


def energy_differences(records: Sequence[_Record]) -> list[float]:
    """Returns the percent by which a kernel's energy differs between consecutive evaluations."""
    joules = [
        [
            one["candidate_joules"]
            for one in record["outcome"].get("correct", {}).get("measurements", [])
            if one["baseline"] == "eager"
        ]
        for record in records
    ]
    return [
        100 * (max(pair) / min(pair) - 1)
        for first, second in itertools.pairwise(joules)
        for pair in zip(first, second, strict=False)
        if all(pair)
    ]


def energy(bench: Bench) -> tuple[Any, ...]:
    found, on_gpu = [], bench.args.device == "cuda"
    for task in _ENERGY_KERNELS if on_gpu else _ENERGY_KERNELS[:1]:
        files = [ROOT / f"suites/starter/{task}.cu"] * (6 if on_gpu else 2)
        flags = ("--depth=confirm", f"--device={bench.args.device}", "--json")
        _, output = bench.run(
            _WARPSMITH, "eval", ROOT / "suites/starter.yaml", task, *files, *flags
        )
        apart = energy_differences([json.loads(line) for line in output.splitlines()])
        median = statistics.median(apart) if apart else None
        found += [
            figure(f"{task}: median of {len(apart)} differences", median, "%"),
            figure(f"{task}: largest", max(apart, default=None), "%", most=3),
        ]
    return tuple(held(found, complete=all(one["is"] is not None for one in found)))


def outside(bench: Bench) -> tuple[Any, ...]:
    report, on_gpu = bench.args.out / "outside.json", bench.args.device == "cuda"
    report.unlink(missing_ok=True)
    command = (ROOT / "exec", sys.executable, ROOT / "benchmarks/outside/run")
    flags = [f"--device={bench.args.device}", f"--count={4 if on_gpu else 1}", "--scale=4"]
    flags.append(f"--passes={3 if on_gpu else 1}")
    bench.run(*command, ROOT / "suites/operators.yaml", *flags, f"--out={bench.args.out}")
    if not report.exists():
        return False, "the benchmark wrote no report: see the log"
    result = json.loads(report.read_text())
    large, call = result["means"][-1], result["call_us"]
    apart = 100 * abs(large["evaluator"]["compile"] / large["plain"]["compile"] - 1)
    return tuple(
        held(
            [
                figure(f"{large['tasks']} tasks: evaluator against plain", apart, "%", most=5),
                figure("a call in times of torch.add", call["kernel"] / call["add"], most=3),
            ]
        )
    )
