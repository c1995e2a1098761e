"""The module that the part `optimize` of tests/gpu/run speeds up."""

import torch
from torch import nn


class Model(nn.Module):
    def __init__(self, width):
        super().__init__()
        self.bias = nn.Parameter(torch.zeros(width))
        self.norm = nn.LayerNorm(width)

    def forward(self, x, residual):
        return self.norm(nn.functional.gelu(x + self.bias) + residual)


rows, width = 8192, 4096


def get_inputs():
    return [torch.randn(rows, width), torch.randn(rows, width)]


def get_init_inputs():
    return [width]
