// Whose doing it is when PyTorch finds no memory for a library step. On the CPU.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <fstream>
#include <string>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/plan.h"
#include "evaluator/runner/open_library.h"

namespace warpsmith {
namespace {

using testing::Each;

constexpr int64_t kMiB = int64_t{1} << 20;
constexpr int64_t kSide = 256;

// PyTorch lays out the square under the kernel for every pixel: 64 MiB for a kernel of 11 by 11.
ResolvedPlan ConvolutionOfDoubles(int64_t kernel) {
  ResolvedPlan plan;
  for (const int64_t side : {kSide, kernel, kSide})
    plan.buffers.push_back(
        {.role = plan.buffers.size() < 2 ? BufferRole::kInput : BufferRole::kOutput,
         .dtype = Dtype::kFloat64,
         .shape = {1, 1, side, side}});
  plan.launches.push_back({.arguments = {{.buffer = 0}, {.buffer = 1}, {.buffer = 2}},
                           .op = LibraryOp::kConv2d,
                           .convolution = {.stride = {1, 1},
                                           .padding = {kernel / 2, kernel / 2},
                                           .dilation = {1, 1},
                                           .output_padding = {0, 0}}});
  return plan;
}

// This process may have so much more than it has now.
void AllowMore(int64_t bytes) {
  std::ifstream status("/proc/self/status");
  std::string word;
  int64_t kib = 0;
  while (status >> word)
    if (word == "VmData:") status >> kib;
  const rlimit limit{static_cast<rlim_t>(kib * 1024 + bytes), RLIM_INFINITY};
  ASSERT_EQ(setrlimit(RLIMIT_DATA, &limit), 0);
}

// On buffers of ones. How a step ended, or "done".
std::string Convolve(Library& library, int64_t kernel, int64_t temp_bytes = 0) {
  ResolvedPlan plan = ConvolutionOfDoubles(kernel);
  std::vector<std::vector<double>> memory;
  std::vector<void*> buffers;
  for (const BufferSpec& buffer : plan.buffers) {
    memory.emplace_back(static_cast<size_t>(ElementsOf(buffer)), 1.0);
    buffers.push_back(memory.back().data());
  }
  plan.buffers.push_back(
      {.role = BufferRole::kTemp, .dtype = Dtype::kUint8, .shape = {temp_bytes}});
  buffers.push_back(nullptr);
  library.Begin(plan);
  auto refused = library.MakeReady(buffers);
  EXPECT_THAT(memory[2], Each(1)) << "making it ready leaves no result";
  if (!refused) refused = library.Do(0, buffers);
  if (refused) return OutcomeLabel(*refused);
  EXPECT_EQ(memory[2][kSide * kSide / 2 + kSide / 2], kernel * kernel);
  return "done";
}

TEST(Library, MemoryThatIsMissingIsTheCandidatesDoingOnlyBeyondWhatItsTempsMayTake) {
  const auto library = OpenLibrary(-1, 1);
  ASSERT_TRUE(library) << library.error().message;
  AllowMore(1024 * kMiB);
  EXPECT_EQ(Convolve(**library, 11), "done");
  EXPECT_EQ(Convolve(**library, 129), "resource_error");
  AllowMore(32 * kMiB);
  EXPECT_EQ(Convolve(**library, 11), "infrastructure(out_of_memory)");
  EXPECT_EQ(Convolve(**library, 11, 64 * kMiB), "resource_error") << "its temps take all";
  AllowMore(1024 * kMiB);
  EXPECT_EQ(Convolve(**library, 11), "done");
}

}  // namespace
}  // namespace warpsmith
