"""A kernel as a KernelBench solution: the problem's own source, and a `ModelNew` whose `forward` launches the kernel.

The solution stands alone: it needs PyTorch and nvcc, which compiles the kernel at the first call, and nothing of
Warpsmith. Weights are those of `Model`, made in the same order, so that one seed gives both the same.
"""
import json
import re

from warpsmith.importer import task as tasks
from warpsmith.importer.packing import MAX_INPUTS
from warpsmith.importer.problem import Problem, Unusable
from warpsmith.installation import TEXTS
from warpsmith.plans import arithmetic
from warpsmith.plans.comment import plan_of

NVCC_FLAGS = ["-O3", "-std=c++20", "--expt-relaxed-constexpr", "-U__CUDA_NO_HALF_OPERATORS__",
              "-U__CUDA_NO_HALF_CONVERSIONS__", "-U__CUDA_NO_HALF2_OPERATORS__", "-U__CUDA_NO_BFLOAT16_CONVERSIONS__"]
HEADERS = """
#include <c10/cuda/CUDAException.h>
#include <c10/cuda/CUDAStream.h>
#include <torch/types.h>

#include <cfloat>
#include <cmath>
#include <cstdint>
#include <limits>

"""
HOST_CODE = """
namespace {

// A tensor's memory, as whatever pointer a kernel takes.
struct Buffer {
  void* data;
  template <typename T>
  operator T*() const { return static_cast<T*>(data); }
};

// n: grid, block, shared bytes, cluster.
template <typename... Parameters, typename... Arguments>
void start(void (*kernel)(Parameters...), const int64_t* n, Arguments... arguments) {
  if (n[0] * n[1] * n[2] == 0) return;
  if (n[6] > 48 * 1024)
    C10_CUDA_CHECK(cudaFuncSetAttribute(reinterpret_cast<const void*>(kernel),
                                        cudaFuncAttributeMaxDynamicSharedMemorySize, static_cast<int>(n[6])));
  if (n[7] * n[8] * n[9] > 8)
    C10_CUDA_CHECK(cudaFuncSetAttribute(reinterpret_cast<const void*>(kernel),
                                        cudaFuncAttributeNonPortableClusterSizeAllowed, 1));
  cudaLaunchConfig_t config = {};
  config.gridDim = dim3(n[0], n[1], n[2]);
  config.blockDim = dim3(n[3], n[4], n[5]);
  config.dynamicSmemBytes = n[6];
  config.stream = c10::cuda::getCurrentCUDAStream();
  cudaLaunchAttribute cluster = {};
  cluster.id = cudaLaunchAttributeClusterDimension;
  cluster.val.clusterDim = {static_cast<unsigned>(n[7]), static_cast<unsigned>(n[8]), static_cast<unsigned>(n[9])};
  config.attrs = &cluster;
  config.numAttrs = n[7] * n[8] * n[9] > 1 ? 1 : 0;
  C10_CUDA_CHECK(cudaLaunchKernelEx(&config, kernel, static_cast<Parameters>(arguments)...));
}

}  // namespace

void launch(std::vector<torch::Tensor> buffers, std::vector<int64_t> whole, std::vector<double> real) {
%LAUNCHES%}
"""

LOADER_CODE = '''

_DECLARATION = "void launch(std::vector<torch::Tensor> buffers, std::vector<int64_t> whole, std::vector<double> real);"
_extension = None


def _kernels():
    """Compiled at the first call."""
    global _extension
    if _extension is None:
        from torch.utils.cpp_extension import load_inline
        _extension = load_inline(
            name="%(name)s", cpp_sources=_DECLARATION, cuda_sources=_SOURCE, functions=["launch"],
            extra_cuda_cflags=%(flags)s)
    return _extension


def ceil_div(a, b):
    return -(-a // b)


def trunc_div(a, b):
    return a // b if (a < 0) == (b < 0) else -(-a // b)


def trunc_mod(a, b):
    return a - b * trunc_div(a, b)
'''
PYTHON_CODE = '''

class _Recomputed(torch.autograd.Function):
    """Runs the kernel. The backward pass computes the outputs again with Model, and differentiates them."""

    @staticmethod
    def forward(ctx, launch, original, *tensors):
        ctx.original = original
        ctx.save_for_backward(*tensors)
        return launch()

    @staticmethod
    def backward(ctx, *gradients):
        create_graph = torch.is_grad_enabled()
        with torch.enable_grad():
            inputs = [tensor.view_as(tensor) for tensor in ctx.saved_tensors]
            pairs = [pair for pair in zip(ctx.original(inputs), gradients) if pair[0].requires_grad]
        found = iter(torch.autograd.grad(
            [output for output, _ in pairs], [tensor for tensor in inputs if tensor.requires_grad],
            [gradient for _, gradient in pairs], create_graph=create_graph, allow_unused=True))
        return None, None, *(next(found) if tensor.requires_grad else None for tensor in inputs)


def _with_gradients(model, arguments):
    import copy
    from torch.utils import _pytree as pytree
    leaves, structure = pytree.tree_flatten((dict(model.named_parameters()), arguments))
    tensors = [leaf for leaf in leaves if isinstance(leaf, torch.Tensor)]
    if not any(tensor.requires_grad for tensor in tensors):
        return model._launch_kernel(*arguments)
    if %(updates_in_place)s:  # The kernel updates an input in place, which autograd would not notice.
        return Model.forward(model, *arguments)
    plain = copy.copy(model)
    plain.__class__, plain._forward_hooks, plain._forward_pre_hooks = Model, {}, {}

    def original(inputs):
        given = iter(inputs)
        state, args = pytree.tree_unflatten([next(given) if torch.is_tensor(v) else v for v in leaves], structure)
        state.update((name, buffer.clone()) for name, buffer in plain.named_buffers())
        return pytree.tree_leaves(torch.func.functional_call(plain, state, args))

    return _Recomputed.apply(lambda: model._launch_kernel(*arguments), original, *tensors)


class ModelNew(Model):
    """As Model, computed by the kernel."""

    def forward(self, %(parameters)s):
        if torch.is_grad_enabled():
            return _with_gradients(self, (%(parameters)s,))
        return self._launch_kernel(%(parameters)s)

    def _launch_kernel(self, %(parameters)s):
%(body)s
'''
REAL = re.compile(r"-?(\d+\.\d*|\.\d+|\d+)([eE][-+]?\d+)?")
_PYTHON_FORMS = {"integer": "{}", "?": "({1} if {0} else {2})", "/": "trunc_div({}, {})", "%": "trunc_mod({}, {})",
                 **{name: name + "({}, {})" for name in ("ceil_div", "min", "max")},
                 **{sign: f"int({{}} {sign} {{}})" for sign in ("==", "!=", "<", "<=", ">", ">=")}}


def full_plan(text: str, forms: dict = _PYTHON_FORMS) -> dict:
    """Returns a candidate's plan with every default filled in and every field split into expressions.

    These are in the language of `forms`. The plan's own names get a prefix, because they may be its keywords."""
    plan = plan_of(text)
    own = {name: f"plan_{name}" for name in [*plan.get("let", {}), *plan.get("temps", {})]}

    def _texts(field):
        return [arithmetic.translated(part, forms, own) for part in arithmetic.expressions(field)]

    launches = []
    for step in plan["launches"]:
        launch = {"op": step.get("op", "none"), "kernel": step.get("kernel", ""), "out": "".join(_texts(step.get("out", ""))),
                  "shared": _texts(step.get("shared", 0))[0]}
        launch |= {field: _texts(step.get(field, "")) for field in ("grid", "block", "cluster", "args")}
        launch["settings"] = {field: _texts(value) for field, value in step.items() if field not in launch}
        launches.append(launch)
    return {"launches": launches, "zero": _texts(plan.get("zero", "")),
            "let": [{"name": _texts(name)[0], "text": _texts(value)[0]} for name, value in plan.get("let", {}).items()],
            "temps": [{"name": _texts(name)[0], "dtype": temp["dtype"], "shape": _texts(temp["shape"])}
                      for name, temp in plan.get("temps", {}).items()]}


def shape_tuple(expressions):
    return "(" + "".join(f"{str(e).replace('/', '//')}, " for e in expressions).rstrip() + ")"


def _member(label):
    """A weight by its path."""
    module, _, name = label.rpartition(".")
    if all(part.isidentifier() for part in label.split(".")):
        return f"self.{label}"
    return f'self.get_submodule("{module}").{name}'


def _three(expressions):
    return [*expressions, "1", "1", "1"][:3]


def _library_step(step, buffers, temps, first):
    """A line of C++ that has PyTorch do it, and the numbers that it finds in `whole` from place `first` on."""
    operands = [f"buffers[{buffers.index(name)}]" for name in step["args"]]
    numbers = []
    if step["op"].startswith("conv"):
        transposed = "transpose" in step["op"]
        operands += ["{}"] * (3 - len(operands))
        for name in (["stride", "padding", "output_padding", "groups", "dilation"] if transposed else
                     ["stride", "padding", "dilation", "groups"]):
            least = "0" if "padding" in name else "1"
            count = 1 if name == "groups" else int(step["op"][-2])
            sizes = step["settings"].get(name, [least])
            places = [f"whole[{first + len(numbers) + i}]" for i in range(count)]
            numbers += (sizes * count)[:count]
            operands.append(places[0] if name == "groups" else f"std::vector<int64_t>{{{', '.join(places)}}}")
    if step["op"] == "scaled_dot_product_attention":
        numbers = [step["settings"].get(name, ["0"])[0] for name in ("is_causal", "enable_gqa")]
        scale = step["settings"].get("scale")
        operands += ["std::nullopt"] * (4 - len(operands))
        operands += ["0.0", f"whole[{first}] != 0", f"double({scale[0]})" if scale else "std::nullopt",
                     f"whole[{first + 1}] != 0"]
    made = f"at::{step['op']}({', '.join(operands)})"
    out = f"buffers[{buffers.index(step['out'])}]"
    return f"  {out} = {made};\n" if step["out"] in temps else f"  {out}.copy_({made});\n", numbers


def launch_calls(task, plan, buffers, places):
    """Returns the Python of the arguments `whole` and `real` of the C++ function `launch`, and its lines."""
    launches = []
    whole, real = [], []
    temps = {temp["name"] for temp in plan["temps"]}
    if any(launch["op"] != "none" for launch in plan["launches"]):
        launches.append("  const at::NoGradGuard no_gradients;\n")
    for launch in plan["launches"]:
        if launch["op"] != "none":
            line, numbers = _library_step(launch, buffers, temps, sum(map(len, whole)))
            whole.append(numbers)
            launches.append(line)
            continue
        arguments = [launch["kernel"], f"&whole[{sum(map(len, whole))}]"]
        numbers = [*_three(launch["grid"]), *_three(launch["block"]), launch["shared"],
                   *_three(launch["cluster"])]
        for argument in launch["args"]:
            if argument in buffers:
                arguments.append(f"Buffer{{buffers[{buffers.index(argument)}].data_ptr()}}")
            elif argument in task["scalars"]:
                arguments.append(f"real[{len(real)}]")
                real.append(places[argument])
            elif REAL.fullmatch(argument) and not argument.lstrip("-").isdigit():
                arguments.append(argument)
            else:
                arguments.append(f"whole[{sum(map(len, whole)) + len(numbers)}]")
                numbers.append(argument)
        whole.append(numbers)
        launches.append(f"  start({', '.join(arguments)});\n")
    return whole, real, launches


def dimension_lines(task):
    """Returns the Python of each input and scalar by name, and the lines that define the dimensions."""
    lines = []
    forward = set(task["parameters"])
    places = {name: label if label.partition("[")[0] in forward else _member(label) for name, label in task["labels"].items()}
    for dim in task["dims"]:
        found = [f"{places[name]}.shape[{axis}]" for name, spec in task["inputs"].items()
                 for axis, size in enumerate(spec["shape"]) if str(size) == dim]
        lines.append(f"{dim} = {found[0] if found else task['cases']['gpu']['train'][0][dim]}")
    return places, lines


def _body(task, plan):
    """The lines of `forward`, and those of the C++ function `launch`."""
    places, lines = dimension_lines(task)
    device = places[next(iter(task["inputs"]))] + ".device"
    text = json.dumps(plan)
    if "sm_count" in text or "max_shared" in text:
        lines.append(f"properties = torch.cuda.get_device_properties({device})")
        lines.append("sm_count, max_shared = properties.multi_processor_count, "
                     "properties.shared_memory_per_block_optin")
    if "warp_size" in text:
        lines.append("warp_size = 32")
    lines += [f"{let['name']} = {let['text']}" for let in plan["let"]]
    buffers = list(task["inputs"])
    for name, spec in [*task["outputs"].items(), *((temp["name"], temp) for temp in plan["temps"])]:
        if name in buffers:  # an input that is updated in place
            continue
        make = "zeros" if name in plan["zero"] else "empty"
        lines.append(f"{name} = torch.{make}({shape_tuple(spec['shape'])}, dtype=torch.{spec['dtype']}, device={device})")
        buffers.append(name)
    whole, real, launches = launch_calls(task, plan, buffers, places)
    given = [f"{places[name]}.contiguous()" if name in places else name for name in buffers]
    lines.append("_kernels().launch(")
    lines.append(f"    [{', '.join(given)}],")
    lines.append("    [" + ",\n             ".join(", ".join(numbers) for numbers in whole if numbers) + "],")
    lines.append(f"    [{', '.join(real)}])")
    lines.append("return " + ", ".join(places.get(name, name) for name in task["outputs"]))
    return lines, launches


def _device_code(text):
    """A candidate's text after what it finds without an include, and the parts that it includes by name."""
    def part(name):
        # Warpsmith itself has these parts, and rejects a second copy.
        own = "" if name == "prelude" else f"#include <warpsmith/{name}.cuh>\n"
        copy = (TEXTS / f"{name}.cuh").read_text().replace("#pragma once\n", "")
        return f"#ifdef WARPSMITH_HAS_PRELUDE\n{own}#else\n{copy}#endif\n"

    text = re.sub(r"^\s*#\s*include\s*<warpsmith/(bulk|mma)\.cuh>.*$", lambda m: part(m[1]), text, flags=re.M)
    return part("prelude") + "\n// ---- the kernel\n\n" + text.rstrip() + "\n"


def check_names(task, plan):
    names = {*task["inputs"], *task["outputs"], *task["scalars"], *task["dims"]}
    for launch in plan["launches"]:
        known = names | {t["name"] for t in plan["temps"]} | {n["name"] for n in plan["let"]}
        known |= {"if", "else", "int", "trunc_div", "trunc_mod", "ceil_div", "min", "max", "sm_count", "warp_size", "max_shared"}
        texts = [*launch["args"], launch["out"], *launch["grid"], *launch["block"], *sum(launch["settings"].values(), [])]
        used = set(re.findall(r"(?<![\w.])[A-Za-z_]\w*", " ".join(texts)))
        if used - known:
            raise Unusable("another task", f"the kernel uses {', '.join(sorted(used - known))}, and this problem's task "
                           f"has {', '.join(sorted(names))}")


def cuda_source(kernel, launches, default_stream=False):
    """The kernels are launched on PyTorch's current stream, or else on CUDA's default stream."""
    headers, host = HEADERS, HOST_CODE
    if default_stream:
        headers = headers.replace("#include <c10/cuda/CUDAStream.h>\n", "")
        host = host.replace("  config.stream = c10::cuda::getCurrentCUDAStream();\n", "")
    return headers + _device_code(kernel) + host.replace("%LAUNCHES%", "".join(launches))


def task_to_export(source, evaluation=False, dtype=None):
    task = tasks.make(Problem(source, evaluation=evaluation, dtype=dtype))
    if len(task["inputs"]) > MAX_INPUTS:
        raise Unusable("packed", "this problem's weights are packed into flat inputs, which a solution cannot pass")
    return task


def launch_code(task, plan, kernel, default_stream=False):
    """Returns the definitions that build the kernel, and the lines of a function that launches it."""
    check_names(task, plan)
    lines, launches = _body(task, plan)
    cuda = cuda_source(kernel, launches, default_stream)
    quoted = json.dumps(cuda) if "'''" in cuda or cuda.endswith("\\") else f"r'''{cuda}'''"
    first = plan["launches"][0]
    name = re.sub(r"\W", "_", first["kernel"].split("<")[0] or first["op"])
    return "_SOURCE = " + quoted + LOADER_CODE % {"name": f"warpsmith_{name}", "flags": json.dumps(NVCC_FLAGS)}, lines


def write(source, kernel, evaluation=False, dtype=None):
    """The solution's text. `kernel`: a candidate's source. Unusable: why there is none."""
    plan = full_plan(kernel)
    task = task_to_export(source, evaluation, dtype)
    definitions, lines = launch_code(task, plan, kernel)
    body = "\n".join(f"        {line}" for line in lines)
    return source.rstrip() + "\n\n\n" + definitions + PYTHON_CODE % {
        "parameters": ", ".join(task["parameters"]), "body": body,
        "updates_in_place": any(output in task["inputs"] for output in task["outputs"])}
