"""Tests the memory that holds a recorded program's constants, which CUDA graphs read."""

import sys
import weakref
from pathlib import Path

import pytest
import torch
from torch.utils._python_dispatch import TorchDispatchMode

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "python/src"))
from warpsmith.execution import custom_op, executor, recorded_plan

CONSTANT = torch.tensor([1.0, 2.0, 3.0, 4.0])
TENSOR = {"dtype": "float32", "shape": [4], "zero": False}
# The program writes the constant to its output.
UPLOAD = {
    "kind": "upload",
    "arguments": [{"buffer": 1, "offset": 0}, {"aggregate": CONSTANT.numpy().tobytes().hex()}],
    "transfer": {"rows": 1, "bytes": CONSTANT.nbytes, "destination_pitch": CONSTANT.nbytes},
}
BUFFERS = [TENSOR | {"name": "x", "role": "input"}, TENSOR | {"name": "y", "role": "output"}]
PROGRAM = {"source": "", "kernels": [], "plan": {"buffers": BUFFERS, "launches": [UPLOAD]}}


@pytest.fixture
def kernel():
    x, y = ({"name": name, "dtype": "float32", "shape": ["4"]} for name in "xy")
    task = {"inputs": [x], "outputs": [y], "scalars": []}
    return executor.Executor({"task": task, "evaluation": {"kernels": [], "program": PROGRAM}})


class ThreadPool(TorchDispatchMode):
    """Tracks the calling thread's tensors, as the private pool of a CUDA graph does."""

    def __init__(self):
        super().__init__()
        self.tensors = []

    def __torch_dispatch__(self, operator, _types, args=(), kwargs=None):
        result = operator(*args, **kwargs or {})
        self.tensors.append(weakref.ref(result))
        return result


def test_only_the_outputs_of_a_call_stay_in_its_threads_pool(monkeypatch):
    # The meta device stands in for a GPU, but it has no autocast to disable.
    monkeypatch.setattr(recorded_plan, "plain_mode", lambda _: torch.no_grad())
    plan, x = recorded_plan.RecordedPlan(PROGRAM), torch.empty(4, device="meta")
    with ThreadPool() as pool:
        [y] = plan.run(None, {"x": x}, x.device)
    assert {id(each()) for each in pool.tensors if each() is not None} == {id(y)}


def test_an_upload_outlives_the_cache_of_prepared_calls(kernel, monkeypatch):
    uploads, upload = [], recorded_plan._upload

    def spy(data, device):
        tensor = upload(data, device)
        uploads.append(weakref.ref(tensor))
        return tensor

    monkeypatch.setattr(recorded_plan, "_upload", spy)
    monkeypatch.setattr(executor, "_MAX_CACHED_PLANS", 1)
    for stride in (1, 2, 3):
        assert kernel.run([torch.empty(4 * stride)[::stride]], "")[0].equal(CONSTANT)
    assert [each() is not None for each in uploads] == [True]


@pytest.mark.skipif(not torch.cuda.is_available(), reason="needs a CUDA GPU")
def test_reduce_overhead_replays_an_upload_on_cuda(kernel, monkeypatch):
    key, runs, run = custom_op.register(kernel), [], kernel.run
    monkeypatch.setattr(kernel, "run", lambda *args: runs.append(None) or run(*args))
    compiled = torch.compile(
        lambda x: x * custom_op.run([x], key, "")[0], mode="reduce-overhead", fullgraph=True
    )
    for _ in range(5):
        x = torch.randn(4, device="cuda")
        torch.compiler.cudagraph_mark_step_begin()
        torch.testing.assert_close(compiled(x).cpu(), x.cpu() * CONSTANT)
    # Inductor warms up, captures, and then only replays.
    assert len(runs) == 2
