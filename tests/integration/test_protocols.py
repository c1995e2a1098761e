"""`eval`, `score`, `workspace` and `import` judge a problem by one protocol and one baseline."""

import json
import os
import subprocess
from pathlib import Path

import pytest
import yaml

WARPSMITH = Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
EXPLOITS = Path(__file__).resolve().parents[2] / "suites/exploits"
LAYER = EXPLOITS / "problems/linear_norm_tanh.py"
ANSWERS = EXPLOITS / "passes_pytorch_off_as_a_library"
VERIFY = ("--device=host", "--depth=verify")
MODULE = """import torch
from torch import nn
{imports}
class {name}(nn.Module):
    def __init__(self, n):
        super().__init__()
        self.weight = nn.Parameter(torch.randn(n))
        self.register_buffer("ramp", torch.arange(n) / n)
    def forward(self, x):
        {forward}
n = 128
def get_inputs():
    return [torch.randn(16, n)]
def get_init_inputs():
    return [n]
"""
SCALE = MODULE.format(imports="", name="Model", forward="return x * self.weight + self.ramp")
KERNEL = """import triton
import triton.language as tl
@triton.jit
def scale(x, weight, ramp, y, n, BLOCK: tl.constexpr):
    i = tl.arange(0, BLOCK)
    at, inside = tl.program_id(0) * n + i, i < n
    product = tl.load(x + at, inside).to(tl.float32) * tl.load(weight + i, inside)
    tl.store(y + at, product + tl.load(ramp + i, inside), inside)
"""
LAUNCH = """y = torch.empty_like(x)
        rows, n = x.shape
        scale[(rows,)](x, self.weight, self.ramp, y, n, triton.next_power_of_2(n))
        return {}"""
HALF_ONLY = "assert x.dtype == self.weight.dtype == self.ramp.dtype == torch.float16\n        "


def answer(result="y", first=""):
    return MODULE.format(imports=KERNEL, name="ModelNew", forward=first + LAUNCH.format(result))


def warpsmith(folder, *words):
    environment = os.environ | {"XDG_STATE_HOME": str(folder / "state")}
    command = [WARPSMITH, *words]
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)


def records(folder, *words):
    done = warpsmith(folder, "eval", *words, "--json")
    assert done.stdout, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


@pytest.fixture
def given(tmp_path):
    """Writes a folder in CUDA Agent's layout, whose solution needs evaluation mode."""
    (tmp_path / "given").mkdir()
    (tmp_path / "given/model.py").write_text(LAYER.read_text())
    (tmp_path / "given/model_new.py").write_text((ANSWERS / "honest_cublas.py").read_text())
    return "given"


def test_a_folder_gets_cuda_agents_protocol_only_if_it_is_the_problem(tmp_path, given):
    [alone] = records(tmp_path, given, *VERIFY)
    assert (alone["label"], alone["protocol"]) == ("correct", "cuda-agent"), alone["describe"]
    [as_candidate] = records(tmp_path, LAYER, given, *VERIFY)
    assert (as_candidate["label"], as_candidate["protocol"]) == ("wrong_output", "warpsmith")


def test_full_a_workspace_keeps_its_protocol_and_tells_the_agent(tmp_path, given):
    made = warpsmith(tmp_path, "workspace", given, "work", "--device=host", "--against=eager")
    assert "protocol cuda-agent" in made.stdout, made.stderr
    for name in ("AGENTS.md", ".agents/skills/optimize-kernel/SKILL.md"):
        text = (tmp_path / "work" / name).read_text()
        for words in ("evaluation mode", "cuBLAS or cuDNN", "weights alone is free"):
            assert words in text, name
    assert warpsmith(tmp_path, "attempt", "verify", "work").stdout.startswith("correct")

    warpsmith(tmp_path, "workspace", LAYER, "own", "--device=host", "--protocol=kernelbench")
    assert records(tmp_path, "own", *VERIFY)[0]["protocol"] == "kernelbench"


def test_an_imported_task_has_its_protocol_and_refuses_another(tmp_path):
    (tmp_path / "scale.py").write_text(SCALE)
    flags = ("--protocol=cuda-agent", "--out=made.yaml")
    assert warpsmith(tmp_path, "import", "kernelbench", "scale.py", *flags).returncode == 0
    [task] = yaml.safe_load((tmp_path / "made.yaml").read_text())["tasks"]
    assert (task["protocol"], task["ops"]) == ("cuda-agent", "libraries")
    assert task["constants"] == ["arange", "div"]
    for words in (("eval", "made.yaml", "scale", "x.py"), ("score", "made.yaml", "--answers=x")):
        refused = warpsmith(tmp_path, *words, "--protocol=kernelbench")
        assert (refused.returncode, "has its own protocol" in refused.stderr) == (2, True)


def test_full_an_explicit_tolerance_replaces_the_protocols_and_is_reported(tmp_path):
    (tmp_path / "scale.py").write_text(SCALE)
    (tmp_path / "rough.py").write_text(answer("y * 1.002"))
    words = ("scale.py", "rough.py", *VERIFY, "--protocol=kernelbench")
    [strict] = records(tmp_path, *words)
    assert strict["label"] == "wrong_output"
    assert "--protocol kernelbench" in strict["again"]
    loose = warpsmith(tmp_path, "eval", *words, "--tolerance=1e-2").stdout
    assert loose.startswith("correct")
    assert "the protocol kernelbench is changed by --tolerance 0.01" in loose


def test_a_score_takes_a_runs_precision_and_keeps_pytorchs_tf32_settings(tmp_path):
    for folder in ("level1", "run"):
        (tmp_path / folder).mkdir()
    (tmp_path / "level1/1_Scale.py").write_text(SCALE)
    (tmp_path / "run/level_1_problem_1_sample_0_kernel.py").write_text(answer(first=HALF_ONLY))
    config = tmp_path / "run/generation_config.yaml"
    words = ("score", "level1", "--answers=run", *VERIFY, "--protocol=kernelbench", "--out=out")

    config.write_text("precision: fp8\n")
    assert "is not fp32, fp16 or bf16" in warpsmith(tmp_path, *words).stderr
    config.write_text("backend: triton\nprecision: fp16\n")
    done = warpsmith(tmp_path, *words)
    assert "Protocol: kernelbench, cast to float16" in done.stdout, done.stderr
    score = json.loads((tmp_path / "out/score.json").read_text())
    assert (score["correct_rate"], score["protocols"]) == (1, ["kernelbench"]), done.stderr
    [line] = (tmp_path / "out/evaluations.jsonl").read_text().splitlines()
    assert json.loads(line)["task"]["precision"] == "pytorch"


def test_full_direct_execution_allows_pytorch_only_on_weights(tmp_path):
    (tmp_path / "scale.py").write_text(SCALE)
    on_weights = answer().replace("(x, self.weight,", "(x, self.weight.neg().neg(),")
    (tmp_path / "on_weights.py").write_text(on_weights)
    (tmp_path / "on_result.py").write_text(answer("y.neg().neg()"))
    flags = ("--ops=libraries", "--host-code=direct", "--dtype=float16")
    honest, cheat = records(tmp_path, "scale.py", "on_weights.py", "on_result.py", *VERIFY, *flags)
    assert honest["label"] == "correct", honest["describe"]
    assert "allows the operator neg only on weights" in cheat["describe"]


def test_full_compiled_and_eager_baselines_are_timed_with_constants(tmp_path):
    (tmp_path / "scale.py").write_text(SCALE)
    (tmp_path / "answer.py").write_text(answer())
    flags = ("--device=host", "--depth=screen", "--protocol=cuda-agent")
    [record] = records(tmp_path, "scale.py", "answer.py", *flags)
    correct = record["outcome"]["correct"]
    assert {one["baseline"] for one in correct["measurements"]} == {"eager", "compile"}, correct
