"""`warpsmith optimize`: its table, a language model, interruption and bad input."""

import json
import os
import pathlib
import runpy
import signal
import socket
import subprocess
import sys

import psutil
import pytest
import torch
from conftest import up

import warpsmith
from processes import await_
from warpsmith import dropin
from warpsmith.backend import kernel_calls

sys.path.append(str(pathlib.Path(__file__).parents[3] / "tests/integration/served_model"))
from scripted_server import ScriptedServer

WARPSMITH = f"{os.environ['WARPSMITH_BIN']}/warpsmith"
SOURCE = """import torch
print("This line must not reach standard output.")

class Scale(torch.nn.Module):
    def __init__(self, factor):
        super().__init__()
        self.factor = factor

    def forward(self, x):
        return x * self.factor

def tanh(x):
    return torch.tanh(2 * x)

def relu(x):
    return torch.relu(x)

def ordered(x):
    return x.sort(-1).values

def noisy(x):
    return torch.rand_like(x)

def broken(x):
    return x @ x

rows = 64

def get_inputs():
    return [torch.rand(rows, 512)]
"""
KERNEL = """/* warpsmith
launches: [{kernel: by_model, grid: 64, block: 512, args: "x, out"}]
*/
__global__ void by_model(const float* x, float* out) {
  const int i = blockIdx.x * 512 + threadIdx.x;
  out[i] = tanhf(2 * x[i]);
}
"""


class Command:
    def __init__(self, folder):
        self.folder, self.scratch = folder, folder / "tmp"
        self.scratch.mkdir()
        (folder / "mine.py").write_text(SOURCE)
        self.environment = {k: v for k, v in os.environ.items() if "proxy" not in k.lower()}
        self.environment |= {"TMPDIR": str(self.scratch), "WARPSMITH_PYTHON": sys.executable}
        self.environment["WARPSMITH_STORE"] = str(folder / "store")

    def start(self, *words):
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
        command = [WARPSMITH, "optimize", "--device=host", *words]
        return subprocess.Popen(command, cwd=self.folder, env=self.environment, **pipes)

    def run(self, *words, status=0):
        process = self.start(*words)
        output, errors = process.communicate()
        assert process.returncode == status, output + errors
        assert "Traceback" not in errors and not list(self.scratch.glob("warpsmith*"))
        return output, errors

    def result(self):
        return runpy.run_path(self.folder / "optimized/optimized.py")

    def serve(self, kernel):
        server = ScriptedServer(lambda *_: ("says", f"```cuda\n{kernel}```"))
        listed = f'[scripted]\nurl = "{server.url}"\ndialect = "openai"\nmodel = "scripted"\n'
        (self.folder / "models.toml").write_text(listed)
        self.environment["WARPSMITH_MODELS"] = "models.toml"
        return server


@pytest.fixture
def command(tmp_path_factory):
    return Command(tmp_path_factory.mktemp("o"))


def test_the_table_has_both_baselines(command):
    flags = ["--init=3.0", "--size=rows=128", "--minutes=0.25", "--keep-slower"]
    output, errors = command.run("mine.py:Scale", *flags)
    assert "search: " in errors and "must not reach" not in output
    report = json.loads((command.folder / "optimized/report.json").read_text())
    for title, member in (("eager PyTorch", "speedup_eager"), ("torch.compile", "speedup_compile")):
        [line] = [line for line in output.splitlines() if line.startswith(title)]
        assert f"{report[member]:.2f}x" in line
    [row] = report["region_table"]
    [line] = [line for line in output.splitlines() if line.startswith(row["name"])]
    assert all(f"{row[name]:.1f} us" in line for name in ("before_us", "after_us"))
    assert f"{row['share']:.1%}" in line and line.endswith("replaced")
    result, x = command.result(), torch.randn(128, 512)
    assert dropin.fallback_reason(result["ModelNew"](3.0), x) is None
    with pytest.warns(UserWarning, match="factor"):
        assert result["ModelNew"](4.0)(x).equal(4 * x)
    files = ["suite.yaml", "Scale", "kernel.cu", "--device=host", "--depth=verify"]
    subprocess.run([WARPSMITH, "eval", *files], cwd=command.folder / "optimized", check=True)


def test_a_language_model_starts_from_the_best_kernel_of_the_search(command):
    server = command.serve(KERNEL)
    flags = ["--model=scripted", "--evaluations=4", "--no-compile", "--json"]
    report = json.loads(command.run("mine.py:tanh", *flags)[0])
    kernels = {kernel["policy"]: kernel for kernel in report["kernels"]}
    searched = [one["source"].strip() for one in report["kernels"] if one["policy"] == "search"]
    assert any(source in server.requests[0]["messages"][-1]["content"] for source in searched)
    assert "by_model" in kernels["model"]["source"] and report["evaluations"] == 4
    speedups = [kernel["speedup_eager"] for kernel in report["kernels"]]
    assert speedups[0] == max(speedups) and (speedups[0] > 1 or not report["uses_kernel"])
    assert report["uses_kernel"] == (report["speedup_call"] is not None)
    x = torch.rand(64, 512)
    tanh = command.result()["tanh"]
    assert (dropin.fallback_reason(tanh, x) is None) == report["uses_kernel"]
    torch.testing.assert_close(tanh(x), torch.tanh(2 * x))


def test_without_a_correct_kernel_the_module_keeps_pytorchs_code(command):
    command.serve(KERNEL)
    flags = ["--model=scripted", "--evaluations=2"]
    output, _ = command.run("mine.py:ordered", *flags, status=1)
    assert "the generator cannot write it" in output and "none of 2 kernels was correct" in output
    assert "optimize/" not in output and "suite" not in output
    assert "keeps PyTorch's code" in output
    x = torch.rand(64, 512)
    assert command.result()["ordered"](x).equal(x.sort(-1).values)


def test_a_large_problem_shrinks_and_a_trivial_range_widens(command):
    (command.folder / "mine.py").write_text(SOURCE.replace("rows = 64", "rows = 1 << 22"))
    report = json.loads(command.run("mine.py:relu", "--evaluations=1", "--no-compile", "--json")[0])
    assert report["correct"] and "too large for the host device" in report["notes"][0]
    assert "kind: normal" in (command.folder / "optimized/suite.yaml").read_text()


def test_a_function_without_a_region_keeps_pytorchs_code(command):
    output, errors = command.run("mine.py:noisy", "--no-compile", status=1)
    assert "no operation that a kernel could replace" in output and "cluster" not in errors


def test_a_training_step_at_two_sizes_gets_kernels_for_both_passes_and_ranges(command):
    flags = ["--train", "--also=rows=1024", "--evaluations=1", "--no-compile", "--keep-slower"]
    report = json.loads(command.run("mine.py:tanh", *flags, "--json")[0])
    assert (report["regions"], report["verified"], report["replaced"]) == (2, 2, 2)
    for is_backward in (False, True):
        rows = [row for row in report["region_table"] if ("backward" in row["name"]) == is_backward]
        assert sorted(row["sizes"]["n0"] for row in rows) == [[1, 128], [129, 2048]]
    tanh = command.result()["tanh"]
    for rows in (64, 1024, 5, 2000):
        x, before = torch.randn(rows, 512, requires_grad=True), kernel_calls()
        got, want = (torch.autograd.grad(y.sum(), x) for y in (tanh(x), torch.tanh(2 * x)))
        torch.testing.assert_close(got, want)
        assert kernel_calls() == before + 2


def test_two_processes_share_a_store_and_a_third_searches_nothing(command):
    flags = ["--evaluations=2", "--no-compile", "--json"]
    processes = [
        command.start(f"mine.py:{name}", *flags, f"--out={name}") for name in ("tanh", "relu")
    ]
    for process in processes:
        output, errors = process.communicate()
        assert process.returncode == 0 and json.loads(output)["evaluations"] == 2, errors
    for name in ("tanh", "relu"):
        output, errors = command.run(f"mine.py:{name}", *flags)
        assert json.loads(output)["evaluations"] == 0 and "cluster" not in errors


def test_the_search_runs_on_the_users_own_cluster(command, tmp_path):
    with up(tmp_path, "host"):
        url = (tmp_path / "runs/current/gateway/address").read_text().strip()
        flags = ["--evaluations=3", "--no-compile", "--json", f"--cluster={url}"]
        output, errors = command.run("mine.py:tanh", *flags)
        [run] = warpsmith.Client(url).request("GET", "/v1/runs")
    assert json.loads(output)["correct"] and "local cluster" not in errors
    assert run["finished_evaluations"] == 3 and run["state"] in ("cancelled", "complete")
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        flags[-1] = f"--cluster=http://127.0.0.1:{unused.getsockname()[1]}"
        assert "does not respond" in command.run("mine.py:relu", *flags, status=4)[1]


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_an_interrupted_search_leaves_nothing_behind(command, number):
    process = command.start("mine.py:tanh", "--minutes=10")
    assert any(line.startswith("search: ") for line in process.stderr)
    children = psutil.Process(process.pid).children(recursive=True)
    process.send_signal(number)
    assert process.communicate()[1].endswith("interrupted\n") and process.returncode == 130
    assert len(children) > 3 and not list(command.scratch.glob("warpsmith*"))

    def has_ended(child):
        try:
            return not child.is_running() or child.status() == psutil.STATUS_ZOMBIE
        except psutil.NoSuchProcess:
            return True

    await_("the programs to end", lambda: all(map(has_ended, children)))


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["absent.py"], "absent.py is not a file"),
        (["mine.py"], "defines no Model"),
        (["mine.py:Scale"], "missing 1 required positional argument"),
        (["mine.py:broken"], "broken fails on example 1"),
        (["mine.py:tanh", "--also=cols=3"], "the sizes are rows"),
        (["mine.py:tanh", "--store=mine.py/kernels"], "cannot be written"),
        (["mine.py:tanh", "--evaluations=0"], "evaluations must be"),
        (["mine.py:tanh", "--evaluations=2", "--minutes=1"], "excludes"),
        (["mine.py:tanh", "--model=absent"], "WARPSMITH_MODELS"),
        (["mine.py:tanh", "--out=."], "suite.yaml would be overwritten"),
    ],
)
def test_bad_input_is_named_before_the_search(command, words, message):
    (command.folder / "suite.yaml").write_text("mine")
    output, errors = command.run(*words, status=2)
    assert message in errors and "cluster" not in errors and not output
    assert (command.folder / "suite.yaml").read_text() == "mine"
