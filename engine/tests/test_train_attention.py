"""Every attention kernel gives the output and the gradients of dense, masked attention."""

import random
from itertools import pairwise

import pytest
import torch
from transformers import AttentionInterface, AttentionMaskInterface

from warpsmith_engine import attention_kernels
from warpsmith_engine.attention_kernels import (
    CpuKernel,
    FlashKernel,
    Inputs,
    Pattern,
    UnfusedKernel,
)
from warpsmith_engine.train import packed_row
from warpsmith_engine.train.packed_row import IMPLEMENTATION, PackedRow
from warpsmith_engine.train.sequences import MicroBatch

CPU = torch.device("cpu")
KERNELS = {
    "cpu": CpuKernel,
    "unfused": UnfusedKernel,
    "flash": lambda pattern: FlashKernel(pattern, CPU),
}


def dense_scores(query, key, visible, scale):
    key = key.repeat_interleave(query.shape[1] // key.shape[1], dim=1)
    return (torch.einsum("qhc,khc->hqk", query, key) * scale).masked_fill(~visible, -torch.inf)


def weighted(weights, value):
    return torch.einsum("hqk,khc->qhc", weights, value.repeat_interleave(2, dim=1))


def flash_scores(query, key, query_starts, key_starts, causal, scale, left, right):
    """Follows FlashAttention's documentation of `flash_attn_varlen_func`."""
    assert query_starts.dtype == key_starts.dtype == torch.int32
    visible = torch.zeros(len(query), len(key), dtype=torch.bool)
    for (q0, q1), (k0, k1) in zip(pairwise(query_starts), pairwise(key_starts), strict=True):
        ahead = torch.arange(k0, k1) - k1 - (torch.arange(q0, q1) - q1)[:, None]
        right = 0 if causal else right
        visible[q0:q1, k0:k1] = ((ahead >= -left) | (left < 0)) & ((ahead <= right) | (right < 0))
    return dense_scores(query, key, visible, scale)


@pytest.fixture(autouse=True)
def fake_flash_attention():
    """Implements the two CUDA operators on the CPU, so that PyTorch's own wrappers run."""

    def forward(q, k, v, q_starts, k_starts, _mq, _mk, _dropout, causal, _debug, **options):
        window = options["window_size_left"], options["window_size_right"]
        scores = flash_scores(q, k, q_starts, k_starts, causal, options["scale"], *window)
        unused = [torch.empty(0) for _ in range(3)]
        return weighted(scores.softmax(-1), v).contiguous(), scores.logsumexp(-1), *unused

    def backward(grad, q, k, v, out, lse, q_starts, k_starts, _mq, _mk, _p, causal, *_, **options):
        assert all(each.is_contiguous() for each in (grad, q, k, v, out, lse))
        window, scale = (
            (options["window_size_left"], options["window_size_right"]),
            options["scale"],
        )
        weights = (
            flash_scores(q, k, q_starts, k_starts, causal, scale, *window) - lse[..., None]
        ).exp()
        products = torch.einsum("qhc,khc->hqk", grad, v.repeat_interleave(2, dim=1))
        slopes = weights * (products - (grad * out).sum(-1).T[..., None]) * scale
        by_key = [torch.einsum("hqk,qhc->khc", *each) for each in ((slopes, q), (weights, grad))]
        return weighted(slopes, k), *(each.unflatten(1, (-1, 2)).sum(2) for each in by_key)

    with torch.library._scoped_library("aten", "IMPL") as library:
        library.impl("_flash_attention_forward", forward, "CPU")
        library.impl("_flash_attention_backward", backward, "CPU")
        yield


@pytest.mark.parametrize("kernel", KERNELS)
def test_packed_attention_equals_dense_attention(kernel, monkeypatch):
    monkeypatch.setattr(packed_row, "kernel_for", lambda _query, pattern: KERNELS[kernel](pattern))
    monkeypatch.setattr(attention_kernels, "_WINDOW_TILE_QUERIES", 5)
    monkeypatch.setattr(attention_kernels, "_TILE_SCORES", 300)
    rng = random.Random(0)
    torch.manual_seed(0)
    for _ in range(24):
        lengths = [rng.choice([1, 2, 7, 30]) for _ in range(rng.randint(1, 4))]
        window, tokens = rng.choice([None, 1, 3, 7]), sum(lengths)
        shapes = [(tokens, 4, 8), (tokens, 2, 8), (tokens, 2, rng.choice([4, 8, 16]))]
        leaves = [torch.randn(each, requires_grad=True) for each in shapes]
        sinks = rng.choice([None, torch.randn(4, requires_grad=True)])
        sequence = torch.repeat_interleave(torch.tensor(lengths))
        age = torch.arange(tokens)[:, None] - torch.arange(tokens)
        visible = (sequence[:, None] == sequence) & (age >= 0) & (age < (window or tokens))
        scores = dense_scores(*leaves[:2], visible, 0.3)
        if sinks is not None:
            scores = torch.cat([scores, sinks[:, None, None].expand(-1, tokens, 1)], dim=-1)
        expected = weighted(scores.softmax(-1)[..., :tokens], leaves[2])

        (actual,), _ = AttentionInterface()[IMPLEMENTATION](
            None,
            *(each.transpose(0, 1)[None] for each in leaves),
            AttentionMaskInterface()[IMPLEMENTATION](local_size=window),
            packed_row=PackedRow(MicroBatch(sequence, lengths, sequence)),
            scaling=0.3,
            s_aux=sinks,
        )
        torch.testing.assert_close(actual, expected)
        leaves += [] if sinks is None else [sinks]
        upstream = torch.randn_like(expected)
        gradients = [torch.autograd.grad(each, leaves, upstream) for each in (actual, expected)]
        torch.testing.assert_close(*gradients)


@pytest.mark.parametrize("kernel", KERNELS)
def test_a_step_of_the_ring_attends_to_all_keys_of_its_sequence(kernel):
    torch.manual_seed(0)
    queries, keys = [6, 2, 4], [3, 1, 2]
    inputs = Inputs(torch.randn(12, 4, 8), torch.randn(6, 2, 8), torch.randn(6, 2, 8))
    leaves = [each.clone().requires_grad_() for each in inputs]
    of_query, of_key = (torch.repeat_interleave(torch.tensor(each)) for each in (queries, keys))
    scores = dense_scores(*leaves[:2], of_query[:, None] == of_key, 0.3)
    expected, upstream = weighted(scores.softmax(-1), leaves[2]), torch.randn(12, 4, 8)
    local = KERNELS[kernel](Pattern(queries, keys, 0.3, causal=False))
    output, lse = local.forward(inputs)
    torch.testing.assert_close((output, lse), (expected, scores.logsumexp(-1).T))
    gradients = local.backward(inputs, output, lse, upstream)
    torch.testing.assert_close(tuple(gradients), torch.autograd.grad(expected, leaves, upstream))


def test_rejects_sparse_attention_instead_of_ignoring_its_keys():
    inputs = [torch.zeros(1, 1, 2, 8)] * 3
    row = PackedRow(MicroBatch(torch.arange(2), [2], torch.arange(2)))
    with pytest.raises(NotImplementedError, match="block_indices"):
        AttentionInterface()[IMPLEMENTATION](
            None, *inputs, None, packed_row=row, block_indices=torch.zeros(1, 2, 1)
        )
