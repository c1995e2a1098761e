#include "common/runtime/line_process.h"

#include <gtest/gtest.h>

#include "common/runtime/files.h"

namespace warpsmith {
namespace {

TEST(LineProcess, ExchangesLinesAndStartsAgainAfterEachFailure) {
  constexpr auto kLimit = std::chrono::minutes(1);
  const TempDirectory folder = TempDirectory::Make("lines").value();
  LineProcess child(
      {.argv = {"/bin/sh", "-c", R"(echo ready >&3; while read -r l <&3; do eval "$l"; done)"},
       .stderr_path = folder.path() / "log"},
      {3});
  const auto start = [&] { return child.Start() && child.Ask(std::nullopt, kLimit) == "ready"; };
  ASSERT_TRUE(start());
  EXPECT_EQ(child.Ask("echo a >&3", kLimit), "a");
  EXPECT_EQ(child.Ask("echo first >&2; echo last >&2; exit 1", kLimit).error(),
            (Error{ErrorCode::kUnavailable, "last"}));
  ASSERT_TRUE(start());
  EXPECT_EQ(child.Ask("sleep 600", {}).error().code, ErrorCode::kTimeout);
  EXPECT_FALSE(child.running());
  ASSERT_TRUE(start());
  EXPECT_EQ(child.Ask("exit 2", kLimit).error().message, "it exited with status 2");
}

}  // namespace
}  // namespace warpsmith
