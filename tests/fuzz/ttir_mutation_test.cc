// Gives the Triton IR target seeded mutations of its corpus. Most mutations swap a value, a type or
// a number, because byte-level fuzzing rarely produces ill-typed IR that still parses.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <string>
#include <variant>
#include <vector>

#include "common/base/random.h"
#include "common/runtime/files.h"
#include "devices/ttir/executor.h"
#include "devices/ttir/lexer.h"
#include "tests/fuzz/target.h"

namespace warpsmith {
namespace {

constexpr int kMutantsPerModule = 120;
constexpr const char* kReplacements[] = {
    "0",   "1",   "2",    "-1",   "64",     "2147483647", "i1",        "i8",      "i64",  "f16",
    "f64", "xi1", "xi64", "xf64", "x2xf32", "x1x",        "tt.reduce", "tt.scan", "%x:3", "\n}\n"};

std::string MutateIr(std::string text, const std::vector<ttir::Token>& tokens, const char* base,
                     Random& random) {
  const size_t count = tokens.size() - ttir::kLookahead - 1;
  const ttir::Token& token = tokens[random.Below(count)];
  const size_t at = std::min<size_t>(token.text.data() - base, text.size());
  if (random.Chance(0.05)) return text.replace(at, 1, 1, static_cast<char>(random.Bits()));
  if (random.Chance(0.05)) return text.erase(at, text.find('\n', at) - at);
  if (random.Chance(0.25))
    return text.replace(at, token.text.size(),
                        kReplacements[random.Below(std::size(kReplacements))]);
  // Another token of the same kind keeps the syntax valid.
  size_t other = random.Below(count);
  while (tokens[other].kind != token.kind) other = (other + 1) % count;
  return text.replace(at, token.text.size(), tokens[other].text);
}

// --gtest_shuffle with --gtest_repeat tries other seeds.
TEST(TtirFuzz, MutantsAreRefusedOrStayInsideTheirBuffers) {
  int mutants = 0, loaded = 0;
  const int seed = GTEST_FLAG_GET(shuffle) ? testing::UnitTest::GetInstance()->random_seed() : 0;
  for (const auto& file : std::filesystem::directory_iterator(WARPSMITH_TTIR_CORPUS)) {
    const std::string original = ReadFile(file.path()).value();
    ASSERT_TRUE(std::holds_alternative<ttir::Kernel>(ttir::Kernel::Load(original))) << file.path();
    const std::vector<ttir::Token> tokens = ttir::Tokenize(original);
    Random random(original.size() * 100'000 + seed);
    for (int i = 0; i < kMutantsPerModule; ++i, ++mutants) {
      const std::string text = MutateIr(original, tokens, original.data(), random);
      if (i % 10 == 0) loaded += std::holds_alternative<ttir::Kernel>(ttir::Kernel::Load(text));
      // The target aborts if a mutant breaks an invariant.
      LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(text.data()), text.size());
    }
  }
  EXPECT_GT(loaded, mutants / 100);
}

}  // namespace
}  // namespace warpsmith
