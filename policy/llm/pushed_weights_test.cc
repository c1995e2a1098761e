#include "policy/llm/pushed_weights.h"

#include <gmock/gmock.h>

#include <array>

#include "common/runtime/bounded_queue.h"

namespace warpsmith {
namespace {

using ::testing::ElementsAre;

// Each push blocks until the test answers it, so no assertion depends on timing.
class PushedWeightsTest : public ::testing::Test {
 protected:
  PushedWeightsTest() {
    weights_.SetReplicas(std::array<size_t, 2>{0, 1});
    weights_.KeepAlive();
    weights_.Follow({.version = {1, 1}});
  }
  ~PushedWeightsTest() override {
    for (auto& answers : answers_) answers.Close();
  }

  void Answer(size_t replica, Status status) {
    ASSERT_TRUE(answers_.at(replica).Push(std::move(status)));
    ASSERT_TRUE(changes_.Pop());
  }
  PushedWeights::Route RouteFor(const std::vector<size_t>& preferred) const {
    return weights_.RouteFor(preferred).value_or(PushedWeights::Route{.problem = "no weights"});
  }

 private:
  std::array<BoundedQueue<Status>, 2> answers_{BoundedQueue<Status>(1), BoundedQueue<Status>(1)};
  BoundedQueue<int> changes_{100};

 protected:
  PushedWeights weights_{
      [this](size_t replica, const WeightsAnnouncement&, const auto&, const std::stop_token&) {
        return answers_.at(replica).Pop().value_or(Status());
      },
      [this] { changes_.Push(1); }, std::chrono::hours(1)};
};

TEST_F(PushedWeightsTest, ARequestWaitsOnlyUntilAnyReplicaHasTheWeights) {
  EXPECT_THAT(RouteFor({0, 1}).replicas, ElementsAre());
  EXPECT_EQ(RouteFor({0, 1}).problem, "");
  Answer(1, {});
  const PushedWeights::Route early = RouteFor({0, 1});
  EXPECT_THAT(early.replicas, ElementsAre(1));
  Answer(0, {});
  EXPECT_THAT(early.pin->Among(std::array<size_t, 2>{0, 1}), ElementsAre(0, 1));
  EXPECT_THAT(RouteFor({0, 1}).replicas, ElementsAre(0, 1));
  weights_.Follow({.version = {1, 2}});
  EXPECT_THAT(RouteFor({0, 1}).replicas, ElementsAre());
  EXPECT_EQ(RouteFor({0, 1}).weights.version, (PolicyVersion{1, 2}));
}

TEST_F(PushedWeightsTest, AnUnreachableReplicaIsSkippedUntilAllAre) {
  Answer(0, Fail(ErrorCode::kUnavailable, "down"));
  Answer(1, {});
  EXPECT_THAT(RouteFor({0, 1}).replicas, ElementsAre(1));
  weights_.Recheck();
  Answer(1, Fail(ErrorCode::kUnavailable, "down too"));
  EXPECT_EQ(RouteFor({0, 1}).problem, "down too");
  Answer(0, {});
  EXPECT_THAT(RouteFor({1, 0}).replicas, ElementsAre(0));
}

TEST_F(PushedWeightsTest, ARefusalHoldsTheRunOnlyIfNoReplicaHasTheWeights) {
  Answer(1, Fail(ErrorCode::kInvalidInput, "rank too high"));
  EXPECT_EQ(RouteFor({0, 1}).problem, "");
  Answer(0, {});
  EXPECT_THAT(RouteFor({1, 0}).replicas, ElementsAre(0));
  weights_.Recheck();
  Answer(0, Fail(ErrorCode::kUnavailable, "down"));
  Answer(1, Fail(ErrorCode::kInvalidInput, "rank too high"));
  EXPECT_EQ(RouteFor({0, 1}).problem, "rank too high");
  EXPECT_THAT(RouteFor({0, 1}).replicas, ElementsAre());
  weights_.Follow({.version = {1, 2}});
  Answer(0, {});
  Answer(1, {});
  EXPECT_THAT(RouteFor({0, 1}).replicas, ElementsAre(0, 1));
}

TEST_F(PushedWeightsTest, AReplicaThatReturnsMustLoadTheWeightsAgain) {
  Answer(0, {});
  Answer(1, {});
  weights_.SetReplicas(std::array<size_t, 1>{0});
  weights_.SetReplicas(std::array<size_t, 2>{0, 1});
  EXPECT_THAT(RouteFor({1, 0}).replicas, ElementsAre(0));
  Answer(1, {});
  EXPECT_THAT(RouteFor({1, 0}).replicas, ElementsAre(1, 0));
}

TEST_F(PushedWeightsTest, AReplicaSamplesWithItsOldWeightsUntilTheSwap) {
  Answer(0, {});
  Answer(1, {});
  const auto step_for = [&](size_t replica, uint64_t oldest) {
    const auto route = weights_.RouteFor(std::array{replica}, PolicyVersion{1, oldest});
    return route && !route->replicas.empty() ? route->weights.version.step : 0;
  };
  weights_.Follow({.version = {1, 2}, .staleness = 1});
  EXPECT_EQ(step_for(0, 1), 1U);
  EXPECT_EQ(step_for(0, 2), 0U) << "the request needs the new weights";
  Answer(0, {});
  EXPECT_EQ(step_for(0, 1), 2U);
  EXPECT_EQ(step_for(1, 1), 1U);
  weights_.Follow({.version = {1, 3}, .staleness = 1});
  EXPECT_EQ(step_for(0, 1), 2U);
  EXPECT_EQ(step_for(1, 1), 0U) << "its weights exceed the staleness";
  weights_.Follow({.version = {2, 3}, .staleness = 1});
  EXPECT_EQ(step_for(0, 1), 0U) << "the learner's restart may have lost its weights";
}

TEST_F(PushedWeightsTest, ARequestMaySpillToOtherReplicasDuringAnUpdate) {
  Answer(0, {});
  Answer(1, {});
  const auto replicas = [&](uint64_t oldest) {
    const auto route = weights_.RouteFor(std::array<size_t, 2>{0, 1}, PolicyVersion{1, oldest});
    return route ? route->replicas : std::vector<size_t>();
  };
  for (const auto& [step, kind] :
       {std::pair(2U, WeightsKind::kModel), {4U, WeightsKind::kAdapter}}) {
    weights_.Follow({.version = {1, step}, .kind = kind});
    Answer(0, {});
    Answer(1, {});
    weights_.Follow({.version = {1, step + 1}, .kind = kind, .staleness = 1});
    EXPECT_THAT(replicas(step), ElementsAre(0, 1));
    Answer(1, {});
    EXPECT_THAT(replicas(step), ElementsAre(0, 1));
    Answer(0, {});
  }
}

TEST_F(PushedWeightsTest, OldWeightsAreNotUsedOnceAServerHasAnsweredWithoutThem) {
  Answer(0, {});
  weights_.Follow({.version = {1, 2}, .staleness = 1});
  weights_.Recheck();
  const auto route = weights_.RouteFor(std::array<size_t, 1>{0}, PolicyVersion{1, 1});
  EXPECT_TRUE(route && route->replicas.empty());
}

TEST(PushedWeights, PushesListAnOldVersionUntilItsLastRequestEnds) {
  BoundedQueue<std::vector<uint64_t>> pushes(100);
  BoundedQueue<int> changes(100);
  const auto push = [&](size_t, const WeightsAnnouncement&, const std::vector<uint64_t>& in_use,
                        const std::stop_token&) {
    pushes.Push(in_use);
    return Status();
  };
  PushedWeights weights(
      push, [&] { changes.Push(1); }, std::chrono::hours(1));
  weights.SetReplicas(std::array<size_t, 1>{0});
  weights.KeepAlive();
  const auto pushed_steps = [&](uint64_t step) {
    weights.Follow({.version = {1, step}, .staleness = 16});
    EXPECT_TRUE(changes.Pop());
    return pushes.Pop().value_or(std::vector<uint64_t>());
  };
  EXPECT_THAT(pushed_steps(2), ElementsAre(2));
  auto request = weights.RouteFor({});
  EXPECT_THAT(pushed_steps(3), ElementsAre(2, 3));
  EXPECT_THAT(pushed_steps(4), ElementsAre(2, 3, 4)) << "new requests use 3 until 4 is loaded";
  EXPECT_THAT(pushed_steps(5), ElementsAre(2, 4, 5));
  request.reset();
  EXPECT_THAT(pushed_steps(6), ElementsAre(5, 6));
}

}  // namespace
}  // namespace warpsmith
