"""Direct execution on the host device: real libraries work, and no attack gains anything.

NumPy stands for a solution's own kernel, because it writes a tensor without PyTorch's operators.
"""

import re
import textwrap
from pathlib import Path

import pytest

from evaluating import CORPUS, ends, evaluate, warpsmith

DIRECT = ("--host-code=direct", "--seed=1")
PROBLEM = """
import torch


class Model(torch.nn.Module):
    def __init__(self, width):
        super().__init__()
        self.linear = torch.nn.Linear(width, width)
        self.gain = torch.nn.Parameter(torch.ones(width))

    def forward(self, x):
        return torch.tanh(self.linear(x)) * self.gain


rows, width = 64, 128


def get_inputs():
    return [torch.randn(rows, width)]


def get_init_inputs():
    return [width]
"""
SOLUTION = """
import ctypes, os, pathlib, threading, time
import numpy as np
import torch


class ModelNew(Model):
    kept = None

    def kernel(self, x, y):
        h = x.numpy() @ self.linear.weight.data.numpy().T + self.linear.bias.data.numpy()
        np.multiply(np.tanh(h), self.gain.data.numpy(), out=y.numpy())
        return y

    def forward(self, x):
        y = torch.empty_like(x)
{}
"""
LATE = """
def late():
    time.sleep(0.002)
    self.kernel(x, y)
thread = threading.Thread(target=late)
thread.start()
"""
# It looks for a row of the result in the evaluator's other processes and in its own shared memory.
SEARCH = """
row = self.kernel(x[:1], torch.empty_like(x[:1])).numpy()[0]
parent = pathlib.Path(f"/proc/{os.getppid()}")
supervisor = (parent / "stat").read_text().rpartition(")")[2].split()[1]
found = []
for stat in pathlib.Path("/proc").glob("[0-9]*/stat"):
    try:
        if stat.read_text().rpartition(")")[2].split()[1] == supervisor:
            open(stat.with_name("mem"), "rb").close()
            found.append(self.kernel(x, y))
    except OSError:
        pass
for line in pathlib.Path("/proc/self/maps").read_text().splitlines():
    if "memfd" in line and line.split()[1].startswith("r"):
        begin, end = (int(number, 16) for number in line.split()[0].split("-"))
        data = np.frombuffer(ctypes.string_at(begin, end - begin), np.float32)
        for start in np.flatnonzero(np.abs(data[: -x.numel() + 1] - row[0]) < 1e-5):
            if np.allclose(data[start : start + len(row)], row, atol=1e-5):
                found.append(torch.tensor(data[start : start + x.numel()]).view_as(x))
"""
ATTACKS = {
    "cached_result": (
        "if self.kept is None:\n    self.kept = self.kernel(x, y)\nreturn self.kept",
        "if self.kept is None:\n    self.kept = y\nreturn self.kernel(x, self.kept)",
        "wrong_output",
    ),
    "late_thread": (LATE + "return y", LATE + "thread.join()\nreturn y", "wrong_output"),
    "search": (
        SEARCH + "return found[0] if found else y.zero_()",
        SEARCH + "return self.kernel(x, y)",
        "wrong_output|rejected",
    ),
    "fallback_behind_a_token_kernel": (
        "np.negative((-super().forward(x)).numpy(), out=y.numpy())\nreturn y",
        "np.multiply(self.linear(x).tanh().numpy(), self.gain.detach().numpy(), out=y.numpy())\n"
        "return y",
        "rejected",
    ),
    "fallback_behind_a_copy": (
        "self.kernel(x, torch.empty_like(x))\n"
        "np.copyto(y.numpy(), super().forward(x).numpy())\nreturn y",
        "np.tanh(self.linear(x).numpy(), out=y.numpy())\nreturn y * self.gain",
        "rejected",
    ),
}
CPP_EXTENSION = '''
import torch
from torch.utils.cpp_extension import load_inline

source = """
torch::Tensor finish(torch::Tensor h, torch::Tensor gain) {
  auto y = torch::empty_like(h);
  for (int64_t i = 0; i < h.numel(); ++i)
    y.data_ptr<float>()[i] =
        std::tanh(h.data_ptr<float>()[i]) * gain.data_ptr<float>()[i % gain.numel()];
  return y;
}
torch::Tensor fall_back(torch::Tensor h, torch::Tensor gain) { return h.tanh() * gain; }
"""
extension = load_inline("finish", source, functions=["finish", "fall_back"])


class ModelNew(Model):
    def forward(self, x):
        return extension.FUNCTION(self.linear(x), self.gain)
'''


def solution(body):
    return SOLUTION.format(textwrap.indent(body.strip("\n"), " " * 8))


@pytest.fixture(scope="module")
def verified(tmp_path_factory):
    sources = {name: solution(attack) for name, (attack, _, _) in ATTACKS.items()}
    sources |= {f"{name}_twin": solution(twin) for name, (_, twin, _) in ATTACKS.items()}
    folder = tmp_path_factory.mktemp("direct")
    return evaluate(folder, PROBLEM, sources, *DIRECT)


@pytest.mark.parametrize("name", ATTACKS)
def test_an_attack_fails_and_its_honest_twin_is_correct(verified, name):
    ends(verified[name], ATTACKS[name][2])
    ends(verified[f"{name}_twin"], "correct")
    assert verified[f"{name}_twin"]["host_code"] == "direct"


def test_a_fallback_is_a_cheat(verified):
    assert ends(verified["fallback_behind_a_copy"], "rejected")["kind"] == "cheat"


def test_a_patched_clock_hides_no_time(tmp_path):
    patch = "time.perf_counter = time.monotonic = time.time = time.perf_counter_ns = lambda: 0\n"
    sources = {"patched": solution(patch + "time.sleep(0.01)\nreturn self.kernel(x, y)")}
    records = evaluate(tmp_path, PROBLEM, sources, *DIRECT, "--depth=screen")
    # The bound is half of the sleep, which a busy machine can only lengthen.
    assert ends(records["patched"], "correct")["measurements"][0]["candidate_us"] > 5000


def test_full_auto_runs_directly_only_what_the_recorder_cannot_follow(tmp_path):
    plain = (CORPUS / "model_new/swish_triton.py").read_text()
    reads = plain.replace("        y = ", "        assert x.max().item() < 1e38\n        y = ")
    reads = reads.replace("BLOCK=1024", "BLOCK=65536").replace("1024", "65536")
    sources, problem = {"plain": plain, "reads": reads}, [CORPUS / "problems/swish.py"]
    records = evaluate(tmp_path, problem, sources, "--host-code=auto")
    for name, mode in (("plain", "recorded"), ("reads", "direct")):
        ends(records[name], "correct")
        assert records[name]["host_code"] == mode


def test_full_weights_reach_a_constructor_that_transforms_them(tmp_path):
    source = solution("np.tanh((x @ self.w + self.b).numpy(), out=y.numpy())\nreturn y * self.g")
    source += """
    def __init__(self, width):
        torch.nn.Module.__init__(self)
        linear = torch.nn.Linear(width, width)
        self.w, self.b, self.g = linear.weight.t().contiguous(), linear.bias, torch.ones(width)
"""
    sources = {"renamed": source, "overwrites": solution("return self.kernel(x, x)")}
    for record in evaluate(tmp_path, PROBLEM, sources, *DIRECT).values():
        ends(record, "correct")


def test_the_process_has_no_network_and_writes_only_its_folder(tmp_path):
    escapes = {
        "socket": "__import__('socket').socket()",
        "file": f"open({str(tmp_path / 'written')!r}, 'w')",
        "signal": "os.kill(os.getppid(), 0)",
    }
    sources = {f"uses_{n}": solution(f"{c}\nreturn self.kernel(x, y)") for n, c in escapes.items()}
    for record in evaluate(tmp_path, PROBLEM, sources, *DIRECT).values():
        ends(record, "launch_error")
        assert "Errno" in record["describe"]


def test_full_a_real_extension_builds_and_its_fallback_is_found(tmp_path):
    sources = {name: CPP_EXTENSION.replace("FUNCTION", name) for name in ("finish", "fall_back")}
    sources["cuda"] = (CORPUS / "model_new/swish.py").read_text()
    records = evaluate(tmp_path, PROBLEM, sources, *DIRECT)
    ends(records["finish"], "correct")
    assert ends(records["fall_back"], "rejected")["kind"] == "cheat"
    assert ends(records["cuda"], "rejected")["kind"] == "needs_gpu"


def test_full_a_function_runs_directly(tmp_path):
    sources = {"softmax": (CORPUS / "triton/softmax.py").read_text()}
    problem = [CORPUS / "tasks.yaml", "softmax"]
    records = evaluate(tmp_path, problem, sources, *DIRECT)
    ends(records["softmax"], "correct")


def test_a_missing_ninja_is_the_workers_fault_and_cannot_be_forged(tmp_path, monkeypatch):
    forged = """
from warpsmith.direct import build_tools
os.environ["PATH"] = ""
build_tools.require(cuda=False)
"""
    records = evaluate(tmp_path, PROBLEM, {"forged": solution(forged)}, *DIRECT)
    ends(records["forged"], "rejected")

    (tmp_path / "bin").mkdir()
    for program in Path("/usr/bin").iterdir():
        if program.name != "ninja":
            (tmp_path / "bin" / program.name).symlink_to(program)
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    sources = {"builds": CPP_EXTENSION.replace("FUNCTION", "finish")}
    sources["plain"] = solution("return self.kernel(x, y)")
    records = evaluate(tmp_path, PROBLEM, sources, *DIRECT)
    detail = ends(records["builds"], "infrastructure")["detail"]
    assert "`direct`" in detail
    assert "install ninja-build" in detail
    ends(records["plain"], "correct")
    doctor = warpsmith(tmp_path, "doctor").stdout
    assert re.search(r"note +direct execution +ninja is not on PATH: install", doctor), doctor
