// A store that an earlier release left when it was killed: what had ended can be asked for still,
// and what was accepted is there.
#include <gtest/gtest.h>

#include <algorithm>
#include <condition_variable>
#include <nlohmann/json.hpp>
#include <set>

#include "common/client/json.h"
#include "common/model/messages/earlier_release.h"
#include "common/model/outcomes/plausible.h"
#include "common/runtime/files.h"
#include "common/runtime/sha256.h"
#include "common/runtime/subprocess.h"
#include "common/wire/codec.h"
#include "coordinator/shell/testing_store.h"
#include "tests/compatibility/golden.h"

namespace warpsmith {
namespace {

using Json = nlohmann::json;

constexpr auto kPatience = std::chrono::seconds(60);  // against hanging only

class KilledStore {
 public:
  explicit KilledStore(const std::filesystem::path& release)
      : expected(Json::parse(*ReadFile(release / "expected.json"))),
        directory_(*TempDirectory::Make("compatibility")) {
    SubprocessOptions unpack;
    unpack.argv = {WARPSMITH_PYTHON,
                   "-m",
                   "tarfile",
                   "-e",
                   (release / "up-directory.tar.xz").string(),
                   directory_.path().string()};
    auto child = Subprocess::Start(unpack);
    const auto exit = child ? child->Wait(kPatience) : std::nullopt;
    if (!exit || exit->status != 0) throw std::runtime_error("the archive was not unpacked");
    const std::filesystem::path folder = directory_.path() / "house" / "coordinator";
    if (TestPostgres() != nullptr)
      if (const auto moved = MoveStoreToPostgres(folder, TestLocation(folder)); !moved)
        throw std::runtime_error(moved.error().message);
    auto opened = OpenTestStore(folder);
    if (!opened) throw std::runtime_error(opened.error().message);
    store = std::move(*opened);
    auto began = store->BeginEpoch();
    if (!began) throw std::runtime_error(began.error().message);
    store->Start({[](Stored) {}, [](StoreHealth) {},
                  [this](const ClientId&, ClientAnswer answer) {
                    const std::scoped_lock lock(mutex_);
                    answer_ = std::move(answer.reply);
                    came_.notify_all();
                  }});
  }

  ClientReply Ask(ClientRequest request, RunId run = RunId(0), bool lists_improvements = false) {
    QueryStore query{ClientId("c"), {1, std::move(request)}, {}, "", ""};
    query.status.run = run;
    query.lists_improvements = lists_improvements;
    std::unique_lock lock(mutex_);
    answer_.reset();
    store->Query(query);
    if (!came_.wait_for(lock, kPatience, [&] { return answer_.has_value(); }))
      throw std::runtime_error("the store does not answer");
    return *answer_;
  }

  const Json expected;

 private:
  TempDirectory directory_;
  std::mutex mutex_;
  std::condition_variable came_;
  std::optional<ClientReply> answer_;

 public:
  std::unique_ptr<SqlStore> store;  // last: it ends before what its threads use
};

// Every key of the expected value; a later release may tell more.
void ExpectSays(const Json& found, const Json& expected, const std::string& where) {
  if (expected.is_object()) {
    for (const auto& [key, value] : expected.items()) {
      if (key == "warm_candidate_us") continue;  // Releases up to 0.7 printed it, always as 0.
      ASSERT_TRUE(found.contains(key)) << where << "." << key << " is not told";
      ExpectSays(found[key], value, where + "." + key);
    }
  } else if (expected.is_array()) {
    ASSERT_EQ(found.size(), expected.size()) << where;
    for (size_t i = 0; i < expected.size(); ++i)
      ExpectSays(found[i], expected[i], where + "[" + std::to_string(i) + "]");
  } else {
    EXPECT_EQ(found, expected) << where;
  }
}

TEST(KilledStores, AnswerForTheEvaluationsThatHadEnded) {
  for (const auto& release : GoldenReleases()) {
    KilledStore killed(release);
    ASSERT_FALSE(killed.expected["jobs"].empty());
    for (const auto& [job, evaluation] : killed.expected["jobs"].items()) {
      SCOPED_TRACE(release.filename().string() + " job " + job);
      const auto reply = killed.Ask(GetJob{JobId(std::stoull(job))});
      const auto* status = std::get_if<JobStatus>(&reply);
      ASSERT_TRUE(status);
      EXPECT_EQ(status->state, "finished");
      ASSERT_EQ(status->results.size(), 1u);
      ASSERT_EQ(status->results[0].size(), 1u);
      ExpectSays(Json::parse(EvaluationJson(status->results[0][0])), evaluation, "evaluation");
    }
  }
}

// Only a cancelled run has evaluations of episodes that did not finish, and so are no samples.
void ExpectSamplesOfHistory(KilledStore& killed, RunId run, const History& history, bool complete) {
  GetTrainingSamples ask{.run = run, .conversations = true};
  std::multiset<double> rewards, expected;
  for (bool more = true; more;) {
    const auto page = std::get<TrainingSamples>(killed.Ask(ask, run));
    more = page.more;
    for (const TrainingSample& sample : page.samples) {
      ask.after = SampleId{sample.group, sample.episode};
      EXPECT_GE(sample.messages.size(), sample.turns.size());
      for (const SampleTurn& turn : sample.turns) {
        rewards.insert(turn.reward.value_or(0));
        EXPECT_EQ(turn.advantage.has_value(), turn.use == TurnUse::kTrained);
      }
    }
  }
  for (const EvaluationPoint& point : history.evaluations) expected.insert(point.reward);
  EXPECT_TRUE(complete ? rewards == expected : std::ranges::includes(expected, rewards));
}

TEST(KilledStores, TellTheHistoryAndTheBestKernelsOfRunsThatHadEnded) {
  for (const auto& release : GoldenReleases()) {
    KilledStore killed(release);
    ASSERT_FALSE(killed.expected["runs"].empty());
    for (const auto& [number, told] : killed.expected["runs"].items()) {
      SCOPED_TRACE(release.filename().string() + " run " + number);
      const RunId run(std::stoull(number));
      const auto history = killed.Ask(GetHistory{run}, run);
      // The coordinator asks for the steps to the best kernel only in a discovery run.
      bool discovery = false;
      for (const Json& row : told["best"])
        discovery = discovery || !row.value("improvements", Json::array()).empty();
      const auto best = killed.Ask(GetBest{run}, run, discovery);
      ASSERT_TRUE(std::holds_alternative<History>(history));
      ASSERT_TRUE(std::holds_alternative<BestTable>(best));
      Json expected = told;
      expected.erase("status");    // the coordinator's; the store is asked for the rest
      expected.erase("spec");      // The coordinator adds it too.
      expected.erase("episodes");  // They need other queries; resume_test.py checks them.
      expected.erase("validation_examples");  // They need other queries too.
      ExpectSays(
          Json::parse(RunJson(std::get<History>(history), ReportRows(std::get<BestTable>(best)))),
          expected, "run");
      ExpectSamplesOfHistory(killed, run, std::get<History>(history),
                             told["status"]["state"] == "complete");
    }
  }
}

TEST(KilledStores, GiveAnEvaluationWithWhatWasJudgedThoughItsSeedWasNotSaid) {
  for (const auto& release : GoldenReleases()) {
    KilledStore killed(release);
    const RunId run(std::stoull(killed.expected["runs"].begin().key()));
    const auto history = std::get<History>(killed.Ask(GetHistory{run}, run));
    for (const uint64_t number : {size_t{1}, history.evaluations.size()}) {
      const auto reply = killed.Ask(GetEvaluation{run, number}, run);
      const auto* judged = std::get_if<JudgedCandidate>(&reply);
      ASSERT_TRUE(judged) << number;
      EXPECT_EQ(Sha256Hex(judged->candidate), judged->evaluation.candidate_hash);
      EXPECT_EQ(judged->task.id, history.evaluations[number - 1].task);
      // Release 0.1 recorded no seeds, and the simulated device records none in any release.
      EXPECT_EQ(judged->evaluation.seed, 0u);
    }
  }
}

TEST(KilledStores, HoldTheTrajectoriesThatWereToBePublishedAgain) {
  for (const auto& release : GoldenReleases()) {
    KilledStore killed(release);
    const auto& stream = killed.expected["stream"];
    const RunId run(stream["run"].get<uint64_t>());
    const auto reader = killed.store->OpenReader();
    ASSERT_TRUE(reader);
    const auto entries = (*reader)->Read({.run = run, .from = 0, .limit = 10000});
    ASSERT_TRUE(entries) << entries.error().message;
    ASSERT_EQ(entries->size(), stream["entries"].get<size_t>());
    for (const auto& entry : *entries) {
      auto trajectory = Decode<Trajectory>(entry.payload);
      ASSERT_TRUE(trajectory) << trajectory.error().message;
      EXPECT_EQ(trajectory->id.run, run);
      UseSteps(*trajectory);  // as whoever reads them does
      EXPECT_FALSE(trajectory->steps.empty());
      for (const Step& step : trajectory->steps)
        if (const auto* generation = std::get_if<Generation>(&step)) {
          EXPECT_TRUE(CheckGeneration(*generation, FindPolicyKind("grammar")));
        }
    }
  }
}

}  // namespace
}  // namespace warpsmith
