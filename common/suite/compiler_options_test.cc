#include "common/suite/compiler_options.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/suite/plan_file.h"

namespace warpsmith {
namespace {

CompilerOptions AcceptedOptions(const std::vector<std::string>& words) {
  const auto options = ParseCompilerOptions(words);
  EXPECT_TRUE(options.has_value()) << options.error().message;
  return options.value_or(CompilerOptions{});
}

std::string OptionProblem(const std::string& line) {
  const auto options = ParseCompilerOptions(std::vector{line});
  return options ? "accepted" : options.error().message;
}

TEST(CompilerOptions, ReadsEverySpellingOfTheAllowedOptions) {
  EXPECT_TRUE(AcceptedOptions({"-use_fast_math"}).fast_math);
  for (const char* line : {"--maxrregcount=64", "-maxrregcount 64", "-Xptxas -maxrregcount=64",
                           "--ptxas-options=-v,-O3,--maxrregcount=64"})
    EXPECT_EQ(AcceptedOptions({line}).max_registers, 64) << line;
  const CompilerOptions options =
      AcceptedOptions({"--use_fast_math", "--ftz=false", "-prec-div", "true", "--fmad=false"});
  EXPECT_EQ(options, (CompilerOptions{.fast_math = true,
                                      .flush_to_zero = false,
                                      .precise_division = true,
                                      .fused_multiply_add = false}));
}

TEST(CompilerOptions, IgnoresOptionsWithoutEffect) {
  EXPECT_EQ(AcceptedOptions({"", "-O3", "-std=c++17", "-arch", "sm_90a", "-gencode",
                             "arch=compute_90a,code=sm_90a", "--expt-relaxed-constexpr",
                             "-Xcompiler", "-fPIC", "-lcuda", "-Xptxas=-v", "-D_USE_MATH_DEFINES",
                             "-Wno-unused", "-lineinfo"}),
            CompilerOptions{});
}

TEST(CompilerOptions, TheLastDefinitionOfAMacroWins) {
  EXPECT_EQ(MacroDirectives(AcceptedOptions({"-DTILE=16 -DNDEBUG -D TILE=32 -DEPS=1e-5f"})),
            "#define NDEBUG 1\n#define TILE 32\n#define EPS 1e-5f\n");
}

TEST(CompilerOptions, RejectsOtherOptionsByName) {
  for (const std::string line :
       {"-I/etc", "-include", "--pre-include=x.h", "-rdc=true", "-G", "@file", "-fplugin=x.so",
        "-DX=asm", "-DX=", "-D__global__=1", "-DWARPSMITH_HOST_DEVICE", "--maxrregcount=1000",
        "--ftz=maybe", "-maxrregcount", "-", "--"})
    EXPECT_THAT(OptionProblem(line), testing::HasSubstr("`" + line + "`"));
  EXPECT_THAT(OptionProblem("-Xptxas --output-file=x"), testing::HasSubstr("`--output-file=x`"));
  EXPECT_THAT(OptionProblem("-Xptxas -Xptxas=-v"), testing::HasSubstr("not allowed"));
}

TEST(CompilerOptions, LimitsTheNumberOfOptions) {
  const std::vector<std::string> words(kMaxCompilerOptions + 1, "-O3");
  EXPECT_FALSE(ParseCompilerOptions(words).has_value());
}

TEST(CompilerOptions, ReadsMarkedLinesOfASource) {
  const auto options = CompilerOptionsOf(
      "// nvcc-options: --use_fast_math\r\n// Build with nvcc -G.\nint a;\n"
      "  // nvcc-options: -maxrregcount=32",
      std::vector<std::string>{"-maxrregcount=64"});
  ASSERT_TRUE(options.has_value());
  EXPECT_EQ(*options, (CompilerOptions{.fast_math = true, .max_registers = 32}));
}

TEST(CompilerOptions, APlanListsOptionsAndReportsABadOneWithItsLine) {
  const auto plan = [](const std::string& options) {
    return ParsePlan(
        "/* warpsmith\nlaunches: [{kernel: k, grid: 1, block: 1, args: x}]\noptions: " + options +
        "\n*/\n");
  };
  for (const char* options : {"--use_fast_math -DNDEBUG", "[--use_fast_math, -DNDEBUG]"}) {
    const auto parsed = plan(options);
    ASSERT_TRUE(parsed.has_value()) << parsed.error().message;
    EXPECT_TRUE(CheckPlan(*parsed).has_value());
    EXPECT_EQ(AcceptedOptions(parsed->options), AcceptedOptions({"--use_fast_math -DNDEBUG"}));
  }
  const auto refused = plan("-rdc=true");
  ASSERT_FALSE(refused.has_value());
  EXPECT_THAT(refused.error().message, testing::HasSubstr("line 3: options: compiler option"));
}

}  // namespace
}  // namespace warpsmith
