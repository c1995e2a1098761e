#include "coordinator/shell/sqlite_samples.h"

#include <gmock/gmock.h>

#include "common/model/runs/validation.h"
#include "common/runtime/files.h"
#include "coordinator/core/store_image.h"
#include "coordinator/core/testing.h"
#include "coordinator/core/training_samples.h"
#include "coordinator/shell/sqlite_blobs.h"
#include "coordinator/shell/sqlite_queries.h"
#include "coordinator/shell/testing_store.h"

namespace warpsmith {
namespace {

// Group 0 of small/add is trained in step 1. Of group 1 of small/copy, which ends first, episode 0
// is stale and episode 1 is pending.
class StoredSamplesTest : public testing::Test {
 protected:
  StoredSamplesTest() {
    Write({RunAdded{.run = run_, .key = "key", .spec = GrammarSpec(), .started_at_ms = 1}});
    AddEpisode(1, 0, "small/copy", Failure());
    AddEpisode(1, 1, "small/copy", MakeTimedTurn("fast", 3, 1));
    AddEpisode(0, 0, "small/add",
               {Generation{.next = ToolRequest{"verify", "{}"}, .system = "rules", .user = "task"},
                ToolCall{.name = "verify", .result = "passed"},
                Generation{.next = Candidate{"kernel"}, .text = "my kernel"},
                Judged{.evaluation = {.outcome = Correct{.speedup = 2}}, .reward = 2},
                Generation{.next = Candidate{"again"}},
                Judged{.evaluation = {.outcome = Infrastructure{}}}});
    AddEpisode(0, 1, "small/add", Failure());
    AddEpisode(ValidationGroup(1, 0).value(), 0, "unseen/relu", Failure());
    Train({1, 1}, 0.75);
  }

  static Steps Failure() {
    return {Generation{.next = Candidate{"broken"}},
            Judged{.evaluation = {.outcome = CompileError{}}, .reward = -1}};
  }
  // Commits the records and closes the store, so that each query follows a restart.
  void Write(std::vector<Record> records) {
    image_.Apply(records);
    const auto store = *OpenTestStore(home_.path(), {});
    ASSERT_TRUE(store->BeginEpoch());
    store->Start(
        {[](Stored) {}, [](const StoreHealth& health) { ADD_FAILURE() << health.problem; }});
    store->Write({1, std::move(records)});
  }
  void AddEpisode(uint64_t group, uint32_t episode, const char* task, const Steps& steps) {
    const JobId job(++last_job_);
    const TrajectoryId id{.run = run_, .group = GroupId(group), .episode = episode};
    TrajectoryAccepted accepted{
        .job = job,
        .publish_seq = std::nullopt,
        .trajectory = {
            .id = id, .task = TaskId(task), .left_out = Summarize(Trajectory{.steps = steps})}};
    if (!IsValidationGroup(id.group)) accepted.publish_seq = published_++;
    Write({JobAdded{.job = job, .plan = EpisodePlan{id, TaskId(task), 2}},
           StepsAccepted{.job = job, .id = id, .task = TaskId(task), .before = {}, .steps = steps},
           accepted});
  }
  void Train(const PolicyVersion& version, double advantage) {
    CheckpointDurable step{.run = run_, .version = version};
    if (advantage == 0) step.report.no_gradient = "all advantages are zero";
    step.trained = {
        {.group = GroupId(0),
         .episode = 0,
         .turns = {{.turn = 0, .use = TurnUse::kTrained, .advantage = advantage},
                   {.turn = 1, .use = TurnUse::kTrained, .reward = 1.5, .advantage = advantage},
                   {.turn = 2, .use = TurnUse::kNoAdvantage}}},
        {.group = GroupId(0),
         .episode = 1,
         .turns = {{.turn = 0, .use = TurnUse::kTooLong, .reward = -1, .advantage = -advantage}}}};
    Write({CheckpointRecorded{step}, TrajectoryConsumed{run_, 0, Fate::kStale, version},
           TrajectoryConsumed{run_, 2, Fate::kTrained, version},
           TrajectoryConsumed{run_, 3, Fate::kTrained, version}});
  }

  [[nodiscard]] QueryStore QueryOf(GetTrainingSamples request) const {
    request.run = run_;
    return {.client = ClientId("c"),
            .call = {.request = std::move(request)},
            .status = {.run = run_, .state = state_}};
  }
  [[nodiscard]] ClientReply AskStore(const GetTrainingSamples& request) const {
    const auto reply = AnswerQuery(*ConnectToTestStore(home_.path()), QueryOf(request));
    return reply ? *reply : RequestFailed{.why = reply.error().message};
  }
  // Returns the store's reply, which must equal the model's.
  [[nodiscard]] TrainingSamples Page(const GetTrainingSamples& request) const {
    const ClientReply reply = AskStore(request);
    if (const auto* failed = std::get_if<RequestFailed>(&reply)) ADD_FAILURE() << failed->why;
    EXPECT_EQ(reply, image_.Query(QueryOf(request)));
    return std::get<TrainingSamples>(reply);
  }
  // Returns "GROUP/EPISODE" of the samples of all pages.
  [[nodiscard]] std::string Listed(GetTrainingSamples request) const {
    std::string ids;
    for (bool more = true; more;) {
      const TrainingSamples page = Page(request);
      more = page.more;
      for (const TrainingSample& one : page.samples) {
        ids += std::to_string(one.group.value()) + "/" + std::to_string(one.episode) + " ";
        request.after = SampleId{.group = one.group, .episode = one.episode};
      }
    }
    return ids;
  }

  RunId run_{1};
  RunState state_ = RunState::kRunning;
  TempDirectory home_ = *TempDirectory::Make("stored_samples");
  StoreImage image_{"model"};
  uint64_t last_job_ = 0;
  uint64_t published_ = 0;
};

TEST_F(StoredSamplesTest, FiltersByCheatsCutOffRepliesSuiteTurnAndGradient) {
  AddEpisode(2, 0, "smaller/add",
             {Generation{.next = Candidate{"cheat"}},
              Judged{.evaluation = {.outcome = Rejected{"", RejectionKind::kCheat}}},
              Generation{.next = Candidate{""}, .stop = GenerationStop::kLength},
              Judged{.evaluation = {.outcome = Rejected{"no code"}}, .cut_off = true}});
  Write({CheckpointRecorded{{.run = run_, .version = {1, 2}, .groups_without_gradient = {2}}},
         TrajectoryConsumed{run_, 4, Fate::kDropped, {1, 2}}});
  EXPECT_EQ(Listed({.cheated = true}), "2/0 ");
  EXPECT_EQ(Listed({.cut_off = true, .turn = 1}), "2/0 ");
  EXPECT_EQ(Listed({.cut_off = true, .turn = 0}), "");
  EXPECT_EQ(Listed({.cheated = true, .cut_off = true}), "");
  EXPECT_EQ(Listed({.outcome = "correct", .turn = 0}), "0/0 1/1 ");
  EXPECT_EQ(Listed({.suite = "small"}), "0/0 0/1 1/0 1/1 ");
  EXPECT_EQ(Listed({.count = 1, .group_without_gradient = true}), "2/0 ");

  // The rows of an earlier format lack both flags.
  ASSERT_TRUE(ConnectToTestStore(home_.path())->Execute("UPDATE evaluations SET cheated = NULL"));
  EXPECT_EQ(Listed({.cheated = true}), "2/0 ");
}

TEST_F(StoredSamplesTest, ASampleHasBothRewardsTheLearnersAdvantageAndItsFate) {
  const auto samples = Page({}).samples;
  ASSERT_EQ(samples.size(), 4U);
  const TrainingSample expected{
      .task = TaskId("small/add"),
      .fate = SampleFate::kTrained,
      .step = 1,
      .turns = {{.turn = 0, .advantage = 0.75, .use = TurnUse::kTrained},
                {.turn = 1,
                 .outcome = "correct",
                 .speedup = 2,
                 .reward = 2,
                 .learner_reward = 1.5,
                 .advantage = 0.75,
                 .use = TurnUse::kTrained},
                {.turn = 2, .outcome = "infrastructure", .use = TurnUse::kNoAdvantage}}};
  EXPECT_EQ(samples[0], expected);
  EXPECT_EQ(samples[1].turns.at(0).use, TurnUse::kTooLong);
  EXPECT_FALSE(samples[1].turns.at(0).advantage);
  EXPECT_EQ(samples[2].fate, SampleFate::kStale);
  EXPECT_EQ(samples[3].fate, SampleFate::kPending);
  state_ = RunState::kCancelled;
  EXPECT_EQ(Listed({.fate = SampleFate::kUnused}), "1/1 ");
}

TEST_F(StoredSamplesTest, FiltersApplyAcrossPagesInBothDirections) {
  EXPECT_EQ(Page({.count = 3}).samples.size(), 3U);
  EXPECT_EQ(Listed({.count = 1}), "0/0 0/1 1/0 1/1 ");
  EXPECT_EQ(Listed({.count = 3, .newest_first = true}), "1/1 1/0 0/1 0/0 ");
  EXPECT_EQ(Listed({.task = "copy", .count = 1}), "1/0 1/1 ");
  EXPECT_EQ(Listed({.task = "small/add", .outcome = "compile_error"}), "0/1 ");
  EXPECT_EQ(Listed({.task = "opy", .count = 1}), "");
  EXPECT_EQ(Listed({.outcome = "correct", .count = 1}), "0/0 1/1 ");
  EXPECT_EQ(Listed({.fate = SampleFate::kStale}), "1/0 ");
  EXPECT_EQ(Listed({.step = 1}), "0/0 0/1 1/0 ");
  EXPECT_EQ(Listed({.group = 1, .episode = 1, .count = 1}), "1/1 ");
  EXPECT_EQ(Listed({.step = UINT64_MAX}) + Listed({.group = UINT64_MAX}), "");
  EXPECT_THAT(std::get<RequestFailed>(AskStore({.outcome = "wrong"})).why,
              testing::HasSubstr("wrong_output"));
}

TEST_F(StoredSamplesTest, AfterALostCheckpointOnlyTheRepeatedStepCounts) {
  Write({ConsumptionUndone{run_, 0}, ConsumptionUndone{run_, 2}, ConsumptionUndone{run_, 3}});
  EXPECT_EQ(Page({}).samples.at(0).fate, SampleFate::kPending);
  EXPECT_FALSE(Page({}).samples.at(0).turns.at(0).advantage);
  Train({2, 1}, 0);
  const TrainingSample sample = Page({}).samples.at(0);
  EXPECT_EQ(sample.turns.at(0).advantage, 0.0);
  EXPECT_EQ(sample.no_gradient, "all advantages are zero");
}

TEST_F(StoredSamplesTest, TheAdvantagesOutliveTheConversation) {
  const GetTrainingSamples ask{.count = 1, .conversations = true};
  const TrainingSample before = Page(ask).samples.at(0);
  std::string said;
  for (const SampleMessage& message : before.messages)
    said += std::to_string(message.turn) + " " + message.role + ": " +
            (message.role == "evaluator" ? message.content.substr(0, 7) : message.content) + "\n";
  EXPECT_EQ(said,
            "0 system: rules\n0 user: task\n0 tool_call: verify {}\n0 tool: passed\n"
            "1 assistant: my kernel\n1 evaluator: correct\n"
            "2 user: task\n2 assistant: again\n2 evaluator: infrast\n");
  ASSERT_TRUE(DeleteRecords(*ConnectToTestStore(home_.path()), 1, last_job_));
  const TrainingSample after = std::get<TrainingSamples>(AskStore(ask)).samples.at(0);
  EXPECT_THAT(after.messages_problem, testing::HasSubstr("deleted"));
  EXPECT_EQ(after.turns, before.turns);
}

TEST_F(StoredSamplesTest, ALongConversationIsCutOffAndEndsItsPage) {
  const Generation large{.next = ToolRequest{},
                         .text = std::string(kMaxTrainingSampleBytes * 2 / 3, 'x')};
  for (const uint32_t episode : {0U, 1U, 2U}) AddEpisode(2, episode, "small/add", {large, large});
  const TrainingSamples page = Page({.group = 2, .conversations = true});
  ASSERT_EQ(page.samples.size(), 2U);
  EXPECT_TRUE(page.more);
  EXPECT_THAT(page.samples[0].messages_problem, testing::HasSubstr("cut off"));
}

}  // namespace
}  // namespace warpsmith
