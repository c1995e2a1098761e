"""The result of an optimization, as the object that `--json` prints and as a table."""

from __future__ import annotations

import collections
import math
import statistics
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from warpsmith.optimizer import selection
from warpsmith.optimizer.cluster import RunResult, outcome_counts
from warpsmith.optimizer.target import Kernel, Target
from warpsmith.optimizer.timing import Comparison
from warpsmith.plans.comment import plan_of

Timings = Mapping[str, Comparison]

_BASELINES = {"eager": "eager PyTorch", "compile": "torch.compile"}
_VERDICTS = {"faster": "faster", "slower": "slower", "tie": "a tie"}
_MAX_ROWS, _NAME_WIDTH = 30, 56


def ranked_kernels(targets: Iterable[Target]) -> list[tuple[Target, Kernel]]:
    """Returns the kernels of the whole forward pass, of replaced regions, and then the others."""
    ordered = sorted(targets, key=lambda one: (not one.is_forward, not one.replaced, -one.seconds))
    return [(target, kernel) for target in ordered for kernel in target.kernels]


def _step_kinds(record: Mapping[str, Any]) -> list[str]:
    if "program" in record:
        return [step["kind"] for step in record["program"]["plan"]["launches"]]
    steps = plan_of(record["judged"]["candidate"])["launches"]
    return ["operator_call" if "op" in step else "launch" for step in steps]


def _speedups(timings: Sequence[Timings]) -> dict[str, float | None]:
    """Returns the geometric mean against each baseline, or None where that was not measured."""
    means: dict[str, float | None] = {}
    for name in _BASELINES:
        speedups = [one[name].speedup for one in timings if name in one]
        means[f"speedup_{name}"] = statistics.geometric_mean(speedups) if speedups else None
    faster = [min(one[name].speedup for name in _BASELINES) for one in timings if "compile" in one]
    return means | {"speedup_faster": statistics.geometric_mean(faster) if faster else None}


def _to_json(timings: Timings) -> dict[str, Any]:
    return {name: one.to_json() for name, one in timings.items()}


def _kernel(target: Target, kernel: Kernel) -> dict[str, Any]:
    record = kernel.entry.record
    kinds = _step_kinds(record)
    return {
        "file": None,
        "region": target.title,
        "policy": kernel.entry.policy,
        "form": record["form"],
        "launches": kinds.count("launch"),
        "library_steps": kinds.count("operator_call"),
        **_speedups([kernel.timings]),
        "timings": _to_json(kernel.timings),
        "source": record["judged"]["candidate"],
    }


def _row(target: Target) -> dict[str, Any]:
    best = target.kernels[0] if target.kernels else None
    timings = best.timings if best else {}
    baseline = "compile" if "compile" in timings else "eager"
    sample = target.sizes.samples[0]
    return {
        "name": target.title,
        "whole_graph": target.is_whole_graph,
        "shapes": [list(tensor.shape) for tensor in sample.inputs],
        "sizes": {name: list(ends) for name, ends in best.entry.ranges.items()} if best else {},
        "calls": target.uses,
        "share": target.share,
        "baseline": baseline,
        "before_us": timings[baseline].baseline_us if best else 1e6 * sample.seconds / sample.uses,
        "after_us": timings[baseline].candidate_us if best else None,
        "evaluations": target.evaluations,
        "verified": best is not None,
        "replaced": target.replaced,
        "reason": target.reason,
    }


def _is_verified(ranges: Sequence[Target]) -> bool:
    """Returns whether a region has a kernel for each range of sizes that was not skipped."""
    return any(one.kernels for one in ranges) and all(
        one.kernels or one.is_skipped for one in ranges
    )


def _is_undecided(target: Target) -> bool:
    """Returns whether noise may be why a target's kernel is not used."""
    if target.reason == selection.REASONS["untried"]:
        return any(one.is_noisy for one in target.kernels[0].timings.values())
    return target.reason == selection.REASONS["noisy"]


def summary(
    targets: Sequence[Target],
    calls: Mapping[str, Timings],
    model_runs: Sequence[RunResult],
    *,
    noisy: bool,
    **members: Any,
) -> dict[str, Any]:
    """Returns the report. `calls` has the whole calls' timings by example.

    `noisy` is whether noise left a comparison undecided that neither `targets` nor `calls` shows.
    """
    regions = collections.defaultdict(list)
    for target in targets:
        regions[target.captured.region].append(target)
    speedups = _speedups(list(calls.values()))
    uses_kernel = any(target.replaced for target in targets)
    return {
        "correct": any(target.kernels for target in targets),
        "uses_kernel": uses_kernel,
        **speedups,
        "speedup_call": speedups["speedup_eager"] if uses_kernel else None,
        "regions": len(regions),
        "verified": sum(_is_verified(ranges) for ranges in regions.values()),
        "skipped": sum(all(one.is_skipped for one in ranges) for ranges in regions.values()),
        "replaced": sum(any(one.replaced for one in ranges) for ranges in regions.values()),
        "evaluations": sum(target.evaluations for target in targets),
        "tokens": sum(run.tokens for run in model_runs),
        "cost": sum((run.cost for run in model_runs), 0.0),
        "outcomes": dict(sum((run.outcomes for run in model_runs), collections.Counter[str]())),
        "noisy": noisy
        or any(map(_is_undecided, targets))
        or any(one.is_noisy for timings in calls.values() for one in timings.values()),
        **members,
        "calls": [{"name": name, "timings": _to_json(one)} for name, one in calls.items()],
        "region_table": list(map(_row, targets)),
        "kernels": [_kernel(*pair) for pair in ranked_kernels(targets)],
    }


def _region_lines(rows: Sequence[Mapping[str, Any]]) -> list[str]:
    shown = [row for index, row in enumerate(rows) if index < _MAX_ROWS or row["replaced"]]
    cells = [("region", "largest input", "share", "calls", "before ", "after", "result")]
    for row in shown:
        name = row["name"]
        cells.append(
            (
                name if len(name) <= _NAME_WIDTH else "..." + name[3 - _NAME_WIDTH :],
                "x".join(map(str, max(row["shapes"], key=math.prod))) or "1",
                f"{row['share']:.1%}",
                str(row["calls"]),
                f"{row['before_us']:.1f} us{'*' if row['baseline'] == 'compile' else ' '}",
                "-" if row["after_us"] is None else f"{row['after_us']:.1f} us",
                "replaced" if row["replaced"] else row["reason"],
            )
        )
    widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
    lines = [
        "  ".join([name.ljust(widths[0]), *map(str.rjust, numbers, widths[1:]), result])
        for name, *numbers, result in cells
    ]
    if len(shown) < len(rows):
        lines.append(f"The report's region_table has {len(rows) - len(shown)} smaller regions.")
    if any(row["baseline"] == "compile" for row in shown):
        lines.append("* This time is Inductor's. The others are eager PyTorch's.")
    return lines


def _call_lines(calls: Sequence[Mapping[str, Any]]) -> list[str]:
    lines = []
    for call in calls:
        title = call["name"] if len(calls) > 1 else "whole call"
        lines.append(f"{title:16}{'before':>13}{'after':>13}{'speed-up':>10}  99 % interval")
        for name, found in call["timings"].items():
            lines.append(
                f"{_BASELINES[name]:16}{found['baseline_us']:10.1f} us"
                f"{found['candidate_us']:10.1f} us{found['speedup']:9.2f}x  "
                f"{found['speedup_low']:.2f} to {found['speedup_high']:.2f}, "
                f"{'too noisy to decide' if found['noisy'] else _VERDICTS[found['comparison']]}"
            )
    return lines


def _verdict(report: Mapping[str, Any]) -> str:
    kept = "so the module keeps PyTorch's code."
    if report["result"] == "compile":
        kept += " It runs under Inductor, which is faster than eager PyTorch."
    elif report["noisy"] or report["inductor_fails"]:
        kept += " It runs eagerly."
    elif report["baseline"] == "compile":
        kept += " It runs eagerly, because Inductor brings no gain."
    if not report["regions"]:
        return f"The examples run no operation that a kernel could replace, {kept}"
    if report["skipped"] == report["regions"]:
        return f"No region leaves a kernel enough to gain, {kept}"
    if not report["correct"]:
        return f"No correct kernel was found, {kept}"
    if not report["uses_kernel"] and report["noisy"]:
        return f"No kernel could be shown to make whole calls faster, {kept}"
    if not report["uses_kernel"]:
        return f"No kernel makes whole calls faster than PyTorch does, {kept}"
    return f"The module uses kernels for {report['replaced']} of {report['regions']} regions."


def table(report: Mapping[str, Any]) -> str:
    counts = ", ".join(f"{report[name]} {name}" for name in ("regions", "verified", "evaluations"))
    lines = [f"{report['name']} on {report['device']}: {counts}"]
    authors = [f"{kind} {report[kind]}" for kind in ("agent", "model") if report.get(kind)]
    if authors:
        outcomes = outcome_counts(report["outcomes"]) or "no kernel"
        spent = f"{report['tokens']} tokens, cost {report['cost']:.4f}"
        lines.append(f"{' with '.join(authors)}: {spent}; {outcomes}")
    if report["region_table"]:
        lines += _region_lines(report["region_table"])
    lines += _call_lines(report["calls"])
    if faster := report["speedup_faster"]:
        lines.append(f"Over the faster of the two, the speed-up is {faster:.2f}x.")
    for given in report.get("given_kernels", ()):
        fate = "is used" if given["used"] else f"is correct, but not used: {given['reason']}"
        lines.append(f"The kernel of {given['path']} {fate}.")
    lines += [*report["notes"], _verdict(report)]
    if report["noisy"]:
        lines.append("The machine was too noisy to decide every comparison. Repeat on idle cores.")
    if report["out"]:
        lines.append(f"The module is {report['out']}/optimized.py.")
    return "\n".join(lines)
