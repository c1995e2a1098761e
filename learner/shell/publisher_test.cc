#include "learner/shell/publisher.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "common/net/zmq_transport.h"
#include "common/runtime/checksum.h"
#include "common/runtime/files.h"
#include "common/wire/codec.h"

namespace warpsmith {
namespace {

class PublisherTest : public testing::Test {
 protected:
  PublisherTest() {
    for (size_t i = 0; i < 9 * kChunkBytes + 140'000; ++i)
      weights_ += static_cast<char>(i * 31 >> 3);
    EXPECT_TRUE(WriteFileAtomically(Path(), weights_));
    table_.Put(RunId(1), {2, step_}, *PublishedWeights::Open(Path()));
  }
  void TheLearnerSteps(size_t steps = 1) {
    EXPECT_TRUE(WriteFileAtomically(Path(), "newer", Sync::kNo));
    for (; steps > 0; --steps) table_.Put(RunId(1), {2, ++step_}, *PublishedWeights::Open(Path()));
  }
  bool GetsAChunkOf(uint64_t step) {
    return std::holds_alternative<Chunk>(Answer({RunId(1), {2, step}, 0, 1}));
  }
  std::filesystem::path Path() { return folder_.path() / "2.3.safetensors"; }
  WeightsReply Answer(ChunkRequest request) { return AnswerChunkRequest(table_, request).reply; }

  TempDirectory folder_ = *TempDirectory::Make("publisher-test");
  ManualClock clock_;
  WeightsTable table_{clock_};
  uint64_t step_ = 3;
  std::string weights_;
};

TEST_F(PublisherTest, WhatIsNotKeptIsGone) {
  const auto is_gone = [&](RunId run, PolicyVersion version) {
    return std::holds_alternative<ChunkGone>(Answer({run, version, 0, 100}));
  };
  EXPECT_TRUE(is_gone(RunId(2), {2, 3}));
  EXPECT_TRUE(is_gone(RunId(1), {2, 4}));
  EXPECT_FALSE(is_gone(RunId(1), {2, 3}));
}

TEST_F(PublisherTest, WhoIsHalfThroughAnOldVersionCanEndHoweverManyStepsItTakes) {
  for (uint64_t offset = 0; offset < weights_.size(); offset += kChunkBytes) {
    const auto answer = AnswerChunkRequest(table_, {RunId(1), {2, 3}, offset, kChunkBytes});
    ASSERT_TRUE(std::holds_alternative<Chunk>(answer.reply));
    EXPECT_TRUE(answer.attachment.view == weights_.substr(offset, kChunkBytes));
    clock_.Advance(WeightsTable::kUnasked / 2);
    TheLearnerSteps();
  }
  EXPECT_FALSE(GetsAChunkOf(step_ - WeightsTable::kNewest)) << "nobody was pulling it";
  clock_.Advance(WeightsTable::kUnasked);
  TheLearnerSteps();
  EXPECT_FALSE(GetsAChunkOf(3));
  EXPECT_TRUE(GetsAChunkOf(step_ + 1 - WeightsTable::kNewest));
}

TEST_F(PublisherTest, WhoAsksForEverKeepsNoVersionForEver) {
  TheLearnerSteps(WeightsTable::kNewest - 1);
  clock_.Advance(WeightsTable::kLongest);
  EXPECT_TRUE(GetsAChunkOf(3));
  TheLearnerSteps();
  EXPECT_FALSE(GetsAChunkOf(3));
}

TEST_F(PublisherTest, OfManyVersionsThatArePulledThoseBegunFirstStay) {
  for (int i = 0; i < 20; ++i) {
    EXPECT_TRUE(GetsAChunkOf(step_));
    TheLearnerSteps();
  }
  for (uint64_t step = 3; step <= step_; ++step)
    EXPECT_EQ(GetsAChunkOf(step),
              step < 3 + WeightsTable::kOlder || step + WeightsTable::kNewest > step_);
}

TEST_F(PublisherTest, PullsThatHaveEndedDoNotTakeThePlaceOfASlowOne) {
  constexpr uint64_t kSlow = 10;
  while (step_ < 30) {
    EXPECT_TRUE(GetsAChunkOf(step_));
    ASSERT_EQ(GetsAChunkOf(kSlow), step_ >= kSlow) << step_;
    clock_.Advance(std::chrono::seconds(1));
    TheLearnerSteps();
  }
}

TEST_F(PublisherTest, OldVersionsGoThoughNoNewOneComes) {
  EXPECT_TRUE(GetsAChunkOf(3));
  TheLearnerSteps(WeightsTable::kNewest);
  table_.Sweep();
  EXPECT_TRUE(GetsAChunkOf(3));
  clock_.Advance(WeightsTable::kUnasked);
  table_.Sweep();
  EXPECT_FALSE(GetsAChunkOf(3));
  EXPECT_TRUE(GetsAChunkOf(4));
}

TEST_F(PublisherTest, AChunkThatNobodyReadsKeepsNoVersionOnTheDisk) {
  const auto unread = AnswerChunkRequest(table_, {RunId(1), {2, 3}, 0, kChunkBytes});
  TheLearnerSteps(WeightsTable::kNewest);
  EXPECT_TRUE(unread.attachment.view == weights_.substr(0, kChunkBytes)) << "it is being pulled";
  table_.Drop(RunId(1));
  EXPECT_EQ(ReadFile("/proc/self/maps")->find(Path().string()), std::string::npos);
  EXPECT_EQ(Xxh128Hex(unread.attachment.view).size(), 32u) << "it can still be sent";
}

TEST_F(PublisherTest, ADiskThatSpoilsAFileIsNoticedByWhoPulls) {
  const int file = ::open(Path().c_str(), O_WRONLY | O_CLOEXEC);
  ASSERT_EQ(::pwrite(file, "xy", 2, 10), 2);
  ::close(file);
  const auto answer = AnswerChunkRequest(table_, {RunId(1), {2, 3}, 0, kChunkBytes});
  const auto& chunk = std::get<Chunk>(answer.reply);
  ASSERT_EQ(answer.attachment.view.size(), kChunkBytes);
  EXPECT_EQ(chunk.xxh128, Xxh128Hex(weights_.substr(0, kChunkBytes)));
  EXPECT_NE(chunk.xxh128, Xxh128Hex(answer.attachment.view));
}

TEST_F(PublisherTest, ARateIsKept) {
  auto router = *RouterTransport::Bind("ipc://" + (folder_.path() / "w").string());
  const std::string endpoint = router->endpoint();
  Publisher publisher(std::move(router), table_, 4 * kChunkBytes);
  auto worker = *DealerTransport::Connect(endpoint, "w1");
  const std::string request =
      Encode(WeightsRequest(ChunkRequest{RunId(1), {2, 3}, 0, kChunkBytes}));
  const auto start = std::chrono::steady_clock::now(), end = start + std::chrono::seconds(60);
  while (!worker->Send({"", request}) && std::chrono::steady_clock::now() < end) {
  }
  for (int i = 1; i < 4; ++i) ASSERT_TRUE(worker->Send({"", request}));
  for (int i = 0; i < 4; ++i) ASSERT_TRUE(worker->Receive(std::chrono::seconds(60)));
  EXPECT_GE(std::chrono::steady_clock::now() - start, std::chrono::milliseconds(500));
}

TEST_F(PublisherTest, AnOffsetBeyondTheEndIsAnEmptyChunkAndAHugeOneHarmless) {
  for (const uint64_t offset : {uint64_t{weights_.size()}, ~uint64_t{0}}) {
    const auto answer = AnswerChunkRequest(table_, {RunId(1), {2, 3}, offset, ~uint32_t{0}});
    EXPECT_TRUE(std::holds_alternative<Chunk>(answer.reply));
    EXPECT_TRUE(answer.attachment.view.empty());
  }
}

TEST_F(PublisherTest, WorkersPullWholeWeightsInChunksThatCheck) {
  auto router = RouterTransport::Bind("tcp://127.0.0.1:*");
  ASSERT_TRUE(router) << router.error().message;
  const std::string endpoint = (*router)->endpoint();
  Publisher publisher(std::move(*router), table_);
  auto worker = *DealerTransport::Connect(endpoint, "w1");

  std::string pulled;
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (pulled.size() < weights_.size() && std::chrono::steady_clock::now() < deadline) {
    const ChunkRequest request{RunId(1), {2, 3}, pulled.size(), kChunkBytes};
    (void)worker->Send({"", Encode(WeightsRequest(request))});
    const auto envelope = worker->Receive(std::chrono::milliseconds(200));
    if (!envelope) continue;  // not connected yet
    const auto reply = Decode<WeightsReply>(envelope->bytes);
    ASSERT_TRUE(reply) << reply.error().message;
    const auto& chunk = std::get<Chunk>(*reply);
    ASSERT_EQ(chunk.xxh128, Xxh128Hex(envelope->attachment.view));
    if (chunk.offset == pulled.size()) pulled += envelope->attachment.view;
  }
  EXPECT_EQ(pulled, weights_);
}

TEST_F(PublisherTest, WhoAsksAndNeverReadsIsNotAnsweredForEver) {
  auto router = *RouterTransport::Bind("tcp://127.0.0.1:*", {}, {}, {.of_one = 1 << 20});
  auto worker = *DealerTransport::Connect(router->endpoint(), "w1");
  Publisher publisher(std::move(router), table_);
  const std::string request = Encode(WeightsRequest(ChunkRequest{RunId(1), {2, 3}, 0, 16 << 10}));
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  for (int asked = 0; asked < 5000 && std::chrono::steady_clock::now() < deadline;)
    asked += worker->Send({"", request}).has_value();
  while (publisher.counters().unsent_full == 0 && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  EXPECT_GT(publisher.counters().unsent_full, 0u);
}

TEST_F(PublisherTest, RubbishDisturbsNobody) {
  auto router = RouterTransport::Bind("tcp://127.0.0.1:*");
  const std::string endpoint = (*router)->endpoint();
  Publisher publisher(std::move(*router), table_);
  auto worker = *DealerTransport::Connect(endpoint, "w1");
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (!worker->Send({"", "rubbish"}) && std::chrono::steady_clock::now() < deadline) {
  }
  ASSERT_TRUE(worker->Send({"", Encode(WeightsRequest(Unrecognized{.number = 7}))}));
  ASSERT_TRUE(worker->Send({"", Encode(WeightsRequest(ChunkRequest{RunId(9), {}, 0, 1}))}));
  const auto envelope = worker->Receive(std::chrono::seconds(60));
  ASSERT_TRUE(envelope);
  EXPECT_TRUE(std::holds_alternative<ChunkGone>(*Decode<WeightsReply>(envelope->bytes)));
}

}  // namespace
}  // namespace warpsmith
