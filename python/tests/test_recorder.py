"""The ModelNew recorder in its sandbox. tests/solutions covers solutions that launch kernels."""

import textwrap

import pytest
import torch
from recorder_harness import DEVICE, INPUTS, Case, Server

IMPORTS = "import math, os, torch, torch.nn as nn, torch.nn.functional as F\n"
INIT_LINE, FORWARD_LINE = 5, 7  # `source` puts one-line bodies on these lines.


def source(name, init, forward, before=""):
    def body(text):
        return textwrap.indent(textwrap.dedent(text).strip() or "pass", " " * 8)

    return (
        f"{IMPORTS}{before}class {name}(nn.Module):\n"
        f"    def __init__(self, width):\n        super().__init__()\n{body(init)}\n"
        f"    def forward(self, x):\n{body(forward)}\n"
    )


def problem(init="", forward="return x", sizes=None):
    inputs = (
        "rows = 3\nwidth = 4\n"
        "def get_inputs(): return [torch.randn(rows, width)]\n"
        "def get_init_inputs(): return [width]\n"
    )
    return Case(source("Model", init, forward) + inputs, sizes)


def solution(init="", forward="return x", before=""):
    return source("ModelNew", init, forward, before)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    started = Server(tmp_path_factory.mktemp("recorder"))
    started.compile(sources(started, solution(before=EXTENSION)))
    yield started
    started.close()


def record(server, case, text):
    first, recording, _ = server.ask(case.message(text))
    assert first == "started"
    return recording


def collected(server, text, other_files=()):
    message = problem().message(text, compiled=False)
    message["files"].update(other_files)
    return server.ask(message)[1]


def sources(server, text):
    return "\n".join(collected(server, text)["sources"].values())


def kinds(recording):
    return [step.get("operator_name") or step["kind"] for step in recording.get("steps", [])]


def assert_matches(server, case, text):
    recording = record(server, case, text)
    torch.testing.assert_close(case.run(recording)[0], case.expected())
    return recording


@pytest.mark.parametrize(
    ("init", "forward", "steps"),
    [
        ("", "return x.cuda().t().unsqueeze(0)[:, 1:].detach()", []),
        ("", "return F.dropout(x, 0.0).contiguous().to(x.device).float().view(-1)", []),
        ("", "return x.t().reshape(-1)", ["copy_"]),
        ("", "return x.clone().relu_()", ["copy", "relu_"]),
        ("", "return x + torch.zeros_like(x)", ["memset", "add.Tensor"]),
        ("", "return x * torch.tensor([1., 2, 3, 4], device=x.device)", ["upload", "mul.Tensor"]),
        ("", "return x[:, [2, 0]]", ["upload", "index.Tensor"]),
        (
            "",
            "return x.clamp(max=math.inf) / torch.linspace(1, 2, 3)[1].item()",
            ["clamp", "div.Tensor"],
        ),
        ("", "y = x.new_ones(3, 4); y[0] = x[1]; y[1:, 0] = 2; return y", None),
        ("", "return torch.add(x, x, out=torch.empty_like(x)).var(1).sin_()", None),
        ("", "return x.half().double().max(dim=1).values", ["copy_", "copy_", "max.dim"]),
        (
            "self.a = nn.Linear(width, 2); self.b = nn.BatchNorm1d(2)",
            "return self.b(self.a(x))",
            ["linear", "batch_norm"],
        ),
        (
            "self.a = nn.LSTM(width, 2, batch_first=True, bidirectional=True)",
            "return self.a(x[None])[0]",
            None,
        ),
        (
            "self.a = nn.TransformerEncoderLayer(width, 2, 8, 0.0)",
            "return self.a(x[:, None])",
            None,
        ),
    ],
)
def test_records_operators_that_compute_the_same_result(server, init, forward, steps):
    case = problem(init, forward.replace(".cuda()", ""))
    recording = assert_matches(server, case, solution(init, forward))
    assert steps is None or kinds(recording) == steps


LAYERS = "self.fc = nn.Linear(width, width); self.norm = nn.LayerNorm(width)"
NORM = "self.gamma = nn.Parameter(torch.ones(4)); self.beta = nn.Parameter(torch.zeros(4))"


@pytest.mark.parametrize(
    ("init", "linear"),
    [
        ("self.renamed = nn.Linear(4, 4).cuda()", "self.renamed(x)"),
        ("self.unused = nn.Linear(4, 4); self.fc = nn.Linear(4, 4)", "self.fc(x)"),
        (
            "fc = nn.Linear(4, 4); self.b = fc.bias; self.w = fc.weight.t().contiguous().cuda()",
            "x @ self.w + self.b",
        ),
        ("self.fc = nn.Linear(4, 4); self.fc.weight.data *= 2", "self.fc(x / 2)"),
        ("self.fc = nn.Linear(4, 4).double()", "self.fc(x.double()).float()"),
        (
            "self.w = nn.Parameter(torch.randn(4, 4)); self.b = nn.Parameter(torch.randn(4))",
            "F.linear(x, self.w, self.b)",
        ),
    ],
)
def test_binds_weights_by_name_seed_or_order(server, init, linear):
    forward = f"return F.layer_norm({linear}, [4], self.gamma, self.beta)"
    case = problem(LAYERS, "return self.norm(self.fc(x))")
    assert_matches(server, case, solution(f"{init}\n{NORM}", forward))


def test_binds_deep_copies_of_a_layer_in_order(server):
    init = "import copy; self.a = nn.Linear(4, 4); self.b = copy.deepcopy(self.a)"
    forward = "return self.b(self.a(x))"
    renamed = (text.replace("self.", "self.new_") for text in (init, forward))
    assert_matches(server, problem(init, forward), solution(*renamed))


def test_computes_a_folded_weight_from_the_inputs(server):
    init = f"{LAYERS}; self.register_buffer('folded', self.norm.weight * self.fc.bias)"
    case = problem(LAYERS, "return x * self.norm.weight * self.fc.bias")
    assert_matches(server, case, solution(init, "return x * self.folded"))


def test_gives_the_solutions_own_sizes_the_values_of_the_case(server):
    case = problem(forward="return x.view(rows, 2, 2)", sizes={"rows": 5})
    assert_matches(server, case, solution(forward="return x.view(rows, 2, 2)", before="rows = 3\n"))


def test_reports_a_gpu(server):
    forward = """
        assert x.is_cuda and x.device == torch.device('cuda:0') and not torch.ones(1).is_cuda
        assert torch.cuda.is_available() and torch.ones(1, device='cuda').is_cuda
        with torch.cuda.stream(torch.cuda.Stream()):
            print(x.data_ptr(), torch.cuda.get_device_properties(0).multi_processor_count)
        torch.cuda.synchronize()
        return x
    """
    recording = assert_matches(server, problem(), solution(forward=forward))
    assert recording["output"] == f"{INPUTS} 2\n"


@pytest.mark.parametrize(
    ("architecture", "threads", "reserved"),
    [
        ("sm_75", 1024, 0),
        ("sm_80", 2048, 1024),
        ("sm_86", 1536, 1024),
        ("sm_89", 1536, 1024),
        ("sm_90a", 2048, 1024),
        ("sm_100a", 2048, 1024),
        ("sm_120a", 1536, 1024),
    ],
)
def test_reports_the_limits_of_an_sm(server, monkeypatch, architecture, threads, reserved):
    monkeypatch.setitem(DEVICE, "kind", "cuda")
    monkeypatch.setitem(DEVICE, "architecture", architecture)
    forward = """
        gpu = torch.cuda.get_device_properties(0)
        reserved = gpu.shared_memory_per_multiprocessor - gpu.shared_memory_per_block_optin
        print(gpu.max_threads_per_multi_processor, reserved)
        return x
    """
    recording = assert_matches(server, problem(), solution(forward=forward))
    assert recording["output"] == f"{threads} {reserved}\n"


@pytest.mark.parametrize(
    ("init", "forward", "reason"),
    [
        ("", "return x * x.sum().item()", "`item` needs a tensor's values"),
        ("", "return x if x.sum() > 0 else -x", "`item` needs a tensor's values"),
        ("", "return x[x > 0]", "needs a tensor's values"),
        ("", "return torch.tensor(x.tolist())", "`tolist` needs"),
        ("", "return x.cpu().cuda()", "a copy to the CPU needs"),
        ("", "return F.dropout(x, 0.5)", "random numbers"),
        ("self.p = nn.Parameter(torch.randn(4))", "return x + self.p", f"from line {INIT_LINE}"),
        ("", "return torch.linalg.inv(x[:, :3])", "is not supported"),
        ("", "import subprocess; subprocess.run(['nvcc'])", "cannot start programs"),
    ],
)
def test_rejects_with_the_line(server, init, forward, reason):
    rejection = record(server, problem(), solution(init, forward))["problem"]
    assert rejection.startswith(f"line {FORWARD_LINE}: ") and reason in rejection


def record_calls(server, case, text, calls):
    """Offers each one-element input's value, as the worker does."""
    message = case.message(text)
    message["request"]["calls"] = calls
    for buffer, tensor in zip(message["request"]["buffers"], case.inputs.values(), strict=True):
        if tensor.numel() == 1:
            buffer["spec"]["value"] = tensor.item()
    return server.ask(message)[1]


def test_later_calls_get_a_new_address_and_a_refilled_tensor(server):
    forward = "print('call'); self.seen.append(x); return x * len(set(map(id, self.seen)))"
    recording = record_calls(server, problem(), solution("self.seen = []", forward), 4)
    calls = recording["later_calls"]
    second, third, fourth = (call["arguments"][0] for call in calls)
    assert INPUTS == fourth != second == third
    assert [call["steps"][0]["operands"][1]["integers"] for call in calls] == [[2]] * 3
    assert recording["output"] == "call\n"


def test_names_the_call_that_raises(server):
    text = solution("self.left = [1, 2]", "self.left.pop(); return x")
    assert record_calls(server, problem(), text, 9)["error"].endswith("(in call 3 of forward)")


def test_calls_a_long_forward_only_twice(server):
    text = solution(forward="for _ in range(600): x = x.relu()\nreturn x")
    assert len(record_calls(server, problem(), text, 128)["later_calls"]) == 1


@pytest.mark.parametrize(
    ("update", "later"),
    [("self.h = self.h + x", 0), ("self.h.add_(x)", 0), ("self.h = self.h.to(x.device)", 2)],
)
def test_calls_only_once_if_the_reference_keeps_state(server, update, later):
    bodies = "self.register_buffer('h', torch.randn(3, 4))", f"{update}; return x * self.h"
    recording = record_calls(server, problem(*bodies), solution(*bodies), 3)
    assert not recording["error"] and len(recording["later_calls"]) == later


SCALARS = "self.a = nn.Parameter(torch.tensor(1.0)); self.b = nn.Parameter(torch.ones(1))"


@pytest.mark.parametrize(
    ("init", "forward", "read"),
    [
        ("", "return x * self.a.item() * float(self.b)", [1, 2]),
        ("", "return x * self.a * self.b.cpu().tolist()[0]", [2]),
        ("", "return x * self.a * (self.a * self.b).item() / self.a", [1, 2]),
        ("self.number = self.b.item()", "return x * self.number * self.a", [2]),
        ("", "return x * (self.a * self.b)", []),
    ],
)
def test_host_code_reads_one_element_weights(server, init, forward, read):
    case = problem(SCALARS, "return x * self.a * self.b")
    recording = record_calls(server, case, solution(f"{SCALARS}\n{init}", forward), 3)
    torch.testing.assert_close(case.run(recording)[0], case.expected())
    assert sorted(recording["read_inputs"]) == read


@pytest.mark.parametrize("number", ["self.a * x.sum()", "self.a.add_(x.sum())"])
def test_host_code_cannot_read_a_weight_that_met_an_argument(server, number):
    case = problem(SCALARS, "return x * self.a * self.b")
    recording = record_calls(server, case, solution(SCALARS, f"return x * ({number}).item()"), 1)
    assert "`item` needs" in recording["problem"]


def test_an_except_clause_cannot_hide_a_rejection(server):
    forward = "try: x.sum().item()\nexcept BaseException: pass\nreturn x"
    assert "`item`" in record(server, problem(), solution(forward=forward))["problem"]


def test_cannot_read_the_machines_files(server):
    recording = record(server, problem(), solution(forward=f"open({__file__!r}).read()"))
    # A private root hides the file, and Landlock alone denies it.
    assert "Error: [Errno" in recording["error"] + recording["problem"]


def test_rejects_a_tensor_subclass_as_a_result(server):
    text = solution(forward="return x.as_subclass(Lazy)", before="class Lazy(torch.Tensor): pass\n")
    assert "type Lazy" in record(server, problem(), text)["problem"]


@pytest.mark.parametrize(
    ("forward", "error"),
    [
        ("return x @ x", "RuntimeError"),
        ("return x + torch.ones(4)", "RuntimeError: Expected all tensors to be on the same device"),
        ("os.fork()", "PermissionError"),
        ("import socket; socket.socket()", "PermissionError"),
        ("torch.cuda.CUDAGraph().replay()", "without a successful capture"),
    ],
)
def test_reports_an_exception_with_the_line(server, forward, error):
    reported = record(server, problem(), solution(forward=forward))["error"]
    assert reported.startswith(f"line {FORWARD_LINE}: ") and error in reported


def test_a_process_leaves_nothing_to_the_next(server):
    patch = "torch.relu = torch.neg; os._exit(7)"
    assert server.ask(problem().message(solution(patch))) == ("started", None, "exit 7")
    forward = "return torch.relu(x)"
    assert_matches(server, problem(forward=forward), solution(forward=forward))


def test_blames_a_broken_problem_on_the_task(server):
    message = problem().message(solution())
    message["problem"] += "raise ValueError('broken')"
    assert server.ask(message)[0] == "problem ValueError: broken"


def test_reports_a_file_that_cannot_be_executed(server):
    reply = server.ask(problem().message(solution(before="import absent\n"), compiled=False))[1]
    assert reply == {"error": "line 2: ModuleNotFoundError: No module named 'absent'"}


LOAD = "from torch.utils.cpp_extension import load, load_inline\n"


def test_collects_sources_with_the_lines_of_the_python_file(server):
    call = "load_inline('e', 'int f();', '''\nint f() {}''', extra_cuda_cflags=['-DA'])\n"
    reply = collected(server, solution(before=LOAD + call))
    assert reply["sources"]["e/cuda.cu"].splitlines()[3] == "int f() {}"
    assert reply["options"] == "-DA"


def test_renames_what_two_extensions_define_and_finds_late_ones(server):
    forward = """
        y = load_inline('a', 'int f() { return 1; }', functions=['f']).f(x)
        return load_inline('b', 'int f() { return 2; }', functions=['f']).f(y)
    """
    text = sources(server, solution(forward=forward, before=LOAD))
    assert "int f() { return 1; }" in text and "int f_2() { return 2; }" in text
    assert 'm.def("f", f_2);' in text


def test_collects_sources_from_written_files(server):
    before = textwrap.dedent("""
        import pathlib, tempfile
        folder = pathlib.Path(tempfile.mkdtemp())
        (folder / 'k.cu').write_text('int kernel;')
        with open(os.path.join(folder, 'k.h'), 'w') as file: file.write('int header;')
        load('e', [folder / 'k.cu'])
    """)
    files = collected(server, solution(before=LOAD + before))["sources"]
    expected = {"e/k.h": "int header;", "e/k.cu": "int kernel;"}
    assert {path: text.strip() for path, text in files.items()} == expected


def test_a_solution_may_write_its_sources_to_pytorchs_build_directory(server):
    before = textwrap.dedent("""
        import pathlib
        from torch.utils.cpp_extension import _get_build_directory
        file = pathlib.Path(_get_build_directory('e', verbose=False)) / 'k.cu'
        file.parent.mkdir(parents=True, exist_ok=True)
        if not file.exists(): file.write_text('int kernel;')
        load('e', [str(file)])
    """)
    assert "int kernel;" in sources(server, solution(before=LOAD + before))


def test_a_solution_finds_the_programs_that_would_build_it(server):
    before = textwrap.dedent("""
        import ninja, shutil
        assert shutil.which('nvcc') == os.path.join(ninja.BIN_DIR, 'nvcc')
        assert os.path.isfile(shutil.which('ninja')) and os.path.exists('/usr/local/cuda/bin/nvcc')
        load_inline('e', 'int built;')
    """)
    assert "int built;" in sources(server, solution(before=LOAD + before))


def test_collects_the_layout_of_cuda_agent(server):
    binding = "kernels/k_binding.cpp"
    files = {"binding.cpp": "fixed\n", binding: '#include "../binding_registry.h"\nint binding;\n'}
    assert collected(server, solution(before="import cuda_extension\n"), files) == {
        "sources": {binding: "#include <warpsmith_agent_registry.h>\nint binding;\n"},
        "options": "--use_fast_math",
    }


EXTENSION = f"""{LOAD}ext = load_inline('ext', r'''
#include <torch/extension.h>
using namespace torch::indexing;
torch::Tensor operators(const torch::Tensor& x, std::vector<int64_t> dims,
                        c10::optional<torch::Tensor> bias, double scale) {{
  TORCH_CHECK(x.is_cuda() && x.is_contiguous() && x.dtype() == torch::kFloat32, "bad ", x.sizes());
  auto out = torch::zeros({{x.size(0), x.size(-1)}}, x.options());
  out += 1 - x.mean(dims, true) * scale + x.var({{1}}, false, true);
  out.index({{0, Slice(1, None)}}) = std::get<0>(torch::max(x, 0)).slice(0, 1);
  auto table = torch::empty(4, torch::kInt32);
  for (int i = 0; i < 4; ++i) table.data_ptr<int>()[i] = i;
  out = torch::cat({{out, torch::relu(x)}}, 0) * table.to(x.device());
  return bias ? out + *bias : out;
}}
std::tuple<int64_t, torch::Tensor> dispatch(py::object module) {{
  auto weight = module.attr("weight").cast<torch::Tensor>();
  int64_t size = 0;
  AT_DISPATCH_FLOATING_TYPES_AND_HALF(weight.type(), "f", [&] {{ size = sizeof(scalar_t); }});
  return {{size, weight}};
}}
float read(torch::Tensor& x, int) {{ return x.sum().item<float>(); }}
PYBIND11_MODULE(TORCH_EXTENSION_NAME, m) {{
  m.def("operators", &operators, "doc", py::arg("x"), py::arg("dims"),
        py::arg("bias") = py::none(), py::arg("scale") = 2.0);
  m.def("dispatch", dispatch);
  m.def("clear", [](torch::Tensor x) {{ C10_CUDA_CHECK(cudaMemset(x.data_ptr(), 0, 16)); }});
  m.def("clear_on_side", [](torch::Tensor x) {{
    const c10::cuda::CUDAStreamGuard guard(c10::cuda::getStreamFromPool());
    cudaMemsetAsync(x.data_ptr(), 0, 16, at::cuda::getCurrentCUDAStream());
    return x + 1;
  }});
  m.def("keep", [](torch::Tensor x) {{ static auto kept = x * 2; return kept + (x + 1); }});
  m.def("read", static_cast<float (*)(torch::Tensor&, int)>(read));
  m.def("as_double", [](torch::Tensor x) {{ x.data_ptr<double>(); }});
}}
TORCH_LIBRARY(custom, m) {{ m.def("twice(Tensor x) -> Tensor"); }}
TORCH_LIBRARY_IMPL(custom, CUDA, m) {{ m.impl("twice", [](torch::Tensor x) {{ return x * 2; }}); }}
''')
"""


def test_an_extension_uses_factories_operators_and_cpu_tensors(server):
    reference = """
        out = (1 - x.mean(1, True) * 3 + x.var(1, False, True)).repeat(1, 4)
        out[0, 1:] = x.max(0)[0][1:]
        return torch.cat([out, x.relu()]) * torch.arange(4) * 2
    """
    forward = "return torch.ops.custom.twice(ext.operators(x, [1], scale=3))"
    assert_matches(server, problem(forward=reference), solution("", forward, EXTENSION))


def operations(recording, *wanted):
    return [one for one in recording["stream_operations"] if one["kind"] in wanted]


def test_python_and_an_extension_share_the_current_stream(server):
    forward = """
        with torch.cuda.Stream():
            return ext.clear_on_side(x + 1) + 1
    """
    steps = record(server, problem(), solution("", forward, EXTENSION))["steps"]
    assert [step["stream"] for step in steps] == [1, 2, 2, 1]


def test_releases_only_the_tensors_to_which_nothing_refers(server):
    forward = "view = (x - 1)[0]; y = ext.keep(x); return ext.keep(x) * y * view"
    recording = record(server, problem(), solution("", forward, EXTENSION))
    results = [step["results"][0]["address"] for step in recording["steps"]]
    released = [address for one in operations(recording, "release") for address in one["addresses"]]
    # These are both results of `x + 1`, and the second result of `keep`.
    assert released == [results[2], results[4], results[5]]


@pytest.mark.parametrize(("protection", "reuses"), [("pass", 1), ("t.record_stream(side)", 0)])
def test_reports_reused_memory_unless_a_stream_was_recorded(server, protection, reuses):
    forward = f"side = torch.cuda.Stream(); t = x + 1; {protection}; del t; return x + 2"
    assert len(operations(record(server, problem(), solution("", forward)), "reuse")) == reuses


def test_a_solution_can_recover_from_a_failed_capture(server):
    forward = """
        try:
            with torch.cuda.graph(torch.cuda.CUDAGraph()):
                y = x + 2
                torch.cuda.synchronize()
        except RuntimeError as error:
            print(error)
            y = x + 1
        return y
    """
    recording = assert_matches(server, problem(forward="return x + 1"), solution("", forward))
    assert "synchronizes the device during a capture" in recording["output"]


def test_an_extension_calls_the_recording_runtime_instead_of_nvidias(server):
    text = solution("", "y = x + 1; ext.clear(y); return y", EXTENSION)
    recording = assert_matches(server, problem(forward="y = x + 1; y[0] = 0; return y"), text)
    assert kinds(recording) == ["add.Tensor", "memset"]


def test_an_extension_takes_objects_and_returns_tuples(server):
    init = "self.fc = nn.Linear(4, 3)"
    text = solution(init, "size, weight = ext.dispatch(self.fc); return weight * size", EXTENSION)
    assert_matches(server, problem(init, "return self.fc.weight * 4"), text)


@pytest.mark.parametrize(
    ("call", "member", "message"),
    [
        ("operators(x.t(), [1])", "error", "RuntimeError: bad [4, 3]"),
        ("operators(x, [7])", "error", "Dimension out of range"),
        ("operators(x)", "error", "TypeError: operators(): incompatible function arguments"),
        ("read(x, 1.5)", "error", "expected int, got float"),
        ("as_double(x)", "error", "expected scalar type Double but found Float"),
        ("absent(x)", "error", "AttributeError: the extension has no function 'absent'"),
        ("read(x, 1)", "problem", "`item` needs a tensor's values"),
    ],
)
def test_reports_the_failure_of_an_extension(server, call, member, message):
    assert message in record(server, problem(), solution("", f"ext.{call}", EXTENSION))[member]
