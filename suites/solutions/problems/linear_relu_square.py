"""The model squares the ReLU of a linear layer."""

import torch
import torch.nn as nn


class Model(nn.Module):
    def __init__(self, features, width):
        super().__init__()
        self.linear = nn.Linear(features, width)

    def forward(self, x):
        return torch.relu(self.linear(x)) ** 2


rows = 256
features = 256
width = 512


def get_inputs():
    return [torch.randn(rows, features)]


def get_init_inputs():
    return [features, width]
