#include "policy/llm/generated_starters.h"

#include <gtest/gtest.h>

#include <atomic>

namespace warpsmith {
namespace {

TEST(GeneratedStarters, GeneratesOncePerTaskAndToleratesUnsupportedTasks) {
  std::atomic<int> calls = 0;
  const GeneratedStarters::Generate generate =
      [&](const SharedTask& task, const DeviceFacts& device) -> Result<std::string> {
    ++calls;
    if (task->id == TaskId("s/sort")) return Fail(ErrorCode::kInvalidInput, "no sort");
    if (task->id == TaskId("s/crash")) return Fail(ErrorCode::kUnavailable, "no tracer");
    return task->id.value() + " on " + device.name;
  };
  GeneratedStarters starters([&] { return generate; });
  const auto starter = [&](const char* task, const char* device) {
    return starters.Request({.id = TaskId(task)}, {.name = device}).get();
  };
  EXPECT_EQ(*starter("s/add", "H200"), "s/add on H200");
  EXPECT_EQ(*starter("s/add", "H200"), "s/add on H200");
  EXPECT_EQ(calls, 1);
  EXPECT_EQ(*starter("s/add", "A100"), "s/add on A100");
  EXPECT_EQ(*starter("s/sort", "H200"), "");
  EXPECT_EQ(starter("s/crash", "H200").error().message, "no tracer");
}

}  // namespace
}  // namespace warpsmith
