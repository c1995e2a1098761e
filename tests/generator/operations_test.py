"""Runs generated kernels on special values, and compares every operation with eager PyTorch.

WARPSMITH_BIN names the folder of the programs. The tests with `exhaustive` in their names add the
other dtypes, and run a GPU's schedules on the host device.
"""

import dataclasses
import functools
import json
import os
import pathlib
import re
import subprocess

import pytest
import torch
from operation_cases import GROUPS, MORE_GROUPS, SOFTMAXES, Case, inputs, parse
from torch.fx.experimental.proxy_tensor import make_fx

from warpsmith.execution.host import HostKernels
from warpsmith.execution.plan import ResolvedPlan
from warpsmith.graphs import decompositions, tracer
from warpsmith.graphs.support import unsupported_reason
from warpsmith.importer import check
from warpsmith.plans.comment import plan_of

WARPSMITH = pathlib.Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
MAX_OUTPUTS = 26
HOST = ("--device", "host")
GPU = ("--arch", "sm_86")


def spec(tensor):
    return {"dtype": str(tensor.dtype).removeprefix("torch."), "shape": list(tensor.shape) or [1]}


@dataclasses.dataclass
class Problem:
    name: str
    dtype: torch.dtype
    cases: list

    @functools.cached_property
    def inputs(self):
        text = " ".join(case.expression for case in self.cases)
        return {n: t for n, t in inputs(self.dtype).items() if re.search(rf"\b{n}\b", text)}

    @functools.cached_property
    def reference(self):
        results = "".join(f"torch.atleast_1d({case.expression}), " for case in self.cases)
        return f"def reference({', '.join(self.inputs)}):\n    return ({results})\n"

    def run_pytorch(self, tensors):
        return check.run(check.compiled(self.reference), tensors)

    @functools.cached_property
    def expected(self):
        return self.run_pytorch(self.inputs)

    @functools.cached_property
    def task(self):
        # The test supplies the inputs and compares the outputs, so these rules are placeholders.
        init, rule = {"init": {"kind": "constant", "value": 1}}, {"compare": "exact"}
        return {
            "id": self.name,
            "inputs": {name: spec(t) | init for name, t in self.inputs.items()},
            "outputs": {f"out{i}": spec(t) | rule for i, t in enumerate(self.expected)},
            "reference": self.reference,
            "cases": {"train": [{"example": 1}]},
        }

    @functools.cached_property
    def record(self):
        """The task in the form that the tracer and the executor take."""
        tensors = {
            role: [{"name": name, **fields} for name, fields in self.task[role].items()]
            for role in ("inputs", "outputs")
        }
        settings = {"scalars": [], "cases": [{"example": 1}], "precision": "exact"}
        return {**tensors, **settings, "reference": self.reference}

    def run_kernels(self, source):
        plan = plan_of(source)
        buffers = {*self.task["inputs"], *self.task["outputs"], *plan.get("temps", {})}
        launches = [step for step in plan["launches"] if "kernel" in step]
        assert all(set(step["args"].split(", ")) <= buffers for step in launches)
        types = {step["kernel"]: ["pointer"] * len(step["args"].split(",")) for step in launches}
        kernels = HostKernels(source, list(types))
        resolved = ResolvedPlan(self.record, plan, types, kernels.facts())
        return resolved.run(kernels, self.inputs, torch.device("cpu"))


def problems_of(groups):
    return [
        Problem(f"{name}_{start}", dtype, cases[start : start + MAX_OUTPUTS])
        for name, (dtype, cases) in groups.items()
        for start in range(0, len(cases), MAX_OUTPUTS)
    ]


PROBLEMS, MORE_PROBLEMS = problems_of(GROUPS), problems_of(MORE_GROUPS)


@pytest.fixture(scope="module")
def generate(tmp_path_factory):
    folder = tmp_path_factory.mktemp("operations")

    def run(tasks, *flags):
        (folder / "suite.yaml").write_text(json.dumps({"suite": "special", "tasks": tasks}))
        done = subprocess.run(
            [WARPSMITH, "generate", folder / "suite.yaml", "--json", *flags],
            capture_output=True,
            text=True,
        )
        lines = list(map(json.loads, done.stdout.splitlines()))
        assert len(lines) == len(tasks), done.stderr
        return lines

    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_CACHE_HOME", str(folder))
        yield run


def agrees(case, got, expected):
    """Returns which elements agree: exactly, or within a few units in the last place."""
    if not got.is_floating_point():
        return got == expected
    info = torch.finfo(got.dtype)
    units = 2 if info.bits == 16 else 16
    got, expected = got.double(), expected.to(got.dtype).double()
    close = torch.isclose(got, expected, units * info.eps, info.tiny * info.eps, equal_nan=True)
    other_zero = (got == 0) & (expected == 0) & (got.signbit() != expected.signbit())
    return close & ~other_zero if case.signed_zeros else close


def differences(problem, source):
    wide = {name: t.double() if t.is_floating_point() else t for name, t in problem.inputs.items()}
    results = problem.run_kernels(source), problem.expected, problem.run_pytorch(wide)
    for case, got, expected, exact in zip(problem.cases, *results, strict=True):
        right = agrees(case, got, expected)
        if case.or_exact:
            right |= agrees(case, got, exact)
        for at in map(tuple, (~right).nonzero()[:3].tolist()):
            given = {n: t[at].item() for n, t in problem.inputs.items() if t.shape == got.shape}
            place = f"{problem.name}: {case.expression} at {at} with {given}"
            yield f"{place} is {got[at]}, not {expected[at]}"


def assert_match_pytorch(generate, problems, *flags):
    wrong = []
    for problem, line in zip(problems, generate([p.task for p in problems], *flags), strict=True):
        assert not line["refusal"], problem.name
        wrong += differences(problem, line["source"])
    assert not wrong, "\n".join(wrong)


def test_every_lowered_operation_has_a_case():
    traces = [tracer.trace(problem.record) for problem in PROBLEMS]
    assert [trace["refusal"] for trace in traces if "refusal" in trace] == []
    covered = {node["operation"] for trace in traces for node in trace["nodes"]}
    assert covered - {"input"} == decompositions.LOWERED


def test_kernels_match_pytorch(generate):
    assert_match_pytorch(generate, PROBLEMS, *HOST)


def test_exhaustive_dtypes(generate):
    assert_match_pytorch(generate, MORE_PROBLEMS, *HOST)


def test_exhaustive_gpu_schedules(generate):
    assert_match_pytorch(generate, PROBLEMS, *GPU)


@pytest.mark.parametrize("threads", ["per_row", "per_column", "per_tile"])
def test_exhaustive_online_softmax(generate, threads):
    scope = "columns" if threads == "per_column" else "rows"
    problems = [Problem(f"softmax_{i}", torch.float32, [case]) for i, case in enumerate(SOFTMAXES)]
    choices = (f"reduction0.threads={threads}", f"{scope}0.online_softmax=yes")
    assert_match_pytorch(generate, problems, *GPU, *(f"--choice={choice}" for choice in choices))


def test_exhaustive_gpu_compares_all_bits_with_a_position(generate):
    cases = parse("torch.arange(72) == ids[:, :1]")
    problem = Problem("positions", torch.float32, cases)
    problem.inputs["ids"][::2] += 1 << 32
    assert_match_pytorch(generate, [problem], *GPU)


def test_exhaustive_integer_division_never_traps(generate):
    problem = Problem("traps", torch.int64, [Case("x // y"), Case("x % y")])
    problem.expected = [problem.inputs["x"]] * 2
    [line] = generate([problem.task], *HOST)
    quotient, remainder = problem.run_kernels(line["source"])
    x, y = problem.inputs.values()
    assert (quotient * y + remainder)[y != 0].equal(x[y != 0])


def test_exhaustive_support_predicts_the_generator(generate):
    expressions = """
        rows.topk(32)[0]; rows.topk(33)[0]; rows.cummax(1)[0]; rows.cummax(1)[1]; rows.sort()[0]
        ids ** 2; ids ** ids; rows.scatter(1, ids.repeat(1, 5), rows)
        rows.scatter(1, ids.repeat(1, 6), rows); torch.index_put(rows, [ids[:, 0] % 2], rows)
        torch.max_pool2d(ids[None], [2]); torch.layer_norm(rows, [72])
        torch.log_softmax(rows, 0); torch.digamma(rows); torch.dropout(rows, 0.5, True)
    """
    cases = parse(expressions)
    problems = [Problem(f"case_{i}", torch.float32, [case]) for i, case in enumerate(cases)]
    for problem, line in zip(problems, generate([p.task for p in problems], *HOST), strict=True):
        function = eval(f"lambda {', '.join(problem.inputs)}: {problem.cases[0].expression}")
        graph = make_fx(function, tracing_mode="fake")(*problem.inputs.values()).graph
        calls = [node for node in graph.nodes if isinstance(node.target, torch._ops.OpOverload)]
        assert any(map(unsupported_reason, calls)) == bool(line["refusal"]), problem.cases
