// Shell scripts stand in for the oracle and for Python. tests/integration/baselines runs the real
// ones.
#include "evaluator/shell/baseline_builder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <cstdlib>
#include <future>
#include <memory>
#include <sstream>

#include "common/runtime/files.h"

namespace warpsmith {
namespace {

class BaselineBuilderTest : public testing::Test {
 protected:
  void SetUp() override {
    // A task's id becomes the name of its packages.
    Script("oracle", R"sh(
      while read -r line; do
        name=$(echo "$line" | sed 's/.*"suite\/\([a-z]*\)".*/\1/')
        target=$(echo "$line" | sed -n 's/.*"architecture":"\(sm_[^"]*\)".*/\1/p')
        order='"baseline":"compile","fallback":"v3/'$name'","folder":"'${target:-v4}/$name
        echo '{"orders":[{'$order'"},{'$order'-holdout","holdout":true}]}'
      done)sh");
    Script("python", R"sh(
      echo $$ >>"$(dirname "$0")/servers"
      while read -r line; do
        echo "$line" >>"$(dirname "$0")/requests"
        case $line in
          *v4/hangs*) sleep 1000 ;;
          *v4/fails*) echo '{"error":"no lowering"}' ;;
          *v4/notorch*) echo "No module named torch" >&2; exit 1 ;;
          *) mkdir "$(echo "$line" | sed 's/.*"folder":"\(\/[^"]*\)".*/\1/')"; echo '{}' ;;
        esac
      done)sh");
    ::setenv("WARPSMITH_PYTHON", (folder_.path() / "python").c_str(), 1);
  }
  void TearDown() override {
    builder_.reset();
    ::unsetenv("WARPSMITH_PYTHON");
  }

  void Script(const std::string& name, const std::string& text) {
    ASSERT_TRUE(WriteFileAtomically(folder_.path() / name, "#!/bin/sh" + text + "\n", Sync::kNo));
    std::filesystem::permissions(folder_.path() / name, std::filesystem::perms::owner_all);
  }

  // Returns the error's message, which is empty after a success.
  std::string Prepare(const std::string& name, bool holdout = false) {
    if (builder_ == nullptr) builder_ = std::make_unique<BaselineBuilder>(options_);
    Task task;
    task.id = TaskId("suite/" + name);
    const auto done = std::make_shared<std::promise<Status>>();
    builder_->Prepare(task, device_, {"compile"}, holdout,
                      [done](const Status& status) { done->set_value(status); });
    const Status status = done->get_future().get();
    return status ? "" : status.error().message;
  }

  [[nodiscard]] bool Has(const std::string& name) const {
    return std::filesystem::exists(folder_.path() / "v4" / name);
  }

  [[nodiscard]] std::vector<int> Servers() const {
    std::istringstream lines(ReadFile(folder_.path() / "servers").value_or(""));
    std::vector<int> pids;
    for (int pid = 0; lines >> pid;) pids.push_back(pid);
    return pids;
  }

  const TempDirectory folder_ = *TempDirectory::Make("builder-test");
  BaselineBuilder::Options options_{
      .folder = folder_.path(), .builders = 1, .oracle = folder_.path() / "oracle", .cores = {}};
  DeviceFacts device_{.index = 3};
  std::unique_ptr<BaselineBuilder> builder_;
};

// A healthy build must end within the time limit that stops a hung one.
using TimedBaselineBuilderTest = BaselineBuilderTest;

TEST_F(BaselineBuilderTest, OneServerBuildsAllTasksOnTheGpuOfTheJob) {
  for (const char* name : {"first", "fails", "second"}) EXPECT_EQ(Prepare(name), "");
  EXPECT_TRUE(Has("first") && Has("second"));
  EXPECT_EQ(Servers().size(), 1U);
  EXPECT_THAT(ReadFile(folder_.path() / "requests").value_or(""), testing::HasSubstr("\"gpu\":3"));
}

TEST_F(BaselineBuilderTest, ABuildGetsItsSandboxAndTheLockOfItsGpu) {
  options_.own_locks = "/locks";
  device_.uuid = "GPU-7";
  EXPECT_EQ(Prepare("task"), "");
  EXPECT_THAT(ReadFile(folder_.path() / "requests").value_or(""),
              testing::AllOf(testing::HasSubstr(R"("lock":"/locks/GPU-7")"),
                             testing::HasSubstr("/warpsmith-sandbox.so")));
}

TEST_F(BaselineBuilderTest, BuildsAHoldoutCaseOnlyForAJobThatTimesIt) {
  EXPECT_EQ(Prepare("task"), "");
  EXPECT_FALSE(Has("task-holdout"));
  EXPECT_EQ(Prepare("task", /*holdout=*/true), "");
  EXPECT_TRUE(Has("task-holdout"));
}

TEST_F(TimedBaselineBuilderTest, ABuildThatHangsDoesNotAffectTheNext) {
  options_.limit = std::chrono::seconds(2);
  EXPECT_EQ(Prepare("hangs"), "");
  EXPECT_EQ(Prepare("next"), "");
  EXPECT_TRUE(Has("next"));
}

TEST_F(BaselineBuilderTest, ReportsAPythonWithoutPyTorch) {
  EXPECT_THAT(Prepare("notorch"), testing::EndsWith("does not start: No module named torch"));
}

TEST_F(BaselineBuilderTest, EndsAnIdleServerAndStartsAnother) {
  options_.idle = std::chrono::milliseconds(20);
  EXPECT_EQ(Prepare("first"), "");
  const int server = Servers().at(0);
  while (::kill(server, 0) == 0) std::this_thread::sleep_for(std::chrono::milliseconds(10));
  EXPECT_EQ(Prepare("second"), "");
  EXPECT_EQ(Servers().size(), 2U);
}

TEST_F(BaselineBuilderTest, AcceptsANarrowerPackageOnlyIfItCannotBuild) {
  ASSERT_TRUE(MakeDirectories(folder_.path() / "v3/old"));
  options_.builders = 0;
  EXPECT_EQ(Prepare("old"), "");
  EXPECT_THAT(Prepare("new"), testing::HasSubstr("run tools/baselines"));
  builder_.reset();
  options_.builders = 1;
  EXPECT_EQ(Prepare("old"), "");
  EXPECT_TRUE(Has("old"));
}

TEST_F(BaselineBuilderTest, EachGpuModelOfAnArchitectureGetsItsOwnPackage) {
  ASSERT_TRUE(MakeDirectories(folder_.path() / "sm_89/task"));
  for (const char* model : {"NVIDIA L4", "NVIDIA GeForce RTX 4090 (D)"}) {
    device_ = {.kind = DeviceKind::kCuda, .name = model, .architecture = "sm_89"};
    EXPECT_EQ(Prepare("task"), "");
  }
  for (const char* target : {"sm_89-nvidia-l4", "sm_89-nvidia-geforce-rtx-4090-d"})
    EXPECT_TRUE(std::filesystem::exists(folder_.path() / target / "task")) << target;
}

TEST_F(BaselineBuilderTest, AGpuPackageOfAnEarlierReleaseIsNoError) {
  ASSERT_TRUE(MakeDirectories(folder_.path() / "sm_89/old"));
  options_.builders = 0;
  device_ = {.kind = DeviceKind::kCuda, .name = "NVIDIA L4", .architecture = "sm_89"};
  EXPECT_EQ(Prepare("old"), "");
  EXPECT_THAT(Prepare("new"), testing::HasSubstr("sm_89-nvidia-l4/new does not exist"));
}

}  // namespace
}  // namespace warpsmith
