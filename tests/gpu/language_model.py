"""The parts of tests/gpu/run that measure language models and other whole models.

Each report is kept in the output folder, so a later call runs only the missing ones. On the host
device, the parts use small models, which only shows that they work.
"""

import itertools
import json
import sys
from typing import Any

from judging import ROOT, figure, held


def _report(bench: Any, name: str, benchmark: str, *arguments: object) -> Any:
    """Returns a benchmark's JSON report, or None if it failed or ran out of time."""
    kept = bench.args.out / f"{name}.json"
    if not kept.exists() and bench.seconds_left() > 10:
        command = (sys.executable, ROOT / "benchmarks" / benchmark, "--json", *arguments)
        status, output = bench.run(*command, at_most=bench.seconds_left())
        if status is not None and output:
            kept.write_text(output)
    return json.loads(kept.read_text()) if kept.exists() else None


def torch_device(bench: Any) -> str:
    return "--device=cuda" if bench.args.device == "cuda" else "--device=cpu"


def graphs(bench: Any) -> tuple:
    cases = "cuda or waits" if bench.args.device == "cuda" else "cpu"
    pytest = (sys.executable, "-m", "pytest", "-q", "-k", cases, f"-opythonpath={ROOT}/engine")
    status, output = bench.run(*pytest, ROOT / "tests/engine/test_serve_graphs.py")
    summary = output.strip().rpartition("\n")[2]
    return status == 0 and "skipped" not in summary, summary


def decode(bench: Any) -> tuple:
    figures = []
    sizes, batch = (("135m", "1b"), 256) if bench.args.device == "cuda" else (("tiny",), 4)
    for size in sizes:
        arguments = (torch_device(bench), f"--size={size}", f"--batch={batch}", "--tokens=128")
        if not (report := _report(bench, f"decode-{size}", "decode/run", *arguments)):
            return held(figures, complete=False)
        [result] = report["results"]
        ours, peer = (result[name]["tokens_per_s"] for name in ("scheduler", "generate"))
        figures += [
            figure(f"{size}: decode rate", ours, "tokens/s"),
            figure(f"{size}: rate over generate's", ours / peer, least=5),
        ]
    return held(figures)


def lora(bench: Any) -> tuple:
    figures = []
    for size, tokens in (
        (("0.5b", 4096), ("7b", 4096)) if bench.args.device == "cuda" else (("tiny", 64),)
    ):
        arguments = (
            torch_device(bench),
            f"--size={size}",
            f"--tokens={tokens}",
            f"--bin={ROOT}/bin",
        )
        if not (report := _report(bench, f"lora-{size}", "training/run", *arguments)):
            return held(figures, complete=False)
        ours = report["results"].pop("engine")
        peer = max(report["results"].values(), key=lambda row: row["tokens_per_s"])
        speed = ours["tokens_per_s"] / peer["tokens_per_s"]
        figures += [
            figure(f"{size}: training rate", ours["tokens_per_s"], "tokens/s"),
            figure(f"{size}: rate over the faster plain loop's", speed, least=1),
        ]
        if ours["peak_gib"]:
            memory = ours["peak_gib"] / peer["peak_gib"]
            figures.append(figure(f"{size}: memory over that loop's", memory, most=1))
    return held(figures)


def models(bench: Any) -> tuple:
    """A model that fails leaves the part incomplete, but the other models still run."""
    figures, speedups, on_gpu = [], [], bench.args.device == "cuda"
    names = ("bert", "vit", "resnet", "llama", "mamba", "qwen3_moe") if on_gpu else ("vit",)
    modes = ("inference", "training") if on_gpu else ("inference",)
    for mode, name in itertools.product(modes, names):
        arguments = (
            torch_device(bench),
            "--real" if on_gpu else "--quick",
            f"--models={name}",
            f"--modes={mode}",
            f"--store={bench.args.out}/models",
            f"--bin={ROOT}/bin",
        )
        if report := _report(bench, f"models-{name}-{mode}", "models/run", *arguments):
            speedups.append(report["models"][0].get("speedup_compile"))
            figures += [
                figure(f"{name}, {mode}: problems", len(report["problems"]), most=0),
                figure(f"{name}, {mode}: speed-up over torch.compile", speedups[-1], least=0.99),
            ]
    figures.append(figure("best", max(filter(None, speedups), default=None), least=1.1))
    return held(figures, complete=len(speedups) == len(names) * len(modes))
