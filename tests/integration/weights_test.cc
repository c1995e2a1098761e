// Weights on their whole way: written as a learner does, served by its publisher, pulled by a
// worker's puller, and read as a policy does.
#include <gtest/gtest.h>

#include "common/net/zmq_transport.h"
#include "common/runtime/files.h"
#include "common/weights/weights_puller.h"
#include "learner/shell/publisher.h"
#include "policy/torch/safetensors.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

// Tensors of 100 KB: chunks begin in one shard and end in another.
TensorFile Model(int tensors, float first) {
  TensorFile model{.metadata = {{"format", "test"}}};
  for (int i = 0; i < tensors; ++i) {
    NamedTensor& tensor = model.tensors["layer." + std::to_string(i)] = {.shape = {25'000}};
    while (tensor.values.size() < 25'000) tensor.values.push_back(first++);
  }
  return model;
}

class WeightsOnTheirWay : public testing::Test {
 protected:
  WeightsAnnouncement Publish(const TensorFile& model) {
    const fs::path path = folder_.path() / "published";
    EXPECT_TRUE(ExportTensors(path, model, {.shard_bytes = 200'000}));
    const auto weights = PublishedWeights::Open(path).value();
    fs::remove_all(path);  // as the next step does
    table_.Put(RunId(1), {1, ++step_}, weights);
    return weights->Announce(RunId(1), {1, step_}, endpoint_);
  }
  PullEvent Pull(const WeightsAnnouncement& announcement, const std::string& spare = "") {
    puller_.Pull({announcement, spare});
    for (;;)
      if (PullEvent event = *told_.Pop(); !std::holds_alternative<WeightsComing>(event))
        return event;
  }
  // Where the worker has it.
  std::string Travels(const TensorFile& model, const std::string& spare = "") {
    const std::string path = std::get<WeightsPulled>(Pull(Publish(model), spare)).path;
    EXPECT_TRUE(ReadTensors(path).value() == model);
    return path;
  }
  long Kept() const {
    const fs::directory_iterator run(folder_.path() / "worker" / "run-1");
    return std::distance(begin(run), end(run));
  }

  TempDirectory folder_ = *TempDirectory::Make("weights-test");
  const std::string endpoint_ = "ipc://" + (folder_.path() / "learner").string();
  SystemClock clock_;
  WeightsTable table_{clock_};
  Publisher publisher_{*RouterTransport::Bind(endpoint_), table_};
  BoundedQueue<PullEvent> told_{1000};
  WeightsPuller puller_{{.directory = folder_.path() / "worker"},
                        [this](PullEvent event) { told_.Push(std::move(event)); }};
  uint64_t step_ = 0;
};

TEST_F(WeightsOnTheirWay, NamesThatLeadOutOfTheFolderAreRefused) {
  WeightsAnnouncement announcement = Publish(Model(5, 0));
  announcement.files[0].name = "../../../elsewhere";
  EXPECT_EQ(std::get<WeightsPullFailed>(Pull(announcement)).why,
            "files with invalid names or sizes");
  EXPECT_FALSE(fs::exists(folder_.path() / "elsewhere"));
  EXPECT_EQ(Kept(), 0);
}

TEST_F(WeightsOnTheirWay, WhoHasNotHeardOfShardsTakesThemForNoWeights) {
  WeightsAnnouncement as_release_01 = Publish(Model(5, 0));
  as_release_01.files.clear();
  as_release_01.checksums_sha256.clear();
  EXPECT_EQ(ReadTensors(std::get<WeightsPulled>(Pull(as_release_01)).path).error().code,
            ErrorCode::kCorrupt);
}

TEST_F(WeightsOnTheirWay, ShardsAreWrittenOverThoseBeforeTheLast) {
  const std::string first = Travels(Model(5, 1)), second = Travels(Model(5, 2));
  const std::string shard = "/model-00002-of-00003.safetensors";
  const auto same_file = JoinedFiles::Open(first + shard);
  const std::string third = Travels(Model(5, 3), first);
  EXPECT_TRUE(*same_file->Read(0, UINT64_MAX) == *ReadFile(third + shard));

  const std::string same_bytes = Travels(Model(5, 3), second);
  EXPECT_TRUE(fs::equivalent(same_bytes + shard, third + shard)) << "not pulled again";
  const std::string fifth = Travels(Model(5, 5), third);
  EXPECT_TRUE(ReadTensors(same_bytes).value() == Model(5, 3));

  const std::string small = Travels(Model(2, 6), same_bytes);
  EXPECT_TRUE(fs::is_regular_file(small));
  Travels(Model(9, 7), fifth);
  Travels(Model(5, 8), small);
  EXPECT_EQ(Kept(), 2);
}

TEST_F(WeightsOnTheirWay, ShardsThatThePolicyDidNotTakeAreReplacedByAFreshCopy) {
  const WeightsAnnouncement announcement = Publish(Model(5, 0));
  const fs::path path = std::get<WeightsPulled>(Pull(announcement)).path;
  fs::resize_file(path / announcement.files[1].name, 10);
  EXPECT_FALSE(ReadTensors(path));
  EXPECT_TRUE(ReadTensors(std::get<WeightsPulled>(Pull(announcement)).path).value() == Model(5, 0));
}

}  // namespace
}  // namespace warpsmith
