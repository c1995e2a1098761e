#include "evaluator/compiler/recording_compiler.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/model/outcomes/outcome.h"
#include "devices/cuda/nvrtc_compiler.h"
#include "devices/host/host_compiler.h"
#include "evaluator/compiler/nvcc_only.h"

namespace warpsmith {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::Field;
using ::testing::HasSubstr;
using ::testing::StartsWith;
using ::testing::UnorderedElementsAre;

CompileResult CompileRecorded(std::string text, DeviceKind device = DeviceKind::kHost,
                              CandidateForm form = CandidateForm::kLauncher) {
  std::unique_ptr<DeviceCompiler> compiler = std::make_unique<HostCompiler>();
  if (device == DeviceKind::kCuda) compiler = std::make_unique<NvrtcCompiler>();
  const CompileRequest request{
      .text = std::move(text), .device_kind = device, .architecture = "sm_90a", .form = form};
  RecordingCompilerOptions options;
  if (form == CandidateForm::kModelNew)
    options.pytorch =
        PyTorchHeaders::Prepare(PyTorchHeaderCache(""), CxxStandardOf(""), {}).value();
  return RecordingCompiler(std::move(compiler), options).Compile(request).result;
}

// Returns a compile error's log, or another outcome's name and description.
std::string FailureOf(const CompileResult& result) {
  const auto* outcome = std::get_if<Outcome>(&result);
  if (outcome == nullptr) return "";
  const auto* error = std::get_if<CompileError>(outcome);
  return error != nullptr ? error->log : OutcomeName(*outcome) + (": " + Describe(*outcome));
}

std::vector<std::string> CompiledKernelNames(const CompileResult& result) {
  std::vector<std::string> names;
  for (const KernelInfo& kernel : std::get<CompiledCandidate>(result).kernels)
    names.push_back(kernel.name);
  return names;
}

class RecordingCompilerOn : public ::testing::TestWithParam<DeviceKind> {};

TEST_P(RecordingCompilerOn, CompilesEveryKernelThatTheHostCodeCanLaunch) {
  const CompileResult result = CompileRecorded(R"cuda(// nvcc-options: -DWIDTH=8
#include <cuda_runtime.h>
#include <vector>
#include "solve.h"
#define DEFINE(name, op) __global__ void name##_kernel(float* x) { *x = op(*x); }
#define DISPATCH(n, ...) if (n > 9) { constexpr int N = WIDTH; __VA_ARGS__; } \
  else { constexpr int N = 1; __VA_ARGS__; }
enum class Mode { kAdd, kScale };
namespace ops {
struct Params { float* out; int n; Params(const std::vector<int>& v) : n(v.size()) {} };
__constant__ float table[4];
__device__ float twice(float x) { return 2 * x; }
namespace {
template <class T, int N, Mode M = Mode::kScale> __global__ void scale(T* x, Params p, int) {
#pragma unroll N
  for (int i = 0; i < N; ++i) p.out[i] = table[i % 4] * static_cast<float>(x[i]);
}
}
}
DEFINE(exp, expf)
template <float (*F)(float)> static __global__ void map(float* x) { *x = F(*x); }
__device__ void advance(int64_t* x) { ++*x; }
template <class T> __global__ void step(T* x) { advance(x); }
__global__ void fill(float* x) { *x = 1; }
__global__ void fill(int* x, float) { *x = 1; }
extern "C" __global__ void plain() {}
__global__ void unused() { asm("trap;"); }
extern "C" void solve(float* x, half* h, int64_t* k, size_t n) {
  cudaMemcpyToSymbol(ops::table, x, 16);
  ops::Params p({1, 2});
  DISPATCH(n, ops::scale<float, N><<<1, 1>>>(x, p, n))
  [&] { ops::scale<half, 2, Mode::kAdd><<<1, 1>>>(h, p, 0.5); }();
  exp_kernel<<<1, 1>>>(x);
  map<ops::twice><<<1, 1>>>(x);
  step<<<1, 1>>>(k);
  fill<<<1, 1>>>(x);
  cudaLaunchKernel((void*)plain, 1, 1, nullptr, 0, 0);
}
int main() { unused<<<1, 1>>>(); }
)cuda",
                                               GetParam());
  ASSERT_EQ(FailureOf(result), "");
  EXPECT_THAT(
      CompiledKernelNames(result),
      UnorderedElementsAre("ops::scale<float, 8, (Mode)1>", "ops::scale<float, 1, (Mode)1>",
                           "ops::scale<__half, 2, (Mode)0>", "exp_kernel", "map<&ops::twice>",
                           "step<long>", "fill_overload1", "fill_overload2", "plain"));
  const auto& compiled = std::get<CompiledCandidate>(result);
  for (const KernelInfo& kernel : compiled.kernels) {
    if (kernel.name.starts_with("fill")) {
      EXPECT_EQ(kernel.parameters.size(), kernel.name == "fill_overload1" ? 1 : 2);
    } else if (kernel.name.starts_with("ops::scale")) {
      EXPECT_THAT(kernel.parameter_bytes, ElementsAre(8, 16, 4));
    }
  }
  EXPECT_THAT(compiled.variables, ElementsAre(AllOf(Field(&DeviceVariable::name, "ops::table"),
                                                    Field(&DeviceVariable::bytes, 16))));
  EXPECT_EQ(compiled.form, CandidateForm::kLauncher);
  EXPECT_THAT(compiled.host_code, StartsWith("\177ELF"));
}

TEST_P(RecordingCompilerOn, CompilesExtensionsWhoseStaticNamesClash) {
  const CompileResult result = CompileRecorded(
      "// file: a.cu\n#include <torch/types.h>"
      R"cuda(
template <class T> static __global__ void k(torch::PackedTensorAccessor32<T, 1> x) {
  x[0] = x[0] * 2;
}
void a(torch::Tensor x) {
  AT_DISPATCH_FLOATING_TYPES_AND_HALF(x.scalar_type(), "a", [&] {
    k<<<1, 1>>>(x.packed_accessor32<scalar_t, 1>());
  });
}
// file: b.cu
)cuda"
      "#include <torch/extension.h>"
      R"cuda(
static __global__ void k(float* x) { *x = 1; }
void a(torch::Tensor x);
PYBIND11_MODULE(b, m) {
  m.def("a", &a);
  m.def("b", [](torch::Tensor x) { k<<<1, 1>>>(x.data_ptr<float>()); });
}
)cuda",
      GetParam(), CandidateForm::kModelNew);
  ASSERT_EQ(FailureOf(result), "");
  EXPECT_THAT(CompiledKernelNames(result),
              UnorderedElementsAre("k<float>", "k<double>", "k<c10::Half>", "k"));
}

TEST_P(RecordingCompilerOn, ReportsADeviceErrorInTheAuthorsFile) {
  EXPECT_THAT(FailureOf(CompileRecorded("// file: main.cu\nvoid helper() {}\n#include \"k.cuh\"\n"
                                        "void solve() { k<<<1, 1>>>(); }\n"
                                        "// file: k.cuh\n\n__global__ void k() { helper(); }\n",
                                        GetParam())),
              AllOf(StartsWith(GetParam() == DeviceKind::kHost ? "k.cuh:2:" : "k.cuh(2)"),
                    HasSubstr("main.cu:1: note: helper is a host function")));
}

INSTANTIATE_TEST_SUITE_P(Devices, RecordingCompilerOn,
                         ::testing::Values(DeviceKind::kHost, DeviceKind::kCuda),
                         [](const auto& device) { return std::string(ToString(device.param)); });

TEST(RecordingCompiler, CompilesAModelNewWithoutExtensions) {
  const CompileResult result =
      CompileRecorded("// no extension\n", DeviceKind::kHost, CandidateForm::kModelNew);
  ASSERT_EQ(FailureOf(result), "");
  EXPECT_THAT(CompiledKernelNames(result), ElementsAre());
}

std::string ExtensionFailure(const std::string& file, const std::string& code) {
  return FailureOf(CompileRecorded("// file: " + file + "\n#include <torch/extension.h>\n" + code,
                                   DeviceKind::kHost, CandidateForm::kModelNew));
}

TEST(RecordingCompiler, LetsPyTorchsHeadersRefuseWhatTheStandinsAccept) {
  EXPECT_THAT(ExtensionFailure("a.cu", "void unused() {\n  C10_CUDA_KERNEL_LAUNCH_CHECK();\n}"),
              AllOf(StartsWith("a.cu:3:3: error: "), HasSubstr("C10_CUDA_KERNEL_LAUNCH_CHECK")));
  for (const auto& [file, code] : {
           std::pair{"a.cu", "auto Stream() { return at::cuda::getCurrentCUDAStream(); }"},
           {"a.cu", "#include <THC/THC.h>"},
           {"a.cu", "#include <ATen/cuda/Absent.cuh>"},
           {"a.cu", "#include <thrust/pair.h>\nvoid f() { AT_CUDA_CHECK(cudaSuccess); }"},
           {"a.cpp", "void Launch(cudaStream_t stream);"},
           {"a.cpp", "PYBIND11_MODULE(a, m) { m.def(\"f\", undeclared); }"},
           {"a.cpp", "void f(int); void f(float);\nPYBIND11_MODULE(a, m) { m.def(\"f\", f); }"},
           {"a.cpp",
            "#include <cuda_runtime.h>\n__global__ void k() {}\nvoid f() { k<<<1, 1>>>(); }"},
       })
    EXPECT_THAT(ExtensionFailure(file, code), AllOf(StartsWith(file), HasSubstr("error: ")))
        << code;
}

TEST(RecordingCompiler, AcceptsWhatNvccAddsToHostCode) {
  EXPECT_EQ(ExtensionFailure("a.cu", R"cuda(#include <ATen/cuda/CUDAContext.h>
#include <cooperative_groups.h>
namespace cg = cooperative_groups;
__global__ void __launch_bounds__(64) k(half* x) { *x = 0; }
__host__ __device__ float unused(float x) { return __expf(x); }
void Run(torch::Tensor x) {
  cudaFuncSetAttribute(k, cudaFuncAttributeMaxDynamicSharedMemorySize, 1024);
  const dim3 grid{min(4, 5), x.size(at::maybe_wrap_dim(-1, x.dim()))};
  k<<<grid, 64, 0, at::cuda::getCurrentCUDAStream()>>>((half*)x.data_ptr<at::Half>());
}
PYBIND11_MODULE(a, m) { m.def("run", &Run); })cuda"),
            "");
}

TEST(RecordingCompiler, MasksValidCodeThatTheStandinsLack) {
  EXPECT_THAT(ExtensionFailure("a.cpp", "const auto kEmpty = c10::DispatchKeySet().empty();"),
              AllOf(HasSubstr("infrastructure(unsupported)"), HasSubstr("DispatchKeySet")));
}

TEST(RecordingCompiler, DoesNotBlameAStatementExpressionOnItsAuthor) {
  const auto failure_of = [](const std::string& value) {
    return FailureOf(CompileRecorded("__global__ void k(float* x) { *x = " + value +
                                         "; }\nvoid solve(float* x) { k<<<1, 1>>>(x); }",
                                     DeviceKind::kCuda));
  };
  EXPECT_THAT(failure_of("({ float y = *x; y * y; })"), HasSubstr("infrastructure(unsupported)"));
  EXPECT_THAT(failure_of("fabsf({1.0f}) + "), HasSubstr("error: expected an expression"));
}

TEST(RecordingCompiler, DoesNotBlameALaunchInCutlassUtilitiesOnItsAuthor) {
  const std::string error = ":173:22: error: expected primary-expression before '<' token\n";
  const std::string header = "/include/cutlass/util/mixed_dtype_utils.hpp";
  EXPECT_TRUE(FailsAtALaunchOfCutlassUtilities("In file included from a.cu\n" + header + error));
  EXPECT_FALSE(FailsAtALaunchOfCutlassUtilities(header + ": note: here\na.cu" + error));
}

TEST(CxxStandardOf, FollowsTheExtensionsOptions) {
  EXPECT_EQ(CxxStandardOf("// -std=c++20\n// nvcc-options: -O3\n"), 17);
  EXPECT_EQ(CxxStandardOf("// nvcc-options: -O3 --std=c++20\n"), 20);
  EXPECT_EQ(CxxStandardOf("// nvcc-options: -std=c++14\n"), 14);
}

TEST(RecordingCompiler, ExplainsFailuresOfTheHostPart) {
  EXPECT_THAT(FailureOf(CompileRecorded("#include \"utils.h\"\nvoid solve() {\n  helper();\n}")),
              AllOf(StartsWith("candidate.cu:3:3: error: "), HasSubstr("3 |   helper();"),
                    HasSubstr("the header utils.h is not available")));
  EXPECT_THAT(FailureOf(CompileRecorded("#include <cub/device/device_scan.cuh>\n"
                                        "void solve(float* x) { cub::DeviceScan::Sum(x); }")),
              AllOf(StartsWith("rejected"), HasSubstr("cannot use CUB's device-wide")));
  EXPECT_THAT(FailureOf(CompileRecorded("void helper();\nvoid solve() { helper(); }")),
              AllOf(StartsWith("candidate.cu: error: undefined"), HasSubstr("helper()")));
}

TEST(RecordingCompiler, AppliesTheDeviceChecksToTheDevicePart) {
  EXPECT_THAT(
      FailureOf(CompileRecorded("#define J(a, b) a##b\n__global__ void k() {\n"
                                "  J(as, m)(\"trap;\"); }\nvoid solve() { k<<<1, 1>>>(); }")),
      HasSubstr("unsupported on the host device: inline PTX (line 3)"));
}

TEST(RecordingCompiler, KeepsTheErrorsOfOtherForms) {
  EXPECT_THAT(FailureOf(CompileRecorded("/* warpsmth */ __global__ void k() {}")),
              HasSubstr("no launch plan"));
  EXPECT_THAT(FailureOf(CompileRecorded("import triton\n")), HasSubstr("no class ModelNew"));
  EXPECT_THAT(FailureOf(CompileRecorded("class ModelNew(nn.Module): pass\n")),
              HasSubstr("with its KernelBench problem"));
}

}  // namespace
}  // namespace warpsmith
