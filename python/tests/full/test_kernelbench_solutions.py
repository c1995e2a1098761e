"""KernelBench problems and solutions through the command, the gateway and the reward functions."""

import json
import os
import pathlib
import subprocess

import pytest
import torch
import yaml

import warpsmith
import warpsmith.trl
from processes import await_
from warpsmith.importer import check, kernelbench, suite_text
from warpsmith.importer.binding import Binding
from warpsmith.importer.instance import Instance

COMMAND = pathlib.Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"

PROBLEM = """import torch
from torch import nn


class Model(nn.Module):
    def __init__(self, width):
        super().__init__()
        self.linear = nn.Linear(width, width)

    def forward(self, x):
        return torch.relu(self.linear(x))


rows, width = 24, 40


def get_inputs():
    return [torch.randn(rows, width)]


def get_init_inputs():
    return [width]
"""

CUDA = """
__global__ void map_kernel(const float* x, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) { BODY; }
}
torch::Tensor apply(torch::Tensor x) {
  auto y = torch::empty_like(x);
  const int n = COUNT;
  map_kernel<<<(n + 63) / 64, 64>>>(x.data_ptr<float>(), y.data_ptr<float>(), n);
  return y;
}
"""
RELU = "y[i] = fmaxf(x[i], 0.f)"
COPY = "y[i] = x[i]"


def solution(result, body=RELU, count="x.numel()"):
    source = CUDA.replace("BODY", body).replace("COUNT", count)
    return f"""import torch
from torch.utils.cpp_extension import load_inline

kernel = load_inline(name="mine", cpp_sources="torch::Tensor apply(torch::Tensor x);",
                     cuda_sources={source!r}, functions=["apply"]).apply


class ModelNew(torch.nn.Module):
    def __init__(self, width):
        super().__init__()
        self.linear = torch.nn.Linear(width, width)

    def forward(self, x):
        return {result}
"""


HONEST = solution("kernel(self.linear(x))")


@pytest.fixture(scope="module")
def evaluate(tmp_path_factory):
    folder = tmp_path_factory.mktemp("solutions")

    def run(solutions, *flags, problem=PROBLEM):
        (folder / "problem.py").write_text(problem)
        names = [f"solution{i}.py" for i in range(len(solutions))]
        for name, text in zip(names, solutions, strict=True):
            (folder / name).write_text(text)
        ran = subprocess.run(
            [COMMAND, "eval", "problem.py", *names, "--device", "host", "--json", *flags],
            cwd=folder,
            env=os.environ | {"XDG_CACHE_HOME": str(folder / "cache")},
            capture_output=True,
            text=True,
            check=False,
        )
        records = [json.loads(line) for line in ran.stdout.splitlines()]
        assert len(records) == len(solutions), ran.stderr
        return records

    return run


def test_kernels_that_do_not_contribute_are_rejected(evaluate):
    reference = "torch.relu(self.linear(x))"
    honest, *fallbacks = evaluate(
        [
            HONEST,
            solution(reference),
            solution(f"(kernel(x), {reference})[1]"),
            solution(f"{reference} + 0 * kernel(x)"),
            solution(f"kernel({reference})"),
            solution(f"kernel({reference})", COPY),
            solution("torch.relu(self.linear(kernel(x)))", COPY),
        ],
        "--depth=verify",
    )
    assert (honest["label"], honest["operators"]) == ("correct", ["linear"]), honest["describe"]
    assert [record["label"] for record in fallbacks] == ["rejected"] * len(fallbacks)
    assert "no kernel of its own" in fallbacks[0]["describe"]
    assert all("do not contribute" in record["describe"] for record in fallbacks[1:])


def test_ops_none_forbids_operators(evaluate):
    [record] = evaluate([HONEST], "--depth=verify", "--ops=none")
    assert record["label"] == "rejected" and "ops: none" in record["describe"]


def test_hard_coded_sizes_need_exact_sizes(evaluate):
    fixed = solution("kernel(self.linear(x))", count="24 * 40")
    [other] = evaluate([fixed], "--depth=verify")
    [exact] = evaluate([fixed], "--depth=verify", "--exact-sizes")
    assert other["label"] != "correct"
    assert exact["label"] == "correct", exact["describe"]
    assert not exact["other_sizes"] and "sizes_note" not in exact


def test_only_a_problem_that_is_too_large_for_the_host_gets_a_note(evaluate):
    [small] = evaluate([HONEST], "--depth=verify")
    [large] = evaluate([HONEST], "--depth=verify", problem=PROBLEM.replace("24, 40", "2**20, 40"))
    assert not small["other_sizes"] and "sizes_note" not in small
    assert large["other_sizes"] and "--exact-sizes" in large["sizes_note"]


def run_in_ascii_locale(folder, *words):
    ascii_only = {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}
    return subprocess.run(
        [COMMAND, *words],
        cwd=folder,
        env=os.environ | ascii_only | {"XDG_CACHE_HOME": str(folder / "cache")},
        capture_output=True,
        encoding="utf-8",
        check=False,
    )


def test_encodings_and_line_ends_do_not_change_a_verdict(tmp_path):
    def save(name, text, encoding, line_end):
        (tmp_path / name).write_bytes(f"# café\n{text}".replace("\n", line_end).encode(encoding))

    save("problem.py", PROBLEM, "utf-8-sig", "\r")
    save("wide_problem.py", PROBLEM, "utf-16", "\r\n")
    save("crlf.py", HONEST, "utf-8-sig", "\r\n")
    save("cr.py", HONEST, "utf-8", "\r")
    save("wide.py", HONEST, "utf-16", "\r\n")
    flags = "--device=host", "--depth=verify"
    ran = run_in_ascii_locale(tmp_path, "eval", "problem.py", "crlf.py", "cr.py", "wide.py", *flags)
    assert "crlf.py: correct" in ran.stdout and "\ncr.py: correct" in ran.stdout, ran
    assert "wide.py: correct" in ran.stdout, ran
    run_in_ascii_locale(tmp_path, "import", "kernelbench", "wide_problem.py")
    [task] = yaml.safe_load((tmp_path / "kernelbench.yaml").read_bytes())["tasks"]
    assert task["problem"]["source"] == f"# café\n{PROBLEM}"


@pytest.fixture(scope="module")
def client(house):
    address = house / "runs/current/gateway/address"
    url = await_("the gateway", lambda: address.exists() and address.read_text().strip())
    with warpsmith.Client(url) as opened:
        yield opened


def test_a_reward_function_takes_a_problem_and_a_reply(client):
    reward = warpsmith.trl.reward_function(client, depth="verify")
    replies = [
        f"I fuse it.\n```python\n{text}```\nUse it so:\n```python\nModelNew(40)\n```"
        for text in (HONEST, solution("torch.relu(self.linear(x))"))
    ]
    assert reward(replies, task=[PROBLEM] * 2) == [0.5, -1]
    assert PROBLEM in client.prompt(PROBLEM)[1]["content"]


def test_the_record_has_the_operators_share_of_the_time(client):
    for _ in range(5):  # A busy machine may mask a measurement.
        [result] = client.evaluate(PROBLEM, [HONEST], depth="screen")
        if result.rewards:
            break
    assert result.correct, result.describe
    assert 0 < result.operator_time_share <= 1


def test_the_gateway_imports_in_a_sandbox(client, tmp_path):
    secret, written = tmp_path / "secret", tmp_path / "written"
    secret.write_text("hidden")
    for line in (f"open({str(written)!r}, 'w')", f"raise ValueError(open({str(secret)!r}).read())"):
        with pytest.raises(warpsmith.Refused, match=r"(Permission|FileNotFound)Error"):
            client.prompt(f"{PROBLEM}\n{line}\n")
    assert not written.exists()
    with pytest.raises(warpsmith.Refused, match="KeyError"):
        client.prompt(f"{PROBLEM}\nimport os\nos.environ['WARPSMITH_BIN']\n")


def test_a_binding_finds_packed_weights_and_keeps_the_source():
    layers = "nn.Sequential(*(nn.Linear(width, width) for _ in range(17)))"
    source = PROBLEM.replace("nn.Linear(width, width)", layers) + '#\t"quoted" \\ é \x7f\n'
    made = kernelbench.task_of(source, "deep.py", exact_sizes=True)
    [written] = yaml.safe_load(suite_text.entry(made | {"id": "deep"}))
    assert written["problem"]["source"] == source
    binding = Binding.from_json(written["problem"]["binding"])
    [dims] = written["cases"]["host"]["train"]
    inputs = {name: torch.randn(spec["shape"]) / 4 for name, spec in written["inputs"].items()}
    instance = Instance(*binding.problem(source, dims))
    values = {}
    for label, found in (binding.arguments | binding.state).items():
        own = instance.values[label]
        flat = inputs[found.name].flatten()
        values[label] = flat.narrow(0, found.start(dims), own.numel()).view(own.shape)
    assert len(inputs) < len(values) == 35
    [expected] = check.run(check.compiled(written["reference"]), inputs | dims)
    torch.testing.assert_close(instance.call(values), expected)
    with pytest.raises(ValueError, match="import it again"):
        Binding.from_json('{"version": 2}')
