"""One reference through PyTorch's compiler, for build_server.py. An order is a line of warpsmith-oracle --packages.

The reference is run by the interpreter of TorchScript, as the oracle runs it, and what it calls is
recorded: so both mean the same, to the letter. What is compiled is unpacked, so that the oracle loads it
where it lies and needs to write nowhere.

The package must run the kernels that torch.compile runs, which tests/gpu/same_kernels.py checks. AOTInductor
differs from it as follows. When PyTorch is upgraded, search Inductor for cpp_wrapper, aot_mode, aot_compilation
and autotune_at_compile_time.

    scalar operands          differ between TorchScript and Python; use_python_overloads aligns them
    mix-order reduction      off in AOTInductor; allow_mix_order_reduction restores it
    cuBLASLt's fused bias    no choice of its max-autotune; allow_fused_bias restores it
    decompose-K              no choice of its max-autotune; a limit
    autotuning               at build time on synthetic inputs, so repeat_interleave stays an ATen call; a limit
    1 - x                    TorchScript computes -x + 1, in the same kernel
    CUDA graphs              off, and irrelevant, because timing excludes the launch overhead
    CPU code                 built for the candidates' x86-64 level, so without AMX, and for any number of threads

Both compile static shapes, keep the weights as inputs without freezing, and fold the same constants.
"""
import ast
import copy
import fcntl
import os
import pathlib
import re
import shutil
import sys
import tempfile
import zipfile
from types import ModuleType
from typing import Any

RECIPE = 2  # It equals kRecipe in evaluator/oracle/packages.cc, and is part of each package's name.
MODES = {"compile": "default", "max-autotune": "max-autotune-no-cudagraphs"}
VECTOR_BITS = {"x86-64-v4": 512, "x86-64-v3": 256, "x86-64": 0}

# A mix-order reduction ends with this line of Python, which reduces the blocks' partial results.
FINAL_REDUCTION = re.compile(r"(\w+) = (\w+)\[(\d+) \* .*\]\.view\((\d+), (\d+)\)\.(sum|prod)\(dim=0\).*")
FINAL_REDUCTION_CPP = """
#include <torch/csrc/stable/ops.h>

static AtenTensorHandle final_reduction(AtenTensorHandle workspace, int64_t index, int64_t rows, int64_t columns,
                                        bool product, int32_t dtype) {
  namespace stable = torch::stable;
  const int64_t sizes[] = {rows, columns}, strides[] = {columns, 1}, dim = 0;
  AtenTensorHandle handle = nullptr;
  TORCH_ERROR_CODE_CHECK(aoti_torch__reinterpret_tensor(workspace, 2, sizes, strides, index * rows * columns, &handle));
  stable::Tensor values(handle);
  if (product) {
    StableIValue stack[] = {stable::detail::from(values), stable::detail::from(dim), stable::detail::from(false),
                            stable::detail::from(std::nullopt)};
    TORCH_ERROR_CODE_CHECK(torch_call_dispatcher("aten::prod", "dim_int", stack, TORCH_ABI_VERSION));
    values = stable::detail::to<stable::Tensor>(stack[0]);
  } else {
    values = stable::sum(values, torch::headeronly::IntHeaderOnlyArrayRef(&dim, 1));
  }
  values = stable::to(values, static_cast<torch::headeronly::ScalarType>(dtype));
  TORCH_ERROR_CODE_CHECK(aoti_torch_new_tensor_handle(values.get(), &handle));
  return handle;
}
"""

# With one thread, torch.compile writes no parallel region. A package always has one, and entering it costs about
# 10 microseconds with cold caches. The linker redirects it to this function, which calls the region's body.
SERIAL_REGION_CPP = """
extern "C" int omp_get_max_threads();
extern "C" void __real_GOMP_parallel(void (*)(void*), void*, unsigned, unsigned);
extern "C" [[gnu::visibility("hidden")]] void __wrap_GOMP_parallel(void (*body)(void*), void* data, unsigned threads,
                                                                   unsigned flags) {
  if (threads == 0 && omp_get_max_threads() == 1) return body(data);
  __real_GOMP_parallel(body, data, threads, flags);
}
"""


def _assigns(statement: ast.stmt, names: list[str]) -> bool:
    targets = statement.targets if isinstance(statement, ast.Assign) else []
    return any(isinstance(target, ast.Name) and target.id in names for target in targets)


def split_at_constants(reference: str, names: list[str]) -> str:
    """Returns the text with a function `warpsmith_constants`, which returns the named variables.

    `reference` then takes them as further parameters, as in evaluator/oracle/reference_graphs.h.
    """
    if not names:
        return reference
    module = ast.parse(reference)
    [call] = [f for f in module.body if isinstance(f, ast.FunctionDef) and f.name == "reference"]
    build = copy.deepcopy(call)
    last = max(i for i, statement in enumerate(call.body) if _assigns(statement, names))
    build.name, build.returns = "warpsmith_constants", None
    build.body[last + 1 :] = ast.parse(f"return [{', '.join(names)}]").body
    call.body = [statement for statement in call.body if not _assigns(statement, names)]
    call.args.args[:0] = [ast.arg(name, ast.Name("Tensor")) for name in names]
    module.body.append(build)
    return ast.unparse(module)


def record(torch, order):
    """The reference as a graph of operations, and tensors like those that it will be called with."""
    unit = torch.jit.CompilationUnit()
    operators = ModuleType("torch")  # As in the oracle, it has the dtypes and ATen's operators, but no Python.
    vars(operators).update({name: value for name, value in vars(torch).items() if isinstance(value, torch.dtype)},
                           __getattr__=lambda name: getattr(torch.ops.aten, name))
    known_names = {"torch": operators, "Tensor": torch.Tensor}
    constants = order.get("constants", [])
    unit.define(split_at_constants(order["reference"], constants) + "\n", known_names.get)
    function = unit.reference
    present = [t for t in order["inputs"] if not t.get("absent")]
    tensors = [torch.empty(t["shape"], dtype=getattr(torch, t["dtype"]), device=order["device"]) if "strides" not in t
               else torch.empty_strided(t["shape"], t["strides"], dtype=getattr(torch, t["dtype"]), device=order["device"])
               for t in present]
    names = [t["name"] for t in present]
    omitted = {t["name"]: None for t in order["inputs"] if t.get("absent")}

    built = {}

    def call(*given, function=function):
        known = {**order["numbers"], **omitted, **dict(zip(names, given)), **built}
        types = {"float": float, "bool": bool}
        return function(*(types.get(str(a.type), lambda same: same)(known[a.name])
                          for a in function.schema.arguments))

    from torch.fx.experimental.proxy_tensor import make_fx
    with torch.no_grad(), torch.jit.optimized_execution(False):
        if constants:  # The package holds them, and reads them as torch.compile reads a module's buffers.
            built.update(zip(constants, call(*tensors, function=unit.warpsmith_constants)))
        # Composite operations stay whole, as under Dynamo, so that Inductor decomposes them in its own way.
        graph = make_fx(lambda *given: call(*given), tracing_mode="fake", pre_dispatch=True,
                        _allow_non_fake_inputs=bool(constants))(*tensors)
    use_python_overloads(torch, graph)
    return graph, tuple(tensors)


def use_python_overloads(torch: Any, graph: Any) -> None:
    """Python calls div.Tensor for `x / 8`, and TorchScript div.Scalar, which Inductor's patterns do not match.

    Without this, attention that is written with matmul and softmax would not become fused attention.
    """
    for node in graph.graph.nodes:
        if isinstance(node.target, torch._ops.OpOverload):
            packet, overload = node.target.overloadpacket, node.target._overloadname.replace("Scalar", "Tensor")
            if torch._C._should_allow_numbers_as_tensors(packet.__name__) and overload in packet.overloads():
                node.target = getattr(packet, overload)
                if len(node.args) == 3 and node.target._schema.arguments[2].kwarg_only:
                    node.args, node.kwargs = node.args[:2], {"alpha": node.args[2]}
    graph.recompile()


def allow_mix_order_reduction() -> None:
    """Lets one kernel reduce along rows and columns, as in a norm's backward pass.

    Inductor turns this off for its C++ wrapper only because it writes the last step in Python.
    """
    from unittest import mock

    from torch._inductor.codegen.simd import SIMDScheduling
    from torch._inductor.codegen.wrapper import CommentLine
    from torch._inductor.scheduler import MixOrderReduction
    from torch._inductor.virtualized import V

    can_fuse, generate = MixOrderReduction.can_fuse, SIMDScheduling._codegen_mix_order_reduction

    def can_fuse_for_any_wrapper(*nodes: Any) -> bool:
        with mock.patch.object(V.graph, "cpp_wrapper", False):
            return can_fuse(*nodes)

    def in_cpp(line: Any) -> Any:
        if isinstance(line, CommentLine) and str(line.line).startswith("#"):
            return CommentLine("//" + line.line[1:])
        if not (isinstance(line, str) and (found := FINAL_REDUCTION.fullmatch(line))):
            return line
        name, workspace, index, rows, columns, operation = found.groups()
        dtype = V.graph.wrapper_code.codegen_dtype(V.graph.get_dtype(name))
        return (f"RAIIAtenTensorHandle {name}(final_reduction({workspace}, {index}, {rows}, {columns}, "
                f"{int(operation == 'prod')}, {dtype}));")

    def generate_for_any_wrapper(self: Any, *nodes: Any) -> None:
        wrapper = V.graph.wrapper_code
        first = len(wrapper.lines)
        generate(self, *nodes)
        if V.graph.cpp_wrapper:
            wrapper.lines[first:] = map(in_cpp, wrapper.lines[first:])
            if "final_reduction" not in wrapper.header.getvalue():
                wrapper.header.splice(FINAL_REDUCTION_CPP)

    MixOrderReduction.can_fuse = staticmethod(can_fuse_for_any_wrapper)
    SIMDScheduling._codegen_mix_order_reduction = generate_for_any_wrapper


def allow_fused_bias() -> None:
    """Keeps max-autotune's choice of addmm with a one-dimensional bias, which cuBLASLt fuses.

    Inductor drops the choice for its C++ wrapper because it is a Python function, which only indexes the bias.
    """
    from torch._inductor import compile_fx, ir, lowering
    from torch._inductor.kernel import mm
    from torch._inductor.select_algorithm import ExternKernelCaller
    from torch._inductor.virtualized import V

    overrides, output_node = compile_fx.get_cpp_wrapper_config, ExternKernelCaller.output_node

    def output_node_for_any_wrapper(self: Any) -> Any:
        if self.choice is not mm.aten_bias_addmm or not V.graph.cpp_wrapper:
            return output_node(self)
        bias, *factors = self.input_nodes
        row = ir.ExternKernel.realize_input(lowering.select(ir.TensorBox(bias), 0, 0))
        return output_node(mm.aten_addmm.bind([row, *factors], self.layout, **self.kwargs))

    compile_fx.get_cpp_wrapper_config = lambda: {**overrides(), "triton.autotune_cublasLt": True}
    ExternKernelCaller.output_node = output_node_for_any_wrapper


def disable_isa_extensions() -> None:
    """Makes Inductor's probes for VNNI, BF16 and AMX fail, because x86-64-v4 does not include them."""
    from torch._inductor.cpu_vec_isa import VecISA
    VecISA.check_build = lambda self, code: code == VecISA._avx_code


def prepare_inductor() -> None:
    """Removes the differences from torch.compile that no setting controls. Call it once per process."""
    disable_isa_extensions()
    allow_mix_order_reduction()
    allow_fused_bias()


def set_precision(torch: Any, order: dict[str, Any]) -> None:
    torch.backends.cuda.matmul.allow_tf32 = order["tf32_matmul"]
    torch.backends.cudnn.allow_tf32 = order["tf32_cudnn"]


def time_alone(lock):
    """While kernels are chosen by their times, no other package of this machine does the same."""
    from torch._inductor.runtime import benchmarking
    timer = type(benchmarking.benchmarker)
    time = timer.benchmark_gpu

    def alone(*arguments, **options):
        with open(lock, "w") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            return time(*arguments, **options)

    timer.benchmark_gpu = alone


def toolkit_with_headers(found: str | None, wheels: pathlib.Path) -> str:
    """Returns the toolkit that PyTorch has found if it has CUDA's headers, which a runtime image lacks."""
    needed = ("cuda.h", "cuda_runtime.h", "crt/host_config.h")
    return found if found and all(pathlib.Path(found, "include", name).exists() for name in needed) else str(wheels)


def find_toolkit(torch, scratch):
    """For the link with -lcuda, also where the toolkit is that of PyTorch's wheels, or the driver's library has
    no name that linkers look for, as in containers. Something is on the GPU by now, so that it is loaded."""
    from torch.utils import cpp_extension
    wheels = pathlib.Path(torch.__file__).parents[1] / "nvidia" / "cu13"
    cpp_extension.CUDA_HOME = toolkit_with_headers(cpp_extension.CUDA_HOME, wheels)
    loaded = {line.split()[-1] for line in open("/proc/self/maps") if "/libcuda.so" in line}
    for driver in sorted(loaded)[:1]:
        (scratch / "libcuda.so").symlink_to(driver)
        os.environ["LIBRARY_PATH"] = ":".join(filter(None, [str(scratch), os.environ.get("LIBRARY_PATH")]))


def build(torch: Any, order: dict[str, Any], scratch: pathlib.Path) -> str:
    """Returns the path of the package's archive, which is in `scratch`."""
    set_precision(torch, order)
    graph, tensors = record(torch, order)
    gpu = order["device"] == "cuda"
    if gpu:
        find_toolkit(torch, scratch)
    level = next((name for name in VECTOR_BITS if f"-{name}/" in order.get("folder", "")), None)
    compiler = scratch / "g++"  # for every CPU that candidates are compiled for, not for this one alone
    fp8 = scratch / "fp8.h"  # Inductor's CPU wrapper names the fp8 types without including their headers.
    fp8.write_text("#if defined(__cplusplus) && __has_include(<torch/headeronly/util/Float8_e5m2.h>)\n"
                   "#include <torch/headeronly/util/Float8_e4m3fn.h>\n"
                   "#include <torch/headeronly/util/Float8_e5m2.h>\n#endif\n")
    dtypes = {str(getattr(node.meta.get("val"), "dtype", "")) for node in graph.graph.nodes}
    include = f' -include "{fp8}"' if not gpu and any("float8" in dtype for dtype in dtypes) else ""
    serial = scratch / "serial_region.cpp"
    serial.write_text(SERIAL_REGION_CPP)
    link = "" if gpu else f'[[ " $* " == *" -shared "* ]] && set -- "{serial}" "$@" -Wl,--wrap=GOMP_parallel\n'
    compiler.write_text(f'#!/usr/bin/env bash\n{link}exec "${{CXX:-g++}}" -mtune=native '
                        f'"${{@/-march=native/-march={level or "x86-64-v3"}}}"{include}\n')
    compiler.chmod(0o755)
    with torch.no_grad():
        return torch._inductor.aoti_compile_and_package(
            torch.export.export(graph, tensors), package_path=str(scratch / "package.pt2"),
            inductor_configs={
                **torch._inductor.list_mode_options(MODES[order["baseline"]]),
                "compile_threads": 1,  # packages are made side by side
                "cpp.cxx": (str(compiler),),
                "cpp.dynamic_threads": True,  # as many as the oracle has
                "cpp.simdlen": VECTOR_BITS.get(level),
                "aot_inductor.link_libtorch": False,  # the oracle's own serves
                "aot_inductor.precompile_headers": False,  # precompiled.py does more
            })


def generated_code(torch: Any, order: dict[str, Any]) -> str:
    """Returns the module that torch.compile generates, with its C++ or Triton kernels, without building it."""
    from torch._inductor.cpu_vec_isa import VecISA
    from torch._inductor.utils import get_code

    # Each probe of an instruction set would compile and run a program.
    VecISA.__bool__ = lambda self: type(self).__name__ in ("VecAVX2", "VecAVX512")
    set_precision(torch, order)
    graph, tensors = record(torch, order)
    options = {"benchmark_harness": False, "compile_threads": 1}
    with torch.no_grad():
        code = "\n".join(get_code(torch.compile(graph, dynamic=False, options=options), *tensors))
    start = code.find("\n\n\n", code.find("async_compile = "))  # The imports and aliases end here.
    return code[max(start, 0):].strip() + "\n"


def make_package(torch: Any, order: dict[str, Any], folder: pathlib.Path, scratch: pathlib.Path) -> None:
    """Call prepare_inductor first."""
    if order["recipe"] != RECIPE:
        sys.exit("warpsmith-oracle and this script are of different releases: use the tools/baselines of its release")
    version = torch.__version__.split("+")[0]
    if not order["folder"].startswith(f"torch-{version}-"):
        sys.exit(f"this python3 has PyTorch {version}, and {order['folder'].split('/')[0]} is wanted: "
                 "name the python3 of the libtorch that the oracle loads (--python)")
    if order["device"] == "cuda":
        time_alone(pathlib.Path(tempfile.gettempdir()) / "warpsmith-baselines.lock")
    package = build(torch, order, scratch)
    made = pathlib.Path(tempfile.mkdtemp(prefix=".making-", dir=folder.parent))
    made.chmod(0o755)
    with zipfile.ZipFile(package) as files:
        for name in files.namelist():
            if "/aotinductor/" in name and not name.endswith((".cpp", "_metadata.json")):
                (made / pathlib.Path(name).name).write_bytes(files.read(name))
    try:
        os.rename(made, folder)  # whole, or not there
    except OSError:
        shutil.rmtree(made)
        if not folder.is_dir():  # Otherwise another builder has finished first.
            raise
