#include "coordinator/shell/sqlite_samples.h"

#include <algorithm>
#include <map>
#include <string>

#include "common/model/messages/earlier_release.h"
#include "common/model/runs/validation.h"
#include "coordinator/core/training_samples.h"
#include "coordinator/shell/sqlite_blobs.h"
#include "coordinator/shell/sqlite_payloads.h"
#include "coordinator/shell/sqlite_queries.h"

namespace warpsmith {
namespace {

// The conditions only save reads, and SamplePager decides. A negative number turns its condition
// off. ?4 and ?5 are the previous sample, and ?6 is the direction. A job without an episode is a
// group of release 0.1, whose turns are in the payloads.
constexpr const char* kSelectSamples = R"sql(
SELECT t.payload, t.checksum, t.run, t.grp, t.episode, t.job, jobs.task, t.oldest_step,
  t.publish_seq, t.consumed, t.fate, t.trained_at_incarnation, t.trained_at_step, jobs.episode,
  jobs.steps
FROM trajectories AS t CROSS JOIN jobs ON jobs.job = t.job
WHERE t.run = ?1 AND t.grp BETWEEN ?2 AND ?3 AND (t.grp != ?4 OR ?6 * (t.episode - ?5) > 0)
  AND substr(jobs.task, length(jobs.task) + 1 - length(?7)) = ?7
  AND substr(jobs.task, 1, length(?14)) = ?14
  AND ((?8 = '' AND ?12 = 0 AND ?13 = 0) OR jobs.episode IS NULL OR EXISTS (
    SELECT 1 FROM evaluations AS e WHERE e.job = t.job AND e.place IS NOT NULL
      AND (?8 = '' OR e.outcome = ?8)
      AND coalesce(e.cheated, 1) >= ?12 AND coalesce(e.cut_off, 0) >= ?13))
  AND (?9 < 0 OR coalesce(t.fate, 3) = ?9) AND (?10 < 0 OR t.trained_at_step = ?10)
)sql";

constexpr size_t kMaxCachedReports = 128;

// Returns the value of `coalesce(fate, 3)` for the samples with this fate.
int StoredFateOf(SampleFate fate) {
  if (fate == SampleFate::kTrained) return static_cast<int>(Fate::kTrained);
  if (fate == SampleFate::kStale) return static_cast<int>(Fate::kStale);
  if (fate == SampleFate::kDropped) return static_cast<int>(Fate::kDropped);
  return 3;
}

class TrainingSampleReader {
 public:
  TrainingSampleReader(Database& db, const GetTrainingSamples& ask, RunState state)
      : db_(db), ask_(ask), state_(state), pager_(ask), last_(ask.after) {}

  Result<TrainingSamples> Read() {
    for (bool full = true; full && !pager_.done();) {
      ASSIGN_OR_RETURN(full, OfferNextRows());
    }
    return pager_.Take();
  }

 private:
  // Returns whether further rows may follow.
  Result<bool> OfferNextRows() {
    static const std::string kOldestFirst =
        std::string(kSelectSamples) + "ORDER BY t.grp, t.episode LIMIT ?11";
    static const std::string kNewestFirst =
        std::string(kSelectSamples) + "ORDER BY t.grp DESC, t.episode DESC LIMIT ?11";
    uint64_t low = ask_.group.value_or(0);
    uint64_t high = std::min(ask_.group.value_or(kNoLimitOfRows), kFirstValidationGroup - 1);
    if (last_ && ask_.newest_first) high = std::min(high, last_->group.value());
    if (last_ && !ask_.newest_first) low = std::max(low, last_->group.value());
    if (low > high) return false;
    const int64_t last_group = last_ ? static_cast<int64_t>(last_->group.value()) : -1;
    const uint32_t last_episode = last_ ? last_->episode : 0;
    const int64_t step =
        ask_.step ? static_cast<int64_t>(std::min(*ask_.step, kNoLimitOfRows)) : -1;
    const uint32_t limit = pager_.capacity() + 1;
    uint32_t rows = 0;
    RETURN_IF_ERROR(db_.Each((ask_.newest_first ? kNewestFirst : kOldestFirst).c_str(),
                             [&](const Row& row) {
                               ++rows;
                               return pager_.done() ? Status() : Offer(row);
                             },
                             ask_.run.value(), low, high, last_group, last_episode,
                             ask_.newest_first ? -1 : 1, ask_.task, ask_.outcome,
                             ask_.fate ? StoredFateOf(*ask_.fate) : -1, step, limit,
                             ask_.cheated ? 1 : 0, ask_.cut_off ? 1 : 0, ask_.suite));
    return rows == limit;
  }

  Status Offer(const Row& row) {
    TrainingSample sample{.group = GroupId(row.Id(3)),
                          .episode = static_cast<uint32_t>(row.Int(4)),
                          .task = TaskId(row.Text(6)),
                          .sampled_step = row.Id(7)};
    last_ = SampleId{.group = sample.group, .episode = sample.episode};
    LedgerEntry entry;
    entry.consumed = row.Int(9) != 0;
    if (!row.Null(10)) entry.fate = static_cast<Fate>(row.Int(10));
    entry.by = {.incarnation = row.Id(11), .step = row.Id(12)};
    SetFate(row.Null(8) ? nullptr : &entry, state_, sample);

    const bool is_release01 = row.Null(13);
    Trajectory whole;
    if (is_release01) {
      const auto read = ReadPayload<Trajectory>(row, "a trajectory");
      RETURN_IF_ERROR(UnlessBroken(read.map([&](const Trajectory& found) { whole = found; })));
      UseSteps(whole);
      sample.turns = EvaluatedTurns(whole.steps);
    } else {
      RETURN_IF_ERROR(ReadTurns(row.Id(5), sample));
    }
    if (entry.fate) RETURN_IF_ERROR(AddReport(entry.by, sample));
    if (!pager_.Wants(sample)) return {};

    if (ask_.conversations && is_release01) {
      ConversationWriter writer(sample);
      for (const Step& step : whole.steps) writer.Add(step);
    } else if (ask_.conversations) {
      RETURN_IF_ERROR(ReadConversation(static_cast<uint32_t>(row.Int(14)), sample));
    }
    pager_.Add(std::move(sample));
    return {};
  }

  Status ReadTurns(uint64_t job, TrainingSample& sample) {
    return db_.Each(
        "SELECT turn, outcome, speedup, reward, cheated, cut_off, place FROM evaluations "
        "WHERE job = ? AND place IS NOT NULL ORDER BY place",
        [&](const Row& row) -> Status {
          SampleTurn turn = EvaluatedTurn(static_cast<uint32_t>(row.Int(0)), row.Text(1),
                                          row.Real(2), row.Real(3));
          turn.cheated = !row.Null(4) && row.Int(4) != 0;
          turn.cut_off = !row.Null(5) && row.Int(5) != 0;
          if (row.Null(4)) {
            ASSIGN_OR_RETURN(turn.cheated,
                             ReadCheated(db_, JobId(job), static_cast<uint32_t>(row.Int(6)),
                                         static_cast<uint32_t>(sample.turns.size()), turn.outcome));
          }
          sample.turns.push_back(std::move(turn));
          return {};
        },
        job);
  }

  // A damaged report leaves the advantages unknown.
  Status AddReport(const PolicyVersion& version, TrainingSample& sample) {
    // A filter may pass over all steps of a long run.
    if (reports_.size() > kMaxCachedReports) reports_.clear();
    const auto [report, is_new] = reports_.try_emplace(version);
    CheckpointDurable& step = report->second;
    const auto read = [&](const Row& row) -> Status {
      ASSIGN_OR_RETURN(step, ReadPayload<CheckpointDurable>(row, "a checkpoint"));
      return {};
    };
    if (is_new)
      RETURN_IF_ERROR(db_.Each(
          "SELECT payload, checksum, run FROM checkpoints "
          "WHERE run = ? AND incarnation = ? AND step = ?",
          [&](const Row& row) { return UnlessBroken(read(row)); }, ask_.run.value(),
          version.incarnation, version.step));
    AddStepReport(step, sample);
    return {};
  }

  Status ReadConversation(uint32_t steps, TrainingSample& sample) {
    ConversationWriter writer(sample);
    AskSteps next{.id = {.run = ask_.run, .group = sample.group, .episode = sample.episode}};
    while (next.first < steps) {
      const Result<StepsPage> page = StepsOf(db_, next);
      if (!page && page.error().code == ErrorCode::kCorrupt) {
        sample.messages_problem = page.error().message;
        return {};
      }
      if (!page && page.error().code != ErrorCode::kNotFound) return tl::unexpected(page.error());
      if (!page || page->steps.empty()) {
        sample.messages_problem =
            "the conversation was deleted, because the store exceeded its size limit "
            "(keep_store_mb or keep_store_percent)";
        return {};
      }
      for (const Step& step : page->steps)
        if (!writer.Add(step)) return {};
      next.first += static_cast<uint32_t>(page->steps.size());
    }
    return {};
  }

  Database& db_;
  const GetTrainingSamples& ask_;
  RunState state_;
  SamplePager pager_;
  std::optional<SampleId> last_;
  std::map<PolicyVersion, CheckpointDurable> reports_;
};

}  // namespace

Result<ClientReply> ReadTrainingSamples(Database& database, const GetTrainingSamples& request,
                                        RunState state) {
  if (auto refusal = CheckSampleFilter(request)) return *std::move(refusal);
  ASSIGN_OR_RETURN(TrainingSamples page, TrainingSampleReader(database, request, state).Read());
  return page;
}

}  // namespace warpsmith
