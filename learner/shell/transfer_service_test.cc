#include "learner/shell/transfer_service.h"

#include <gmock/gmock.h>

#include <random>
#include <thread>

#include "common/runtime/files.h"
#include "common/runtime/sha256.h"
#include "learner/shell/checkpoints.h"
#include "learner/shell/upload_store.h"

namespace warpsmith {
namespace {

class Transfers : public testing::Test {
 protected:
  // This stands in for the engine. Its model is a copy of the weights.
  static Status CopyWeights(const std::filesystem::path& weights, const std::filesystem::path& out,
                            bool /*merge*/, const std::stop_token& /*stop*/) {
    return WriteFileAtomically(out / "model.bin", ReadFile(weights).value());
  }
  void WriteCheckpoint(uint64_t step) const {
    auto folder = CheckpointFolder::Open(CheckpointFolder::PathOf(directory(), RunId(1))).value();
    ASSERT_TRUE(folder.Write({.run = RunId(1), .version = {1, step}}, [&](const std::string& path) {
      return WriteFileAtomically(path, "weights " + std::to_string(step));
    }));
  }
  static Result<ExportState> AwaitExport(ExportStore& store, const PrepareExport& request) {
    for (;; std::this_thread::yield())
      if (auto state = store.Prepare({}, request); !state || !state->files.empty()) return state;
  }
  static TransferredFile Described(const std::string& name, const std::string& bytes) {
    return {name, bytes.size(), Sha256Hex(bytes)};
  }
  [[nodiscard]] const std::filesystem::path& directory() const { return scratch_.path(); }

 private:
  TempDirectory scratch_ = TempDirectory::Make("transfers-test").value();
};

TEST_F(Transfers, AnUploadSurvivesRepeatedLostAndReorderedChunks) {
  for (uint32_t seed = 0; seed < 20; ++seed) {
    std::mt19937 random(seed);
    const std::vector<std::string> contents = {"seed " + std::to_string(seed), "", "0123456789"};
    const std::vector<TransferredFile> files = {Described("a", contents[0]),
                                                Described("data/empty", contents[1]),
                                                Described("data/b", contents[2])};
    std::vector<UploadFiles> sent = {{.files = files}};
    UploadState state;
    while (state.folder.empty()) {
      state =
          StoreUpload(directory(), random() % 2 == 0 ? sent.back() : sent[random() % sent.size()])
              .value();
      sent.push_back({files, state.file, state.offset,
                      contents[state.file].substr(state.offset, 1 + (random() % 4))});
    }
    for (size_t i = 0; i < files.size(); ++i)
      EXPECT_EQ(ReadFile(state.folder + "/" + files[i].name).value(), contents[i]) << seed;
    EXPECT_EQ(StoreUpload(directory(), {.files = files}).value(), state) << "it is not sent again";
  }
}

TEST_F(Transfers, ABadUploadIsRefusedAndCanBeRepeated) {
  const auto code = [&](const UploadFiles& request) {
    return StoreUpload(directory(), request).error().code;
  };
  const std::vector<TransferredFile> files = {Described("a", "right")};
  EXPECT_EQ(code({.files = files, .bytes = "wrong"}), ErrorCode::kCorrupt);
  EXPECT_EQ(code({.files = files, .bytes = "too long"}), ErrorCode::kInvalidInput);
  EXPECT_EQ(code({.files = {Described("../a", "x")}, .bytes = "x"}), ErrorCode::kInvalidInput);
  EXPECT_EQ(code({.files = {{"huge", uint64_t{1} << 50, ""}}}), ErrorCode::kExhausted);
  EXPECT_NE(StoreUpload(directory(), {.files = files, .bytes = "right"}).value().folder, "");
}

TEST_F(Transfers, AnExportKeepsItsVersionWhileTrainingGoesOn) {
  ExportStore store(directory(), CopyWeights);
  WriteCheckpoint(1);
  const PrepareExport request{.key = "k", .run = RunId(1)};
  const ExportState expected{"1.1", {Described("model.bin", "weights 1")}};
  EXPECT_EQ(AwaitExport(store, request).value(), expected);
  WriteCheckpoint(2);
  EXPECT_EQ(AwaitExport(store, request).value(), expected);
  EXPECT_EQ(store.Read({}, {.key = "k", .offset = 8}).value().bytes, "1");
  EXPECT_EQ(store.Read({}, {.key = "k", .offset = 99}).value().bytes, "");
  EXPECT_FALSE(store.Read({}, {.key = "k", .file = 1}));
}

TEST_F(Transfers, ExportsAreLimitedAndExpire) {
  ExportStore store(directory(), CopyWeights);
  WriteCheckpoint(1);
  EXPECT_TRUE(AwaitExport(store, {.key = "a", .run = RunId(1)}));
  EXPECT_THAT(AwaitExport(store, {.key = "b", .run = RunId(2)}).error().message,
              testing::HasSubstr("no checkpoint of run 2"));
  EXPECT_EQ(store.Prepare({}, {.key = "c"}).error().code, ErrorCode::kExhausted);
  store.Expire(TimePoint() + ExportStore::kIdleLimit);
  EXPECT_EQ(store.Read({}, {.key = "a"}).error().code, ErrorCode::kNotFound);
  EXPECT_TRUE(std::filesystem::is_empty(directory() / "exports"));
}

TEST_F(Transfers, TheServiceAddressesEachReplyToItsCall) {
  TransferService service(directory(), CopyWeights);
  service.Submit({"laptop", 7, ReadExport{.key = "unknown"}});
  std::optional<RelayedReply> reply;
  while (!(reply = service.NextReply())) std::this_thread::yield();
  EXPECT_EQ(reply->client, "laptop");
  EXPECT_EQ(reply->call, 7U);
  EXPECT_EQ(reply->error_code, ToString(ErrorCode::kNotFound));
}

}  // namespace
}  // namespace warpsmith
