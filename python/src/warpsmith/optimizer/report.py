"""The result of an optimization, as the object that `--json` prints and as a table."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from warpsmith.optimizer.cluster import outcome_counts
from warpsmith.optimizer.confirmation import measurement
from warpsmith.plans.comment import plan_of

_BASELINES = {"eager": "eager PyTorch", "graph": "CUDA graph", "compile": "torch.compile"}
_VERDICTS = {"faster": "faster", "slower": "slower", "tie": "a tie"}


@dataclass(frozen=True)
class Confirmed:
    """A kernel that passed its confirmation and the check on the user's weights."""

    record: Mapping[str, Any]
    description: Mapping[str, Any]
    policy: str

    @property
    def beats_eager(self) -> bool:
        found = measurement(self.record, "eager")
        return found is not None and found["comparison"] == "faster"


def kernel_file(rank: int, form: str) -> str:
    stem = "kernel" if rank == 0 else f"kernel_{rank + 1}"
    return stem + (".cu" if form in ("plan", "launcher") else ".py")


def _step_kinds(record: Mapping[str, Any]) -> list[str]:
    if "program" in record:
        return [step["kind"] for step in record["program"]["plan"]["launches"]]
    steps = plan_of(record["judged"]["candidate"])["launches"]
    return ["operator_call" if "op" in step else "launch" for step in steps]


def _kernel(kernel: Confirmed) -> dict[str, Any]:
    source = kernel.record["judged"]["candidate"]
    kinds = _step_kinds(kernel.record)
    timings = {name: found for name in _BASELINES if (found := measurement(kernel.record, name))}
    members = ("baseline_us", "candidate_us", "speedup", "speedup_low", "speedup_high")
    return {
        "file": None,
        "policy": kernel.policy,
        "form": kernel.record["form"],
        "launches": kinds.count("launch"),
        "library_steps": kinds.count("operator_call"),
        "speedup_eager": kernel.record["speedup"],
        "speedup_compile": timings["compile"]["speedup"] if "compile" in timings else None,
        "timings": {
            name: {member: found[member] for member in (*members, "comparison")}
            for name, found in timings.items()
        },
        "source": source,
    }


def summary(kernels: Sequence[Confirmed], **members: Any) -> dict[str, Any]:
    """Returns the report. `kernels` has the fastest first."""
    described = [_kernel(kernel) for kernel in kernels]
    return {
        "correct": bool(kernels),
        "speedup_eager": described[0]["speedup_eager"] if kernels else None,
        "speedup_compile": described[0]["speedup_compile"] if kernels else None,
        **members,
        "kernels": described,
    }


def _verdict(report: Mapping[str, Any]) -> str:
    if not report["correct"]:
        return "No correct kernel was found, so the module keeps PyTorch's code."
    timings = report["kernels"][0]["timings"]
    if not report["uses_kernel"] and report["speedup_call"] is not None:
        return "The kernel makes whole calls slower, so the module keeps PyTorch's code."
    if not report["uses_kernel"]:
        return "No kernel beats eager PyTorch, so the module keeps PyTorch's code."
    if timings.get("eager", {}).get("comparison") != "faster":
        return "No kernel beats eager PyTorch. The module uses the best one, as requested."
    if timings.get("compile", {}).get("comparison", "faster") != "faster":
        return "The module uses the kernel. It beats eager PyTorch, but not torch.compile."
    return "The module uses the kernel."


def table(report: Mapping[str, Any]) -> str:
    lines = [f"{report['name']} on {report['device']}, {report['evaluations']} evaluations"]
    if report["model"]:
        outcomes = outcome_counts(report["outcomes"]) or "no kernel"
        spent = f"{report['tokens']} tokens, cost {report['cost']:.4f}"
        lines.append(f"model {report['model']}: {spent}; {outcomes}")
    if report["correct"]:
        timings = report["kernels"][0]["timings"]
        lines.append(
            f"{'baseline':16}{'its time':>13}{'kernel':>13}{'speed-up':>10}  95 % interval"
        )
        for name, title in _BASELINES.items():
            if found := timings.get(name):
                lines.append(
                    f"{title:16}{found['baseline_us']:10.1f} us{found['candidate_us']:10.1f} us"
                    f"{found['speedup']:9.2f}x  {found['speedup_low']:.2f} to "
                    f"{found['speedup_high']:.2f}, {_VERDICTS[found['comparison']]}"
                )
            elif name != "graph":
                lines.append(f"{title:16}{'not measured':>13}")
    lines += [*report["notes"], _verdict(report)]
    if (speedup := report["speedup_call"]) is not None:
        lines.append(
            f"With warm caches and Python's overhead, a call has a speed-up of {speedup:.2f}x"
            + ("; time it in your own model." if speedup < 1 and report["uses_kernel"] else ".")
        )
    if report["out"]:
        lines.append(f"The module is {report['out']}/optimized.py.")
    return "\n".join(lines)
