"""The server's memory stays near what it needs, because a trainer may share its GPU."""

import copy
import weakref

import pytest
import torch
from test_serve_graphs import NEEDS_GPU
from test_serve_scheduler import GQA, random_model
from tiny_architectures import ARCHITECTURES
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves

from warpsmith_engine.serve.decode_graphs import DecodeGraphs, recorder_for
from warpsmith_engine.serve.kv_cache import KvCache
from warpsmith_engine.serve.runner import ModelRunner

MODELS = {
    "grouped": ("qwen2", GQA),
    "window": ("mistral", GQA | {"sliding_window": 100}),
    "latent": ("deepseek_v3", GQA | ARCHITECTURES["deepseek_v3"] | {"first_k_dense_replace": 2}),
}


class LargestTensor(TorchDispatchMode):
    elements = 0

    def __torch_dispatch__(self, operator, types, args=(), kwargs=None):
        # In inference mode, an operator such as attention arrives before it has chosen a kernel.
        with self:
            result = operator.decompose(*args, **kwargs or {})
        if result is NotImplemented:
            result = operator(*args, **kwargs or {})
        sizes = (each.numel() for each in tree_leaves(result) if torch.is_tensor(each))
        self.elements = max([self.elements, *sizes])
        return result


@pytest.mark.parametrize("dtype", [torch.float32, torch.bfloat16], ids=str)
@pytest.mark.parametrize("name", MODELS)
@torch.inference_mode()
def test_prefill_is_right_and_stores_no_matrix_of_scores(any_device, name, dtype):
    kind, settings = MODELS[name]
    reference = random_model(kind, **settings)
    runner = ModelRunner(copy.deepcopy(reference).to(any_device, dtype))
    for lengths in ([130, 1, 64], [1, 1]):
        prompts = [torch.randint(1, 300, (each,)).tolist() for each in lengths]
        actual = runner.forward([], [], prompts, [None] * len(prompts)).cpu()
        logits = torch.stack([reference(torch.tensor([each])).logits[0, -1] for each in prompts])
        error = (actual - logits.log_softmax(-1)).abs().mean(1).max()
        assert error < (1e-4 if dtype == torch.float32 else 0.15)
    tokens = 16384 if any_device.type == "cuda" else 1024
    with LargestTensor() as largest:
        runner.forward([], [], [[1] * tokens], [None])
    assert tokens < largest.elements < tokens**2 / 2


def filled_cache(like, layers, rows):
    cache = KvCache()
    cache.reserve(rows, 1)
    for index in range(layers):
        cache.layer(index, like, like)
    return cache


def test_growth_returns_each_old_layer_before_it_copies_the_next(monkeypatch):
    like = torch.empty(1, 2, 1, 8)
    cache, alive = filled_cache(like, layers=3, rows=4), []
    old = [weakref.ref(each) for index in range(3) for each in cache.layer(index, like, like)]
    monkeypatch.setattr(
        torch.cuda, "empty_cache", lambda: alive.append(sum(each() is not None for each in old))
    )
    for length in (128, 129, 130):
        cache.reserve(4, length)
    assert alive == [4, 2, 0]


def test_a_capture_first_returns_the_pools_of_dropped_graphs(monkeypatch):
    replays, alive = weakref.WeakSet(), []
    monkeypatch.setattr(torch.cuda, "empty_cache", lambda: alive.append(len(replays)))
    graphs = DecodeGraphs(lambda inputs, _: inputs[0], lambda run: replays.add(run) or run)
    for placement in "aaabbb":
        graphs.run(torch.zeros(2, 1), 128, placement)
    assert alive == [0, 0]


def peak_reserved(work):
    """Returns by how many bytes `work` raises the memory that other processes cannot use."""
    torch.cuda.empty_cache()
    torch.cuda.reset_peak_memory_stats()
    before = torch.cuda.memory_reserved()
    work()
    return torch.cuda.max_memory_reserved() - before


@NEEDS_GPU
def test_a_growing_cache_reserves_little_more_than_its_size_on_cuda():
    like = torch.empty(1, 8, 1, 128, dtype=torch.bfloat16, device="cuda")
    layers, rows, longest = 8, 32, 2048

    def grow():
        cache = filled_cache(like, layers, rows)
        for length in range(1, longest + 1):
            cache.reserve(rows, length)

    assert 1 <= peak_reserved(grow) / (2 * layers * rows * longest * like.nbytes) < 1.25


@NEEDS_GPU
def test_dropped_graphs_reserve_no_memory_on_cuda(caplog):
    device, activation_bytes = torch.device("cuda", 0), 2**28

    def decode(inputs, _):
        return inputs[0] + torch.ones(activation_bytes // 4, device=device).sum()

    def switch_adapters():
        graphs = DecodeGraphs(decode, recorder_for(device))
        for step in range(60):
            graphs.run(torch.zeros(2, 1, device=device), 128, placement=step // 3)

    assert peak_reserved(switch_adapters) < 4 * activation_bytes
    assert "without CUDA graphs" not in caplog.text
