// Texts of strangers, made from good ones by changes of all sizes: nothing that reads them may do
// more than refuse them, and what is accepted keeps to every promise of its header. Each failure
// names the seed that repeats it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "common/runtime/files.h"
#include "common/suite/plan_file.h"
#include "common/suite/resolve.h"
#include "common/suite/run_file.h"
#include "common/suite/suite_file.h"
#include "tests/support/like_an_h200.h"
#include "tests/support/mutation_count.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

// Words that some parser somewhere treats in its own way.
constexpr const char* kWords[] = {"-1",
                                  "0",
                                  "1",
                                  "2147483648",
                                  "9223372036854775807",
                                  "-9223372036854775808",
                                  "1e400",
                                  "1e-3",
                                  ".nan",
                                  "0x10",
                                  "010",
                                  "~",
                                  "null",
                                  "true",
                                  "yes",
                                  "*a",
                                  "&a",
                                  "<<",
                                  "!!binary",
                                  "%",
                                  "#",
                                  "|",
                                  ">",
                                  "- ",
                                  ": ",
                                  "[",
                                  "]",
                                  "{",
                                  "}",
                                  ",",
                                  "\"",
                                  "'",
                                  "\\",
                                  "\t",
                                  "\r\n",
                                  "*/",
                                  "/*",
                                  "//",
                                  "rows",
                                  "cols",
                                  "max_shared",
                                  "sm_count",
                                  "ceil_div(",
                                  "min(",
                                  "max(",
                                  "(",
                                  ")",
                                  "/ 0",
                                  "% 0",
                                  "* 4294967296",
                                  "<",
                                  ">",
                                  "::",
                                  "k<<<1,1>>>",
                                  "\xef\xbb\xbf",
                                  "\xc3\xa9",
                                  "kernel:",
                                  "args:",
                                  "temps:",
                                  "zero:",
                                  "let:",
                                  "grid:"};

std::string Changed(std::string text, Random& random) {
  for (uint64_t changes = 1 + random.Below(4); changes > 0; --changes) {
    const size_t at = random.Below(text.size() + 1);
    const size_t length =
        std::min<size_t>(random.Below(random.Chance(0.2) ? 400 : 12), text.size() - at);
    switch (random.Below(6)) {
      case 0: text.erase(at, length); break;
      case 1: text.insert(at, kWords[random.Below(std::size(kWords))]); break;
      case 2: text.replace(at, length, kWords[random.Below(std::size(kWords))]); break;
      case 3: text.insert(random.Below(text.size() + 1), text.substr(at, length)); break;
      case 4: text.insert(at, 1, static_cast<char>(random.Bits())); break;
      default: {  // a word for a number, or the other way
        const size_t digit = text.find_first_of("0123456789", at);
        if (digit != std::string::npos)
          text.replace(digit, 1, kWords[random.Below(std::size(kWords))]);
      }
    }
  }
  return text;
}

const fs::path kSuites = WARPSMITH_SUITES;

std::vector<std::string> TextsOf(const fs::path& folder, const std::string& extension) {
  std::vector<std::string> texts;
  for (const auto& entry : fs::recursive_directory_iterator(folder))
    if (entry.path().extension() == extension)
      if (auto text = ReadFile(entry.path()); text && text->size() < 64 << 10)
        texts.push_back(std::move(*text));
  return texts;
}

DeviceFacts Gpu() {
  DeviceFacts device = LikeAnH200();
  device.reserved_shared_bytes = 1024;
  return device;
}

uint64_t ProductOf(const std::array<uint32_t, 3>& sizes) {
  return uint64_t{sizes[0]} * sizes[1] * sizes[2];
}

// What a runner relies on when it launches.
void ExpectLaunchable(const ResolvedPlan& plan, const std::vector<KernelInfo>& kernels,
                      const DeviceFacts& device) {
  ASSERT_LE(plan.launches.size(), kMaxLaunches);
  for (const ResolvedLaunch& launch : plan.launches) {
    ASSERT_GE(launch.kernel, 0);
    ASSERT_LT(static_cast<size_t>(launch.kernel), kernels.size());
    const KernelInfo& kernel = kernels[static_cast<size_t>(launch.kernel)];
    EXPECT_GT(ProductOf(launch.grid), 0u);
    EXPECT_LE(launch.grid[0], 2147483647u);
    EXPECT_LE(launch.grid[1], 65535u);
    EXPECT_LE(launch.grid[2], 65535u);
    EXPECT_GT(ProductOf(launch.block), 0u);
    EXPECT_LE(ProductOf(launch.block), 1024u);
    EXPECT_LE(launch.block[2], 64u);
    EXPECT_LE(ProductOf(launch.cluster), 8u);
    EXPECT_LE(launch.shared_bytes, device.max_shared_bytes);
    ASSERT_EQ(launch.arguments.size(), kernel.parameters.size());
    for (size_t i = 0; i < launch.arguments.size(); ++i) {
      const ResolvedArgument& argument = launch.arguments[i];
      EXPECT_EQ(argument.type, kernel.parameters[i]);
      EXPECT_EQ(argument.buffer >= 0, argument.type == ParameterType::kPointer);
      EXPECT_LT(argument.buffer, static_cast<int32_t>(plan.buffers.size()));
      for (size_t byte = SizeOf(argument.type); argument.buffer < 0 && byte < 8; ++byte)
        EXPECT_EQ(argument.bits[byte], 0) << "beyond the type";
    }
  }
  for (const BufferSpec& buffer : plan.buffers)
    for (const int64_t size : buffer.shape) EXPECT_GE(size, 0);
}

// Kernels as a compiler might report them: of the right number of parameters now and then.
std::vector<KernelInfo> KernelsFor(const Plan& plan, Random& random) {
  std::vector<KernelInfo> kernels;
  for (const std::string& name : KernelNames(plan)) {
    KernelInfo kernel{.name = name, .symbol = "k"};
    for (const LaunchSpec& launch : plan.launches) {
      if (launch.kernel != name) continue;
      for (size_t i = 0; i < launch.args.size(); ++i)
        kernel.parameters.push_back(
            random.Chance(0.6) ? ParameterType::kPointer
                               : static_cast<ParameterType>(random.Below(
                                     static_cast<uint64_t>(ParameterType::kUnsupported) + 1)));
      break;
    }
    kernel.static_shared_bytes = static_cast<int32_t>(random.Below(50000));
    kernels.push_back(std::move(kernel));
  }
  return kernels;
}

TEST(HostileTexts, APlanIsRefusedOrCanBeLaunched) {
  const auto texts = TextsOf(kSuites, ".cu");
  ASSERT_GT(texts.size(), 50u);
  const Suite suite = *LoadSuite(kSuites / "starter.yaml");
  const DeviceFacts device = Gpu();
  size_t parsed = 0, resolved = 0;
  for (uint64_t seed = 0; seed < MutationCount(40000u) && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    const auto plan = ParsePlan(Changed(texts[random.Below(texts.size())], random));
    if (!plan) {
      EXPECT_FALSE(plan.error().message.empty());
      continue;
    }
    ++parsed;
    EXPECT_TRUE(CheckPlan(*plan));
    const Task& task = suite.tasks[random.Below(suite.tasks.size())];
    const Case& judged = task.cuda_cases[random.Below(task.cuda_cases.size())];
    const auto kernels = KernelsFor(*plan, random);
    const auto result = ResolvePlan(*plan, kernels, task, judged.dims, device);
    if (const auto* launchable = std::get_if<ResolvedPlan>(&result)) {
      ++resolved;
      ExpectLaunchable(*launchable, kernels, device);
    } else {
      EXPECT_FALSE(std::holds_alternative<Infrastructure>(std::get<Outcome>(result)))
          << Describe(std::get<Outcome>(result)) << ": the text is to blame, not the task";
    }
  }
  EXPECT_GT(parsed, MutationCount(1000u))
      << "the changes are too rough to test anything beyond the parser";
  EXPECT_GT(resolved, MutationCount(100u));
}

// Each type of parameter with each kind of argument.
TEST(HostileTexts, ANumberFitsItsParameterOrIsRefused) {
  const Suite suite = *LoadSuite(kSuites / "starter.yaml");
  const Task& task = suite.tasks[0];
  const Dims& dims = task.cuda_cases[0].dims;
  const std::string input = task.inputs[0].name;
  Plan plan;
  plan.launches = {{.kernel = "k", .grid = {"1"}, .block = {"32"}, .args = {""}}};
  for (int type = 0; type <= static_cast<int>(ParameterType::kUnsupported); ++type) {
    const std::vector<KernelInfo> kernels = {
        {.name = "k", .symbol = "k", .parameters = {static_cast<ParameterType>(type)}}};
    for (const char* argument : {input.c_str(), "0", "-1", "1", "255", "65536", "4294967296",
                                 "9223372036854775807", "0.5", "1e30"}) {
      SCOPED_TRACE(ToString(static_cast<ParameterType>(type)) + std::string(" = ") + argument);
      plan.launches[0].args = {argument};
      const auto result = ResolvePlan(plan, kernels, task, dims, Gpu());
      const auto* launchable = std::get_if<ResolvedPlan>(&result);
      if (launchable == nullptr) {
        EXPECT_EQ(OutcomeLabel(std::get<Outcome>(result)), "rejected");
        continue;
      }
      EXPECT_NE(static_cast<ParameterType>(type), ParameterType::kUnsupported);
      ExpectLaunchable(*launchable, kernels, Gpu());
    }
  }
}

TEST(HostileTexts, ASuiteIsRefusedWithItsPlaceOrCanBeUsed) {
  std::vector<std::string> texts = TextsOf(kSuites, ".yaml");
  ASSERT_GE(texts.size(), 2u);
  const StarterLoader no_starters = [](const std::string&) -> Result<std::string> {
    return Fail(ErrorCode::kNotFound, "none here");
  };
  for (uint64_t seed = 0; seed < MutationCount(1500u) && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    const CheckedSuite checked =
        CheckSuite(Changed(texts[random.Below(texts.size())], random), "hostile.yaml", no_starters);
    if (checked.problems.empty()) {
      EXPECT_FALSE(checked.suite.tasks.empty());
    } else {
      EXPECT_THAT(checked.problems, testing::HasSubstr("hostile.yaml"));
    }
    const auto run = ParseRun(Changed(texts[random.Below(texts.size())], random), "hostile.yaml",
                              [&](const std::string&) { return Result<Suite>(checked.suite); });
    EXPECT_TRUE(!run || run->budget_evaluations > 0);
  }
}

}  // namespace
}  // namespace warpsmith
