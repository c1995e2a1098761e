"""The part `generator` times searched kernels against `torch.compile`, beside the traffic model.

It takes the operator suite and KernelBench's levels 1 and 2 in shards of about 15 tasks, and the
sets take turns. The finished shards are therefore an even sample, and a later call adds to them.
generator.csv has each task's measured and modelled speed-up.
"""

import csv
import itertools
import json
import statistics
import sys
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from bench import Bench
from judging import ROOT, figure, held

_SHARDS = {"operators": 3, "level1": 7, "level2": 7}
_GOALS = {"operators": 1.15, "level1": 1.3, "level2": 1.3}
_LEAST_OPERATOR_SPEEDUP = 0.9
_SHARD_S = 90  # No shard ends in less time.
_Record = dict[str, Any]


def _measure(bench: Bench, name: str, shard: int) -> _Record | None:
    """Returns the set's report of benchmarks/optimize/run, with the `modelled` speed-ups."""
    flags = [f"--sets={name}", f"--shard={shard}/{_SHARDS[name]}", f"--bin={ROOT}/bin", "--json"]
    flags += [f"--kernelbench={bench.args.kernelbench}"] if bench.args.kernelbench else []
    flags += [] if bench.args.device == "cuda" else ["--tasks=1"]
    search = [f"--device={bench.args.device}", f"--timings=schedules-{name}-{shard}.csv"]
    search += [f"--baselines={bench.args.out}/generator-baselines"]
    search += ["--evaluations=8" if bench.args.device == "cuda" else "--evaluations=2"]
    folder, python = ROOT / "benchmarks/optimize", (ROOT / "exec", sys.executable)
    with ThreadPoolExecutor(1) as pool:
        # The model compiles for a mock GPU, so it must not see the real one.
        hidden = ("env", "CUDA_VISIBLE_DEVICES=")
        counting = pool.submit(bench.run, *hidden, *python, folder / "traffic", *flags)
        status, measured = bench.run(*python, folder / "run", *flags, *search)
    if status is None or not measured:
        return None
    status, counted = counting.result()
    rows = json.loads(counted)[name]["rows"] if status is not None and counted else []
    modelled = {
        row["task"]: row["inductor"]["modelled_us"] / row["ours"]["modelled_us"]
        for row in rows
        if "ours" in row
    }
    return dict(json.loads(measured)[name], modelled=modelled)


def _geometric_mean(values: Sequence[float]) -> float | None:
    return statistics.geometric_mean(values) if values else None


def _merged(reports: Sequence[_Record], member: str) -> dict[str, float]:
    return {task: value for report in reports for task, value in report[member].items()}


def figures(reports: Mapping[str, Sequence[_Record]]) -> list[_Record]:
    """Returns the figures of each set's finished shards. The model covers only the timed tasks."""
    found = []
    for name, own in reports.items():
        measured, modelled = _merged(own, "speedups_compile"), _merged(own, "modelled")
        tasks, correct = (sum(report[key] for report in own) for key in ("tasks", "correct"))
        speedup = _geometric_mean(list(measured.values()))
        predicted = _geometric_mean([modelled[task] for task in measured if task in modelled])
        eager = [report["speedup_eager"] for report in own for _ in range(report["tasks"])]
        least = _LEAST_OPERATOR_SPEEDUP if name == "operators" else None
        found += [
            figure(f"{name}: correct of {tasks}", correct, least=round(0.9 * tasks)),
            figure(f"{name}: speed-up on {len(measured)} tasks", speedup, least=_GOALS[name]),
            figure(f"{name}: modelled", predicted),
            figure(f"{name}: lowest", min(measured.values(), default=None), least=least),
            figure(f"{name}: over eager", _geometric_mean(eager)),
        ]
    return found


def _write_table(bench: Bench, reports: Mapping[str, Sequence[_Record]]) -> None:
    with (bench.args.out / "generator.csv").open("w", newline="", encoding="utf-8") as file:
        table = csv.writer(file)
        table.writerow(["set", "task", "speedup_compile", "modelled_speedup"])
        for name, own in reports.items():
            modelled = _merged(own, "modelled")
            for task, speedup in _merged(own, "speedups_compile").items():
                table.writerow([name, task, speedup, modelled.get(task, "")])


def generator(bench: Bench) -> tuple[Any, ...]:
    names = [name for name in _SHARDS if name == "operators" or bench.args.kernelbench]
    reports: dict[str, list[_Record]] = {name: [] for name in names}
    complete = True
    numbers = range(1, max(_SHARDS.values()) + 1 if bench.args.device == "cuda" else 2)
    for shard, name in itertools.product(numbers, names):
        if shard > _SHARDS[name]:
            continue
        kept = bench.args.out / f"generator-{name}-{shard}.json"
        is_due = not kept.exists() and bench.seconds_left() > _SHARD_S
        if is_due and (report := _measure(bench, name, shard)):
            kept.write_text(json.dumps(report))
        if kept.exists():
            reports[name].append(json.loads(kept.read_text()))
        else:
            complete = False
    _write_table(bench, reports)
    good, text, *rest = held(figures(reports), complete)
    return good, text + ("" if bench.args.kernelbench else "; no KernelBench problems"), *rest
