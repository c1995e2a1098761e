"""The C++ that compile.py adds to a GPU's packages, checked without a GPU."""

import ctypes
import subprocess
from pathlib import Path
from unittest import mock

import mock_gpu
import pytest
import same_kernels
import torch
from torch._inductor import config
from torch._inductor.codecache import AotCodeCompiler
from torch._inductor.select_algorithm import AlgorithmSelectorCache
from torch.utils import cpp_extension

INCLUDES = [*cpp_extension.include_paths(), Path(torch.__file__).parents[1] / "nvidia/cu13/include"]
COMPILE = ["g++", "-std=c++17", "-xc++", "-", *(f"-I{folder}" for folder in INCLUDES)]


class Generated(BaseException):
    pass


@pytest.fixture(scope="module")
def compiler():
    return same_kernels.load_compiler()


@pytest.fixture
def wrapper_of(compiler, tmp_path, monkeypatch):
    """Returns a function that gives a case's C++ wrapper for an H200, once g++ has accepted it."""
    monkeypatch.setenv("TORCHINDUCTOR_CACHE_DIR", str(tmp_path))
    monkeypatch.setenv("TRITON_CACHE_DIR", str(tmp_path))

    def stop(graph, wrapper, *arguments, **options):
        raise Generated(wrapper)

    def generate(case):
        with mock_gpu.like_an_h200(), mock.patch.object(AotCodeCompiler, "compile", stop):
            with pytest.raises(Generated) as stopped:
                compiler.build(torch, case.order("cuda"), tmp_path)
        [source] = stopped.value.args
        subprocess.run(
            [*COMPILE, "-DUSE_CUDA", "-fsyntax-only"], input=source, text=True, check=True
        )
        return source

    return generate


def test_a_mix_order_reduction_has_a_valid_wrapper(wrapper_of):
    source = wrapper_of(same_kernels.CASES["norm_backward"])
    for index in (0, 1):
        assert (
            f"(final_reduction(workspace_0, {index}, 1024, 768, 0, cached_torch_dtype_bfloat16"
            in source
        )


def test_max_autotune_can_choose_the_fused_bias(wrapper_of):
    def choose_fused_bias(self, name, choices, *arguments, **options):
        [choice] = [one for one in choices if one.name == "bias_addmm"]
        return choice.output_node()

    shapes = {"b": [64], "x": [32, 48], "w": [48, 64]}
    case = same_kernels.Case(shapes, "return torch.addmm(b, x, w)", baseline="max-autotune")
    with config.patch(max_autotune_gemm_backends="ATEN", shape_padding=False):
        with mock.patch.object(AlgorithmSelectorCache, "__call__", choose_fused_bias):
            source = wrapper_of(case)
    assert "aoti_torch_cuda_addmm_out(" in source
    assert "reinterpret_tensor_wrapper(arg0_1, 2," not in source, "the bias is not expanded"


def test_the_final_reduction_equals_the_line_of_python(compiler, tmp_path):
    export = """extern "C" void* reduce(AtenTensorHandle all, int index, int product, int dtype) {
      return final_reduction(all, index, 5, 7, product, dtype);
    }"""
    library = Path(torch.__file__).parent / "lib"
    link = ["-shared", "-fPIC", f"-L{library}", "-ltorch_cpu", "-o", tmp_path / "reduce.so"]
    source = compiler.FINAL_REDUCTION_CPP + export
    subprocess.run([*COMPILE, *link], input=source, text=True, check=True)
    loaded = ctypes.CDLL(str(tmp_path / "reduce.so"))
    loaded.reduce.restype = ctypes.c_void_p
    handle_of = ctypes.PYFUNCTYPE(ctypes.c_void_p, ctypes.py_object, ctypes.c_char_p)(
        ("PyCapsule_GetPointer", ctypes.pythonapi)
    )
    capsule_of = ctypes.PYFUNCTYPE(ctypes.py_object, *[ctypes.c_void_p] * 3)(
        ("PyCapsule_New", ctypes.pythonapi)
    )
    workspace = torch.randn(2, 5, 7, generator=torch.Generator().manual_seed(45))
    capsule = torch._C._aoti.unsafe_alloc_void_ptr_from_tensor(workspace.flatten())
    handle = ctypes.c_void_p(handle_of(capsule, None))
    for index, product, dtype in [(0, 0, "float32"), (1, 0, "bfloat16"), (1, 1, "float16")]:
        result = loaded.reduce(
            handle, index, product, getattr(loaded, f"aoti_torch_dtype_{dtype}")()
        )
        got = torch._C._aoti.alloc_tensor_by_stealing_from_void_ptr(capsule_of(result, None, None))
        expected = (torch.prod if product else torch.sum)(workspace[index], 0)
        torch.testing.assert_close(got, expected.to(getattr(torch, dtype)), rtol=0, atol=0)
