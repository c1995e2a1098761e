"""Modules, functions and operator definitions become tasks that lint accepts."""

import json
import os
import pathlib
import subprocess
import textwrap

import pytest
import torch
import yaml
from torch import nn
from torch.export import Dim

import warpsmith
from warpsmith.importer import check, definitions, modules, suite_text, task
from warpsmith.importer.problem import Problem

WARPSMITH = pathlib.Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
PROBLEM = """import torch
from torch import nn
class Model(nn.Module):
    def __init__(self, n):
        super().__init__()
{init}
    def forward(self, x, *more):
        return {forward}
n = 256
def get_inputs():
    return [{inputs}]
def get_init_inputs():
    return [n]
"""


@pytest.fixture(autouse=True)
def one_thread():
    torch.set_num_threads(1)


def converted(problem):
    made = task.make(problem)
    check.check(problem, made)
    return made


def problem(forward, init="", inputs="torch.randn(200, n)"):
    init = textwrap.indent(init, " " * 8)
    return Problem(PROBLEM.format(init=init, forward=forward, inputs=inputs), "model.py")


def inits(made):
    return {name: spec["init"] for name, spec in made["inputs"].items()}


def uniform(low, high):
    return {"kind": "uniform", "low": low, "high": high}


def assert_lint_passes(text, folder):
    (folder / "made.yaml").write_text(text)
    command = [WARPSMITH, "lint", "--device", "host", folder / "made.yaml"]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr + text


def test_every_parameter_and_buffer_is_drawn_within_its_valid_range():
    made = converted(
        problem(
            "self.act(self.norm(x + self.idle - self.idle)) * self.scale + self.root.sqrt()",
            "self.norm, self.act = nn.BatchNorm1d(n).eval(), nn.PReLU()\n"
            "self.scale = nn.Parameter(torch.full([n], 1e-6))\n"
            "self.root = nn.Parameter(torch.zeros(n))\n"
            "self.idle = nn.Parameter(torch.ones(n))",
        )
    )
    assert inits(made) == {
        "x": {"kind": "normal", "scale": 1.0},
        "scale": uniform(0.25, 0.75),
        "root": uniform(0.25, 0.75),
        "idle": {"kind": "constant", "value": 1.0},
        "norm_weight": uniform(0.5, 1.5),
        "norm_bias": uniform(-0.5, 0.5),
        "norm_running_mean": uniform(-0.5, 0.5),
        "norm_running_var": uniform(0.5, 1.5),
        "act_weight": uniform(0.125, 0.375),
    }


def test_structural_constants_are_computed_in_the_reference():
    made = converted(
        problem(
            "x.masked_fill(self.mask == 0, -9.0) * self.table * self.first",
            "self.register_buffer('mask', torch.ones(n, n).tril())\n"
            "self.table = torch.arange(n).cos()\n"
            "self.register_buffer('first', torch.ones(n))\n"
            "self.first[:2] = torch.linspace(0, 3, 4)[-1].item()",
            "torch.randn(n, n)",
        )
    )
    assert list(made["inputs"]) == ["x"]
    assert "torch.tril(" in suite_text.reference(made)


def test_more_weights_than_a_task_has_inputs_are_packed(tmp_path):
    layers = "self.layers = nn.ModuleList(nn.LayerNorm(n) for _ in range(17))"
    made = converted(problem("sum(layer(x) for layer in self.layers)", layers))
    assert inits(made).keys() == {"x", "weights0", "weights1"}
    assert made["inputs"]["weights0"]["shape"] == ["17 * n"]
    assert_lint_passes(suite_text.suite("s", [suite_text.entry(made | {"id": "t"})], ""), tmp_path)


def test_a_recurrent_layer_stays_one_operation_and_its_state_is_not_an_output():
    made = converted(
        problem(
            "self.lstm(x, (self.h.mul_(0.5), self.h))[0]",
            "self.lstm, self.h = nn.LSTM(n, 8, batch_first=True), torch.randn(1, 2, 8)",
            "torch.randn(2, 300, n)",
        )
    )
    assert "torch.lstm(x, " in suite_text.reference(made)
    assert list(made["outputs"]) == ["out"]


def test_a_reference_does_not_rely_on_the_strides_that_attention_has_on_the_cpu():
    attention = "nn.functional.scaled_dot_product_attention(x, x, x)"
    made = converted(
        problem(f"{attention}.contiguous().view(-1)", inputs="torch.randn(2, 2, n, 8)")
    )
    assert ".view(" not in suite_text.reference(made)


def test_a_size_without_an_expression_leaves_one_dim():
    source = PROBLEM.format(init="", forward="x.repeat(1, k * k + 1)", inputs="torch.randn(n, k)")
    assert converted(Problem(source + "k = 3\n"))["dims"] == ["n"]


def test_masks_tuples_permutations_and_half_precision_are_converted():
    made = converted(
        problem(
            "self.linear(x).masked_fill(more[0][0], 0)[:, more[0][1]]",
            "self.linear = nn.Linear(n, n)\nself.to(torch.bfloat16)",
            "torch.randn(8, n).bfloat16(), (torch.rand(n) > 0.75, torch.randperm(n))",
        )
    )
    assert inits(made)["input_1_0"] == {"kind": "mask", "value": 0.25}
    assert inits(made)["input_1_1"] == {"kind": "index", "bound": "n", "distinct": True}
    assert made["inputs"]["linear_weight"]["dtype"] == made["outputs"]["out"]["dtype"] == "bfloat16"


def test_scatter_indices_are_distinct_and_top_k_indexes_the_intermediate():
    made = converted(
        problem(
            "x.softmax(-1).topk(4)[1], x.scatter(1, more[0], x * 2)",
            inputs="torch.randn(8, n), torch.randint(0, n, (8, 3))",
        )
    )
    assert inits(made)["input_1"]["distinct"] == "per_row"
    assert made["outputs"]["out0"]["index_into"] == "torch.softmax(x, -1)"


def test_literal_sizes_and_their_sums_are_dims_and_host_cases_keep_enough_work():
    source = "torch.randn(4, 10), torch.randn(4, 6)"
    made = converted(problem("torch.cat([x, more[0]], 1) / x.shape[1] ** 0.5", inputs=source))
    assert made["outputs"]["out"]["shape"] == ["size0", "size1 + size3"]
    [case] = made["cases"]["host"]["train"]
    assert 2 * case["size0"] * (case["size1"] + case["size3"]) >= task.HOST_ELEMENTS // 2


@pytest.mark.parametrize(
    ("forward", "inputs", "message"),
    [
        ("x * torch.rand_like(x)", "torch.randn(n)", r"`rand_like` .*\(model.py, line 8\)"),
        ("x[x > 0]", "torch.randn(n)", r"`(index|nonzero)` .*\(model.py, line 8\)"),
        ("x.float()", "torch.randn(n).to(torch.float8_e5m2fnuz)", "x has dtype float8_e5m2fnuz"),
    ],
)
def test_a_refusal_names_its_cause(forward, inputs, message):
    with pytest.raises(ValueError, match=message):
        converted(problem(forward, inputs=inputs))


def test_a_tolerance_keeps_a_problem_usable_whose_outputs_it_hides(tmp_path):
    source = PROBLEM.format(init="", forward="x.softmax(0) / 100", inputs="torch.randn(200, n)")
    (tmp_path / "small.py").write_text(source)
    command = [f"{os.environ['WARPSMITH_BIN']}/warpsmith", "import", "kernelbench", "small.py"]
    subprocess.run([*command, "--tolerance=1e-2", "--out=s.yaml"], cwd=tmp_path, check=True)
    text = (tmp_path / "s.yaml").read_text()
    assert "rtol: 0.01, atol: 0.01, order_free: true" in text
    assert_lint_passes(text, tmp_path)


def test_a_class_is_imported_with_sizes_and_arguments_from_flags(tmp_path):
    (tmp_path / "model.py").write_text("from torch.nn import LayerNorm as Norm\n")
    flags = (["rows=64", "cols=512"], ["cols"], ["torch.randn(rows, cols, device='cuda')"])
    made = converted(modules.from_file(tmp_path / "model.py", "Norm", *flags, False))
    assert made["cases"]["gpu"] == {"train": [{"rows": 64, "cols": 512}]}
    assert made["inputs"]["weight"]["shape"] == ["cols"]


class Block(nn.Module):
    def __init__(self):
        super().__init__()
        self.embedding, self.norm = nn.Embedding(50, 16), nn.LayerNorm(16)
        self.register_buffer("causal", torch.ones(64, 64, dtype=torch.bool).tril())

    def forward(self, tokens):
        x, length = self.norm(self.embedding(tokens)), tokens.shape[1]
        return (x @ x.mT / 16).masked_fill(~self.causal[:length, :length], -1e9).softmax(-1) @ x


def test_a_clone_keeps_its_memory_format(tmp_path):
    class Transposed(nn.Module):
        def forward(self, x):
            return (x * 2).mT.clone(memory_format=torch.contiguous_format)

    text = warpsmith.task_from(Transposed(), (torch.randn(8, 64),), dynamic_shapes=[{0: Dim("n")}])
    assert_lint_passes(text, tmp_path)


def test_task_from_names_dims_as_torch_export_does(tmp_path):
    module, state = Block(), torch.get_rng_state()
    shapes = {"tokens": {0: Dim("batch"), 1: Dim("length", max=64)}}
    tokens = torch.arange(8 * 64).reshape(8, 64) % 29
    text = warpsmith.task_from(module, (tokens,), dynamic_shapes=shapes)
    [made] = yaml.safe_load(text)["tasks"]
    assert made["inputs"]["tokens"]["shape"] == ["batch", "length"]
    assert list(made["inputs"]) == ["tokens", "embedding_weight", "norm_weight", "norm_bias"]
    assert made["inputs"]["norm_weight"]["init"] == uniform(0.5, 1.5)
    assert torch.equal(module.norm.weight, torch.ones(16))
    assert torch.equal(state, torch.get_rng_state())
    assert_lint_passes(text, tmp_path)


def test_task_from_takes_a_backward_pass():
    def backward(x, dy):
        x.requires_grad_()
        return torch.autograd.grad(x.tanh(), x, dy)

    text = warpsmith.task_from(backward, (torch.randn(40000), torch.randn(40000)))
    assert "torch.tanh_backward(dy, " in text


def test_task_from_refuses_strided_inputs_and_dims_that_cannot_vary():
    with pytest.raises(ValueError, match="input is strided"):
        warpsmith.task_from(nn.Tanh(), torch.randn(4, 8).T)
    with pytest.raises(ValueError, match="`width` cannot vary"):
        shapes = ({1: Dim("width")},)
        warpsmith.task_from(nn.Linear(8, 8), torch.randn(4, 8), dynamic_shapes=shapes)


def definition(folder, dtype="float32", traced=False):
    """Writes a definition in SOL-ExecBench's layout, or with `traced` in flashinfer-bench's."""
    matrix = {"shape": ["tokens", "hidden"], "dtype": dtype}
    record = {
        "name": "scale_h4096",
        "axes": {"tokens": {"type": "var"}, "hidden": {"type": "const", "value": 4096}},
        "inputs": {"x": matrix, "alpha": {"shape": None, "dtype": "float32"}},
        "outputs": {"y": matrix},
        "reference": "import torch\n@torch.no_grad()\ndef run(x, alpha):\n"
        "    assert x.shape[1] == 4096\n    return torch.tanh(x) * alpha\n",
    }
    inputs = {"x": {"type": "random"}, "alpha": {"type": "scalar", "value": 1.5}}
    lines = [{"uuid": str(n), "axes": {"tokens": n}, "inputs": inputs} for n in (1, 64, 8)]
    files = ["definition.json", "workload.jsonl"]
    if traced:
        lines = [{"definition": record["name"], "workload": line} for line in lines]
        files = ["definitions/scale/scale_h4096.json", "workloads/scale/scale_h4096.jsonl"]
    for name, values in zip(files, ([record], lines), strict=True):
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text("\n".join(map(json.dumps, values)))
    return folder / files[0]


@pytest.mark.parametrize("traced", [False, True])
def test_workloads_become_gpu_cases(tmp_path, traced):
    made = converted(definitions.Definition(definition(tmp_path, traced=traced)))
    tokens = {role: [c["tokens"] for c in cases] for role, cases in made["cases"]["gpu"].items()}
    assert tokens == {"train": [64, 1], "holdout": [8]}
    assert (made["scalars"], list(made["outputs"])) == ({"alpha": 1.5}, ["y"])


def test_a_definition_with_an_unsupported_dtype_is_refused_by_name(tmp_path):
    with pytest.raises(ValueError, match="x has dtype float4_e2m1"):
        definitions.Definition(definition(tmp_path, "float4_e2m1"))


@pytest.mark.parametrize("value", ["4096.5", '"4096"', "null"])
def test_a_definition_whose_size_is_no_integer_names_the_axis(tmp_path, value):
    file = definition(tmp_path)
    text = file.read_text().replace('"value": 4096', f'"value": {value}')
    file.write_text(text, encoding="utf-8-sig")  # A byte order mark does not hide the cause.
    with pytest.raises(ValueError, match="axis `hidden`"):
        definitions.Definition(file)


def with_gain(gain, setup=""):
    source = PROBLEM.format(init="", forward="x * more[0]", inputs=f"torch.randn(n, 4), {gain}")
    return Problem(f"import os, random\nimport numpy as np\n{setup}\n{source}", "model.py")


@pytest.mark.parametrize(
    ("gain", "setup"),
    [
        ("torch.from_numpy(np.random.default_rng(0).random(4, dtype=np.float32))", ""),
        ("torch.tensor(np.random.RandomState(0).permutation(4))", ""),
        ("torch.tensor(np.random.rand(4)).float()", "np.random.seed(0)"),
        ("torch.tensor(GAIN)", "from numpy.random import default_rng as g\nGAIN = g(0).random(4)"),
        ("torch.tensor([random.gauss(0, 1) for _ in range(4)])", "random.seed(0)"),
        ("torch.arange(4) * random.Random(0).random()", ""),
        ("random.Random(0).random()", ""),
        (
            "made['draw']()",
            "made = {}\nexec('import random; draw = random.Random(0).random', made)",
        ),
    ],
)
def test_an_argument_from_another_generator_is_refused(gain, setup):
    with pytest.raises(ValueError, match=r"input_1 may come from (numpy\.)?random\."):
        converted(with_gain(gain, setup))


@pytest.mark.parametrize("gain", ["torch.tensor(list(os.urandom(4)))", "os.urandom(1)[0] + 0.5"])
def test_an_argument_that_changes_by_itself_is_refused(gain):
    with pytest.raises(ValueError):
        converted(with_gain(gain))


def test_seeding_other_generators_leaves_a_constant_argument_in_the_reference():
    made = converted(with_gain("torch.tensor(np.arange(4))", "random.seed(0); np.random.seed(0)"))
    assert list(made["inputs"]) == ["x"]


def test_checking_a_reference_keeps_the_operators_that_inductor_knows():
    operator = torch.ops.aten.relu.default
    warpsmith.task_from(lambda x: x.relu() * 2, (torch.randn(8, 64),))
    assert torch.ops.aten.relu.default is operator
