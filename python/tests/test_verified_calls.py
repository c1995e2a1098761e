"""A kernel counts as verified only for calls that keep what holds in all of its cases."""

import pytest

from warpsmith.execution.verified_calls import VerifiedCalls

SIZES = {"rows": 100, "cols": 64, "tile": 24, "twin": 24, "heads": 3, "has_bias": 1}
CASES = [
    ("train", SIZES),
    ("edge", SIZES | {"rows": 3, "cols": 512, "tile": 48, "twin": 48}),
    ("edge", SIZES | {"rows": 0, "tile": 12, "twin": 12}),
    ("holdout", SIZES | {"rows": 1000}),
]


def champion(reference="return x if bias is None else x + bias", depth="screen", **evaluation):
    task = {
        "inputs": [
            {"name": "x", "shape": ["rows", "cols"], "present": ""},
            {"name": "bias", "shape": ["cols"], "present": "has_bias"},
        ],
        "outputs": [{"name": "y", "shape": ["rows"]}],
        "scalars": [
            {"name": "eps", "dtype": "float32", "value": 1e-6, "expression": ""},
            {"name": "half", "dtype": "int32", "value": 0.0, "expression": "cols / 2"},
        ],
        "reference": f"def reference(x, bias):\n    {reference}",
        "host_cases": [{"role": role, "dims": dims} for role, dims in CASES],
        "cuda_cases": [{"role": "train", "dims": SIZES | {"rows": 5000}}],
    }
    outcome = {"correct": {"measurements": []}}
    record = {"outcome": outcome, "device": {"kind": "host"}, "depth": depth}
    return {"task": task, "evaluation": record | evaluation}


def difference(given, **changes):
    dims = SIZES | changes
    return VerifiedCalls(given).difference({"eps": 1e-6, "half": dims["cols"] // 2} | dims)


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, None),
        ({"rows": 7, "cols": 128, "tile": 36, "twin": 36}, None),
        ({"rows": 0}, None),
        ({"rows": 2}, "rows is 2 and not from 3 to 100"),
        ({"rows": 101}, "rows is 101 and not from 3 to 100"),
        ({"heads": 4}, "heads is 4 and not 3"),
        ({"rows": 7, "cols": 192}, "cols is 192 and not a power of two"),
        ({"tile": 30, "twin": 30}, "tile is 30 and not a multiple of 12"),
        ({"tile": 36}, "tile differs from twin"),
        ({"cols": 512}, "x has more elements than in any verified case"),
        ({"has_bias": 0}, "has_bias is 0 and not 1"),
        ({"eps": 1e-5}, "eps is 1e-05 and not 1e-06"),
        ({"half": 31}, "half is 31 and not 32"),
    ],
)
def test_a_call_must_keep_what_holds_in_all_cases(changes, expected):
    assert difference(champion(), **changes) == expected


def test_only_the_cases_that_were_verified_count():
    assert difference(champion(), rows=1000)
    assert not difference(champion(depth="measure"), rows=1000)
    confirmation = champion(depth="confirm")["evaluation"]
    assert not difference(champion() | {"confirmation": confirmation}, rows=1000)
    timed = {"timed_case": {"role": "holdout", "dims": CASES[-1][1]}}
    assert not difference(champion(outcome={"correct": {"measurements": [timed]}}), rows=1000)
    assert difference(champion(device={"kind": "cuda"}), rows=100)
    assert "not `correct`" in difference(champion(outcome={"wrong_output": {}}))


def test_a_call_must_take_the_branches_of_a_verified_case():
    by_sizes = champion("return x if 50 < rows < 60 else -x")
    assert not difference(by_sizes, rows=40)
    assert "another branch" in difference(by_sizes, rows=55)
    by_tensors = champion("return x if x.size(0) == 55 else -x")
    assert not difference(by_tensors)
    assert "another branch" in difference(by_tensors, rows=40)


def test_recorded_host_code_holds_for_one_case():
    shapes = {"x": [100, 64], "bias": [64], "y": [100]}
    program = {"plan": {"buffers": [{"name": n, "shape": shape} for n, shape in shapes.items()]}}
    assert not difference(champion(program=program))
    assert "x is [99, 64]" in difference(champion(program=program), rows=99)
    assert "tile is 36" in difference(champion(program=program | {"dims": SIZES}), tile=36, twin=36)
