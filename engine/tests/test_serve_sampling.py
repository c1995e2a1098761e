"""Tests the sampler's distributions exactly, with evenly spaced uniform numbers."""

import pytest
import torch

from warpsmith_engine.serve.protocol import SamplingParams
from warpsmith_engine.serve.sampling import sample

PROBABILITIES = torch.tensor([0.0, 0.1, 0.4, 0.2, 0.3, 0.0])
DRAWS = 1000


@pytest.mark.parametrize(
    ("params", "weights"),
    [
        (SamplingParams(), [0, 1, 4, 2, 3, 0]),
        (SamplingParams(temperature=0), [0, 0, 1, 0, 0, 0]),
        (SamplingParams(temperature=1e-300), [0, 0, 1, 0, 0, 0]),
        (SamplingParams(temperature=0.5), [0, 1, 16, 4, 9, 0]),
        (SamplingParams(temperature=1e300), [0, 1, 1, 1, 1, 0]),
        (SamplingParams(top_k=2), [0, 0, 4, 0, 3, 0]),
        (SamplingParams(top_k=10**30), [0, 1, 4, 2, 3, 0]),
        (SamplingParams(top_p=0.75), [0, 0, 4, 2, 3, 0]),
        (SamplingParams(top_p=1e-9), [0, 0, 1, 0, 0, 0]),
        (SamplingParams(top_k=3, top_p=0.75), [0, 0, 4, 0, 3, 0]),
        (SamplingParams(min_p=0.6), [0, 0, 4, 0, 3, 0]),
    ],
)
def test_frequencies_follow_the_requested_distribution(
    params: SamplingParams, weights: list[int]
) -> None:
    uniforms = [draw / DRAWS for draw in range(DRAWS)] + [1 - 2**-53]
    logprobs = PROBABILITIES.log().repeat(len(uniforms), 1)
    counts = sample(logprobs, [params] * len(uniforms), uniforms)[:, 0].bincount(minlength=6)
    expected = [DRAWS * weight / sum(weights) for weight in weights]
    assert counts.tolist() == pytest.approx(expected, abs=2)
    assert (counts > 0).tolist() == [weight > 0 for weight in weights]
