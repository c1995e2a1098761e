// warpsmith report and leaderboard: what runs found, also as HTML pages. The commands fetch the
// data, and the package warpsmith.report embeds it in the dashboard, which draws it.
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <set>

#include "common/client/client.h"
#include "common/client/json.h"
#include "common/client/paging.h"
#include "common/model/outcomes/outcome.h"
#include "common/runtime/files.h"
#include "common/suite/task_names.h"
#include "common/wire/json.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/process/html_page.h"
#include "tools/warpsmith/terminal/show.h"
#include "tools/warpsmith/training/validation_examples.h"

namespace warpsmith {
namespace {

constexpr Duration kFetchLimit = std::chrono::seconds(60);
constexpr size_t kEpisodeBytes = 8 << 20;  // of a run in its report, which should fit in a mail
// A large run's figures already take megabytes, so its report holds few episodes.
constexpr size_t kMaxEpisodesOfLargeRun = 200;

Result<std::vector<RunId>> ChosenRuns(Client& client, const std::vector<uint64_t>& named) {
  std::vector<RunId> runs;
  for (const uint64_t run : named) runs.emplace_back(run);
  if (!runs.empty()) return runs;
  ASSIGN_OR_RETURN(const auto cluster, client.Ask<ClusterStatus>(GetCluster{}));
  RunId learning;
  RunId random;
  for (const auto& run : cluster.runs) {
    auto& newest = run.policy == "random" ? random : learning;
    newest = std::max(newest, run.run);
  }
  if (learning.value() > 0) runs.push_back(learning);
  if (random.value() > 0) runs.push_back(random);
  if (runs.empty())
    return Fail(ErrorCode::kNotFound,
                "no run was submitted yet: start one with `warpsmith run FILE`");
  return runs;
}

// Those of the best kernels, then the newest; each once.
std::vector<TrajectoryId> EpisodesByInterest(const History& history, const ReportRows& best) {
  const std::vector<uint64_t> fastest = best.FastestNumbers();
  // A run that release 0.1 stored has no numbers and no steps.
  const auto placed = [](const EvaluationPoint& p) { return p.group.value() + p.episode > 0; };
  if (std::ranges::none_of(history.evaluations, placed) &&
      std::ranges::none_of(fastest, [](uint64_t number) { return number > 0; }))
    return {};
  std::vector<TrajectoryId> episodes;
  std::set<TrajectoryId> seen;
  const auto add = [&](uint64_t number) {
    if (number == 0 || number > history.evaluations.size()) return;
    const EvaluationPoint& point = history.evaluations[number - 1];
    const TrajectoryId id{history.status.run, point.group, point.episode};
    if (seen.insert(id).second) episodes.push_back(id);
  };
  for (const uint64_t number : fastest) add(number);
  for (uint64_t number = history.evaluations.size(); number > 0; --number) add(number);
  if (best.has_trimmed_rows()) episodes.resize(std::min(episodes.size(), kMaxEpisodesOfLargeRun));
  return episodes;
}

// Whole ones, until they are kEpisodeBytes or more.
Result<Json> FetchEpisodes(Client& client, const std::vector<TrajectoryId>& wanted) {
  Json episodes = Json::array();
  size_t bytes = 0;
  for (const TrajectoryId& id : wanted) {
    StepsPage whole{.id = id};
    for (bool more = true; more;) {
      const AskSteps ask{id, static_cast<uint32_t>(whole.steps.size())};
      ASSIGN_OR_RETURN(auto page, client.Ask<StepsPage>(ask, kFetchLimit));
      more = !page.steps.empty();
      std::ranges::move(page.steps, std::back_inserter(whole.steps));
    }
    episodes.push_back(StepsJson(whole));
    bytes += JsonLine(episodes.back()).size();
    if (bytes >= kEpisodeBytes) break;
  }
  return episodes;
}

// Gives the rows of the episodes' tasks their starters.
Status FetchStarters(Client& client, const History& history,
                     const std::vector<TrajectoryId>& episodes, ReportRows& best) {
  const std::set<TrajectoryId> shown(episodes.begin(), episodes.end());
  std::set<TaskId> tasks;
  for (const EvaluationPoint& point : history.evaluations)
    if (shown.contains({history.status.run, point.group, point.episode}) &&
        best.IsTrimmed(point.task))
      tasks.insert(point.task);
  for (const TaskId& task : tasks) {
    const GetBest request{.run = history.status.run, .task = task};
    ASSIGN_OR_RETURN(const auto table, client.Ask<BestTable>(request, kFetchLimit));
    for (const BestRow& row : table.rows) best.KeepStarter(row);
  }
  return {};
}

// Returns the sample with its kernel and its counts, and stores its task's definition in `task`.
Result<Json> FetchTypicalSample(Client& client, RunId run, uint32_t round,
                                const TypicalSample& typical, Task* task) {
  const GetValidationSamples ask{
      .run = run, .round = round, .task = typical.sample.task, .first = typical.index, .count = 1};
  ASSIGN_OR_RETURN(auto page, client.Ask<ValidationSamples>(ask, kFetchLimit));
  if (page.task) *task = std::move(*page.task);
  Json json = ToJson(page.samples.empty() ? typical.sample : page.samples.front());
  json["correct"] = typical.correct;
  json["evaluations"] = typical.evaluations;
  return json;
}

// Compares a few held-out tasks in the first and the last round. The best round is not used,
// because its scores are biased upward. Returns null if there is nothing to compare.
Result<Json> FetchValidationExamples(Client& client, RunId run, const History& history) {
  if (history.validations.size() < 2) return Json();
  const uint32_t first = history.validations.front().number;
  const uint32_t last = history.validations.back().number;
  ASSIGN_OR_RETURN(const auto before, FetchValidationSamples(client, run, first, {}, kFetchLimit));
  ASSIGN_OR_RETURN(const auto after, FetchValidationSamples(client, run, last, {}, kFetchLimit));
  const ValidationExamples chosen = ChooseValidationExamples(before.samples, after.samples);

  Json json = {{"ranked_tasks", chosen.ranked_tasks},
               {"lost_tasks", chosen.lost_tasks},
               {"solved_tasks", chosen.solved_tasks},
               {"examples", Json::array()}};
  for (const ValidationExample& example : chosen.examples) {
    Task task{.id = example.after.sample.task};
    ASSIGN_OR_RETURN(Json earlier, FetchTypicalSample(client, run, first, example.before, &task));
    ASSIGN_OR_RETURN(Json later, FetchTypicalSample(client, run, last, example.after, &task));
    json["examples"].push_back({{"rule", std::string(example.rule)},
                                {"task", ToJson(task)},
                                {"before", std::move(earlier)},
                                {"after", std::move(later)}});
  }
  return json;
}

Result<int> DrawPage(const std::string& module, const std::string& output,
                     const std::vector<std::string>& texts) {
  ASSIGN_OR_RETURN(const int status, WriteHtmlPage(module, output, texts));
  if (status != 0) return status;
  return PrintResult(fmt::format("page: {}\n", std::filesystem::absolute(output).string()));
}

// A task without a board may be correctly named, so this is a hint and not an error.
void SuggestBoards(Client& client, const std::string& task) {
  const auto all = client.Ask<Leaderboard>(GetLeaderboard{}, kFetchLimit);
  if (!all) return;
  std::vector<std::string_view> ids;
  for (const Board& board : all->boards) ids.emplace_back(board.task.id.value());
  if (!NearestTasks(task, ids).empty())
    fmt::print(stderr, "{} has no leaderboard; {}\n", task, SuggestTasks(task, ids));
}

}  // namespace

Result<int> RunReport(const ReportOptions& options) {
  ASSIGN_OR_RETURN(auto client, Client::Connect(options.coordinator));
  ASSIGN_OR_RETURN(const auto runs, ChosenRuns(client, options.runs));
  std::vector<std::string> texts;
  for (const RunId run : runs) {
    ASSIGN_OR_RETURN(const auto history, FetchHistory(client, run, kFetchLimit));
    ReportRows best;
    RETURN_IF_ERROR(ForEachBestPage(client, {.run = run}, kFetchLimit,
                                    [&](BestTable page) { best.Add(std::move(page)); }));
    const std::vector<TrajectoryId> wanted = EpisodesByInterest(history, best);
    RETURN_IF_ERROR(FetchStarters(client, history, wanted, best));
    ASSIGN_OR_RETURN(Json episodes, FetchEpisodes(client, wanted));
    ASSIGN_OR_RETURN(Json examples, FetchValidationExamples(client, run, history));
    Json beside = Json::object();
    beside["validation_examples"] = std::move(examples);
    texts.push_back(RunJson(history, std::move(best), std::move(episodes), beside));
  }
  return DrawPage("warpsmith.report.runs", options.output, texts);
}

Result<int> RunLeaderboard(const LeaderboardOptions& options) {
  ASSIGN_OR_RETURN(auto client, Client::Connect(options.coordinator));
  ASSIGN_OR_RETURN(auto found, client.Ask<Leaderboard>(GetLeaderboard{options.task}, kFetchLimit));
  std::ranges::stable_sort(found.boards, {}, [](const Board& board) { return board.task.id; });
  RETURN_IF_ERROR(WriteStdout(options.json ? JsonLine(ToJson(found)) + "\n"
                                           : ShowLeaderboard(found, !options.task.empty())));
  if (found.boards.empty() && !options.task.empty()) SuggestBoards(client, options.task);
  if (options.html.empty()) return 0;
  // With all kernels, which are too much for one message.
  std::set<TaskId> tasks;
  for (const Board& board : found.boards) tasks.insert(board.task.id);
  std::vector<std::string> texts;
  for (const TaskId& task : tasks) {
    ASSIGN_OR_RETURN(const auto whole,
                     client.Ask<Leaderboard>(GetLeaderboard{task.value()}, kFetchLimit));
    texts.push_back(JsonLine(ToJson(whole)));
  }
  return DrawPage("warpsmith.report.leaderboard", options.html, texts);
}

}  // namespace warpsmith
