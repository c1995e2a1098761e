"""The decompositions keep the precision of the operators that they replace."""

import pytest
import torch

from warpsmith.graphs import decompositions


@pytest.mark.parametrize("dtype", [torch.bfloat16, torch.float16])
def test_attention_does_not_round_large_scores(dtype):
    generator = torch.Generator().manual_seed(1)
    query, key, value = (torch.randn(2, 2, n, 128, generator=generator) for n in (3, 1003, 1003))
    query[..., 0], key[..., 0] = 100, 100
    inputs = [tensor.to(dtype) for tensor in (query, key, value)]
    expected = torch.nn.functional.scaled_dot_product_attention(*(x.double() for x in inputs))
    error = decompositions._attention(*inputs).double() - expected
    assert error.abs().max() < 0.02 * expected.abs().max()
