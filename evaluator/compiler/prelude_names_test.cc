#include "evaluator/compiler/prelude_names.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <regex>
#include <set>

namespace warpsmith {

extern const char kCandidatePrelude[];

namespace {

TEST(PreludeNames, AreAllThatThePreludeDefines) {
  const std::string prelude = kCandidatePrelude;
  const std::regex definition(
      R"((\w+)\([^()]*Yield\.\.\.\)|\nWARPSMITH_(?:LOAD|STORE)\((\w+),|\) (vec) \{)");
  std::set<std::string> defined;
  for (auto at = std::sregex_iterator(prelude.begin(), prelude.end(), definition);
       at != std::sregex_iterator(); ++at)
    defined.insert(at->str(1) + at->str(2) + at->str(3));
  defined.erase("name");  // This is the parameter of the two macros.
  EXPECT_EQ(defined, std::set<std::string>(kPreludeNames.begin(), kPreludeNames.end()));
}

TEST(PreludeNames, AreExcusedOnlyByTheBranchThatPyTorchCompiles) {
  EXPECT_THAT(NamesInFallbackBranches("#ifdef WARPSMITH_HAS_PRELUDE\nlane_id();\n#else\n#if 1\n"
                                      "#endif\nfloat to_float(float x);\n#endif\nceil_div(1, 2);"),
              testing::ElementsAre("to_float"));
}

TEST(PreludeNames, AreFoundOnlyWhereTheCodeCallsOrInstantiatesThem) {
  EXPECT_THAT(CalledPreludeNames("{ if (lane_id < 4) x = block_reduce_sum<8>(g.thread_rank()); "
                                 "y = ceil_div(vec, 2); /* to_float(x) */ }"),
              testing::ElementsAre("block_reduce_sum", "ceil_div"));
}

}  // namespace
}  // namespace warpsmith
