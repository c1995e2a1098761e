// What operators change while everything runs.
#include <gmock/gmock.h>

#include "coordinator/core/repeats.h"
#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

class OperatorTest : public CoordinatorTest {
 protected:
  RunId Submits(const std::string& name, Claim claim = {}, int64_t episodes = 400) {
    RunSpec spec = Episodes(episodes);
    spec.name = name;
    spec.claim = std::move(claim);
    return Submit(spec, name);
  }
  // Ends the oldest job that anna holds, and learns what she gets for it.
  void EndsOne() {
    Take();
    ASSERT_FALSE(held.empty());
    Finishes(kAnna, held.front());
    held.erase(held.begin());
    Take();
  }
  void Take() {
    for (AssignJob& job : Heard<AssignJob>(kAnna)) held.push_back(std::move(job));
  }
  // An earlier call, as a client says it that has heard no answer.
  ClientReply AsksAgain(uint64_t call, ClientRequest request) {
    Done<AnswerClient>();
    Do(ClientAsked{ClientId("client"), {call, std::move(request)}});
    return Done<AnswerClient>().at(0).answer.reply;
  }
  int64_t LeasedOf(RunId run) const { return core->jobs().LeasedOf(run); }
  int64_t LeasedOf(const char* tenant) const { return core->shares().LeasedOf(tenant); }

  std::vector<AssignJob> held;
};

TEST_F(OperatorTest, APausedRunBeginsNothingAndWhatIsUnderWayEndsNormally) {
  Registers(kAnna, 2);
  const RunId run = Submits("first");
  EXPECT_TRUE(std::get<RunStatus>(Ask(PauseRun{run})).paused);
  EndsOne();
  EndsOne();
  EXPECT_EQ(LeasedOf(run), 0);
  EXPECT_EQ(StatusOf(run).trajectories_accepted, 2);
  EXPECT_THAT(StatusOf(run).problem, HasSubstr("it is paused: `warpsmith resume 1`"));
  const RunId other = Submits("other");
  EXPECT_EQ(LeasedOf(other), 2) << "others go on";
  Take();
  Ask(PauseRun{run, false});
  EndsOne();
  EXPECT_EQ(LeasedOf(run), 1);
  EXPECT_FALSE(StatusOf(run).paused);
}

TEST_F(OperatorTest, APauseOfAWeekendCostsNoEpisode) {
  settings.group_deadline = seconds(90);
  Restart();
  Registers(kAnna, 1);
  const RunId run = Submits("first", {}, 4);
  Take();
  Ask(PauseRun{run});
  EndsOne();
  Says(kAnna, Leaving{});
  Pass(seconds(1000));
  EXPECT_EQ(StatusOf(run).infrastructure_evaluations, 0);
  Ask(PauseRun{run, false});
  Registers(kBert, 3);
  for (const AssignJob& job : Heard<AssignJob>(kBert)) Finishes(kBert, job);
  EXPECT_EQ(StatusOf(run).trajectories_accepted, 4);
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
}

TEST_F(OperatorTest, APausedRunJudgesNoFinalist) {
  judges_again = true;
  Registers(kAnna);
  const RunId run = Submits("first", {}, 1);
  Ask(PauseRun{run});
  EndsOne();
  EXPECT_EQ(StatusOf(run).state, RunState::kFinishing);
  EXPECT_TRUE(held.empty());
  EXPECT_THAT(StatusOf(run).problem, HasSubstr("it is paused"));
  EXPECT_THAT(StatusOf(run).waits.back().why, HasSubstr("confirmed after it is resumed"));
  Ask(PauseRun{run, false});
  Take();
  ASSERT_EQ(held.size(), 1u);
  EXPECT_EQ(std::get<EvaluationJob>(held[0].body).finalist_of, run);
}

TEST_F(OperatorTest, TheFinalistsOfAPausedRunThatIsCancelledDoNotWaitForEver) {
  judges_again = true;
  Registers(kAnna);
  const RunId run = Submits("first", {}, 1);
  Ask(PauseRun{run});
  EndsOne();
  Ask(CancelRun{run});
  Take();
  EXPECT_TRUE(held.empty());
  EXPECT_EQ(core->jobs().counts().queued, 0);
}

TEST_F(OperatorTest, AHigherClassTakesEveryPlaceThatBecomesFree) {
  Registers(kAnna, 4);
  const RunId first = Submits("first"), second = Submits("second");
  EXPECT_EQ(LeasedOf(first), 4);
  EXPECT_EQ(std::get<RunStatus>(Ask(SetPriority{second, Priority::kHigh})).claim.priority,
            Priority::kHigh);
  for (int i = 0; i < 4; ++i) EndsOne();
  EXPECT_EQ(LeasedOf(second), 4);
  Ask(SetPriority{second, Priority::kLow});
  for (int i = 0; i < 4; ++i) EndsOne();
  EXPECT_EQ(LeasedOf(first), 4);
}

TEST_F(OperatorTest, ACapHoldsAlsoForWorkThatComesBack) {
  Registers(kAnna, 4);
  Submits("first", {.tenant = "vision"});
  Take();
  Ask(SetQuota{.tenant = "vision", .cap = 2});
  EndsOne();
  EndsOne();
  EndsOne();
  EXPECT_EQ(LeasedOf("vision"), 2) << "who is above a new cap comes down to it";
  // Anna is thought dead, Bert has taken over, and then she is back with what she holds.
  const std::vector<HeldLease> leases = {{held[0].job, held[0].fence, 0},
                                         {held[1].job, held[1].fence, 0}};
  Pass(settings.dead);
  Registers(kBert, 4);
  EXPECT_EQ(Heard<AssignJob>(kBert).size(), 2u);
  Registers(kAnna, 4, leases);
  EXPECT_EQ(LeasedOf("vision"), 2);
}

TEST_F(OperatorTest, AQuotaOfEvaluationsIsCountedDownAndRefusesWhatIsMore) {
  Ask(SetQuota{.tenant = "vision", .evaluations = 10});
  Registers(kAnna, 8);
  const RunId run = Submits("first", {.tenant = "vision"});  // a group has 8
  EXPECT_EQ(LeasedOf(run), 4);
  for (int i = 0; i < 4; ++i) EndsOne();
  EXPECT_EQ(LeasedOf(run), 0);
  EXPECT_THAT(StatusOf(run).problem,
              HasSubstr("tenant vision may begin 2 more evaluations, and its "
                        "next group has 8: `warpsmith quota vision"));
  EvaluationJob list{.task = SmallSuite().tasks[0], .candidates = {"a", "b", "c"}};
  list.claim.tenant = "vision";
  EXPECT_THAT(std::get<RequestFailed>(Ask(SubmitEvaluation{"e", list, "auto"})).why,
              HasSubstr("vision may begin 2 more evaluations, and this job has 3"));
  Ask(SetQuota{.tenant = "vision", .evaluations = kNoLimit});
  EXPECT_EQ(LeasedOf(run), 8);
}

TEST_F(OperatorTest, AnUrgentListDoesNotWaitForEpisodesToEnd) {
  Registers(kAnna, 2);
  const RunId run = Submits("long", {.priority = Priority::kHigh});
  Take();
  ASSERT_EQ(LeasedOf(run), 2) << "no episode takes an urgent credit";
  EvaluationJob list{.task = SmallSuite().tasks[0], .candidates = {"a"}};
  Ask(SubmitEvaluation{"can wait", list, "auto"});
  EXPECT_TRUE(Heard<AssignJob>(kAnna).empty());

  list.claim.priority = Priority::kHigh;
  for (const char* key : {"first", "second", "third"}) Ask(SubmitEvaluation{key, list, "auto"});
  const auto first = Heard<AssignJob>(kAnna);
  ASSERT_EQ(first.size(), 1u) << "one for its lane";
  Says(kAnna, JobFailed{first[0].job, first[0].fence, InfrastructureKind::kInternal, "no"});
  EXPECT_EQ(Heard<AssignJob>(kAnna).size(), 1u) << "the credit comes back";

  EndsOne();
  EndsOne();
  EXPECT_EQ(core->leases().Count(kAnna, Credit::kCommon), 2u) << "and is not taken from the others";
  EXPECT_GE(LeasedOf(run), 1);
}

TEST_F(OperatorTest, UrgentCreditsPassNeitherACapsLastPlaceNorTheirNumberAfterARestart) {
  Registers(kAnna, 1);
  Submits("long");
  Ask(SetQuota{.tenant = "vision", .cap = 1});
  EvaluationJob list{.task = SmallSuite().tasks[0], .candidates = {"a"}};
  list.claim.tenant = "vision";
  list.claim.priority = Priority::kHigh;
  for (const char* key : {"first", "second"}) Ask(SubmitEvaluation{key, list, "auto"});
  EXPECT_EQ(LeasedOf("vision"), 0);
  Ask(SetQuota{.tenant = "vision", .cap = 9});
  EXPECT_EQ(LeasedOf("vision"), 1);

  Take();
  RegisterWorker again = core->workers().all().at(kAnna).offer;
  for (const AssignJob& job : held) again.held.push_back({job.job, job.fence, job.device_index});
  Restart();
  Says(kAnna, again);
  EXPECT_EQ(core->leases().Count(kAnna), 2u);
}

TEST_F(OperatorTest, WhatAnOperatorSaidOutlivesARestart) {
  const RunId run = Submits("first", {.tenant = "vision", .weight = 3});
  Ask(PauseRun{run});
  Ask(SetPriority{run, Priority::kHigh});
  const auto quota =
      std::get<TenantStatus>(Ask(SetQuota{.tenant = "vision", .minimum = 1, .cap = 2}));
  Restart();
  EXPECT_TRUE(StatusOf(run).paused);
  EXPECT_EQ(StatusOf(run).claim, (Claim{Priority::kHigh, "vision", 3}));
  const auto cluster = std::get<ClusterStatus>(Ask(GetCluster{}));
  ASSERT_EQ(cluster.tenants.size(), 1u);
  EXPECT_EQ(cluster.tenants[0].quota, quota.quota);
  Registers(kAnna, 4);
  EXPECT_EQ(LeasedOf(run), 0);
  Ask(PauseRun{run, false});
  EXPECT_EQ(LeasedOf(run), 2);
}

TEST_F(OperatorTest, NothingIsAnsweredBeforeItIsDurable) {
  const RunId run = Submits("first");
  done.clear();
  store_works = false;
  Do(ClientAsked{ClientId("olga"), {1, PauseRun{run}}});
  Do(ClientAsked{ClientId("olga"), {2, SetQuota{.tenant = "vision", .cap = 2}}});
  EXPECT_TRUE(Done<AnswerClient>().empty());
  StoreCatchesUp();
  EXPECT_EQ(Done<AnswerClient>().size(), 2u);
  Do(StoreHealth{false, "disk full"});
  EXPECT_THAT(std::get<RequestFailed>(Ask(PauseRun{run, false})).why, HasSubstr("disk full"));
  EXPECT_TRUE(StatusOf(run).paused);
}

TEST_F(OperatorTest, WhatCannotBeIsRefusedWithWhatToWrite) {
  const auto why = [&](ClientRequest request) {
    const auto reply = Ask(std::move(request));
    const auto* failed = std::get_if<RequestFailed>(&reply);
    return failed == nullptr ? "" : failed->why;
  };
  EXPECT_THAT(why(PauseRun{RunId(9)}), HasSubstr("no run 9"));
  EXPECT_THAT(why(SetQuota{.tenant = ""}), HasSubstr("tenant: write"));
  EXPECT_THAT(why(SetQuota{.tenant = "a", .weight = 0}), HasSubstr("not in 1 to 100"));
  EXPECT_THAT(why(SetQuota{.tenant = "a", .minimum = 3, .cap = 2}), HasSubstr("from 0 to the cap"));
  EXPECT_THAT(why(SetPriority{Submits("first"), static_cast<Priority>(9)}),
              HasSubstr("later release"));
  RunSpec spec = Episodes(1);
  spec.claim.tenant = "a b";
  EXPECT_THAT(why(SubmitRun{"bad", spec}), HasSubstr("tenant: write"));
}

TEST_F(OperatorTest, ACancelThatIsSaidAgainSparesWhatCameSince) {
  Submits("before");
  const ClientReply first = Ask(CancelSuite{"small"});
  const uint64_t call = calls;
  const RunId since = Submits("since");
  EXPECT_EQ(AsksAgain(call, CancelSuite{"small"}), first);
  EXPECT_EQ(StatusOf(since).state, RunState::kRunning);
  Do(ClientAsked{ClientId("other"), {call, CancelSuite{"small"}}});
  EXPECT_EQ(StatusOf(since).state, RunState::kCancelled) << "another's call of the same number";
}

TEST_F(OperatorTest, ADeletionThatIsSaidAgainIsAnsweredAsBeforeUntilManyOthersHaveCome) {
  const RunId run = Submits("old");
  Ask(CancelRun{run});
  const ClientReply first = Ask(DeleteRun{run});
  const uint64_t call = calls;
  EXPECT_EQ(AsksAgain(call, DeleteRun{run}), first);
  for (size_t i = 0; i < Repeats::kMost; ++i) Ask(CancelSuite{"none"});
  EXPECT_TRUE(std::holds_alternative<RequestFailed>(AsksAgain(call, DeleteRun{run})));
}

TEST_F(OperatorTest, AQuotaThatIsSaidAgainIsNotFilledAnew) {
  const SetQuota quota{.tenant = "vision", .evaluations = 10};
  Ask(quota);
  const uint64_t call = calls;
  Registers(kAnna);
  Submits("spends", {.tenant = "vision"});
  AsksAgain(call, quota);
  EXPECT_EQ(core->shares().QuotaOf("vision").evaluations, 2);
}

}  // namespace
}  // namespace warpsmith
