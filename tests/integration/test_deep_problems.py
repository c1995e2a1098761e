"""No limit is below what a problem's own code needs, and reduced sizes do not cost it its task."""

import json

import pytest
import yaml

from evaluating import CORPUS, warpsmith
from warpsmith.importer import kernelbench, suite_text
from warpsmith.importer.problem import Unusable

PROBLEM = """
import torch
from torch import nn


class Model(nn.Module):
    def __init__(self):
        super().__init__()
        {init}

    def forward(self, x):
        {forward}


{sizes}


def get_inputs():
    return [torch.rand({shape})]


def get_init_inputs():
    return []
"""
SOLUTION = """
import torch
from reference import Model


class ModelNew(Model):
    {}
"""


def write_problem(folder, forward, sizes, shape, init="pass"):
    text = PROBLEM.format(init=init, forward=forward, sizes=sizes, shape=shape)
    (folder / "problem.py").write_text(text)
    return text


def recorded_plan(folder, body="pass"):
    (folder / "solution.py").write_text(SOLUTION.format(body))
    done = warpsmith(folder, "eval", "problem.py", "solution.py", "--compile-for=sm_90a", "--json")
    assert done.returncode == 0, done.stdout[:2000] + done.stderr
    return json.loads(done.stdout)["plan"]


def linted_task(folder):
    done = warpsmith(folder, "import", "kernelbench", "problem.py", "--lint", "--out=suite.yaml")
    assert done.returncode == 0, done.stderr
    return yaml.safe_load((folder / "suite.yaml").read_text())["tasks"][0]


def test_temps_on_a_gpu_hold_the_problems_own_intermediates(tmp_path):
    write_problem(tmp_path, "return (x @ x.t()).tanh() @ x", "n, width = 49152, 8", "n, width")
    shapes = [buffer["shape"] for buffer in recorded_plan(tmp_path)["buffers"]]
    assert [49152**2] in shapes


def test_temps_on_the_host_hold_the_problems_own_intermediates():
    source = (CORPUS.parent / "exploits" / "problems" / "pairwise_tanh.py").read_text()
    assert kernelbench.task_of(source, "p.py", exact_sizes=True)["temp_bytes"] >= 2 * 4 * 3000**2
    assert "temp_bytes" not in kernelbench.task_of(source, "p.py")


def test_a_slice_of_a_large_constant_is_recorded(tmp_path):
    write_problem(
        tmp_path,
        "return (x @ x.t()).masked_fill(self.mask[: len(x), : len(x)] == 0, 0)",
        "n, width = 64, 32",
        "n, width",
        init='self.register_buffer("mask", torch.tril(torch.ones(2560, 2560)))',
    )
    assert recorded_plan(tmp_path)["launches"]


def test_full_each_of_thousands_of_time_steps_is_recorded(tmp_path):
    write_problem(tmp_path, "return x.sin()", "n = 64", "n")
    loop = "def forward(self, x):\n        for _ in range(4200): x = x.sin()\n        return x"
    assert len(recorded_plan(tmp_path, loop)["launches"]) == 4200


def test_reduced_sizes_keep_a_deep_batch_normalization_well_conditioned(tmp_path):
    layer = "(nn.Linear(128, 128, False), nn.BatchNorm1d(128, affine=False), nn.ReLU())"
    init = f"self.layers = nn.Sequential(*(m for _ in range(24) for m in {layer}))"
    write_problem(tmp_path, "return self.layers(x)", "batch = 256", "batch, 128", init)
    (host,) = linted_task(tmp_path)["cases"]["host"]["train"]
    assert 2 < host["batch"] < 256


def test_full_a_task_that_is_trivial_only_at_reduced_sizes_keeps_its_gpu_cases(tmp_path):
    forward = "return x + (torch.ones_like(x).sum(1, True) > 10000) * x.sin()"
    write_problem(tmp_path, forward, "cols = 16384", "128, cols")
    assert list(linted_task(tmp_path)["cases"]) == ["gpu"]
    write_problem(tmp_path, "return (x.sum(1) + 1).clamp(max=0)", "cols = 16384", "128, cols")
    done = warpsmith(tmp_path, "import", "kernelbench", "problem.py", "--lint")
    assert done.returncode == 2 and "fails the lint" in done.stderr


@pytest.mark.parametrize(
    ("forward", "copies"),
    [("return x.relu_() * 2", False), ("x[:3].relu_(); return x * 2", True)],
)
def test_a_problem_may_overwrite_its_argument(tmp_path, forward, copies):
    task = kernelbench.task_of(write_problem(tmp_path, forward, "n = 64", "n"), "p.py")
    assert list(task["outputs"]) == ["out"]
    assert ("clone" in suite_text.reference(task)) == copies


def test_a_draw_that_changes_the_output_is_refused(tmp_path):
    source = write_problem(tmp_path, "return x.sin() + 1e-3 * torch.randn_like(x)", "n = 64", "n")
    with pytest.raises(Unusable, match="`randn_like` draws random numbers"):
        kernelbench.task_of(source, "p.py")
