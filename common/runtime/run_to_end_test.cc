#include "common/runtime/run_to_end.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

Result<EndedChild> RunScriptToEnd(const char* script, const RunToEndOptions& options) {
  return RunToEnd({.argv = {"/bin/sh", "-c", script}}, options);
}

TEST(RunToEnd, CapturesEachDescriptorBeyondThePipesCapacity) {
  const auto ended = RunScriptToEnd("head -c 300000 /dev/zero >&2; echo a; echo b >&3; exit 7",
                                    {.capture = {1, 2, 3, 4}})
                         .value();
  EXPECT_EQ(ended.status, 7);
  EXPECT_EQ(ended.captured, (std::map<int, std::string>{
                                {1, "a\n"}, {2, std::string(300000, '\0')}, {3, "b\n"}, {4, ""}}));
}

TEST(RunToEnd, DoesNotWaitForADescendantThatHoldsThePipe) {
  EXPECT_EQ(RunScriptToEnd("sleep 600 & echo a", {.capture = {1}}).value().captured.at(1), "a\n");
}

TEST(RunToEnd, KillsAChildAtEachLimit) {
  EXPECT_EQ(RunScriptToEnd("sleep 600", {.capture = {1}, .limit = {}}).error().code,
            ErrorCode::kTimeout);
  EXPECT_EQ(RunScriptToEnd("sleep 600", {.stop = [] { return true; }}).error().code,
            ErrorCode::kUnavailable);
  EXPECT_EQ(RunScriptToEnd("yes", {.capture = {1}, .max_bytes = 1000}).error().code,
            ErrorCode::kInvalidInput);
}

}  // namespace
}  // namespace warpsmith
