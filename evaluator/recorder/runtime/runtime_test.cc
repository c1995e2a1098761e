// Compiles test_host_part.cu against the stand-in, and runs it as a recorder.
#include <dlfcn.h>
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/subprocess.h"
#include "devices/host/toolchain.h"
#include "evaluator/recorder/core/recording_format.h"
#include "evaluator/recorder/toolchain/host_part.h"

namespace warpsmith::recorder {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::EndsWith;
using testing::HasSubstr;
using testing::StartsWith;
using Triple = std::array<uint32_t, 3>;

constexpr uint64_t kX = uint64_t{1} << 44, kY = kX + (uint64_t{1} << 32), kScratch = 2 * kX;
constexpr const char* kXHex = "0000000000100000";

class HostPart {
 public:
  explicit HostPart(std::string source) : source_(std::move(source)) {}

  void Build(CandidateForm form) {
    const std::string share = ShareDirectory() / "recorder";
    std::ofstream(Path("candidate.cu")) << source_;
    std::vector<std::string> compile = HostPartFlags(share, form);
    compile.insert(compile.begin(), Toolchain().gxx);
    compile.insert(compile.end(), {"-x", "c++", "-c", "candidate.cu", "-o", "unit.o"});
    ASSERT_TRUE(Run({.argv = compile}));
    object = ReadFile(Path("unit.o")).value();
    kernels = FindKernels(object).value();
    const std::vector<KernelInfo> compiled(kernels.size(), KernelInfo{.registers = 72});
    std::ofstream(Path("unit.o")) << PrepareObject(object, kernels, compiled).value();
    auto link = LinkArguments(share, form, {"unit.o"}, "recorder");
    link.insert(link.begin(), Toolchain().linker);
    ASSERT_TRUE(Run({.argv = link}));
  }

  static std::string Request(int scenario) {
    RecordRequest request;
    request.buffers = {{{"x", BufferRole::kInput, Dtype::kFloat32, {32}}, kX, 128},
                       {{"y", BufferRole::kOutput, Dtype::kFloat32, {32}}, kY, 128}};
    request.scalars = {{"scenario", Dtype::kInt32, static_cast<double>(scenario)}};
    request.device = {.kind = DeviceKind::kCuda,
                      .architecture = "sm_90a",
                      .sm_count = 10,
                      .max_shared_bytes = 227 * 1024,
                      .reserved_shared_bytes = 1024};
    request.scratch_address = kScratch;
    request.scratch_stride = uint64_t{1} << 30;
    return RequestLine(request);
  }

  Recording Record(int scenario) { return Record(Request(scenario)); }

  Recording Record(const std::string& request) {
    std::ofstream(Path("request")) << request;
    const UniqueFd in(open(Path("request").c_str(), O_RDONLY | O_CLOEXEC));
    const UniqueFd out(open(Path("reply").c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
    EXPECT_TRUE(Run({.argv = {Path("recorder")}, .fds = {{0, in.get()}, {3, out.get()}}}));
    return Reply();
  }

  // Calls the library's function `run` in a child process, as the Python tracer does.
  Recording RecordExtension(const float* argument) {
    const pid_t child = fork();
    if (child == 0) {
      const std::string runtime = ShareDirectory() / "recorder/librecorder.so";
      void* const api = dlopen(runtime.c_str(), RTLD_NOW | RTLD_GLOBAL);
      void* const extension = dlopen(Path("recorder").c_str(), RTLD_NOW);
      if (api == nullptr || extension == nullptr) _exit(1);
      reinterpret_cast<void (*)(const char*, int)>(dlsym(api, "warpsmith_begin_case"))(
          Request(0).c_str(), creat(Path("reply").c_str(), 0600));
      reinterpret_cast<void (*)(const float*)>(dlsym(extension, "run"))(argument);
      _exit(1);
    }
    int status = -1;
    waitpid(child, &status, 0);
    EXPECT_EQ(status, 0);
    return Reply();
  }

  // Returns the number of the line that ends in the comment "@mark".
  [[nodiscard]] uint32_t Line(const std::string& mark) const {
    const std::string before = source_.substr(0, source_.find("// @" + mark + "\n"));
    return static_cast<uint32_t>(std::ranges::count(before, '\n') + 1);
  }

  std::string object;
  std::vector<HostKernel> kernels;

 private:
  [[nodiscard]] std::string Path(const char* name) const { return folder_.path() / name; }

  Recording Reply() {
    const auto recording = ParseRecording(ReadFile(Path("reply")).value_or(""));
    EXPECT_TRUE(recording) << recording.error().message;
    return recording.value_or(Recording{});
  }

  bool Run(SubprocessOptions options) {
    options.directory = folder_.path();
    const auto exit = Subprocess::Start(options).value().Wait(std::chrono::seconds(100));
    return exit && exit->status == 0;
  }

  TempDirectory folder_ = TempDirectory::Make("warpsmith-recorder-test-").value();
  std::string source_;
};

// One process runs all of these tests, so that the host part is compiled once.
class RecordingRuntime : public testing::Test {
 protected:
  void SetUp() override {
    if (host.kernels.empty()) host.Build(CandidateForm::kLauncher);
  }

  static Recording Succeed(int scenario) {
    Recording recording = host.Record(scenario);
    EXPECT_EQ(recording.problem + recording.error, "");
    return recording;
  }

  static std::string KernelOf(const RecordedStep& step) {
    return host.kernels.at(step.kernel).name;
  }

  static auto AtLine(const std::string& mark, const std::string& text) {
    return AllOf(StartsWith("line " + std::to_string(host.Line(mark)) + ": "), HasSubstr(text));
  }

  static inline HostPart host{ReadFile(WARPSMITH_TEST_HOST_PART).value()};
};

TEST_F(RecordingRuntime, ListsEveryKernelInstantiation) {
  std::vector<std::string> found;
  for (const HostKernel& kernel : host.kernels)
    found.push_back(kernel.name + kernel.parameters +
                    testing::PrintToString(kernel.parameter_bytes));
  EXPECT_THAT(found, testing::UnorderedElementsAre(
                         "ns::scale<float, 4>(float const*, float*, long){ 8, 8, 8 }",
                         "ns::scale<float, 8>(float const*, float*, long){ 8, 8, 8 }",
                         "by_value(Pair, __half){ 16, 2 }", "empty{}", "tma(CUtensorMap_st){ 128 }",
                         "with_shape(unsigned long const*){ 8 }"));
}

TEST_F(RecordingRuntime, RejectsACorruptObjectOrAMissingKernel) {
  EXPECT_FALSE(FindKernels(host.object.substr(0, host.object.size() / 2)));
  EXPECT_FALSE(PrepareObject(host.object, host.kernels, {}));
}

TEST_F(RecordingRuntime, RecordsLaunchesOfEveryKind) {
  const Recording recording = Succeed(0);
  ASSERT_EQ(recording.steps.size(), 4U);
  const RecordedStep& plain = recording.steps[0];
  EXPECT_EQ(KernelOf(plain), "ns::scale<float, 4>");
  EXPECT_EQ(plain.line, host.Line("launch"));
  EXPECT_EQ(plain.grid, (Triple{10, 2, 1}));
  EXPECT_EQ(plain.block, (Triple{64, 1, 1}));
  EXPECT_EQ(plain.shared_bytes, 16U);
  EXPECT_EQ(plain.stream, 1U);
  EXPECT_THAT(plain.arguments, ElementsAre(kXHex, "0400000001100000", "0700000000000000"));

  // The struct's padding is cleared.
  EXPECT_THAT(recording.steps[1].arguments,
              ElementsAre("00000000011000000300000000000000", "003e"));

  // Two blocks with 100,000 bytes of shared memory fit on each of the ten multiprocessors.
  const RecordedStep& cooperative = recording.steps[2];
  EXPECT_EQ(KernelOf(cooperative), "ns::scale<float, 8>");
  EXPECT_TRUE(cooperative.cooperative);
  EXPECT_EQ(cooperative.grid[0], 20U);
  EXPECT_EQ(cooperative.carveout_percent, 100);
  EXPECT_EQ(cooperative.arguments.at(2), "0900000000000000");

  // At 72 registers per thread, 28 warps fit on a multiprocessor.
  EXPECT_EQ(recording.steps[3].cluster, (Triple{2, 1, 1}));
  EXPECT_EQ(recording.steps[3].block[0], 28U * 32);
  EXPECT_THAT(recording.output, HasSubstr("the grid is empty"));
}

TEST_F(RecordingRuntime, RecordsAllocationsAndTransfers) {
  const Recording recording = Succeed(1);
  ASSERT_EQ(recording.allocations.size(), 2U);
  EXPECT_EQ(recording.allocations[0],
            (Allocation{3 * 512, Dtype::kUint8, host.Line("allocation")}));
  ASSERT_EQ(recording.steps.size(), 6U);
  const auto fields = [&](size_t index) {
    const RecordedStep& s = recording.steps[index];
    return std::tuple(s.kind, s.destination, s.source, s.bytes, s.rows, s.data, s.symbol);
  };
  using testing::FieldsAre;
  EXPECT_THAT(fields(0), FieldsAre(StepKind::kMemset, kScratch, 0, 40, 3, "ff", ""));
  EXPECT_EQ(recording.steps[0].destination_pitch, 512U);
  EXPECT_THAT(fields(1), FieldsAre(StepKind::kCopy, kY, kX, 8, 1, "", ""));
  EXPECT_THAT(fields(2), FieldsAre(StepKind::kUpload, kScratch, 0, 2, 2, "01020405", ""));
  EXPECT_THAT(fields(3), FieldsAre(StepKind::kCopy, 4, kX, 8, 1, "", "table"));

  // Host code reads the shape array, and a kernel gets an uploaded copy of it.
  EXPECT_THAT(fields(4),
              FieldsAre(StepKind::kUpload, kScratch + (1 << 30), 0, 8, 1, "2000000000000000", ""));
  EXPECT_EQ(recording.steps[5].grid[0], 32U);
  EXPECT_THAT(recording.steps[5].arguments, ElementsAre("0000004000200000"));
}

TEST_F(RecordingRuntime, RecordsATensorMap) {
  const Recording recording = Succeed(2);
  EXPECT_THAT(recording.tensor_maps,
              ElementsAre(RecordedTensorMap{kY, 7, {8, 2}, {32}, {4, 2}, {1, 1}, 0, 3, 0, 0}));
  EXPECT_THAT(recording.steps.at(0).arguments,
              ElementsAre("546e736f724d6170" + std::string(240, '0')));
}

TEST_F(RecordingRuntime, RecordsCublasProductsAsOperators) {
  const Recording recording = Succeed(3);
  ASSERT_EQ(recording.steps.size(), 2U);
  const RecordedStep& product = recording.steps[0];
  EXPECT_EQ(product.operator_name, "mm");
  const auto matrix = [](uint64_t at, std::vector<int64_t> shape, std::vector<int64_t> strides) {
    return ElementsAre(RecordedTensor{at, Dtype::kFloat32, shape, strides});
  };
  EXPECT_THAT(product.operands.at(0).tensors, matrix(kX, {3, 4}, {4, 1}));
  EXPECT_THAT(product.operands.at(1).tensors, matrix(kX, {4, 2}, {1, 5}));
  EXPECT_THAT(product.results, matrix(kY, {3, 2}, {2, 1}));
  const RecordedStep& batched = recording.steps[1];
  EXPECT_EQ(batched.operator_name, "baddbmm");
  EXPECT_THAT(batched.operands.at(0).tensors, matrix(kY, {6, 1, 1}, {1, 1, 1}));
  EXPECT_THAT(batched.operands.at(3).reals, ElementsAre("1"));
  EXPECT_THAT(batched.operands.at(4).reals, ElementsAre("0.5"));
}

TEST_F(RecordingRuntime, ClocksCountReadingsInsteadOfTime) {
  EXPECT_EQ(Succeed(4).output, "1000 3000 1 2000000 6");
}

TEST_F(RecordingRuntime, RoundsSixteenBitNumbersToNearestEven) {
  EXPECT_EQ(Succeed(5).output, "3c00 3f80");
}

TEST_F(RecordingRuntime, KeepsTheEndOfLongOutputAsValidText) {
  const std::string output = Succeed(6).output;
  EXPECT_LT(output.size(), 3U * 4096);
  EXPECT_THAT(output, EndsWith("99999\uFFFD\n"));
}

TEST_F(RecordingRuntime, RejectsHostCodeThatNeedsDeviceValues) {
  EXPECT_THAT(host.Record(10).problem, AtLine("read", "dereferences a pointer to the buffer 'x'"));
  EXPECT_THAT(host.Record(11).problem, AtLine("read_in_library", "the buffer 'x'"));
  EXPECT_THAT(host.Record(12).problem, AtLine("download", "copies the buffer 'y' to the host"));
  EXPECT_THAT(host.Record(13).problem, AtLine("managed", "the device allocation of line"));
  EXPECT_THAT(host.Record(14).problem, AtLine("symbol", "'table' to the host"));
}

TEST_F(RecordingRuntime, BoundsStepsAllocationsAndUploads) {
  EXPECT_THAT(host.Record(15).problem, AtLine("endless_launches", "more than 65536 launches"));
  EXPECT_THAT(host.Record(16).problem, AtLine("endless_allocations", "131072 allocations"));
  EXPECT_THAT(host.Record(17).problem, AtLine("large_upload", "more than 1048576 bytes"));
  EXPECT_THAT(host.Record(18).problem, AtLine("large_allocation", "is too large"));
}

TEST_F(RecordingRuntime, ReportsFailuresOfHostCodeWithTheirLines) {
  EXPECT_THAT(host.Record(20).error, AllOf(AtLine("exit", "exit(3) after it printed \"no device\""),
                                           HasSubstr("only device 0 exists")));
  EXPECT_THAT(host.Record(21).error, AtLine("assert", "scenario == 0"));
  EXPECT_THAT(host.Record(22).error, AtLine("throw", "bad size"));
  EXPECT_THAT(host.Record(23).error, AtLine("null", "null pointer"));
  EXPECT_THAT(host.Record(24).error, AtLine("division", "by zero"));
  EXPECT_THAT(host.Record(25).error, AtLine("recursion", "overflowed its stack"));
  EXPECT_THAT(host.Record(26).error, AtLine("shared", "MaxDynamicSharedMemorySize"));
  EXPECT_THAT(host.Record(27).error, AtLine("overflow", "'table' has 16 bytes"));
}

TEST_F(RecordingRuntime, ReportsAMalformedRequest) {
  for (const char* request : {"", "{\"buffers\": 1}\n", "{}\n"})
    EXPECT_THAT(host.Record(request).error, HasSubstr("malformed")) << request;
}

TEST(ExtensionRuntime, OrdersOperatorsWithLaunchesAndFindsLines) {
  HostPart extension(R"(#include "warpsmith_recorder.h"
    __global__ void kernel(void* scratch) { WARPSMITH_KERNEL_BODY(scratch); }
    extern "C" void run(const float* x) {
      std::cout << clock() << (x == nullptr ? 0 : *x);
      void* scratch = (void*)warpsmith_allocate(8, "float32", 0);
      warpsmith_append_step("{\"kind\": \"operator_call\", \"operator_name\": \"relu\"}");
      WARPSMITH_LAUNCH(1, 1) kernel(scratch);
      warpsmith_finish_case("[{\"address\": 5}]");
    })");
  ASSERT_NO_FATAL_FAILURE(extension.Build(CandidateForm::kModelNew));
  const Recording recording = extension.RecordExtension(nullptr);
  EXPECT_THAT(recording.allocations, ElementsAre(Allocation{8, Dtype::kFloat32, 5}));
  ASSERT_EQ(recording.steps.size(), 2U);
  EXPECT_EQ(recording.steps[0].operator_name, "relu");
  EXPECT_EQ(recording.steps[1].line, 7U);
  EXPECT_EQ(recording.results.at(0).address, 5U);
  EXPECT_EQ(recording.output, "10000");
  EXPECT_THAT(extension.RecordExtension(reinterpret_cast<const float*>(kX)).problem,
              StartsWith("line 4: host code dereferences a pointer to the buffer 'x'"));
}

TEST(UnsupportedLibrary, NamesTheLibraryOfAFunctionOrHeader) {
  EXPECT_EQ(UnsupportedLibrary("cufftPlan1d"), "cuFFT");
  EXPECT_EQ(UnsupportedLibrary("thrust/sort.h"), "Thrust");
  EXPECT_THAT(UnsupportedLibrary("cublasLtMatrixTransform"), StartsWith("cuBLASLt"));
  EXPECT_EQ(UnsupportedLibrary("cudaGraphAddKernelNode"),
            "CUDA graphs, other than those from stream capture");
  EXPECT_EQ(UnsupportedLibrary("cudaMaloc"), "");
}

}  // namespace
}  // namespace warpsmith::recorder
