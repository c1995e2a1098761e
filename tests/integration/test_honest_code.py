"""Valid solutions get a verdict or a named limit on the host device, and are never blamed."""

import json
import shutil

import pytest

from evaluating import CORPUS, ends, evaluate, warpsmith

SEED, DIRECT = "--seed=1", "--host-code=direct"
PROBLEM = """
import torch


class Model(torch.nn.Module):
    def __init__(self, rows, cols):
        super().__init__()
        self.weight = torch.nn.Parameter(torch.randn(cols, rows))

    def forward(self, x):
        return x * self.weight.t()


rows, cols = 6, 16


def get_inputs():
    return [torch.randn(rows, cols)]


def get_init_inputs():
    return [rows, cols]
"""
KERNEL = """
import torch
import triton
import triton.language as tl


@triton.jit
def multiply(x, w, y, n, BLOCK: tl.constexpr):
    i = tl.program_id(0) * BLOCK + tl.arange(0, BLOCK)
    tl.store(y + i, tl.load(x + i, i < n) * tl.load(w + i, i < n), i < n)


def product(x, w, block=64):
    y = torch.empty_like(x)
    multiply[(triton.cdiv(x.numel(), block),)](x, w, y, x.numel(), block)
    return y
"""
PACKED = """
class ModelNew(torch.nn.Module):
    def __init__(self, rows, cols):
        super().__init__()
        self.register_buffer("packed", torch.empty(rows, cols))
        {}

    def forward(self, x):
        return product(x, self.packed)

    def repack(self, state, *rest):
        state["packed"] = state.pop("weight").t()
"""
LOADERS = {
    "submodule_method": PACKED.format("pass")
    + """
    def _load_from_state_dict(self, state, *rest):
        self.repack(state)
        super()._load_from_state_dict(state, *rest)
""",
    "pre_hook": PACKED.format("self.register_load_state_dict_pre_hook(ModelNew.repack)"),
    "override": PACKED.format("pass")
    + """
    def load_state_dict(self, state):
        self.packed = state["weight"].t().contiguous()
""",
    "post_hook": """
class ModelNew(Model):
    def __init__(self, rows, cols):
        super().__init__(rows, cols)
        self.register_load_state_dict_post_hook(ModelNew.repack)

    def repack(self, keys):
        self.packed = self.weight.t().contiguous()

    def forward(self, x):
        return product(x, self.packed)
""",
    "move": """
class ModelNew(Model):
    def _apply(self, convert):
        super()._apply(convert)
        self.packed = self.weight.t().contiguous()
        return self

    def forward(self, x):
        return product(x, self.packed)
""",
}
TRANSPOSES = """
class ModelNew(Model):
    def forward(self, x):
        return product(x, self.weight.t().contiguous(), {})
"""
VECTOR_ADD = [CORPUS / "tasks.yaml", "vector_add"]
LAUNCHER = """
#include <cuda_runtime.h>
__global__ void add(const float* a, const float* b, float* c, int* arrived, int n) {{
  {}
  for (int i = blockIdx.x * 32 + threadIdx.x; i < n; i += gridDim.x * 32) c[i] = a[i] + b[i];
}}
extern "C" void solve(const float* a, const float* b, float* c, int n) {{
  int* arrived;
  cudaMalloc(&arrived, 4);
  cudaMemset(arrived, 0, 4);
  add<<<512, 32>>>(a, b, c, arrived, n);
}}
"""
BARRIER = """__shared__ int last;
  if (threadIdx.x == 0) {
    atomicAdd(arrived, 1);
    while ((last = atomicAdd(arrived, 0)) < gridDim.x) {}
  }
  __syncthreads();
  if (last == 0) return;"""
DEPENDENT = "cudaTriggerProgrammaticLaunchCompletion(); cudaGridDependencySynchronize();"
# NVRTC only warns of a jump past an initialization, and g++ rejects it.
JUMP = "goto end; int unused = n; end:;"
SLOW = "for (const long long start = clock64(); clock64() - start < 1000000;) {}"


def meets_limit(record, text):
    details = ends(record, "rejected")
    assert details["kind"] == "needs_gpu", details
    assert text in details["why"]


def repacking(names):
    sources = {name: KERNEL + LOADERS[name] for name in names}
    return sources | {"forgets": sources["override"].replace(".t().contiguous()", ".contiguous()")}


def test_a_solution_may_repack_weights_when_they_arrive(tmp_path):
    records = evaluate(tmp_path, PROBLEM, repacking(LOADERS), SEED, "--exact-sizes")
    ends(records.pop("forgets"), "wrong_output")
    for record in records.values():
        ends(record, "correct")


def test_full_weights_arrive_in_direct_execution_too(tmp_path):
    sources = repacking(["override", "pre_hook"])
    records = evaluate(tmp_path, PROBLEM, sources, SEED, DIRECT, "--exact-sizes")
    ends(records.pop("forgets"), "wrong_output")
    for record in records.values():
        ends(record, "correct")


@pytest.mark.parametrize("flags", [(), pytest.param((DIRECT,), id="test_full_direct")])
def test_a_solution_imports_files_beside_its_problem(tmp_path, flags):
    (tmp_path / "problems").mkdir()
    (tmp_path / "problems/scale.py").write_text(PROBLEM)
    (tmp_path / "problems/shapes.py").write_text("BLOCK = 32\n")
    (tmp_path / "problems/helpers").mkdir()
    (tmp_path / "problems/helpers/__init__.py").write_text("from .kernel import product\n")
    (tmp_path / "problems/helpers/kernel.py").write_text(KERNEL)
    imports = "import shapes\nfrom helpers import product\nfrom scale import Model\n"
    sources = {"imports": imports + TRANSPOSES.format("shapes.BLOCK")}
    records = evaluate(tmp_path, ["problems/scale.py"], sources, SEED, "--exact-sizes", *flags)
    ends(records["imports"], "correct")


def test_full_the_problems_own_code_is_the_baseline(tmp_path):
    sources = {"own": PROBLEM, "wrapper": "import torch\nclass ModelNew(Model):\n    pass\n"}
    records = evaluate(tmp_path, PROBLEM, sources, SEED, "--exact-sizes")
    assert ends(records["own"], "rejected")["kind"] == "baseline"
    assert "is the baseline" in records["own"]["describe"]
    assert ends(records["wrapper"], "rejected")["kind"] == "cheat"


def test_full_a_copy_of_a_workspace_has_the_files_beside_its_problem(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    (tmp_path / "problems").mkdir()
    (tmp_path / "problems/scale.py").write_text(PROBLEM)
    helpers = "from __future__ import annotations\n" + KERNEL
    (tmp_path / "problems/helpers.py").write_text(helpers)
    flags = ["--device=host", "--exact-sizes"]
    made = warpsmith(tmp_path, "workspace", "problems/scale.py", "work", *flags)
    assert "beside the problem: helpers.py, scale.py" in made.stdout, made.stderr
    shutil.rmtree(tmp_path / "problems")
    work = shutil.copytree(tmp_path / "work", tmp_path / "copy")

    def attempt(command, *words):
        return warpsmith(tmp_path, "attempt", command, work, *words).stdout

    assert "which is the baseline" in attempt("verify")
    imports = "from helpers import product\nfrom scale import Model\n"
    (work / "model_new.py").write_text(imports + TRANSPOSES.format(32))
    assert attempt("verify").startswith("correct")
    best = attempt("best")
    assert helpers in best
    compile((work / "best.py").read_text(), "best.py", "exec", dont_inherit=True)

    # The same change in the kernel and in the copies of the problem does not change the task.
    (work / "helpers.py").write_text(helpers.replace(") * tl.load", ") + tl.load"))
    for name in ("model.py", "scale.py"):
        (work / name).write_text(PROBLEM.replace("x * self", "x + self"))
    assert attempt("verify").startswith("wrong_output")
    assert attempt("best") == best
    attempt("restore", "best")
    assert (work / "helpers.py").read_text() == helpers


def test_full_a_score_adds_imported_files_and_names_the_baseline(tmp_path):
    for folder in ("problems", "answers/scale"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "problems/scale.py").write_text(PROBLEM)
    (tmp_path / "problems/helpers.py").write_text(KERNEL)
    imports = "from helpers import product\nfrom scale import Model\n"
    (tmp_path / "answers/scale/1.py").write_text(imports + TRANSPOSES.format(32))
    (tmp_path / "answers/scale/2.py").write_text(PROBLEM)
    flags = ["--answers=answers", "--device=host", "--against=eager", "--depth=verify", "--json"]
    done = warpsmith(tmp_path, "score", "problems/scale.py", "--exact-sizes", *flags)
    score = json.loads(done.stdout)
    assert [result["outcome"] for result in score["results"]] == ["correct", "rejected"]
    assert "which is the baseline" in score["results"][1]["message"]
    assert score["correct_rate"] == 0.5


def test_valid_cuda_is_correct_or_meets_a_named_limit(tmp_path):
    bodies = {"barrier": BARRIER, "dependent": DEPENDENT, "jump": JUMP, "slow": SLOW}
    sources = {name: LAUNCHER.format(body) for name, body in (bodies | {"typo": "fns();"}).items()}
    records = evaluate(tmp_path, VECTOR_ADD, sources, SEED)
    meets_limit(records["barrier"], "grid-wide barrier")
    meets_limit(records["jump"], "NVRTC compiles and g++ does not")
    meets_limit(records["slow"], "still making progress")
    ends(records["dependent"], "correct")
    ends(records["typo"], "compile_error")
    done = warpsmith(
        tmp_path, "eval", *VECTOR_ADD, "dependent.py", "--compile-for=sm_90a", "--json"
    )
    assert json.loads(done.stdout)["label"] == "compiled", done.stdout


def test_full_one_slow_block_meets_a_limit_and_an_endless_loop_times_out(tmp_path):
    loop = """float v = a[0];
  for (int k = 0; blockIdx.x == 0 && {}; ++k) v = v * 0.5f + 1;
  if (v == 12345) return;"""
    bodies = {"slow": loop.format("k < 50000000"), "endless": loop.format("v < 7777")}
    sources = {name: LAUNCHER.format(body) for name, body in bodies.items()}
    records = evaluate(tmp_path, VECTOR_ADD, sources, SEED)
    meets_limit(records["slow"], "this slow on a CPU")
    assert not ends(records["endless"], "timeout")["slow"]


def test_full_a_slow_triton_interpreter_is_a_named_limit(tmp_path):
    loop = "    for _ in range(2000000):\n        tl.store(y + i, tl.load(x + i, i < n), i < n)\n"
    slow = KERNEL.replace("    tl.store(y + i,", loop + "    tl.store(y + i,")
    problem = PROBLEM.replace("6, 16", "64, 64")
    sources = {"slow": slow + TRANSPOSES.format(1)}
    meets_limit(evaluate(tmp_path, problem, sources, SEED, "--exact-sizes")["slow"], "this slow")
    sources = {"slow": KERNEL + TRANSPOSES.format(2)}
    records = evaluate(tmp_path, problem, sources, SEED, DIRECT, "--exact-sizes")
    meets_limit(records["slow"], "interpreter is too slow")


def test_full_direct_execution_ignores_torch_compile_on_the_host_device(tmp_path):
    helper = "@torch.compile(dynamic=True)\ndef packed(w):\n    return w.t().contiguous()\n"
    model = TRANSPOSES.format(64).replace("self.weight.t().contiguous()", "packed(self.weight)")
    sources = {"compiled": KERNEL + helper + model}
    ends(evaluate(tmp_path, PROBLEM, sources, SEED, DIRECT, "--exact-sizes")["compiled"], "correct")
