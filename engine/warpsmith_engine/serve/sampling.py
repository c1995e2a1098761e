"""Draws tokens by inverse transform sampling, from one uniform number per row.

Each request draws its own uniform numbers, so its samples do not depend on the other rows.
"""

import torch
from torch import Tensor

from warpsmith_engine.serve.protocol import SamplingParams

# Temperatures are clamped to this range, in which float32 division gives no NaN.
_TEMPERATURE_RANGE = (1e-6, 1e6)


def sample(logprobs: Tensor, params: list[SamplingParams], uniforms: list[float]) -> Tensor:
    """Returns token ids [row, 1] for log-probabilities [row, token] and uniforms in [0, 1)."""
    if all(p.temperature == 1 for p in params):
        weights = logprobs.exp()
    else:
        temperatures = _column([p.temperature for p in params], logprobs)
        weights = (logprobs / temperatures.clamp_(*_TEMPERATURE_RANGE)).softmax(-1)
    if any(p.min_p > 0 for p in params):
        least = weights.amax(-1, keepdim=True) * _column([p.min_p for p in params], weights)
        weights.masked_fill_(weights < least, 0)
    if any(p.top_k > 0 or p.top_p < 1 for p in params):
        _truncate(weights, params)
    cumulative = weights.cumsum(-1, dtype=torch.float64)
    targets = _column(uniforms, cumulative).mul_(cumulative[:, -1:])
    # A row of NaN would give an index past the end.
    tokens = torch.searchsorted(cumulative, targets, right=True).clamp_(max=weights.shape[1] - 1)
    if greedy := [row for row, p in enumerate(params) if p.temperature == 0]:
        tokens[greedy] = logprobs[greedy].argmax(-1, keepdim=True)
    return tokens


def _truncate(weights: Tensor, params: list[SamplingParams]) -> None:
    """Zeroes the weights outside the top k, and then those outside the nucleus of the rest."""
    size = weights.shape[1]
    ranked, order = weights.sort(dim=-1, descending=True, stable=True)
    top_k = _column([min(p.top_k or size, size) for p in params], order)
    ranked.masked_fill_(torch.arange(size, device=weights.device) >= top_k, 0)
    cumulative = ranked.cumsum(-1, dtype=torch.float64)
    nucleus = _column([p.top_p for p in params], cumulative) * cumulative[:, -1:]
    ranked[:, 1:].masked_fill_(cumulative[:, :-1] >= nucleus, 0)
    weights.scatter_(-1, order, ranked)


def _column(values: list[float], like: Tensor) -> Tensor:
    return torch.tensor(values, dtype=like.dtype, device=like.device).unsqueeze_(1)
