#include "policy/core/history.h"

#include <gtest/gtest.h>

#include "policy/core/batch_policy.h"
#include "policy/core/testing.h"

namespace warpsmith {
namespace {

Step Move(int32_t id) { return Generation{.ids = {id}, .next = Candidate{"k"}}; }
Step Verdict(Outcome outcome) { return Judged{.evaluation = {.outcome = std::move(outcome)}}; }

TEST(History, KeepsTheLastAndTheBestTurn) {
  EpisodeHistory history;
  EXPECT_EQ(history.last(), nullptr);
  for (const double speedup : {1.0, 3.0, 2.0}) {
    history.Add(Move(static_cast<int32_t>(speedup)));
    history.Add(Verdict(Correct{.speedup = speedup}));
  }
  history.Add(Move(9));
  EXPECT_EQ(history.turns(), 3u) << "the fourth is not judged yet";
  history.Add(Verdict(CompileError{"expected a ';'"}));
  EXPECT_EQ(history.turns(), 4u);
  EXPECT_EQ(history.last()->ids, std::vector<int32_t>{9});
  EXPECT_EQ(history.best()->ids, std::vector<int32_t>{3});
}

// Answers with what it saw.
class Echo : public BatchPolicy {
 public:
  using BatchPolicy::BatchPolicy;
  std::vector<Generation> Act(std::span<const Observation> observations) override {
    batches.push_back(observations.size());
    std::vector<Generation> moves;
    for (const Observation& seen : observations)
      moves.push_back({.text = std::to_string(seen.history.turns())});
    return moves;
  }
  Status CanWrite(const Task& task) const override {
    if (task.id == TaskId("s/odd")) return Fail(ErrorCode::kInvalidInput, "too odd");
    return {};
  }
  Status Load(const std::string&, PolicyVersion) override { return {}; }

  std::vector<size_t> batches;
};

TEST(BatchPolicy, AnswersAllOpenQuestionsTogether) {
  std::map<uint64_t, Result<Generation>> answers;
  Echo policy(kRandom,
              [&](uint64_t id, Result<Generation> move) { answers.emplace(id, std::move(move)); });
  const Task task{.id = TaskId("s/t")}, odd{.id = TaskId("s/odd")};
  for (uint64_t episode : {1, 2, 3}) policy.Open(episode, task, {});
  policy.Open(4, odd, {});
  policy.Tell(2, std::vector<Step>{Move(1), Verdict(Correct{.speedup = 1})});
  for (uint64_t episode : {1, 2, 3, 4}) policy.Ask({.id = 10 + episode, .episode = episode});
  policy.Close(3);
  EXPECT_TRUE(answers.empty());
  policy.Work();
  EXPECT_EQ(policy.batches, std::vector<size_t>{2});
  ASSERT_EQ(answers.size(), 3u);
  EXPECT_EQ(answers.at(11)->text, "0");
  EXPECT_EQ(answers.at(12)->text, "1");
  EXPECT_EQ(answers.at(14).error().message, "too odd");
  policy.Work();
  EXPECT_EQ(policy.batches.size(), 1u) << "nothing is answered twice";
}

TEST(BatchPolicy, BallastMakesGenerationsAsLargeAsAsked) {
  size_t tokens = 0;
  Echo policy({"random", {{"ballast", "500"}}}, [&](uint64_t, Result<Generation> move) {
    tokens = move->prompt.size() + move->ids.size();
  });
  const Task task{.id = TaskId("s/t")};
  policy.Open(1, task, {});
  policy.Ask({.id = 1, .episode = 1});
  policy.Work();
  EXPECT_GE(tokens, 500u);
}

}  // namespace
}  // namespace warpsmith
