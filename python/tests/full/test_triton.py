"""Triton candidates beyond their verdicts, which suites/solutions covers. No test needs a GPU."""

import ctypes
import json
import os
import pathlib
import subprocess
import sys
import types

import pytest
import torch
from cuda.bindings import driver

import warpsmith
from warpsmith.execution.executor import Executor
from warpsmith.execution.recorded_plan import RecordedPlan, unsupported_feature

CORPUS = pathlib.Path(__file__).resolve().parents[3] / "suites" / "solutions"
WARPSMITH = pathlib.Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
WIDE = "BM=64, BN=64, BK=16, num_warps=4, num_ctas=1, num_stages=3"


def evaluate(task, file, *flags, **environment):
    named = [task] if task.endswith(".py") else ["tasks.yaml", task]
    done = subprocess.run(
        [WARPSMITH, "eval", *named, file, *flags, "--json"],
        cwd=CORPUS,
        env=os.environ | environment,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


def compiled(task, file, target="sm_90a"):
    return evaluate(task, file, f"--compile-for={target}")


def edited(folder, name, old, new):
    text = (CORPUS / "triton" / name).read_text()
    assert old in text
    (folder / name).write_text(text.replace(old, new))
    return folder / name


@pytest.fixture(scope="module")
def matmul():
    return evaluate("matmul", "triton/matmul_autotuned.py", "--device=host", "--depth=screen")


@pytest.mark.parametrize(
    ("task", "name"),
    [
        ("softmax", "softmax"),
        ("attention", "attention"),
        ("sum", "sum_atomics"),
        ("problems/layer_norm.py", "layer_norm"),
        ("problems/swish.py", "swish_mixed"),
    ],
)
def test_compiles_for_a_gpu_and_reports_resources(task, name):
    report = compiled(task, f"triton/{name}.py")
    assert report["label"] == "compiled", report["describe"]
    assert all(k["registers"] > 0 and k["spill_bytes"] >= 0 for k in report["kernels"])
    assert report["kernels"][-1]["triton"]["threads"] == 128


def test_a_configuration_beyond_a_limit_is_skipped_unless_it_is_the_only_one(tmp_path):
    names = [k["name"] for k in compiled("matmul", "triton/matmul_autotuned.py")["kernels"]]
    assert [name[14:19] for name in names] == ["BM=32", "BM=64"]
    direct = "matmul_kernel.fn[grid](a, b, c, m, n, k, BM=32, BN=32, BK=64, num_stages=24)"
    file = edited(tmp_path, "matmul_autotuned.py", "matmul_kernel[grid](a, b, c, m, n, k)", direct)
    report = compiled("matmul", file)
    assert report["label"] == "resource_error"
    assert "out of resource: shared memory" in report["describe"]


def tuned_attention(folder, *configs):
    listed = ", ".join(f"triton.Config({each}, num_stages=1)" for each in configs)
    file = edited(folder, "attention.py", "@triton", f"@triton.autotune([{listed}], [])\n@triton")
    text = file.read_text().replace(", BM=64, BN=32", "")
    file.write_text(text.replace("(triton.cdiv(n, 64),", "lambda m: (triton.cdiv(n, m['BM']),"))
    return file


@pytest.mark.parametrize(
    ("options", "resource"),
    [("num_warps=8", "tensor memory"), ("num_warps=32, maxnreg=255", "threads")],
)
def test_a_configuration_that_triton_would_not_load_is_skipped(tmp_path, options, resource):
    excessive = f"dict(BM=256, BN=256), {options}"
    file = tuned_attention(tmp_path, excessive, "dict(BM=64, BN=32)")
    report = compiled("attention", file, "sm_100a")
    assert report["label"] == "compiled", report["describe"]
    assert {k["name"].partition("[")[2][:5] for k in report["kernels"]} == {"BM=64"}
    report = compiled("attention", tuned_attention(tmp_path, excessive), "sm_100a")
    assert report["label"] == "resource_error"
    assert f"out of resource: {resource}, Required: " in report["describe"]


def test_descriptors_become_tensor_maps_and_scratch_memory_or_pointers():
    report = compiled("vector_add", "triton/vector_add_descriptors.py")
    [launch] = report["plan"]["launches"]
    maps = [one for argument in launch["arguments"] for one in argument["tensor_maps"]]
    assert [(one["buffer"], one["box"], one["data_type"]) for one in maps] == [
        (0, [256], int(driver.CUtensorMapDataType.CU_TENSOR_MAP_DATA_TYPE_FLOAT32)),
        (2, [256], int(driver.CUtensorMapDataType.CU_TENSOR_MAP_DATA_TYPE_FLOAT32)),
    ]
    scratch = report["plan"]["buffers"][launch["arguments"][-2]["buffer"]]
    assert scratch["shape"] == [128 * launch["grid"][0]]
    [launch] = compiled("vector_add", "triton/vector_add_descriptors.py", "sm_80")["plan"][
        "launches"
    ]
    assert not any(argument["tensor_maps"] for argument in launch["arguments"])


def test_a_descriptor_made_in_a_kernel_needs_an_allocator_where_triton_needs_one(tmp_path):
    file = edited(tmp_path, "vector_add_descriptors.py", "triton.set_allocator(", "(")
    on_host = evaluate("vector_add", file, "--device=host", "--depth=verify")
    for report in (compiled("vector_add", file), on_host):
        assert report["label"] not in ("compiled", "correct")
        assert "line 26" in report["describe"]
        assert "Use triton.set_allocator to specify an allocator" in report["describe"]
    # Triton's compiler asks for no scratch memory without TMA, or for an unused descriptor.
    older = compiled("vector_add", file, "sm_80")
    file.write_text(file.read_text().replace(" + b_tiles.load([start])", ""))
    for report in (older, compiled("vector_add", file)):
        assert report["label"] == "compiled", report["describe"]
        assert report["kernels"][0]["triton"]["scratch_bytes"] == 0


def test_num_ctas_is_the_cluster_size(tmp_path):
    file = edited(tmp_path, "half_axpy.py", "BLOCK=1024", "BLOCK=1024, num_ctas=2")
    [launch] = compiled("half_axpy", file)["plan"]["launches"]
    assert (launch["cluster"], launch["grid"]) == ([2, 1, 1], [2 * 16777216 // 1024, 1, 1])


def test_an_error_of_ptxas_is_a_compile_error_at_the_launch(tmp_path):
    assembly = (
        'tl.inline_asm_elementwise("add.f32 $0, $1;", "=f,f", [product], tl.float32, True, 1)'
    )
    report = compiled("half_axpy", edited(tmp_path, "half_axpy.py", "product +", f"{assembly} +"))
    assert report["label"] == "compile_error"
    assert "line 15: axpy_kernel" in report["log"] and "add" in report["log"]


def test_a_machine_without_triton_blames_no_kernel():
    record = evaluate(
        "softmax", "triton/softmax.py", "--device=host", WARPSMITH_PYTHON="/bin/false"
    )
    assert record["label"].startswith("infrastructure") and not record["device"]["triton"]
    assert "warpsmith[triton]" in record["describe"]


def test_the_record_names_the_configuration(matmul):
    [tuned] = matmul["tuned"]
    assert tuned["config"].startswith("BM=32, BN=32, BK=16, num_warps=2")
    assert [k["name"] for k in matmul["kernels"]] == [f"matmul_kernel[{tuned['config']}]"]


def interpreted(script, folder):
    environment = os.environ | {"TRITON_INTERPRET": "1"}
    subprocess.run([sys.executable, "-c", script], cwd=folder, env=environment, check=True)


def test_a_function_is_called_from_pytorch_and_exported(matmul, tmp_path):
    (tmp_path / "record.json").write_text(json.dumps(matmul))
    with pytest.raises(TypeError, match="only on a GPU"):
        warpsmith.load_kernel(tmp_path / "record.json", run_unverified=True)(*torch.ones(2, 2, 2))
    warpsmith.export_kernel(tmp_path / "record.json", tmp_path / "exported.py")
    script = """
import sys, torch, exported
a, b = torch.randn(7, 40, requires_grad=True), torch.randn(9, 40).T
torch.testing.assert_close(exported.solve(a.detach(), b.contiguous()), a @ b)
assert len(exported.matmul_kernel.configs) == 1 and "warpsmith" not in sys.modules
import warpsmith
c = warpsmith.load_kernel("record.json", run_unverified=True)(a, b)
torch.testing.assert_close(c, a @ b)
torch.testing.assert_close(*(torch.autograd.grad(y.sum(), a) for y in (c, a @ b)))
"""
    interpreted(script, tmp_path)


def test_an_exported_model_brings_the_names_of_its_problem(tmp_path):
    source = (CORPUS / "model_new" / "swish_triton.py").read_text()
    (tmp_path / "heir.py").write_text(source.replace("ModelNew(nn.Module)", "ModelNew(Model)"))
    record = evaluate("problems/swish.py", tmp_path / "heir.py", "--device=host", "--depth=verify")
    champion = {"evaluation": record, **record["judged"]}
    with pytest.raises(ValueError, match="export_kernel"):
        warpsmith.load_kernel(champion)
    warpsmith.export_kernel(champion, tmp_path / "exported.py")
    script = """
import torch, exported
x = torch.randn(3, 5)
torch.testing.assert_close(exported.ModelNew()(x), exported.Model()(x))
"""
    interpreted(script, tmp_path)


def test_an_optimized_module_launches_the_cubin_that_was_picked(matmul, tmp_path, monkeypatch):
    task = matmul["judged"]["task"]
    gpu = {"kind": "cuda", "architecture": "sm_90a", "max_shared_bytes": 232448}
    tuned = matmul["tuned"][0] | {"tuned_case": task["cuda_cases"][0], "config": WIDE}
    record = matmul | {"device": matmul["device"] | gpu, "tuned": [tuned]}
    (tmp_path / "record.json").write_text(json.dumps(record))
    program = compiled("matmul", "triton/matmul_autotuned.py", tmp_path / "record.json")["program"]
    assert unsupported_feature(program) is None

    cubins, launches, done = [], [], driver.CUresult.CUDA_SUCCESS

    def launch(config, function, parameters, extra):
        pointers = (ctypes.c_void_p * 8).from_address(parameters)
        kinds = [ctypes.c_uint64] * 3 + [ctypes.c_int32] * 3 + [ctypes.c_uint64] * 2
        values = [kind.from_address(at).value for kind, at in zip(kinds, pointers, strict=True)]
        launches.append((cubins[function - 1], config.gridDimX, config.blockDimX, values))
        return (done,)

    fakes = {
        "cuDeviceGetAttribute": lambda *_: (done, 232448),
        "cuCtxGetCurrent": lambda: (done, 1),
        "cuModuleLoadData": lambda cubin: (done, cubins.append(cubin) or len(cubins)),
        "cuModuleGetFunction": lambda module, symbol: (done, module),
        "cuFuncGetAttribute": lambda *_: (done, 0),
        "cuFuncSetAttribute": lambda *_: (done,),
        "cuLaunchKernelEx": launch,
    }
    for name, fake in fakes.items():
        monkeypatch.setattr(driver, name, fake)
    properties = types.SimpleNamespace(multi_processor_count=132, warp_size=32)
    monkeypatch.setattr(torch.cuda, "get_device_properties", lambda device: properties)
    monkeypatch.setattr(torch.cuda, "current_stream", lambda: types.SimpleNamespace(cuda_stream=0))
    monkeypatch.setattr(torch.cuda, "device", lambda device: torch.no_grad())

    executor = Executor({"evaluation": record | {"program": program}, **record["judged"]})
    a, b = torch.empty(512, 256), torch.empty(256, 768)
    kernels = executor.compiled(torch.device("cuda", 0))
    [c] = RecordedPlan(program).run(kernels, {"a": a, "b": b}, torch.device("cpu"))
    pointers = [tensor.data_ptr() for tensor in (a, b, c)]
    assert launches == [(cubins[1], 512 // 64, 128, [*pointers, 512, 768, 256, 0, 0])]
    assert cubins[1].startswith(b"\x7fELF")
