"""fp8, unsigned, strided and optional tensors in the importers, references and `load_kernel`."""

import json
import os
import pathlib
import subprocess

import pytest
import torch
import yaml

import warpsmith
from warpsmith.baselines import compile as compiler
from warpsmith.importer import check, definitions, python_references, suite_text, task
from warpsmith.plans.arithmetic import values
from warpsmith.plans.inputs import bind_inputs

WARPSMITH = pathlib.Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
E4M3 = torch.float8_e4m3fn
OPTIONAL_BIAS = """suite: mine
tasks:
  - id: linear
    inputs:
      x: {dtype: float32, shape: [rows, cols], strides: [cols + 3, 1]}
      w: {dtype: float32, shape: [outs, cols], strides: [1, outs]}
      bias: {dtype: float32, shape: [outs], present: has_bias}
    outputs: {y: {dtype: float32, shape: [rows, outs], rtol: 1e-4}}
    reference: |
      def reference(x, w, bias):
          return F.linear(x, w, bias)
    cases:
      train: [{rows: 16, cols: 32, outs: 24, has_bias: 1}]
      edge: [{rows: 3, cols: 5, outs: 7, has_bias: 0}]
"""


@pytest.fixture(autouse=True)
def own_cache(tmp_path, monkeypatch):
    torch.set_num_threads(1)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


def linted(folder, *texts):
    """Lints the first task of each suite in one run, and returns these tasks."""
    tasks = [yaml.safe_load(text)["tasks"][0] | {"id": f"t{i}"} for i, text in enumerate(texts)]
    file = folder / "made.yaml"
    file.write_text(yaml.safe_dump({"suite": "made", "tasks": tasks}, sort_keys=False))
    command = [WARPSMITH, "lint", "--device", "host", file]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0 and "warning" not in done.stderr, done.stderr + file.read_text()
    return tasks


def by_rows(function, *examples, **options):
    shapes = [{0: torch.export.Dim("rows")}] + [None] * (len(examples) - 1)
    return warpsmith.task_from(function, examples, dynamic_shapes=shapes, **options)


def test_task_from_takes_fp8_and_unsigned_tensors_and_chooses_their_comparison(tmp_path):
    def quantize(x):
        scaled = x.float() / x.abs().amax(-1, keepdim=True)
        return (scaled * 448).to(E4M3), (x * 20).round().clamp(-128, 127).to(torch.int8)

    def product(a, b, scale):
        return torch._scaled_mm(a, b, scale, scale, out_dtype=torch.float32)

    def mix(keys):
        return (keys.long() >> 32 & 0xFFFFFFFF).to(torch.uint32)

    a, keys = torch.randn(256, 64).to(E4M3), torch.randint(2**62, [40000]).to(torch.uint64)
    rounded, multiplied, mixed = linted(
        tmp_path,
        by_rows(quantize, torch.randn(256, 256, dtype=torch.bfloat16)),
        by_rows(product, a, a[:32].t(), torch.tensor(0.5), keep_strides=True),
        by_rows(mix, keys),
    )
    comparisons = [(out["compare"], out.get("rtol")) for out in rounded["outputs"].values()]
    assert comparisons == [("quantized", None), ("quantized", 0.01)]
    assert multiplied["inputs"]["b"]["strides"] == [1, 64]
    assert "_scaled_mm" in multiplied["reference"]
    assert mixed["inputs"]["keys"]["init"] == {"kind": "bits"}


def test_task_from_keeps_strides_as_expressions(tmp_path):
    def scores(k, padded):
        return k * padded

    k, padded = torch.randn(96, 3 * 256)[:, 256:512], torch.randn(96, 264)[:, :256]
    shape = [torch.export.Dim("rows"), torch.export.Dim("cols")]
    text = warpsmith.task_from(scores, (k, padded), dynamic_shapes=[shape] * 2, keep_strides=True)
    [made] = linted(tmp_path, text)
    strides = [values(spec["strides"], {"cols": 10}) for spec in made["inputs"].values()]
    assert strides == [[30, 1], [18, 1]]
    with pytest.raises(ValueError, match="elements of k overlap"):
        warpsmith.task_from(scores, (k[:1].expand(96, 256), padded), keep_strides=True)


@pytest.mark.parametrize("with_bias", [False, True])
def test_a_definition_may_have_fp8_and_optional_inputs(tmp_path, with_bias):
    record = {
        "axes": {"n": {"type": "var"}},
        "inputs": {
            "x": {"shape": ["n"], "dtype": "float8_e5m2"},
            "bias": {"shape": ["n"], "dtype": "float32", "optional": True},
        },
        "outputs": {"y": {"shape": ["n"], "dtype": "float32"}},
        "reference": "def run(x, bias):\n    return x.float() * (2 if bias is None else bias)\n",
    }
    given = {name: {"type": "random"} for name in ["x", "bias"][: 1 + with_bias]}
    (tmp_path / "definition.json").write_text(json.dumps(record))
    (tmp_path / "workload.jsonl").write_text(json.dumps({"axes": {"n": 40000}, "inputs": given}))
    definition = definitions.Definition(tmp_path / "definition.json")
    made = task.make(definition)
    check.check(definition, made)
    assert list(made["inputs"]) == list(given)
    assert "x: {dtype: float8_e5m2," in suite_text.entry(made | {"id": "t"})


def test_a_python_reference_and_a_library_step_take_strided_and_optional_inputs(tmp_path):
    (tmp_path / "suite.yaml").write_text(python_references.lowered_suite(OPTIONAL_BIAS))
    (tmp_path / "linear.cu").write_text(
        '/* warpsmith\nlaunches: [{op: linear, args: "x, w, bias", out: y}]\n*/\n'
    )
    command = [WARPSMITH, "eval", "suite.yaml", "linear", "linear.cu", "--device=host"]
    done = subprocess.run(
        [*command, "--depth=verify"], cwd=tmp_path, capture_output=True, text=True
    )
    assert done.stdout.startswith("correct"), done.stdout + done.stderr


def test_the_compiled_baseline_is_traced_with_strides_and_without_omitted_inputs():
    x = {"name": "x", "dtype": "float32", "shape": [2, 3], "strides": [5, 1]}
    order = {
        "reference": "def reference(b: Optional[Tensor], x: Tensor):\n"
        "    return x * 2 if b is None else x + b\n",
        "inputs": [{"name": "b", "dtype": "float32", "shape": [3], "absent": True}, x],
        "numbers": {},
        "device": "cpu",
    }
    graph, [example] = compiler.record(torch, order)
    assert example.stride() == (5, 1)
    assert torch.equal(graph(example.fill_(3)), torch.full([2, 3], 6.0))


def test_load_kernel_binds_strided_and_omitted_inputs():
    specs = [
        {"name": "x", "shape": ["rows", "cols"], "strides": ["pitch", "1"]},
        {"name": "w", "shape": ["rows", "cols"], "strides": ["1", "rows"]},
        {"name": "bias", "shape": ["cols"], "present": "has_bias"},
    ]
    x, w = torch.randn(4, 8)[:, :6], torch.randn(4, 6)
    bound, scope = bind_inputs({"inputs": specs}, {"x": x, "w": w, "bias": None})
    assert bound["x"] is x and bound["bias"] is None
    assert bound["w"].stride() == (1, 4) and torch.equal(bound["w"], w)
    assert (scope["x_stride0"], scope["w_stride1"], scope["has_bias"]) == (8, 4, 0)
    _, scope = bind_inputs({"inputs": specs}, {"x": x, "w": w, "bias": x[0]})
    assert scope["has_bias"] == 1
    with pytest.raises(ValueError, match=r"x has strides \[1, 4\]"):
        bind_inputs({"inputs": specs}, {"x": bound["w"], "w": w, "bias": None})
    with pytest.raises(ValueError, match="bias must be None exactly where has_bias is 0"):
        bind_inputs({"inputs": specs}, {"x": x, "w": w, "bias": None}, has_bias=1)
