// Stories of a trainer that writes checkpoints, and of servers that take them or do not.
#include "policy/llm/weight_updates.h"

#include <gmock/gmock.h>

#include "common/runtime/files.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// A server as its makers describe it: it answers what it knows, and keeps weights by their path.
struct FakeServer {
  explicit FakeServer(const char* dialect, const std::filesystem::path& folder) {
    config.dialect = FindDialect(dialect);
    config.checkpoints = folder.string();
  }
  Result<std::string> Answer(const std::string& path, const std::string& text) {
    const auto refuse = [&](ErrorCode code) { return Fail(code, path + ": by the story"); };
    if (away) return refuse(ErrorCode::kUnavailable);
    const Json body = Json::parse(text, nullptr, false);
    if (text.empty()) {
      const Json info = {{"weight_version", version}, {"data", {{{"root", "base"}}}}};
      return info.dump();
    }
    asked.push_back(path == "/continue_generation" ? "/resume" : path);
    if (path == "/pause?mode=keep" || path == "/pause_generation") {
      paused = true;
      if (!answers_pause) return refuse(ErrorCode::kUnavailable);
    }
    if (asked.back() == "/resume") paused = false;
    if (path == "/update_weight_version") version = body["new_version"].get<std::string>();
    if (path == "/collective_rpc" || path == "/update_weights_from_disk") {
      const bool vllm = path == "/collective_rpc";
      EXPECT_TRUE(paused);
      const std::string from = vllm ? body["kwargs"]["weights_path"] : body["model_path"];
      if (dies) away = true;
      if (dies || from.find(bad) != std::string::npos) {
        if (vllm) weights = "a mixture";
        return refuse(dies ? ErrorCode::kUnavailable : ErrorCode::kInvalidInput);
      }
      weights = std::filesystem::path(from).filename();
      if (unflushed_loads > 0 && unflushed_loads-- > 0) return refuse(ErrorCode::kCorrupt);
      if (!vllm) version = body["weight_version"].get<std::string>();
    }
    return "{}";
  }
  WeightUpdates::Call call() {
    return [this](const std::string& path, const std::string& body) { return Answer(path, body); };
  }

  ModelServer config{.name = "served"};
  std::string weights = "base", version = "default", bad = "nothing is";
  bool paused = false, away = false, dies = false;  // in the middle of an update
  bool answers_pause = true;
  int unflushed_loads = 0;  // SGLang keeps its KV cache and the old name after so many loads.
  std::vector<std::string> asked;
};

class WeightUpdatesTest : public ::testing::TestWithParam<const char*> {
 protected:
  // One tensor of 8 bytes, of which so many are there.
  void Save(const std::string& checkpoint, size_t bytes = 8,
            const std::string& file = "model.safetensors") {
    const std::string header = R"({"w": {"dtype": "F32", "shape": [2], "data_offsets": [0, 8]}})";
    std::string text(8, '\0');
    text[0] = static_cast<char>(header.size());
    Write(checkpoint + "/" + file, text + header + std::string(bytes, 'w'));
  }
  void Write(const std::string& name, const std::string& text) {
    ASSERT_TRUE(WriteFileAtomically(folder_.path() / name, text, Sync::kNo));
  }
  // Two looks find the same.
  void Look(WeightUpdates& updates) {
    updates.Look();
    updates.Look();
  }
  TempDirectory folder_ = std::move(*TempDirectory::Make("checkpoints"));
  FakeServer server_{GetParam(), folder_.path()};
  WeightUpdates updates_{server_.config, server_.call()};
};
INSTANTIATE_TEST_SUITE_P(Dialects, WeightUpdatesTest, ::testing::Values("vllm", "sglang"));

TEST_P(WeightUpdatesTest, TheServerMovesOnToTheNewestThatIsWhole) {
  Look(updates_);
  EXPECT_THAT(server_.asked, IsEmpty());
  Save("checkpoint-9");
  Save("checkpoint-10");
  Save("checkpoint-11", 7);
  Write("checkpoint-12/model.safetensors.index.json", R"({"weight_map": {"w": "a", "v": "b"}})");
  Save("checkpoint-12", 8, "a");
  Save("final");
  updates_.Look();
  EXPECT_EQ(server_.weights, "base") << "somebody may be writing it";
  updates_.Look();
  EXPECT_EQ(server_.weights, "checkpoint-10");
  EXPECT_EQ(NumberIn(server_.version), 10u);
  EXPECT_FALSE(server_.paused);
  Save("checkpoint-12", 8, "b");
  Look(updates_);
  EXPECT_EQ(server_.weights, "checkpoint-12");
  Save("global_step_13/actor/huggingface");
  Save("global_step_13/critic/huggingface");
  Look(updates_);
  EXPECT_EQ(NumberIn(server_.version), 13u);
}

TEST_P(WeightUpdatesTest, WhatItDoesNotTakeLeavesItWithWhatItHad) {
  server_.bad = "checkpoint-2";
  Save("checkpoint-2");
  Look(updates_);
  EXPECT_EQ(server_.weights, "base");
  Save("checkpoint-3");
  Look(updates_);
  server_.bad = "checkpoint-4";
  Save("checkpoint-4");
  Look(updates_);
  EXPECT_EQ(server_.weights, "checkpoint-3");
  EXPECT_EQ(NumberIn(server_.version), 3u);
  EXPECT_FALSE(server_.paused);
  server_.bad = "checkpoint-5";
  Save("checkpoint-5");
  Look(updates_);
  server_.asked.clear();
  Look(updates_);
  Look(updates_);
  for (const std::string& asked : server_.asked) EXPECT_EQ(asked, "/resume");
}

TEST_P(WeightUpdatesTest, AFailureStandsUntilANewerCheckpointLoadsOrTheBadOneIsGone) {
  server_.bad = "checkpoint-2";
  Save("checkpoint-1");
  Save("checkpoint-2");
  Look(updates_);
  Look(updates_);
  EXPECT_EQ(server_.weights, "checkpoint-1");
  EXPECT_THAT(updates_.failure(), HasSubstr("checkpoint-2"));
  Save("checkpoint-3");
  Look(updates_);
  EXPECT_EQ(updates_.failure(), "");
  Save("checkpoint-20");
  Look(updates_);
  EXPECT_THAT(updates_.failure(), HasSubstr("checkpoint-20"));
  std::filesystem::remove_all(folder_.path() / "checkpoint-20");
  updates_.Look();
  EXPECT_EQ(updates_.failure(), "");
}

TEST_P(WeightUpdatesTest, AServerThatDiedInTheMiddleGetsTheNewestWhenItIsBack) {
  Save("checkpoint-5");
  server_.dies = true;
  Look(updates_);
  EXPECT_TRUE(server_.away);
  Look(updates_);
  server_.dies = server_.away = server_.paused = false;
  server_.weights = "base", server_.version = "default";
  Look(updates_);
  EXPECT_EQ(server_.weights, "checkpoint-5");
  EXPECT_FALSE(server_.paused);
}

TEST_P(WeightUpdatesTest, OfTwoWorkersOneAsksTheServer) {
  WeightUpdates other(server_.config, server_.call());
  Save("checkpoint-5");
  Look(updates_);
  server_.asked.clear();
  Look(other);
  for (const std::string& asked : server_.asked) EXPECT_EQ(asked, "/resume");
  const auto lock = LockDirectory(folder_.path(), "test");
  Save("checkpoint-6");
  Look(other);
  EXPECT_EQ(server_.weights, "checkpoint-5") << "somebody else is at it";
}

TEST_P(WeightUpdatesTest, AnEarlierOneThatSomebodyChoseIsTaken) {
  Save("checkpoint-5");
  Save("checkpoint-6");
  Look(updates_);
  server_.config.checkpoints = folder_.path() / "served";
  std::filesystem::create_directory_symlink("checkpoint-5", server_.config.checkpoints);
  Look(updates_);
  EXPECT_EQ(server_.weights, "checkpoint-5");
}

TEST_P(WeightUpdatesTest, OneOfWhichItDiedTwiceIsLeft) {
  Save("checkpoint-5");
  Save("checkpoint-6");
  server_.dies = true;
  for (int time = 0; time < 2; ++time) {
    Look(updates_);
    EXPECT_TRUE(server_.away);
    server_.away = server_.paused = false;
    server_.version = "default";
  }
  server_.dies = false;
  Look(updates_);
  EXPECT_EQ(server_.weights, "checkpoint-5");
}

using VllmUpdates = WeightUpdatesTest;
INSTANTIATE_TEST_SUITE_P(Dialects, VllmUpdates, ::testing::Values("vllm"));

TEST_P(WeightUpdatesTest, AWorkerThatDiedLeavesNoServerPaused) {
  Save("checkpoint-5");
  server_.paused = true;
  server_.version = "loading", server_.weights = "a mixture";
  Look(updates_);
  EXPECT_EQ(server_.weights, "checkpoint-5");
  EXPECT_FALSE(server_.paused);
  Look(updates_);
  Save("checkpoint-6");
  server_.paused = true;  // by one that died just before it let the server go on
  server_.version = "checkpoint-6", server_.weights = "checkpoint-6";
  Look(updates_);
  EXPECT_FALSE(server_.paused);
}

TEST_P(WeightUpdatesTest, APauseWithoutAnAnswerLeavesNoServerPaused) {
  Save("checkpoint-5");
  server_.answers_pause = false;
  Look(updates_);
  EXPECT_FALSE(server_.paused);
  EXPECT_EQ(server_.weights, "base");
}

class SglangUpdates : public WeightUpdatesTest {};
INSTANTIATE_TEST_SUITE_P(Dialects, SglangUpdates, ::testing::Values("sglang"));

TEST_P(SglangUpdates, AnUnflushedCacheIsNoRollback) {
  server_.unflushed_loads = 1;
  Save("checkpoint-2");
  Look(updates_);
  EXPECT_EQ(NumberIn(server_.version), 2U);
  EXPECT_FALSE(server_.paused);
  EXPECT_EQ(updates_.failure(), "");

  server_.unflushed_loads = 2;
  Save("checkpoint-3");
  Look(updates_);
  EXPECT_TRUE(server_.paused) << "It must not sample new weights with the old cache.";
  EXPECT_EQ(server_.version, WeightReloader::kLoading);
  EXPECT_THAT(updates_.failure(), HasSubstr("KV cache of its old weights"));
  Look(updates_);
  EXPECT_EQ(NumberIn(server_.version), 3U);
  EXPECT_FALSE(server_.paused);
}

TEST_P(VllmUpdates, AServerThatTakesNothingBackWritesNothing) {
  Save("checkpoint-5");
  server_.bad = "";
  Look(updates_);
  EXPECT_TRUE(server_.paused);
  server_.bad = "nothing is";
  updates_.Look();
  EXPECT_EQ(server_.weights, "checkpoint-5");
  EXPECT_FALSE(server_.paused);
}

}  // namespace
}  // namespace warpsmith
