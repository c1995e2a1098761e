"""The rules by which other projects judge a KernelBench problem (docs/scoring.md#protocols).

The sources are KernelBench's `eval.py`, and CUDA Agent's `verification.py` and SKILL.md. Neither
project changes PyTorch's TF32 settings, so a task keeps the default `precision`.
"""

from __future__ import annotations

from dataclasses import dataclass

DEFAULT = "warpsmith"


@dataclass(frozen=True)
class Protocol:
    """Each tolerance is both `rtol` and `atol`. None keeps the importer's own rule.

    With `seeds_weights`, both modules are built under one seed, and no weight is copied. With
    `loads_weights`, the solution gets only what a strict `load_state_dict` gives it.
    """

    evaluation: bool = False
    tolerance: float | None = None
    tolerance_16_bits: float | None = None
    ops: str | None = None
    seeds_weights: bool = False
    loads_weights: bool = False


PROTOCOLS = {
    DEFAULT: Protocol(),
    "kernelbench": Protocol(tolerance=1e-4, tolerance_16_bits=1e-2, seeds_weights=True),
    "cuda-agent": Protocol(
        evaluation=True, tolerance=1e-2, tolerance_16_bits=1e-2, ops="libraries", loads_weights=True
    ),
}
