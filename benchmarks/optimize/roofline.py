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

    def seconds(self, order: Mapping[str, Any]) -> float:
        """`order` describes the task's baseline, and says which routines may use TF32."""
        rate = PRODUCT_FLOPS_PER_S.get(self.product_dtype, FLOPS_PER_S)
        may_round = order["tf32_cudnn" if "conv" in self.name else "tf32_matmul"]
        if self.product_dtype == "float32" and may_round:
            rate = TF32_FLOPS_PER_S
        arithmetic = self.flops / FLOPS_PER_S + self.product_flops / rate
        return LAUNCH_S + max(arithmetic, (self.read_bytes + self.written_bytes) / BYTES_PER_S)
