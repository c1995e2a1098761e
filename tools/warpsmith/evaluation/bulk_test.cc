#include "tools/warpsmith/evaluation/bulk.h"

#include <gmock/gmock.h>

#include <atomic>
#include <deque>
#include <sstream>
#include <thread>

#include "common/wire/codec.h"
#include "common/wire/json.h"
#include "schema/coordinator.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

std::string Line(const std::string& task, const std::string& candidate) {
  return JsonLine(Json{{"task", task}, {"candidate", candidate}}) + "\n";
}

// A coordinator that judges every list when it is asked for the second time.
class Judge : public Transport {
 public:
  Status Send(Envelope envelope) override {
    if (away) return Fail(ErrorCode::kUnavailable, "away");
    const auto message = Decode<ToCoordinator>(envelope.bytes);
    const auto& call = std::get<ClientCall>(*message);
    answers_.push_back(
        {call.id, std::visit([&](const auto& what) { return Answer(what); }, call.request)});
    return {};
  }
  std::optional<Envelope> Receive(Duration) override {
    if (answers_.empty()) return std::nullopt;
    Envelope envelope{.peer = "", .bytes = Encode(FromCoordinator{answers_.front()})};
    answers_.pop_front();
    return envelope;
  }
  void Wake() override {}

  ClientReply Answer(const SubmitEvaluation& request) {
    if (unanswered-- > 0) return RequestFailed{"unavailable", "no answer"};
    if (request.job.task.id == refused) return RequestFailed{"invalid_input", "no such device"};
    if (lists.size() == quota && waited < 1 && ++waited)
      return RequestFailed{"exhausted", "no more today"};
    const auto [known, fresh] = keys.emplace(request.key, JobId(keys.size() + 1));
    if (fresh) lists[known->second] = request;
    if (fresh) held += request.job.candidates.size();
    most = std::max(most, held);
    return JobAccepted{known->second};
  }
  ClientReply Answer(const GetJob& request) {
    const SubmitEvaluation& list = lists.at(request.job);
    EXPECT_TRUE(request.once_ended);
    const bool again = !asked.insert(request.job).second;
    const std::string& first = list.job.candidates.at(0);
    if (first == "cancelled long ago" || (again && first == "cancelled"))
      return JobStatus{
          .job = request.job, .state = "cancelled", .problem = "its suite was cancelled"};
    if (again) {
      JobStatus status{.job = request.job, .state = "finished", .problem = "given up"};
      for (const std::string& text : list.job.candidates) {
        Evaluation evaluation{.task = list.job.task.id, .outcome = Correct{}};
        if (text == "wrong") evaluation.outcome = CompileError{};
        status.results.push_back({evaluation});
        if (text == "lost") status.results.back().clear();
      }
      held -= list.job.candidates.size();
      return status;
    }
    return JobStatus{.job = request.job, .state = "leased"};
  }
  ClientReply Answer(const CancelEvaluation& request) {
    ++cancelled;
    return JobStatus{.job = request.job, .state = "cancelled"};
  }
  ClientReply Answer(const GetCluster&) { return ClusterStatus{}; }
  template <typename Other>
  ClientReply Answer(const Other&) {
    return RequestFailed{"internal", "not asked for"};
  }

  bool away = false;
  int unanswered = 0;  // lists, while its disk hangs
  TaskId refused;
  size_t quota = 1000;  // lists, until somebody has waited
  int waited = 0;
  int cancelled = 0;
  size_t held = 0, most = 0;
  std::map<std::string, JobId> keys;
  std::map<JobId, SubmitEvaluation> lists;
  std::set<JobId> asked;

 private:
  std::deque<ClientAnswer> answers_;
};

class BulkTest : public testing::Test {
 protected:
  Result<int> Run(const std::string& lines, BulkOptions options = {}) {
    std::istringstream text(lines);
    auto owned = std::make_unique<Judge>();
    judge = owned.get();
    judge->away = away;
    judge->unanswered = unanswered;
    judge->refused = refused;
    judge->quota = quota;
    client = std::make_unique<Client>(std::move(owned), "tcp://here:1", Duration{});
    Bulk bulk(*client, {{.id = TaskId("small/a")}, {.id = TaskId("small/b")}}, std::move(options),
              {.tell = [&](const std::string& what) -> Status {
                 std::istringstream said(what);
                 for (std::string line; std::getline(said, line);)
                   results.push_back(Json::parse(line));
                 told_so_far = results.size();
                 return {};
               },
               .notice = [](const std::string&) {},
               .stopped = [&](Duration) { return stop && judge->held > 0; }});
    auto status = bulk.Run(BulkInput({"-"}, input ? *input : text));
    summary = bulk.Summary();
    return status;
  }

  Judge* judge = nullptr;
  std::unique_ptr<Client> client;
  std::vector<Json> results;
  std::string summary;
  bool stop = false;
  bool away = false;
  int unanswered = 0;
  TaskId refused;
  size_t quota = 1000;
  std::istream* input = nullptr;  // in place of lines
  std::atomic<size_t> told_so_far = 0;
};

TEST_F(BulkTest, TellsOfEachCandidateWithItsIndexAndHoldsFewAtOnce) {
  std::string lines;
  for (int i = 0; i < 1000; ++i) lines += Line(i % 2 ? "a" : "small/b", "fine");
  const auto status = Run(lines, {.list = 8, .at_once = 50});
  ASSERT_TRUE(status) << status.error().message;
  EXPECT_EQ(*status, 0);
  EXPECT_LE(judge->most, 50u);
  std::set<uint64_t> told;
  for (const Json& result : results) {
    const uint64_t index = result.at("index");
    EXPECT_TRUE(told.insert(index).second);
    EXPECT_EQ(result.at("task"), index % 2 ? "small/a" : "small/b");
    EXPECT_EQ(result.at("label"), "correct");
  }
  EXPECT_EQ(told.size(), 1000u);
  EXPECT_EQ(summary, "1000 candidates, 1000 correct");
}

TEST_F(BulkTest, AVerdictIsASuccessAndWhatHasNoneIsToldAndTheOthersGoOn) {
  EXPECT_EQ(*Run(Line("a", "wrong")), 0);
  results.clear();
  EXPECT_EQ(*Run(Line("a", "lost") + Line("a", "fine")), 4);
  EXPECT_THAT(results.at(0).at("error").get<std::string>(), HasSubstr("given up"));
  EXPECT_EQ(results.at(1).at("label"), "correct");
  results.clear();
  EXPECT_EQ(*Run("nonsense\n" + Line("c", "fine") + Line("a", "fine")), 2);
  EXPECT_THAT(results.at(1).at("error").get<std::string>(),
              HasSubstr("no suite has a task c; there are: "));
  EXPECT_EQ(results.at(2).at("index"), 2);
}

TEST_F(BulkTest, AListThatTheCoordinatorRefusesEndsNoOther) {
  refused = TaskId("small/b");
  EXPECT_EQ(*Run(Line("b", "fine") + Line("a", "fine")), 2);
  EXPECT_EQ(summary, "2 candidates, 1 correct, 1 no result");
  EXPECT_EQ(judge->cancelled, 0);
}

TEST_F(BulkTest, WhatIsJudgedIsToldWhileAQuotaIsUsedUp) {
  quota = 1;
  std::string lines;
  for (int i = 0; i < 20; ++i) lines += Line("a", "fine");
  EXPECT_EQ(*Run(lines, {.list = 10}), 0);
  EXPECT_EQ(judge->waited, 1);
  EXPECT_EQ(results.size(), 20u);
}

TEST_F(BulkTest, ACoordinatorThatTakesNothingJustNowIsWaitedForFromTheFirstListOn) {
  quota = 0;
  EXPECT_TRUE(Run(Line("a", "fine")));
  EXPECT_EQ(summary, "1 candidates, 1 correct");
}

TEST_F(BulkTest, ADiskThatHangsIsWaitedForFromTheFirstListOnAndNobodyIsNot) {
  unanswered = 1;
  EXPECT_TRUE(Run(Line("a", "fine")));
  EXPECT_EQ(summary, "1 candidates, 1 correct");
  away = true;
  const auto status = Run(Line("a", "fine"));
  ASSERT_FALSE(status);
  EXPECT_THAT(status.error().message, HasSubstr("no coordinator is listening"));
}

TEST_F(BulkTest, OfManyTasksManyListsAreUnderWay) {
  std::string lines;
  for (int i = 0; i < 100; ++i) lines += Line(i % 2 ? "a" : "b", "fine " + std::to_string(i));
  EXPECT_EQ(*Run(lines, {.name = "nightly", .list = 1000, .at_once = 20}), 0);
  EXPECT_GT(judge->most, 10u) << "half of those that may be, at least";
  EXPECT_LE(judge->most, 20u);
}

// Somebody who writes the next kernel once he knows how the last one did.
TEST_F(BulkTest, ASlowPipeHearsOfEachBeforeItGoesOn) {
  class Writer : public std::streambuf {
   public:
    explicit Writer(const std::atomic<size_t>& told) : told_(told) {}
    int underflow() override {
      if (written_ == 3) return traits_type::eof();
      while (told_ < written_) std::this_thread::sleep_for(std::chrono::milliseconds(1));
      ++written_;
      line_ = Line("a", "fine");
      setg(line_.data(), line_.data(), line_.data() + line_.size());
      return traits_type::to_int_type(*gptr());
    }

   private:
    const std::atomic<size_t>& told_;
    size_t written_ = 0;
    std::string line_;
  } writer(told_so_far);
  std::istream pipe(&writer);
  input = &pipe;
  EXPECT_EQ(*Run(""), 0);
  EXPECT_EQ(results.size(), 3u);
}

TEST_F(BulkTest, ANameMakesTheSameCandidatesTheSameLists) {
  const std::string lines = Line("a", "fine") + Line("b", "fine");
  EXPECT_TRUE(Run(lines, {.name = "nightly"}));
  const auto first = judge->keys;
  EXPECT_TRUE(Run(lines, {.name = "nightly"}));
  EXPECT_EQ(judge->keys, first);
  EXPECT_TRUE(Run(lines));
  EXPECT_NE(judge->keys, first);
}

TEST_F(BulkTest, AnInterruptCancelsWhatIsUnderWayUnlessItHasAName) {
  stop = true;
  const auto status = Run(Line("a", "fine"));
  EXPECT_THAT(status.error().message, HasSubstr("are cancelled"));
  EXPECT_EQ(judge->cancelled, 1);
  EXPECT_THAT(Run(Line("a", "fine"), {.name = "nightly"}).error().message,
              HasSubstr("jobs continue"));
  EXPECT_EQ(judge->cancelled, 0);
}

TEST_F(BulkTest, WhenSomebodyCancelsAListNothingMoreIsSubmitted) {
  std::string rest;
  for (int i = 0; i < 100; ++i) rest += Line("a", "fine " + std::to_string(i));
  for (const char* name : {"", "nightly"}) {
    const auto status = Run(Line("a", "cancelled") + rest, {.name = name, .list = 1, .at_once = 4});
    ASSERT_FALSE(status);
    EXPECT_THAT(status.error().message, HasSubstr("its suite was cancelled"));
    EXPECT_LE(judge->lists.size(), 4u);
  }
  EXPECT_TRUE(Run(Line("a", "cancelled long ago") + rest, {.name = "nightly", .list = 1}));
  EXPECT_EQ(summary, "101 candidates, 100 correct, 1 no result") << "the same call takes it up";
}

}  // namespace
}  // namespace warpsmith
