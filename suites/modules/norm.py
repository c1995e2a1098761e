"""A bias, GELU, residual and LayerNorm, as a KernelBench problem for `warpsmith optimize`."""

import torch
from torch import nn


class Model(nn.Module):
    def __init__(self, width: int) -> None:
        super().__init__()
        self.bias = nn.Parameter(torch.zeros(width))
        self.norm = nn.LayerNorm(width)

    def forward(self, x: torch.Tensor, residual: torch.Tensor) -> torch.Tensor:
        y: torch.Tensor = self.norm(nn.functional.gelu(x + self.bias) + residual)
        return y


rows, width = 256, 1024


def get_inputs() -> list[torch.Tensor]:
    return [torch.randn(rows, width), torch.randn(rows, width)]


def get_init_inputs() -> list[int]:
    return [width]
