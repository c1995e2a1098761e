"""The driver calls of the CUDA path, without a GPU. tests/gpu/load_kernels.py runs the real ones.

NVRTC and the driver's types are real. Each replaced function returns `(CUresult, *outputs)`, as
the functions of `cuda.bindings.driver` do.
"""

import ctypes
import struct
import types

import pytest
import torch
from cuda.bindings import driver

from warpsmith.execution import cuda
from warpsmith.execution.cuda import CudaKernels
from warpsmith.execution.plan import Launch, ResolvedPlan, float32_precision
from warpsmith.plans.comment import plan_of

SOURCE = """/* warpsmith
launches:
  - {kernel: fill<4>, grid: 0, block: 32, args: "y, 0.5, n"}
  - {kernel: fill<4>, grid: "sm_count, 3", block: 64, cluster: 2, shared: 128, args: "y, 0.5, -n"}
*/
template <int N> __global__ void fill(float* y, float value, int n) { y[threadIdx.x] = value * n; }
"""
TASK = {
    "inputs": [],
    "outputs": [{"name": "y", "dtype": "float32", "shape": ["n"]}],
    "precision": "full",
}
STREAM, CONTEXT = 0x1230, 0x4560
ARGUMENT_TYPES = (ctypes.c_uint64, ctypes.c_float, ctypes.c_int)


def check_native_launch(monkeypatch, kernels, plan):
    """The C++ launcher gets callbacks in place of the driver's functions."""
    seen, status, pointer = {}, [0], ctypes.c_void_p

    def launch(address, function, parameters, extra):
        config = driver.CUlaunchConfig(_ptr=address)
        words = (ctypes.c_uint * 7).from_address(address)[:]
        # A CUlaunchConfig has its attributes at byte 40, and an attribute its value at byte 8.
        cluster = (ctypes.c_uint * 3).from_address(pointer.from_address(address + 40).value + 8)[:]
        places, kinds = (pointer * 3).from_address(parameters), ARGUMENT_TYPES
        arguments = [kind.from_address(at).value for kind, at in zip(kinds, places, strict=True)]
        seen["launch"] = (function, words, cluster, int(config.hStream), arguments)
        return status[0]

    callbacks = [
        ctypes.CFUNCTYPE(ctypes.c_int, *[pointer] * 4)(launch),
        ctypes.CFUNCTYPE(ctypes.c_int, pointer)(lambda _: 0),
        ctypes.CFUNCTYPE(ctypes.c_int, pointer)(lambda given: seen.update(context=given) or 0),
    ]
    addresses = [ctypes.cast(callback, pointer).value for callback in callbacks]
    monkeypatch.setattr(cuda, "_driver_functions", lambda: addresses)
    monkeypatch.setattr(torch._C, "_cuda_getCurrentRawStream", lambda _: STREAM, raising=False)
    run = kernels.native(plan.only_launches(), ["other", "y"])
    run(struct.pack("2Q", 16, 4096))
    launched = (2, [132, 3, 1, 64, 1, 1, 128], [2, 1, 1], STREAM, [4096, 0.5, -64])
    assert seen == {"context": CONTEXT, "launch": launched}
    status[0] = int(driver.CUresult.CUDA_ERROR_LAUNCH_OUT_OF_RESOURCES)
    with pytest.raises(RuntimeError, match="OUT_OF_RESOURCES"):
        run(struct.pack("2Q", 16, 4096))


def test_launches_in_the_current_stream_and_skips_an_empty_grid(monkeypatch):
    calls = {}

    def replace(name, *outputs):
        def function(*arguments):
            calls.setdefault(name, []).append(arguments)
            return (driver.CUresult.CUDA_SUCCESS, *outputs)

        monkeypatch.setattr(driver, name, function)

    def launch(config, function, parameters, extra):
        pointers = (ctypes.c_void_p * 3).from_address(parameters)
        kinds = ARGUMENT_TYPES
        found = [kind.from_address(at).value for kind, at in zip(kinds, pointers, strict=True)]
        calls.setdefault("launch", []).append((config, found))
        return (driver.CUresult.CUDA_SUCCESS,)

    replace("cuDeviceGetAttribute", 232448)
    replace("cuCtxGetCurrent", driver.CUcontext(0))
    replace("cuDevicePrimaryCtxRetain", driver.CUcontext(CONTEXT))
    replace("cuCtxSetCurrent")
    replace("cuModuleLoadData", driver.CUmodule(1))
    replace("cuModuleGetFunction", driver.CUfunction(2))
    replace("cuFuncGetAttribute", 1024)
    replace("cuFuncSetAttribute")
    monkeypatch.setattr(driver, "cuLaunchKernelEx", launch)
    gpu = types.SimpleNamespace(major=9, minor=0, multi_processor_count=132, warp_size=32)
    stream = types.SimpleNamespace(cuda_stream=STREAM)
    monkeypatch.setattr(torch.cuda, "get_device_properties", lambda device: gpu)
    monkeypatch.setattr(torch.cuda, "current_stream", lambda: stream)

    kernels = CudaKernels(SOURCE, ["fill<4>"], 0)
    parameters = {"fill<4>": ["pointer", "float32", "int32"]}
    plan = ResolvedPlan(TASK, plan_of(SOURCE), parameters, {"n": 64, **kernels.facts()})
    [y] = plan.run(kernels, {}, torch.device("cpu"))

    assert calls["cuModuleGetFunction"][0][1] in calls["cuModuleLoadData"][0][0]
    assert calls["cuFuncSetAttribute"][0][2] == 232448 - 1024
    assert int(calls["cuCtxSetCurrent"][0][0]) == CONTEXT
    [(config, arguments)] = calls["launch"]
    assert arguments == [y.data_ptr(), 0.5, -64]
    assert (config.gridDimX, config.gridDimY, config.gridDimZ, config.blockDimX) == (132, 3, 1, 64)
    assert (config.sharedMemBytes, int(config.hStream)) == (128, STREAM)
    assert config.attrs[0].value.clusterDim.x == 2

    check_native_launch(monkeypatch, kernels, plan)


@pytest.mark.parametrize("natively", [False, True])
def test_allows_a_non_portable_cluster_once_and_only_if_needed(monkeypatch, natively):
    done, allowed = driver.CUresult.CUDA_SUCCESS, []
    attribute = driver.CUfunction_attribute.CU_FUNC_ATTRIBUTE_NON_PORTABLE_CLUSTER_SIZE_ALLOWED

    def set_attribute(function, which, value):
        if which == attribute:
            allowed.append((int(function), value))
        return (done,)

    fakes = {
        "cuDeviceGetAttribute": lambda *_: (done, 232448),
        "cuCtxGetCurrent": lambda: (done, CONTEXT),
        "cuDevicePrimaryCtxRetain": lambda _: (done, CONTEXT),
        "cuModuleLoadData": lambda _: (done, driver.CUmodule(1)),
        "cuModuleGetFunction": lambda *_: (done, driver.CUfunction(2)),
        "cuFuncGetAttribute": lambda *_: (done, 0),
        "cuFuncSetAttribute": set_attribute,
        "cuLaunchKernelEx": lambda *_: (done,),
    }
    for name, fake in fakes.items():
        monkeypatch.setattr(driver, name, fake)
    gpu = types.SimpleNamespace(multi_processor_count=132, warp_size=32)
    monkeypatch.setattr(torch.cuda, "get_device_properties", lambda device: gpu)
    monkeypatch.setattr(torch.cuda, "current_stream", lambda: types.SimpleNamespace(cuda_stream=0))
    monkeypatch.setattr(cuda, "_driver_functions", lambda: [0, 0, 0])
    kernels = CudaKernels("", [], 0)
    kernels.load(b"", {"k": "k"})

    for cluster, expected in [((8, 1, 1), []), ((4, 4, 1), [(2, 1)]), ((16, 1, 1), [(2, 1)])]:
        launch = Launch("k", (16, 4, 1), (32, 1, 1), cluster, 0, ())
        if natively:
            assert kernels.native([launch], [])
        else:
            kernels.launch(launch, ctypes.c_void_p())
        assert allowed == expected


def test_a_library_step_restores_the_callers_tf32_settings():
    products, cudnn = torch.backends.cuda.matmul, torch.backends.cudnn
    with float32_precision(tf32=True):
        with float32_precision(tf32=False):
            assert not products.allow_tf32 and not cudnn.allow_tf32
        assert products.allow_tf32 and cudnn.allow_tf32
    assert not products.allow_tf32 and cudnn.allow_tf32
