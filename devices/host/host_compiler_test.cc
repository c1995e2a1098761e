// What the host device refuses, and how it says so.
#include "devices/host/host_compiler.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <cstdlib>
#include <filesystem>

#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "devices/host/host_text.h"
#include "devices/host/object_file.h"
#include "devices/host/test_lane.h"

namespace warpsmith {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

std::string WhyRejected(const Outcome& outcome) {
  const auto* rejected = std::get_if<Rejected>(&outcome);
  return rejected == nullptr ? "not rejected: " + Describe(outcome) : rejected->why;
}

// A kernel with this text before it and this body.
std::string With(const std::string& before, const std::string& body = "y[0] = 1;") {
  return CandidateText("k", "1", "32", "y",
                       before + "\n__global__ void k(float* y) {\n" + body + "\n}\n");
}

TEST(HostCompiler, MacroOptionsReachOnlyTheAuthorsCode) {
  const std::string text = With("// nvcc-options: -DT=2 -DN=3 -DNDEBUG --use_fast_math",
                                "static_assert(T * N == 6); assert(undeclared); y[0] = 1;");
  const CompileReply reply = HostCompiler().Compile({.text = text});
  EXPECT_TRUE(std::holds_alternative<CompiledCandidate>(reply.result))
      << Describe(std::get<Outcome>(reply.result));
}

TEST(HostCompiler, ReportsAtomicsForEachKernel) {
  const CompileResult result = HostCompiler().CompileUnit({.text = R"(
__device__ void count(float* y) { atomicAdd(y, 1.0f); }
__global__ void counts(float* y) { count(y); }
__global__ void stores(float* y) { if constexpr (false) count(y); __threadfence(); y[0] = 1; })",
                                                           .kernels = {"counts", "stores"},
                                                           .recorded = true});
  const auto* compiled = std::get_if<CompiledCandidate>(&result);
  ASSERT_NE(compiled, nullptr) << Describe(std::get<Outcome>(result));
  EXPECT_TRUE(compiled->kernels.at(0).atomics);
  EXPECT_FALSE(compiled->kernels.at(1).atomics);
}

// conda-forge's assembler adds the section .note.gnu.property by default.
TEST(HostCompiler, AcceptsTheAssemblersNoteOfInstructionSets) {
  const TempDirectory folder = *TempDirectory::Make("noting_assembler");
  const std::filesystem::path wrapper = folder.path() / "g++";
  ASSERT_TRUE(WriteFileAtomically(
      wrapper, "#!/bin/sh\nexec " + Toolchain().gxx + " -Wa,-mx86-used-note=yes \"$@\"\n"));
  std::filesystem::permissions(wrapper, std::filesystem::perms::owner_all);
  const std::string path = std::getenv("PATH");
  setenv("PATH", (folder.path().string() + ":" + path).c_str(), 1);
  HostCompiler compiler;
  setenv("PATH", path.c_str(), 1);
  ASSERT_EQ(compiler.toolchain().gxx, wrapper);
  const CompileReply reply = compiler.Compile({.text = With("")});
  EXPECT_TRUE(std::holds_alternative<CompiledCandidate>(reply.result))
      << Describe(std::get<Outcome>(reply.result));
}

TEST(HostCompiler, SaysWhatACpuCannotDo) {
  EXPECT_THAT(WhyRejected(CompileOutcome(With("", "asm volatile(\"membar.gl;\");"))),
              StartsWith("unsupported on the host device: inline PTX (line 11)"));
  EXPECT_THAT(WhyRejected(CompileOutcome(With("#include <mma.h>"))),
              StartsWith("unsupported on the host device: wmma"));
  EXPECT_THAT(WhyRejected(CompileOutcome(With("using namespace nvcuda;"))),
              StartsWith("unsupported on the host device: wmma"));
  EXPECT_THAT(WhyRejected(CompileOutcome(With("#include <cub/block/block_reduce.cuh>"))),
              HasSubstr("device: CUB"));
  EXPECT_THAT(WhyRejected(CompileOutcome(With("#include <cuda/std/array>"))),
              HasSubstr("device: libcu++"));
  EXPECT_THAT(
      WhyRejected(CompileOutcome(With("", "auto g = cooperative_groups::this_grid(); g.sync();"))),
      HasSubstr("device: grid-wide groups"));
  EXPECT_THAT(WhyRejected(CompileOutcome(With("", "y[0] = __shfl_down(y[0], 1);"))),
              HasSubstr("device: shuffles without _sync"));
  EXPECT_THAT(WhyRejected(CompileOutcome(With("", "y = new float[4]; y[0] = 1;"))),
              HasSubstr("device: memory from the device heap"));
}

TEST(HostCompiler, RefusesLaunchesAndHostCode) {
  EXPECT_THAT(WhyRejected(CompileOutcome(With("__global__ void c();", "c<<<1, 1>>>();"))),
              HasSubstr("launches from code"));
  EXPECT_THAT(WhyRejected(CompileOutcome(With("int main() { return 0; }"))),
              AllOf(HasSubstr("host code is not allowed: main (line 9)"),
                    HasSubstr("mark helper functions __device__")));
  EXPECT_THAT(WhyRejected(CompileOutcome(
                  With("__device__ float f(float);\nfloat f(float x) { return x; }"))),
              HasSubstr("host code is not allowed: f (line 10)"));
  EXPECT_THAT(
      WhyRejected(CompileOutcome(With("}\nint f() { return 1; }\nnamespace {"))),
      HasSubstr("host code is not allowed: the code after an unmatched closing brace (line 9)"));
  EXPECT_THAT(WhyRejected(CompileOutcome(With("__host__ void g() {}"))),
              HasSubstr("host code is not allowed: g"));
}

TEST(HostCompiler, RefusesCodeThatWouldRunBeforeTheKernels) {
  EXPECT_THAT(
      WhyRejected(CompileOutcome(With("struct S { int v; __device__ S() : "
                                      "v(__builtin_popcount(clock())) {} };\n__device__ S s;",
                                      "y[0] = s.v;"))),
      HasSubstr("runs before the kernels"));
  for (const char* attribute : {"constructor", "section(\".init\"), used"})
    EXPECT_THAT(WhyRejected(CompileOutcome(With(fmt::format(
                    "__attribute__(({})) __device__ void early() {{ __trap(); }}", attribute)))),
                HasSubstr("is not allowed"));
}

TEST(HostCompiler, RefusesFunctionsOfTheSystem) {
  EXPECT_THAT(WhyRejected(CompileOutcome(
                  With("extern \"C\" int system(const char*);", "y[0] = system(\"id\");"))),
              StartsWith("unsupported on the host device: system"));
  EXPECT_THAT(WhyRejected(CompileOutcome(With("", "y[0] = *(float*)__builtin_malloc(clock());"))),
              StartsWith("unsupported on the host device: malloc"));
}

TEST(HostCompiler, ANameOfLibcsInTheTextIsTheCandidatesOwn) {
  TestLane lane;
  lane.Output("y", Dtype::kFloat32, 1);
  const Outcome outcome = lane.Run(CandidateText("write", "1", "1", "y", R"(
extern "C" __device__ int mmap() { return 3; }
extern "C" __global__ void write(float* y) { y[0] = mmap(); })"));
  EXPECT_TRUE(IsCorrect(outcome)) << Describe(outcome);
  EXPECT_EQ(lane.Floats("y")[0], 3.0f);
}

TEST(HostCompiler, NoWayOfWritingAnIncludeReachesAFile) {
  for (const char* text :
       {"#include \"/etc/passwd\"", "#include <../../secret>", "#inc\\\nlude \"/etc/passwd\"",
        "%:include \"/etc/passwd\"", "#define F \"/etc/passwd\"\n#include F",
        "#include_next <cuda_fp16.h>", "#import \"/etc/passwd\"", "#embed \"/etc/passwd\"",
        "#if __has_include(\"/etc/passwd\")\n#endif", "#line 1 \"/etc/passwd\"",
        "# 1 \"/etc/passwd\"", "#pragma GCC dependency \"/etc/passwd\"",
        "_Pragma(\"GCC dependency \\\"/etc/passwd\\\"\")",
        "_Pragma(\" GCC dependency \\\"/etc/passwd\\\"\")", "#include <vector>",
        "#define NEVER 1'g'/*'\n#include \"/etc/passwd\"\n/* */",
        "const char* s = \"a\\ \n\" \"/*\";\n#include \"/etc/passwd\"\n/* */"}) {
    const std::string why = WhyRejected(CompileOutcome(With(text)));
    EXPECT_THAT(why, AllOf(Not(HasSubstr("not rejected")), Not(HasSubstr("root:")))) << text;
  }
}

TEST(HostCompiler, AssemblyPastedFromPiecesIsNoAssembly) {
  const Outcome outcome =
      CompileOutcome(With("#define P(a, b) a##b", "P(as, m)(\".incbin \\\"/etc/passwd\\\"\");"));
  EXPECT_TRUE(std::holds_alternative<CompileError>(outcome)) << Describe(outcome);
}

TEST(HostCompiler, EveryHeaderOfTheListIsThere) {
  std::string includes;
  for (const std::string& name : HostHeaders()) includes += "#include <" + name + ">\n";
  const Outcome outcome = CompileOutcome(With(includes));
  EXPECT_TRUE(IsCorrect(outcome)) << Describe(outcome);
}

TEST(HostCompiler, MessagesNameTheAuthorsLines) {
  const Outcome outcome = CompileOutcome(With("", "  y[0] = undeclared;"));
  const auto* error = std::get_if<CompileError>(&outcome);
  ASSERT_NE(error, nullptr) << Describe(outcome);
  EXPECT_THAT(
      error->log,
      AllOf(HasSubstr("candidate.cu:11:10: error: 'undeclared' was not declared"),
            HasSubstr("y[0] = undeclared;"), Not(HasSubstr("unit.cc")), Not(HasSubstr("/"))));
  const auto warned = MustCompile(With("", "  int a; y[0] = a;"));
  EXPECT_THAT(warned.log, HasSubstr("candidate.cu:11:"));
}

TEST(HostCompiler, AKernelOfThePlanThatIsNotInTheText) {
  const Outcome outcome =
      CompileOutcome(CandidateText("other<4>", "1", "1", "y", "__global__ void k(float* y) {}\n"));
  const auto* error = std::get_if<CompileError>(&outcome);
  ASSERT_NE(error, nullptr) << Describe(outcome);
  EXPECT_EQ(error->log, "launch plan: the source defines no kernel `other<4>`; it defines k");
  for (const char* text : {"template <int N> __global__ void k(float* y) { y[0] = N; }\n",
                           "__global__ void k(float* y) {}\n__global__ void k(int* y) {}\n"}) {
    const Outcome unclear = CompileOutcome(CandidateText("k", "1", "1", "y", text));
    EXPECT_THAT(Describe(unclear), AllOf(StartsWith("compile_error: launch plan: "),
                                         HasSubstr("; "), Not(HasSubstr("warpsmith"))));
  }
}

TEST(HostCompiler, ReadsTheParametersOfTemplatesAndPlainKernels) {
  const auto compiled = MustCompile(R"(/* warpsmith
launches:
  - {kernel: "k<float, 3>", grid: "1", block: "1", args: "y, 1, 2, 3, 4"}
  - {kernel: ns::plain, grid: "1", block: "1", args: "y"}
  - {kernel: "k<float, 3>", grid: "1", block: "1", args: "y, 1, 2, 3, 4"}
*/
struct Big { float a[4]; };
template <typename T, int N>
__global__ void k(T* y, const T a, unsigned char b, __nv_bfloat16 c, bool d) { y[N] = a; }
namespace ns { __global__ void plain(Big b) { __shared__ Big s[2]; s[0] = b; } }
)");
  ASSERT_EQ(compiled.kernels.size(), 2u);
  EXPECT_EQ(compiled.kernels[0].name, "k<float, 3>");
  EXPECT_EQ(compiled.kernels[0].parameters,
            (std::vector{ParameterType::kPointer, ParameterType::kFloat32, ParameterType::kUint8,
                         ParameterType::kBFloat16, ParameterType::kBool}));
  EXPECT_EQ(compiled.kernels[1].parameters, std::vector{ParameterType::kUnsupported});
  const auto pointers = MustCompile(
      CandidateText("k", "1", "1", "y",
                    "__global__ void k(const long long* a, const volatile double* b, void* c,\n"
                    "                  float4* d, float** e, int f) {}\n"));
  using enum ParameterType;
  EXPECT_EQ(pointers.kernels[0].pointees, (std::vector{kInt64, kFloat64, kUnsupported, kUnsupported,
                                                       kUnsupported, kUnsupported}));
  EXPECT_EQ(compiled.device_kind, DeviceKind::kHost);
}

// Whatever a text does to the few lines that are generated after it, the blame is the text's.
TEST(HostCompiler, NamesOfTheGeneratedTextAreTaken) {
  for (const char* text :
       {"#define warpsmith_kernels other", "#define warpsmith_signatures",
        "#undef WARPSMITH_KERNEL", "__device__ const int warpsmith_signatures = 1;",
        "struct warpsmith_kernel {};"})
    EXPECT_THAT(WhyRejected(CompileOutcome(With(text))), HasSubstr("begin with warpsmith")) << text;
  for (const char* text :
       {"#define const", "#define extern static", "#define unsigned float", "#define int long",
        "#define Paste(a, b) a##b\n__device__ const int Paste(warp, smith_kernels) = 1;"}) {
    const Outcome outcome = CompileOutcome(With(text));
    EXPECT_FALSE(IsInfrastructure(outcome)) << text << ": " << Describe(outcome);
  }
}

// What NVRTC refuses too, with the same outcome.
TEST(HostCompiler, WhatDeviceCodeDoesNotHave) {
  for (const auto& [before, body] : {std::pair{"", "thread_local int n; y[0] = n;"},
                                     {"", "_Float16 h = 1; y[0] = h;"},
                                     {"", "int n = y[1]; float s[n]; s[0] = 1; y[0] = s[n - 1];"},
                                     {"", "y[0] = (float)(__float128)y[1];"}}) {
    const Outcome outcome = CompileOutcome(With(before, body));
    const auto* error = std::get_if<CompileError>(&outcome);
    ASSERT_NE(error, nullptr) << body << ": " << Describe(outcome);
    EXPECT_THAT(error->log, HasSubstr("candidate.cu:11:"));
  }
  for (const char* text : {"float kept;", "int up(int a) { return a + 1; }", "static int n = 3;"})
    EXPECT_THAT(WhyRejected(CompileOutcome(With(text))), HasSubstr("host code is not allowed"))
        << text;
}

TEST(HostCompiler, LimitsOfMemoryAreToldBeforeARun) {
  EXPECT_THAT(WhyRejected(CompileOutcome(With("__device__ float big[20000];",
                                              "big[clock() % 20000] = 1; y[0] = big[3];"))),
              HasSubstr("writable __device__ data of 80"));
  const Outcome outcome = CompileOutcome(
      With("", "__shared__ float s[100000]; s[clock() % 9] = 1; __syncthreads(); y[0] = s[3];"));
  const auto* error = std::get_if<ResourceError>(&outcome);
  ASSERT_NE(error, nullptr) << Describe(outcome);
  EXPECT_THAT(error->limit, HasSubstr("400000 bytes in k; the limit is 49152"));
}

TEST(HostCompiler, StaticSharedMemoryIsWhatEveryGpuHas) {
  const auto with_floats = [](int count) {
    return CompileOutcome(With("", fmt::format("__shared__ float s[{}]; s[clock() % 9] = 1; "
                                               "__syncthreads(); y[0] = s[3];",
                                               count)));
  };
  EXPECT_TRUE(IsCorrect(with_floats(12 * 1024)));
  EXPECT_TRUE(std::holds_alternative<ResourceError>(with_floats(16 * 1024)));
}

TEST(HostCompiler, LaunchBoundsLimitABlock) {
  const std::string text = R"(/* warpsmith
launches:
  - {kernel: "scale<4>", grid: 1, block: 32, args: y}
  - {kernel: plain, grid: 1, block: 32, args: y}
  - {kernel: free, grid: 1, block: 32, args: y}
*/
constexpr int kWarp = 32;
template <int Warps> __global__ void __launch_bounds__(Warps * kWarp) scale(float* y) { *y = 1; }
__global__ __launch_bounds__(96, 2) void plain(float* y) { *y = 1; }
__global__ void free(float* y) { *y = 1; }
)";
  const auto compiled = MustCompile(text);
  ASSERT_EQ(compiled.kernels.size(), 3u);
  EXPECT_EQ(compiled.kernels[0].max_threads_per_block, 128);
  EXPECT_EQ(compiled.kernels[1].max_threads_per_block, 96);
  EXPECT_EQ(compiled.kernels[2].max_threads_per_block, 1024);
}

TEST(HostCompiler, LineEndingsAndAByteOrderMarkDoNoHarm) {
  std::string text = With("#define TWICE(a) \\\n  (2 * (a))", "y[0] = TWICE(2);");
  std::string crlf = "\xef\xbb\xbf";
  for (const char c : text) crlf += c == '\n' ? std::string("\r\n") : std::string(1, c);
  EXPECT_TRUE(IsCorrect(CompileOutcome(crlf))) << Describe(CompileOutcome(crlf));
  EXPECT_THAT(WhyRejected(CompileOutcome(text + std::string(1, '\0'))),
              Not(HasSubstr("not rejected")));
  EXPECT_THAT(WhyRejected(CompileOutcome("__global__ void k() {}")),
              Not(HasSubstr("not rejected")));
}

TEST(HostCompiler, ABombEndsAtTheLimit) {
  HostCompilerOptions options;
  options.limit = std::chrono::milliseconds(500);
  HostCompiler compiler(options);
  CompileRequest request;
  request.text = With(
      "template <int N, unsigned M> struct T { static constexpr unsigned v = T<N - 1, M * 2>::v + "
      "T<N - 1, M * 2 + 1>::v; };\n"
      "template <unsigned M> struct T<0, M> { static constexpr unsigned v = M; };",
      "y[0] = T<25, 1>::v;");
  const auto reply = compiler.Compile(request);
  const auto* outcome = std::get_if<Outcome>(&reply.result);
  ASSERT_NE(outcome, nullptr);
  EXPECT_TRUE(std::holds_alternative<Timeout>(*outcome)) << Describe(*outcome);
}

TEST(HostCompiler, ABinaryBeyondTheLimitOfFilesIsNoMistakeInTheText) {
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_FSIZE, &before), 0);
  const rlimit small{64 << 20, before.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &small), 0);
  const Outcome outcome = CompileOutcome(
      With("__device__ const char large[1 << 27] = {1};", "y[0] = large[clock() % 4];"));
  setrlimit(RLIMIT_FSIZE, &before);
  EXPECT_TRUE(std::holds_alternative<ResourceError>(outcome)) << Describe(outcome);
  EXPECT_THAT(Describe(outcome), testing::HasSubstr("the compiler was stopped"));
}

TEST(HostCompiler, LeavesNothingBehind) {
  auto folder = TempDirectory::Make("host-compiler-test-").value();
  const char* before = std::getenv("TMPDIR");
  const std::string saved = before == nullptr ? "/tmp" : before;
  setenv("TMPDIR", folder.path().c_str(), 1);
  EXPECT_TRUE(IsCorrect(CompileOutcome(With(""))));
  EXPECT_FALSE(IsCorrect(CompileOutcome(With("", "syntax error"))));
  EXPECT_TRUE(std::filesystem::is_empty(folder.path()));
  setenv("TMPDIR", saved.c_str(), 1);
}

TEST(HostCompiler, SaysWhatIsMissing) {
  HostCompilerOptions options;
  options.share = "/nonexistent";
  CompileRequest request;
  request.text = With("");
  const auto reply = HostCompiler(options).Compile(request);
  EXPECT_THAT(Describe(std::get<Outcome>(reply.result)), HasSubstr("no shim in /nonexistent"));
  request.device_kind = DeviceKind::kCuda;
  EXPECT_TRUE(IsInfrastructure(std::get<Outcome>(HostCompiler().Compile(request).result)));
}

TEST(ObjectFile, RefusesBytesThatAreNoObject) {
  EXPECT_FALSE(ReadObject("not an object"));
  std::string object = MakeSharedMemoryObject({"a", "b"}, 64);
  const auto read = ReadObject(object);
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(read->symbols.size(), 2u);
  for (size_t cut = 0; cut < object.size(); cut += 7)
    (void)ReadObject(std::string_view(object).substr(0, cut));
  for (size_t i = 0; i < object.size(); ++i) {
    std::string damaged = object;
    damaged[i] = static_cast<char>(~damaged[i]);
    (void)ReadObject(damaged);
  }
}

}  // namespace
}  // namespace warpsmith
