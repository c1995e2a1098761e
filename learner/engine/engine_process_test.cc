// These tests replace the engine's Python with a script that uses its server and its progress file.
#include "learner/engine/engine_process.h"

#include <gmock/gmock.h>

#include <cstdlib>

#include "common/runtime/python_command.h"

namespace warpsmith {
namespace {

// Every route but /hang lasts longer than the step timeout of the tests.
constexpr const char* kScriptedEngine = R"(
import shutil, sys, time
from pathlib import Path
from warpsmith_engine.train import progress
from warpsmith_engine.train.server import serve

def option(name):
    return Path(sys.argv[sys.argv.index(name) + 1])

def execute(route, body, read):
    if route == "/hang":
        time.sleep(600)
    shutil.rmtree(option("--socket").parent)
    for _ in range(80):
        progress.mark()
        time.sleep(0.05)
    return 200, {}

progress.report_to(option("--progress-file"))
serve(option("--socket"), execute)
)";

class ScriptedEngine : public testing::Test {
 protected:
  void SetUp() override {
    const std::filesystem::path script = folder_.path() / "engine.py";
    const std::filesystem::path python = folder_.path() / "python";
    ASSERT_TRUE(WriteFileAtomically(script, kScriptedEngine));
    ASSERT_TRUE(WriteFileAtomically(
        python, "#!/bin/sh\nexec '" + Python() + "' '" + script.string() + "' \"$@\"\n"));
    std::filesystem::permissions(python, std::filesystem::perms::owner_all);
    ::setenv("WARPSMITH_PYTHON", python.c_str(), 1);
  }
  void TearDown() override { ::unsetenv("WARPSMITH_PYTHON"); }

  // The timeout also limits the script's start, which a busy machine can delay.
  static EngineProcess Started() {
    ModelTraining training;
    training.step_timeout = std::chrono::seconds(3);
    Result<EngineProcess> engine = EngineProcess::Start(training);
    for (int tries = 1; !engine && tries < 10; ++tries) engine = EngineProcess::Start(training);
    return std::move(engine).value();
  }

 private:
  TempDirectory folder_ = *TempDirectory::Make("scripted-engine");
};

TEST_F(ScriptedEngine, OutlastsTheTimeoutWhileItProgressesAlsoWithoutItsFolder) {
  const Result<std::string> reply = Started().Call("/update", "{}");
  ASSERT_TRUE(reply) << reply.error().message;
  EXPECT_EQ(*reply, "{}");
}

TEST_F(ScriptedEngine, IsLostAfterTheTimeoutWithoutProgress) {
  const Result<std::string> reply = Started().Call("/hang", "{}");
  ASSERT_FALSE(reply);
  EXPECT_EQ(reply.error().code, ErrorCode::kUnavailable);
  EXPECT_THAT(reply.error().message,
              testing::HasSubstr("no progress on /hang for step_timeout_s (3 s)"));
}

}  // namespace
}  // namespace warpsmith
