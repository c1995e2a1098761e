// Weights on their whole way: written as a learner does, served by its publisher, pulled by a
// worker's puller, and read as a policy does.
#include <gtest/gtest.h>

#include <fstream>
#include <list>

#include "common/net/zmq_transport.h"
#include "common/runtime/files.h"
#include "common/weights/weights_puller.h"
#include "common/wire/codec.h"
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

struct RelayingPuller {
  explicit RelayingPuller(const fs::path& folder)
      : relay(WeightsRelay::Start("ipc://" + folder.string() + ".relay", {}).value()),
        puller({.directory = folder, .relay = relay.get()},
               [this](PullEvent event) { events.Push(std::move(event)); }) {}

  // Waits for the end of a pull, and returns its path.
  std::string Pulled() {
    for (;;)
      if (PullEvent event = *events.Pop(); !std::holds_alternative<WeightsComing>(event))
        return std::get<WeightsPulled>(event).path;
  }

  BoundedQueue<PullEvent> events{1000};
  std::unique_ptr<WeightsRelay> relay;
  WeightsPuller puller;
};

class RelayedWeights : public WeightsOnTheirWay {
 protected:
  RelayingPuller& Pulls(const WeightsAnnouncement& announcement) {
    auto& one = pullers_.emplace_back(folder_.path() / std::to_string(pullers_.size()));
    one.puller.Pull({announcement});
    return one;
  }

  const TensorFile model_ = Model(45, 0);
  const WeightsAnnouncement announced_ = Publish(model_);
  std::list<RelayingPuller> pullers_;
};

TEST_F(RelayedWeights, EightPullersTakeOneCopyFromTheLearnerAndOneWithoutARelayItsOwn) {
  for (int i = 0; i < 8; ++i) Pulls(announced_);
  for (RelayingPuller& one : pullers_) EXPECT_TRUE(ReadTensors(one.Pulled()).value() == model_);
  EXPECT_LE(publisher_.sent_bytes(), 2 * announced_.size_bytes);
  EXPECT_TRUE(ReadTensors(std::get<WeightsPulled>(Pull(announced_)).path).value() == model_);
  EXPECT_GT(publisher_.sent_bytes(), announced_.size_bytes);
}

TEST_F(RelayedWeights, ARelayWithACorruptDiskIsReplacedAtItsFirstWrongChunk) {
  const fs::path first = Pulls(announced_).Pulled();
  std::fstream(first / announced_.files.back().name).seekp(1000) << "corrupt";
  EXPECT_TRUE(ReadTensors(Pulls(announced_).Pulled()).value() == model_);
  EXPECT_LT(publisher_.sent_bytes(), 2 * announced_.size_bytes);
}

TEST_F(RelayedWeights, ARelayThatHasDeletedTheVersionIsReplaced) {
  RelayingPuller& first = Pulls(announced_);
  first.Pulled();
  for (const float value : {1.0F, 2.0F}) {
    first.puller.Pull({Publish(Model(1, value))});
    first.Pulled();
  }
  EXPECT_TRUE(ReadTensors(Pulls(announced_).Pulled()).value() == model_);
}

TEST_F(RelayedWeights, ARelayThatHasStoppedIsReplaced) {
  Pulls(announced_).Pulled();
  pullers_.front().relay.reset();
  EXPECT_TRUE(ReadTensors(Pulls(announced_).Pulled()).value() == model_);
}

TEST(WeightsRelay, AdmitsOnlyKeysOfTheClusterAndNeedsKeysBeyondItsMachine) {
  EXPECT_EQ(WeightsRelay::Start("tcp://gpu-4:*", {}).error().code, ErrorCode::kInvalidInput);
  const CurveKeys own = MakeCurveKeys(), member = MakeCurveKeys();
  const ServerKeys keys{own, [&](const std::string& key) -> std::optional<PeerIdentity> {
                          if (key != member.public_key) return std::nullopt;
                          return PeerIdentity{Role::kWorker, "worker"};
                        }};
  EXPECT_EQ(WeightsRelay::Start("tcp://0.0.0.0:*", keys).error().code, ErrorCode::kInvalidInput);
  const auto relay = WeightsRelay::Start("tcp://127.0.0.1:*", keys).value();
  const auto is_answered = [&](const CurveKeys& client) {
    const auto dealer = DealerTransport::Connect(relay->address().endpoint, "puller",
                                                 ClientKeys{"worker", client, own.public_key});
    while ((*dealer)->counters().failed_handshakes == 0) {
      (void)(*dealer)->Send({"", Encode(WeightsRequest(ChunkRequest{}))});
      if ((*dealer)->Receive(std::chrono::milliseconds(20))) return true;
    }
    return false;
  };
  EXPECT_TRUE(is_answered(member));
  EXPECT_FALSE(is_answered(MakeCurveKeys()));
}

}  // namespace
}  // namespace warpsmith
