"""A roofline model of an H200 SXM, from the peak rates in NVIDIA's data sheet."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

BYTES_PER_S = 4.8e12
FLOPS_PER_S = 67e12
TF32_FLOPS_PER_S = 494e12
# These are the tensor cores' dense rates. Other products run at FLOPS_PER_S.
PRODUCT_FLOPS_PER_S = {
    "float16": 989e12,
    "bfloat16": 989e12,
    "float8_e4m3fn": 1979e12,
    "float8_e5m2": 1979e12,
    "int8": 1979e12,
}
# Each of the 132 multiprocessors has four schedulers, which issue once per cycle at 1.98 GHz.
INSTRUCTIONS_PER_S = 132 * 4 * 1.98e9
# The generator's tensor-core kernel has no pipeline and no wgmma. The model assumes this share.
GENERATED_PRODUCT_SHARE = 0.25
LAUNCH_S = 2e-6  # The model assumes this gap between two dependent launches.


@dataclass(frozen=True)
class Launch:
    """A kernel or library call. generator/fusion/traffic.h defines the counts."""

    name: str
    read_bytes: float
    written_bytes: float
    flops: float = 0
    product_flops: float = 0
    product_dtype: str = "float32"
    # The warps of a compiled kernel issue this many instructions. A library call has no count.
    instructions: float | None = None
    product_share: float = 1  # The product reaches this share of the peak rate.

    def limits(self, order: Mapping[str, Any]) -> dict[str, float]:
        """Returns the seconds that each resource needs.

        `order` describes the task's baseline, and says which routines may use TF32.
        """
        rate = PRODUCT_FLOPS_PER_S.get(self.product_dtype, FLOPS_PER_S)
        may_round = order["tf32_cudnn" if "conv" in self.name else "tf32_matmul"]
        if self.product_dtype == "float32" and may_round:
            rate = TF32_FLOPS_PER_S
        return {
            "memory": (self.read_bytes + self.written_bytes) / BYTES_PER_S,
            "product": self.product_flops / (rate * self.product_share),
            "issue": (
                self.flops / FLOPS_PER_S
                if self.instructions is None
                else self.instructions / INSTRUCTIONS_PER_S
            ),
        }

    def bound(self, order: Mapping[str, Any]) -> str:
        limits = self.limits(order)
        return max(limits, key=limits.__getitem__)

    def seconds(self, order: Mapping[str, Any]) -> float:
        return LAUNCH_S + max(self.limits(order).values())
