"""Tests the padded passes that the server runs on a GPU, with and without one."""

import copy
from collections.abc import Callable
from pathlib import Path

import pytest
import torch
from test_serve_scheduler import (
    GQA,
    assert_matches_peft,
    random_model,
    random_sequence,
    run_staggered,
    teacher_forced,
)

from warpsmith_engine.attention_kernels import UnfusedKernel
from warpsmith_engine.models import load_model
from warpsmith_engine.serve import attention, decode_graphs, runner
from warpsmith_engine.serve.decode_graphs import DecodeGraphs
from warpsmith_engine.serve.scheduler import Scheduler

NEEDS_GPU = pytest.mark.skipif(not torch.cuda.is_available(), reason="needs a CUDA GPU")


@pytest.fixture(params=["cpu", pytest.param("cuda", marks=NEEDS_GPU)])
def device(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> torch.device:
    """On the CPU, a replay calls the recorded pass again, which reads the recorded inputs."""
    if request.param == "cpu":
        monkeypatch.setattr(runner, "recorder_for", lambda _: lambda forward: forward)
        monkeypatch.setattr(attention, "kernel_for", lambda _, pattern: UnfusedKernel(pattern))
    return torch.device(request.param)


@pytest.fixture
def recorded(monkeypatch: pytest.MonkeyPatch) -> list[tuple[int, int]]:
    """Lists the shapes whose capture succeeded."""
    shapes, record = [], DecodeGraphs._record

    def spy(self: DecodeGraphs, shape: tuple[int, int], inputs: torch.Tensor) -> None:
        record(self, shape, inputs)
        if shape in self._graphs:
            shapes.append(shape)

    monkeypatch.setattr(DecodeGraphs, "_record", spy)
    return shapes


def test_graphs_match_peft_while_cache_and_adapters_change(
    device: torch.device, recorded: list, tiny_base: Path, tmp_path: Path
) -> None:
    assert_matches_peft(load_model(str(tiny_base), "float32", device), tmp_path, longest_prompt=300)
    assert len(set(recorded)) > 1


@pytest.mark.parametrize(
    ("kind", "settings"), [("qwen2", GQA), ("mistral", {**GQA, "sliding_window": 5})]
)
def test_graphs_of_other_architectures_match_peft(
    device: torch.device, recorded: list, kind: str, settings: dict[str, int], tmp_path: Path
) -> None:
    assert_matches_peft(random_model(kind, **settings).to(device), tmp_path, longest_prompt=30)
    assert recorded


@pytest.mark.parametrize(("dtype", "tolerance"), [("float32", 1e-4), ("bfloat16", 0.4)])
def test_prompts_that_join_together_do_not_affect_each_other(
    device: torch.device, tiny_base: Path, dtype: str, tolerance: float
) -> None:
    model, reference = (load_model(str(tiny_base), each, device) for each in (dtype, "float32"))
    model.get_input_embeddings().weight.data[299] = torch.nan
    scheduler = Scheduler(model, max_batch=16)
    poisoned, *healthy = (random_sequence(seed) for seed in range(12))
    poisoned.prompt[0] = 299
    healthy = [sequence for sequence in healthy if 299 not in sequence.prompt]
    for sequence in (*healthy[:5], poisoned, *healthy[5:]):
        sequence.stop_ids = frozenset([299])
        scheduler.add(sequence)
    while scheduler.busy:
        scheduler.step()
    assert "not finite" in str(poisoned.error)
    for sequence in healthy:
        expected = teacher_forced(reference, sequence)
        assert sequence.logprobs == pytest.approx(expected, abs=tolerance)


@NEEDS_GPU
def test_model_that_waits_for_the_gpu_decodes_without_graphs(
    tiny_base: Path, recorded: list, caplog: pytest.LogCaptureFixture
) -> None:
    model = load_model(str(tiny_base), "float32", torch.device("cuda"))
    reference = copy.deepcopy(model)
    model.get_input_embeddings().register_forward_hook(
        lambda _, __, out: out + 0 * out.sum().item()
    )
    sequences = [random_sequence(seed) for seed in range(4)]
    run_staggered(Scheduler(model, max_batch=4), sequences)
    assert not recorded
    assert caplog.text.count("without CUDA graphs") == 1
    for sequence in sequences:
        assert sequence.logprobs == pytest.approx(teacher_forced(reference, sequence), abs=1e-4)


def graphs_with(recorder: Callable) -> Callable[..., None]:
    graphs = DecodeGraphs(lambda inputs, length: inputs[0] + length, recorder)

    def run(value: int, length: int, placement: str = "here") -> None:
        assert graphs.run(torch.full((2, 1), value), length, placement).item() == value + length

    return run


def test_graph_is_reused_until_its_memory_moves_or_it_is_evicted(recorded: list) -> None:
    run = graphs_with(lambda forward: forward)
    for value, length in enumerate([128, 256, 128, 128, 256, 128]):
        run(value, length)
    assert recorded == [(1, 128)]
    for length in [128, *range(decode_graphs._MAX_GRAPHS), 128]:
        run(1, length, "moved")
        run(2, length, "moved")
    assert recorded.count((1, 128)) == 3


def test_smaller_batch_borrows_a_graph_until_its_shape_has_lasted(recorded: list) -> None:
    graphs = DecodeGraphs(lambda inputs, _: inputs[0], lambda forward: forward)

    def step(rows: int, length: int) -> tuple[int, int]:
        shape = graphs.shape_for(rows, length, "here")
        graphs.run(torch.zeros(2, shape[0]), shape[1], "here")
        return shape

    draining = [(8, 256), (8, 256), (4, 256), (4, 256), (2, 128), (2, 128)]
    assert {step(*shape) for shape in draining} == {(8, 256)}
    assert step(2, 384) == (2, 384)
    lasting = [step(1, 128) for _ in range(decode_graphs._BORROWED_STEPS + 2)]
    assert lasting[-3:] == [(8, 256), (1, 128), (1, 128)]
    assert recorded == [(8, 256), (1, 128)]
    assert graphs.shape_for(4, 128, "moved") == (4, 128)


@pytest.mark.parametrize(("error", "tries"), [(RuntimeError, 1), (torch.OutOfMemoryError, 3)])
def test_failed_capture_falls_back_to_a_plain_pass(error: type[Exception], tries: int) -> None:
    calls = []

    def fail(forward: Callable) -> None:
        calls.append(forward)
        raise error("planted")

    run = graphs_with(fail)
    for value in range(4):
        run(value, 128)
    assert len(calls) == tries
