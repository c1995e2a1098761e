"""Launches the recorded programs in a file of racecheck.py once each, and checks no output.

The inputs are drawn on the CPU, so that the GPU runs few kernels besides the programs'.
"""

import json
import sys
from pathlib import Path

import torch

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "python/src"))

from warpsmith.execution.executor import Executor
from warpsmith.importer import distributions
from warpsmith.plans.arithmetic import values


def main() -> None:
    order = json.loads(Path(sys.argv[1]).read_text())
    task, device = order["task"], "cuda" if order["device"] == "cuda" else "cpu"
    torch.manual_seed(0)
    for program in order["programs"]:
        dims = program["dims"]
        inputs = [
            distributions.draw(spec["init"], values(spec["shape"], dims), dims)
            .to(getattr(torch, spec["dtype"]))
            .to(device)
            for spec in task["inputs"]
        ]
        settings = ",".join(f"{name}={size}" for name, size in dims.items())
        outputs = Executor(order | {"evaluation": program["record"]}).run(inputs, settings)
        outputs[0].cpu()  # The copy waits for the kernels, and raises their faults.


if __name__ == "__main__":
    main()
