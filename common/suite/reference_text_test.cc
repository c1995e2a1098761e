#include "common/suite/reference_text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <nlohmann/json.hpp>
#include <string>

#include "common/suite/suite_file.h"

namespace warpsmith {
namespace {

TEST(ReferenceText, ParametersMayHaveCommentsAndATrailingComma) {
  const auto names = ReferenceParameters(
      "# def reference( is below\n"
      "def reference(\n"
      "    a: Tensor,  # rows, then columns :)\n"
      "    *,\n"
      "    b: float = 1.0,\n"
      ") -> Tensor:\n"
      "    return a * b\n");
  ASSERT_TRUE(names) << names.error().message;
  EXPECT_THAT(*names, testing::ElementsAre("a", "b"));
}

// The Python client's tests read the same examples.
TEST(ReferenceText, TellsPythonFromTorchScript) {
  std::ifstream file(WARPSMITH_SUITES "/../common/suite/reference_examples.json");
  const auto examples = nlohmann::json::parse(file);
  for (const std::string text : examples.at("python")) EXPECT_TRUE(IsPythonReference(text)) << text;
  for (const std::string text : examples.at("torchscript"))
    EXPECT_FALSE(IsPythonReference(text)) << text;
}

TEST(ReferenceText, TheSuiteReaderRefusesPythonUnlessItsCallerLowersIt) {
  constexpr const char* kPythonSuite = R"(suite: mine
tasks:
  - id: t
    inputs: {x: {dtype: float32, shape: [n]}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: 'def reference(x): return F.silu(x)'
    cases: {train: [{n: 8}]}
)";
  const CheckedSuite refused = CheckSuite(kPythonSuite, "mine.yaml", nullptr);
  EXPECT_THAT(refused.problems, testing::HasSubstr("warpsmith import suite"));
  EXPECT_TRUE(refused.suite.tasks.empty());
  const CheckedSuite kept = CheckSuite(kPythonSuite, "mine.yaml", nullptr, PythonReferences::kKeep);
  EXPECT_EQ(kept.problems, "");
  EXPECT_EQ(kept.suite.tasks.size(), 1);
}

}  // namespace
}  // namespace warpsmith
