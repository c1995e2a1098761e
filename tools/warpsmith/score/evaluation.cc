#include "tools/warpsmith/score/evaluation.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <utility>

#include "common/model/messages/job_keys.h"
#include "common/model/outcomes/outcome.h"
#include "common/runtime/sha256.h"
#include "common/serving/core/reply_json.h"
#include "common/wire/from_json.h"
#include "common/wire/meaning.h"
#include "tools/warpsmith/evaluation/bulk.h"
#include "tools/warpsmith/score/journal.h"
#include "tools/warpsmith/score/verdict_text.h"
#include "tools/warpsmith/terminal/display.h"
#include "tools/warpsmith/terminal/progress.h"
#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {
namespace {

// Results arrive when a job ends, so small jobs show progress sooner.
constexpr size_t kCandidatesPerJob = 8;
constexpr Duration kJobPoll = std::chrono::milliseconds(200);
constexpr Duration kClusterStatusPoll = std::chrono::seconds(5);

using KnownVerdicts = std::map<std::string, AnswerVerdict>;

// Evaluates some of the turns at one depth.
class EvaluationPass {
 public:
  EvaluationPass(ScoreSheet& sheet, Depth depth) : sheet_(sheet) {
    job_.depth = depth;
    if (depth != Depth::kVerify) job_.baselines = sheet.baselines;
  }

  // Gives the turns that need this pass a known verdict, or queues them.
  void Collect(const KnownVerdicts& known) {
    for (ScoreProblem& problem : sheet_.problems) {
      if (!problem.usable()) continue;
      const std::string context =
          Sha256Hex(fmt::format("{} {} {} {} {}", kEvaluationRules, sheet_.device,
                                ToString(job_.depth), job_.baselines, MeaningText(*problem.task)));
      const size_t queued = items_.size();
      for (ScoreAnswer& answer : problem.answers)
        for (AnswerTurn& turn : answer.turns) {
          if (!Needs(turn)) continue;
          const std::string key = Sha256Hex(context + *turn.candidate);
          if (const auto found = known.find(key); found != known.end()) {
            turn.verdict = found->second;
            ++sheet_.reused_evaluations;
          } else {
            Queue(key, problem, answer, turn);
          }
        }
      if (items_.size() > queued) tasks_.push_back(*problem.task);
    }
  }

  Status Run(ScoreCluster& cluster, Journal& journal) {
    if (items_.empty()) return {};
    ASSIGN_OR_RETURN(Client* const client, cluster.Connect());
    if (!job_.baselines.empty())
      fmt::print(stderr,
                 "All verdicts are in. Timing the correct answers against {}, which can take a "
                 "minute per problem; --against eager skips that.\n",
                 fmt::join(job_.baselines, " and "));
    Status waited;
    Bulk bulk(
        *client, std::move(tasks_),
        {.like = job_,
         .device = sheet_.device,
         .list = kCandidatesPerJob,
         .key_prefix = fmt::format("{}{}:{}", kScoreKeyPrefix, kEvaluationRules, sheet_.name)},
        {.notice = [&](const std::string& line) { waiting_ = line; },
         .stopped =
             [&](Duration) {
               PollCluster(*client, cluster.is_private());
               ShowProgress();
               waited = cluster.Wait(kJobPoll);
               return !waited;
             },
         .take =
             [&](const BulkItem& item, const Result<Evaluation>& evaluation) {
               return Take(item, evaluation, journal);
             }});
    const Result<int> status = bulk.Run(BulkInput(std::move(items_)));
    display_.End();
    if (!waited) return tl::unexpected(waited.error());
    if (!status) return tl::unexpected(status.error());
    return {};
  }

 private:
  // Without compiled baselines there is no first pass, so the timing also verifies.
  [[nodiscard]] bool Needs(const AnswerTurn& turn) const {
    if (!turn.candidate) return false;
    if (job_.depth == Depth::kVerify) return turn.verdict.worth_retrying();
    return turn.verdict.correct() || (job_.baselines.empty() && turn.verdict.worth_retrying());
  }

  void Queue(const std::string& key, const ScoreProblem& problem, const ScoreAnswer& answer,
             AnswerTurn& turn) {
    const auto [entry, fresh] = turns_.try_emplace(key);
    entry->second.push_back(&turn);
    if (!fresh) return;
    items_.push_back({.index = keys_.size(),
                      .source = answer.source,
                      .tasks = {problem.id.value()},
                      .candidate = *turn.candidate});
    keys_.push_back(key);
    task_of_key_[key] = problem.task ? &*problem.task : nullptr;
  }

  Status Take(const BulkItem& item, const Result<Evaluation>& evaluation, Journal& journal) {
    const std::string& key = keys_.at(item.index);
    const AnswerVerdict verdict = evaluation ? AnswerVerdict::Of(*evaluation)
                                             : AnswerVerdict{.message = evaluation.error().message};
    const bool was_correct = turns_.at(key).front()->verdict.correct();
    for (AnswerTurn* turn : turns_.at(key)) turn->verdict = verdict;
    display_.End();
    fmt::print(stderr, "{}\n", VerdictLine(item.source, verdict));
    ++finished_;
    waiting_.clear();
    last_news_ = std::chrono::steady_clock::now();
    ShowProgress();
    if (!evaluation) return {};
    Json line{{"key", key}, {"source", item.source}, {"evaluation", ToJson(*evaluation)}};
    // `warpsmith kernel` exports the correct kernels, unless a later line refutes them.
    if (verdict.correct() || (was_correct && !verdict.failed_to_evaluate())) {
      line["candidate"] = *turns_.at(key).front()->candidate;
      line["task"] = ToJson(*task_of_key_.at(key));
    }
    return journal.Append(JsonLine(line));
  }

  void PollCluster(Client& client, bool cluster_is_private) {
    const TimePoint now = std::chrono::steady_clock::now();
    if (now - last_news_ < kClusterStatusPoll) return;
    last_news_ = now;
    const auto cluster = client.Ask<ClusterStatus>(GetCluster{});
    if (!cluster) return;
    // A worker takes turns among its jobs, so many results belong to jobs that have not ended.
    size_t evaluated = finished_;
    for (const ListStatus& job : cluster->lists)
      if (cluster_is_private) evaluated += static_cast<size_t>(job.judged);
    evaluated_ = std::max(evaluated_, evaluated);
    waiting_ = cluster->jobs_leased > 0 || cluster->lists.empty() ? "" : cluster->lists[0].problem;
  }

  void ShowProgress() {
    const TimePoint now = std::chrono::steady_clock::now();
    std::string what = job_.depth == Depth::kVerify ? "verifying" : "evaluating";
    if (!job_.baselines.empty())
      what = fmt::format("building and timing against {}", fmt::join(job_.baselines, " and "));
    const std::string line =
        fmt::format("{}: {} of {} kernels, {}{}{}", what, std::max(finished_, evaluated_),
                    keys_.size(), ForPeople(now - began_), waiting_.empty() ? "" : "; ", waiting_);
    display_.Show(Printable(line).substr(0, display_.width()), now);
  }

  ScoreSheet& sheet_;
  EvaluationJob job_;
  std::vector<Task> tasks_;
  std::deque<BulkItem> items_;
  std::vector<std::string> keys_;  // An item's index selects its key.
  std::map<std::string, std::vector<AnswerTurn*>> turns_;
  std::map<std::string, const Task*> task_of_key_;
  size_t finished_ = 0, evaluated_ = 0;
  Display display_{stderr};
  std::string waiting_;
  TimePoint began_ = std::chrono::steady_clock::now(), last_news_ = began_;
};

// A record does not say whether a baseline is missing for good, so only a second such record
// counts.
bool ReadVerdict(const std::string& line, KnownVerdicts& known,
                 std::set<std::string>& lacked_baseline) {
  const Json record = ParseServerJson(line);
  const Json* json = Member(record, "evaluation", Json::value_t::object);
  Evaluation evaluation;
  if (json == nullptr || !FromJson(*json, evaluation)) return false;
  AnswerVerdict verdict = AnswerVerdict::Of(evaluation);
  const std::string key = TextIn(record, "key");
  const bool retry = verdict.worth_retrying() ||
                     (!verdict.missing_why.empty() && lacked_baseline.insert(key).second);
  if (!retry) known[key] = std::move(verdict);
  return true;
}

}  // namespace

Status EvaluateAnswers(const std::filesystem::path& out, ScoreCluster& cluster, ScoreSheet& sheet) {
  KnownVerdicts known;
  std::set<std::string> lacked_baseline;
  ASSIGN_OR_RETURN(Journal journal,
                   Journal::Open(out / "evaluations.jsonl", [&](const std::string& line) {
                     return ReadVerdict(line, known, lacked_baseline);
                   }));
  // Baselines are built only for the problems that the first pass finds solved.
  std::vector<Depth> depths = {sheet.depth};
  if (!sheet.baselines.empty()) depths.insert(depths.begin(), Depth::kVerify);
  for (const Depth depth : depths) {
    EvaluationPass pass(sheet, depth);
    pass.Collect(known);
    RETURN_IF_ERROR(pass.Run(cluster, journal));
    // The lint cannot find every fault of a task, such as one that only its recording shows.
    for (ScoreProblem& problem : sheet.problems) problem.MarkIfBadTask();
  }
  return {};
}

}  // namespace warpsmith
