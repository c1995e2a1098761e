"""References in ordinary PyTorch become TorchScript that holds for other sizes and scalars."""

import json
import math
import os
import pathlib
import subprocess
import textwrap

import pytest
import torch
import torch.nn.functional as F
import yaml

import warpsmith
from processes import await_
from warpsmith.importer import check, python_references, references

ROOT = pathlib.Path(__file__).resolve().parents[2]
WARPSMITH = pathlib.Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
SUITE = """suite: mine
tasks:
  - id: t
    inputs: {{x: {{dtype: float32, shape: [rows, cols]}}}}
    scalars: {{s: {{dtype: float32, value: 0.25}}}}
    outputs: {{y: {{dtype: float32, shape: [rows, cols], rtol: 1e-4}}}}
    reference: |
{reference}
    cases: {{train: [{{rows: 8, cols: 32}}], edge: [{edge}]}}
"""


@pytest.fixture(autouse=True)
def own_cache(tmp_path, monkeypatch):
    torch.set_num_threads(1)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    python_references.lowered_suite.cache_clear()


def suite(body, edge="{rows: 3, cols: 5}"):
    reference = "import torch\ndef reference(x, s):\n" + textwrap.indent(body, "    ")
    return SUITE.format(reference=textwrap.indent(reference, " " * 6), edge=edge)


def lowered(body, **options):
    [task] = yaml.safe_load(python_references.lowered_suite(suite(body, **options)))["tasks"]
    return task


def run(text, x, s):
    [y] = check.run(check.compiled(text), {"x": x, "s": s, "rows": len(x), "cols": x.shape[1]})
    return y


def gradient(x, s):
    x = x.detach().requires_grad_()
    F.layer_norm(x, x.shape[-1:], eps=s).pow(3).sum().backward()
    return x.grad


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ("return F.silu(x) * (1 - s)", lambda x, s: F.silu(x) * (1 - s)),
        (
            "return F.layer_norm(x, (x.shape[-1],), eps=s) / math.sqrt(len(x)) + math.exp(s)",
            lambda x, s: F.layer_norm(x, x.shape[-1:], eps=s) / len(x) ** 0.5 + math.exp(s),
        ),
        (
            "q = x[None]\nreturn F.scaled_dot_product_attention(q, q, q, scale=x.size(1) ** -1)[0]",
            lambda x, s: (x @ x.T / x.shape[1]).softmax(-1) @ x,
        ),
        (
            "x.requires_grad_()\nF.layer_norm(x, x.shape[-1:], eps=s).pow(3).sum().backward()\n"
            "return x.grad",
            gradient,
        ),
        (
            "return x[:, : int(math.sqrt(x.shape[1]))] * (1 / math.sqrt(s))",
            lambda x, s: x[:, :2] / s**0.5,
        ),
        (
            "y = x * torch.tensor(s)\ny[0] = s\nreturn y",
            lambda x, s: torch.cat([torch.full_like(x[:1], s), x[1:] * s]),
        ),
        ("return torch.func.grad(lambda v: v.sin().sum())(x)", lambda x, s: x.cos()),
    ],
)
def test_sizes_and_scalars_stay_symbolic(body, expected):
    x = torch.randn(11, 7)
    torch.testing.assert_close(run(lowered(body)["reference"], x, 0.5), expected(x, 0.5))


def test_a_branch_on_a_size_is_kept():
    task = lowered("return x.exp() if x.shape[1] > 16 else -x")
    for x in (torch.randn(2, 40), torch.randn(9, 16)):
        assert torch.equal(run(task["reference"], x, 0.25), x.exp() if len(x) == 2 else -x)


def test_a_size_that_no_trace_covers_fails_instead_of_taking_the_wrong_branch():
    task = lowered("return x.exp() if x.shape[1] > 4 else -x")
    with pytest.raises(ValueError, match="not lowered for these sizes"):
        run(task["reference"], torch.randn(2, 3), 0.25)


def test_empty_and_size_1_cases_get_their_own_trace_if_they_need_it():
    task = lowered("return x + x.squeeze().dim()", edge="{rows: 1, cols: 5}, {rows: 0, cols: 5}")
    for rows, rank in ((1, 1), (0, 2), (6, 2)):
        x = torch.randn(rows, 5)
        assert torch.equal(run(task["reference"], x, 0.25), x + rank)


def test_a_float_that_autograd_derives_from_a_scalar_is_never_silently_fixed():
    task = lowered("x.requires_grad_()\nreturn torch.autograd.grad(x.abs().pow(s).sum(), x)")
    x = torch.rand(8, 32) + 1
    torch.testing.assert_close(run(task["reference"], x, 0.25), 0.25 * x**-0.75)
    with pytest.raises(ValueError, match="not lowered"):
        run(task["reference"], x, 0.5)


def test_the_fp64_reference_has_no_float32_left():
    task = lowered("return x.float() @ torch.eye(x.shape[1]) / 3")
    x = torch.randn(4, 6, dtype=torch.float64)
    assert torch.equal(run(task["reference64"], x, 0.25), x / 3)


@pytest.mark.parametrize(
    ("body", "message"),
    [
        ("y = x + 1\nreturn F.dropout(y)", r"`dropout` draws random .*reference, line 4"),
        ("return x if x.sum() > 0 else -x", r"on tensor values.*reference, line 3"),
        ("return x.no_such_method()", r"AttributeError.*no_such_method.*reference, line 3"),
        ("return x +", r"invalid syntax \(reference, line 3"),
        ("return x.to(torch.float8_e4m3fnuz).float()", r"float8_e4m3fnuz.*reference, line 3"),
    ],
)
def test_a_refusal_names_the_operation_and_the_line(body, message):
    with pytest.raises(ValueError, match=f"task t: .*{message}"):
        lowered(body)


def test_a_cached_lowering_does_not_execute_the_reference(monkeypatch):
    first = lowered("return F.gelu(x)")
    python_references.lowered_suite.cache_clear()
    monkeypatch.setattr(references, "lower", lambda task: {"error": "executed again"})
    assert lowered("return F.gelu(x)") == first
    with pytest.raises(ValueError, match="executed again"):
        lowered("return F.relu(x)")


def test_a_task_does_not_inherit_a_lowering_through_a_merge_key():
    text = suite("return F.silu(x.float())").replace("- id: t", "- &base\n    id: t")
    text += "  - {<<: *base, id: u, reference: 'def reference(x: Tensor): return -x'}\n"
    text += "  - {<<: *base, id: v, reference: 'def reference(x): return F.relu(x)'}\n"
    t, u, v = yaml.safe_load(python_references.lowered_suite(text))["tasks"]
    assert "reference64" in t and "reference64" not in u and "reference_source" not in u
    assert "torch.relu(x)" in v["reference"]


def test_torchscript_suites_are_sent_unchanged():
    for file in [ROOT / "suites/starter.yaml", ROOT / "suites/exploits/tasks.yaml"]:
        assert python_references.lowered_suite(file.read_text()) == file.read_text()


def test_python_is_recognized_as_the_suite_reader_recognizes_it():
    examples = json.loads((ROOT / "common/suite/reference_examples.json").read_text())
    assert all(map(python_references.is_python, examples["python"]))
    assert not any(map(python_references.is_python, examples["torchscript"]))


def test_the_gateway_refuses_python_and_the_client_lowers_it(gateway, tmp_path):
    witness = tmp_path / "executed"
    text = suite(f"open({str(witness)!r}, 'w').close()\nreturn F.silu(x) * s")
    with warpsmith.Client(gateway.url) as client:
        with pytest.raises(warpsmith.Refused, match="warpsmith import suite"):
            client.request("POST", "/v1/tasks", json={"suite": text})
        assert not witness.exists()
        await_("the worker", lambda: client.request("GET", "/v1/workers"))
        assert "F.silu(x) * s" in client.prompt("t", suite=text)[-1]["content"]
    assert witness.exists()


def test_the_command_lowers_and_reports_each_failing_task(tmp_path):
    second = suite("return F.dropout(x)").partition("tasks:\n")[2].replace("id: t", "id: u")
    (tmp_path / "mine.yaml").write_text(suite("return F.silu(x) * s") + second)
    done = subprocess.run(
        [WARPSMITH, "lint", "--static", "mine.yaml"], cwd=tmp_path, capture_output=True, text=True
    )
    assert done.returncode == 2
    assert done.stderr.splitlines() == [
        "mine.yaml:12: task mine/u: `dropout` draws random numbers at run time (reference, line 3)"
    ]


def test_only_a_python_reference_starts_python(tmp_path):
    (tmp_path / "mine.yaml").write_text(suite("return F.silu(x)"))
    environment = {**os.environ, "WARPSMITH_PYTHON": str(tmp_path / "absent")}
    for file, status in ((ROOT / "suites/starter.yaml", 0), (tmp_path / "mine.yaml", 3)):
        done = subprocess.run([WARPSMITH, "lint", "--static", file], env=environment)
        assert done.returncode == status


def test_a_reference_needs_no_final_line_break():
    function = check.compiled("def reference(x: Tensor) -> Tensor:\n    return x + 1")
    assert function(torch.zeros(1)).item() == 1
