#include "tools/warpsmith/evaluation/kernel_sources.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "common/client/paging.h"
#include "common/episode/tool_work.h"
#include "common/model/outcomes/outcome.h"
#include "common/serving/core/reply_json.h"
#include "common/wire/from_json.h"
#include "tools/warpsmith/evaluation/answer_names.h"
#include "tools/warpsmith/workspace/workspace.h"
#include "tools/warpsmith/workspace/workspace_record.h"

namespace warpsmith {
namespace {

constexpr Duration kKernelPageLimit = std::chrono::seconds(30);

// Returns the only task that has this name.
Result<TaskId> TaskNamed(const std::set<TaskId>& tasks, const std::string& name) {
  constexpr size_t kMaxListedTasks = 10;
  std::vector<std::string> all, matching;
  for (const TaskId& task : tasks) {
    if (task.value() == name) return task;
    all.push_back(task.value());
    if (name.empty() || std::ranges::count(AnswerNames(task, {}), name) > 0)
      matching.push_back(task.value());
  }
  if (matching.size() == 1) return TaskId(matching.front());
  if (all.empty()) return Fail(ErrorCode::kNotFound, "there is no correct kernel");
  std::vector<std::string>& listed = matching.empty() ? all : matching;
  if (listed.size() > kMaxListedTasks) {
    listed.resize(kMaxListedTasks);
    listed.emplace_back("...");
  }
  return Fail(matching.empty() ? ErrorCode::kNotFound : ErrorCode::kInvalidInput,
              fmt::format("{}name one of these tasks: {}",
                          matching.empty() ? "task " + name + " has no correct kernel; " : "",
                          fmt::join(listed, ", ")));
}

Result<Evaluation> EvaluationOfSample(Client& client, RunId run, const ValidationSample& sample) {
  const TrajectoryId id{run, sample.group, sample.episode};
  int32_t turn = 0;
  for (uint32_t first = 0;;) {
    ASSIGN_OR_RETURN(auto page, client.Ask<StepsPage>(AskSteps{id, first}, kKernelPageLimit));
    if (page.steps.empty())
      return Fail(ErrorCode::kNotFound, "retention has deleted the sample's episode");
    first += static_cast<uint32_t>(page.steps.size());
    for (Step& step : page.steps)
      if (auto* judged = std::get_if<Judged>(&step); judged != nullptr && turn++ == sample.turn)
        return std::move(judged->evaluation);
  }
}

struct ScoredKernel {
  std::string source;
  JudgedCandidate judged;
};

// A line that a crash has cut short is skipped, as the score itself does.
std::vector<ScoredKernel> KernelsOfJournal(const std::filesystem::path& path) {
  std::vector<ScoredKernel> kernels;
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) {
    const Json record = ParseServerJson(line);
    ScoredKernel kernel{TextIn(record, "source"), {.candidate = TextIn(record, "candidate")}};
    const Json* evaluation = Member(record, "evaluation", Json::value_t::object);
    const Json* task = Member(record, "task", Json::value_t::object);
    if (evaluation != nullptr && task != nullptr && FromJson(*task, kernel.judged.task) &&
        FromJson(*evaluation, kernel.judged.evaluation))
      kernels.push_back(std::move(kernel));
  }
  return kernels;
}

}  // namespace

Result<JudgedCandidate> BestKernelOfRun(Client& client, RunId run, const std::string& task) {
  std::set<TaskId> solved;
  const auto note_solved = [&](const BestTable& page) {
    for (const BestRow& row : page.rows)
      if (!row.candidate.empty()) solved.insert(row.task);
  };
  // Only a name that is not a whole id needs the other tasks.
  if (!task.empty())
    RETURN_IF_ERROR(
        ForEachBestPage(client, {.run = run, .task = TaskId(task)}, kKernelPageLimit, note_solved));
  if (solved.empty())
    RETURN_IF_ERROR(ForEachBestPage(client, {.run = run}, kKernelPageLimit, note_solved));
  ASSIGN_OR_RETURN(const TaskId id, TaskNamed(solved, task));
  ASSIGN_OR_RETURN(const auto best,
                   client.Ask<BestTable>(GetBest{.run = run, .task = id}, kKernelPageLimit));
  if (best.rows.empty()) return Fail(ErrorCode::kNotFound, "there is no correct kernel");
  const BestRow& row = best.rows.front();
  ASSIGN_OR_RETURN(auto judged, client.Ask<JudgedCandidate>(GetEvaluation{run, row.number}));
  if (row.confirmation && IsRewarded(row.confirmation->outcome))
    judged.evaluation = *row.confirmation;
  return judged;
}

Result<JudgedCandidate> KernelOfValidation(Client& client, RunId run, uint32_t round,
                                           const std::string& task, uint32_t sample) {
  ASSIGN_OR_RETURN(const auto all,
                   FetchValidationSamples(client, run, round, {}, kKernelPageLimit));
  std::set<TaskId> solved;
  for (const ValidationSample& one : all.samples)
    if (one.outcome == "correct") solved.insert(one.task);
  ASSIGN_OR_RETURN(const TaskId id, TaskNamed(solved, task));
  ASSIGN_OR_RETURN(const auto own,
                   FetchValidationSamples(client, run, round, id, kKernelPageLimit));
  if (sample > own.samples.size() || own.samples.empty() || !own.task)
    return Fail(ErrorCode::kNotFound, fmt::format("task {} has {} samples in round {}", id.value(),
                                                  own.samples.size(), round));
  const auto rank = [](const ValidationSample& one) {
    return std::pair(one.outcome == "correct", one.speedup);
  };
  const ValidationSample& chosen =
      sample > 0 ? own.samples[sample - 1] : *std::ranges::max_element(own.samples, {}, rank);
  ASSIGN_OR_RETURN(Evaluation evaluation, EvaluationOfSample(client, run, chosen));
  return JudgedCandidate{std::move(evaluation), chosen.candidate, *own.task};
}

Result<JudgedCandidate> KernelOfScore(const std::filesystem::path& folder, const std::string& task,
                                      const std::string& answer) {
  std::vector<ScoredKernel> kernels = KernelsOfJournal(folder / "evaluations.jsonl");
  if (kernels.empty())
    return Fail(ErrorCode::kNotFound,
                folder.string() +
                    " holds no correct kernel; a score of release 0.5 or earlier keeps none, so "
                    "score into a new folder");
  // A later pass may refute a kernel that an earlier one has verified.
  std::set<std::pair<TaskId, std::string>> refuted;
  const auto identity = [](const ScoredKernel& one) {
    return std::pair(one.judged.task.id, one.judged.candidate);
  };
  for (const ScoredKernel& one : kernels)
    if (!IsCorrect(one.judged.evaluation.outcome)) refuted.insert(identity(one));
  std::erase_if(kernels, [&](const ScoredKernel& one) { return refuted.contains(identity(one)); });
  std::set<TaskId> solved;
  for (const ScoredKernel& one : kernels) solved.insert(one.judged.task.id);
  ASSIGN_OR_RETURN(const TaskId id, TaskNamed(solved, task));
  std::set<std::string> sources;
  const ScoredKernel* best = nullptr;
  for (const ScoredKernel& one : kernels) {
    if (one.judged.task.id != id) continue;
    sources.insert(one.source);
    if (one.source.find(answer) != std::string::npos &&
        (best == nullptr ||
         SpeedupOf(one.judged.evaluation.outcome) > SpeedupOf(best->judged.evaluation.outcome)))
      best = &one;
  }
  if (best != nullptr) return best->judged;
  return Fail(ErrorCode::kNotFound, fmt::format("the distinct correct answers to {} are {}",
                                                id.value(), fmt::join(sources, ", ")));
}

Result<JudgedCandidate> KernelOfWorkspace(const std::filesystem::path& folder, uint32_t attempt) {
  ASSIGN_OR_RETURN(const WorkspaceRecord record, LoadWorkspaceRecord(folder));
  ASSIGN_OR_RETURN(const AttemptLog attempts, LoadAttempts(folder, record));
  if (attempt == 0) {
    const auto& best = attempts.best();
    if (!best) return Fail(ErrorCode::kNotFound, "the workspace has no correct kernel");
    attempt = static_cast<uint32_t>(best->attempt);
  }
  if (attempt > attempts.size())
    return Fail(ErrorCode::kNotFound,
                fmt::format("the workspace has {} attempts", attempts.size()));
  const WantedEvaluation wanted{.candidate = attempts.kernels()[attempt - 1].source,
                                .depth = Depth::kVerify};
  ASSIGN_OR_RETURN(Evaluation evaluation, EvaluateInWorkspace(record, wanted));
  return JudgedCandidate{std::move(evaluation), wanted.candidate, record.task};
}

}  // namespace warpsmith
