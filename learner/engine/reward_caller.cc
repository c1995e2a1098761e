#include "learner/engine/reward_caller.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <optional>
#include <utility>

#include "common/model/runs/policy_kind.h"
#include "common/model/runs/run.h"
#include "common/packs/packing.h"
#include "common/runtime/files.h"
#include "common/runtime/python_command.h"
#include "common/runtime/subprocess.h"
#include "common/serving/reward_list.h"
#include "learner/engine/reward_groups.h"

namespace warpsmith {
namespace {

using BatchGroups = std::map<GroupId, std::vector<size_t>>;  // The values index the batch.

constexpr size_t kMaxTracebackBytes = 4000;
// The process enforces the timeout itself. The learner's own deadline only adds its start.
constexpr double kPythonStartSeconds = 60;

std::string DescribeFailure(std::string written, const std::optional<ExitReport>& exit,
                            double timeout_s) {
  written.erase(written.find_last_not_of('\n') + 1);
  std::string summary;
  if (written.starts_with("failed ")) {
    summary = written.substr(0, written.find('\n'));
    written.erase(0, summary.size() + 1);
  } else if (!exit || written.starts_with("Timeout (")) {
    summary = fmt::format("did not return within its timeout_s of {:g}", timeout_s);
  } else if (exit->signal != 0) {
    summary = fmt::format("was killed by signal {}", exit->signal);
  } else {
    summary = fmt::format("ended its process with status {}", exit->status);
  }
  if (written.size() > kMaxTracebackBytes) {
    // Whole lines are cut from the middle, because either end can hold the innermost frame.
    const size_t from = written.rfind('\n', kMaxTracebackBytes / 2);
    const size_t to = written.find('\n', written.size() - (kMaxTracebackBytes / 2));
    written = (from == std::string::npos ? "" : written.substr(0, from)) + "\n..." +
              (to == std::string::npos ? "" : written.substr(to));
  }
  return written.empty() ? summary : summary + "\n" + written;
}

// Returns the numbers of one episode, or nothing if they do not match its evaluations.
std::optional<std::vector<std::optional<double>>> ScoresIn(const Json& reply, const char* name,
                                                           size_t member,
                                                           const Trajectory& episode) {
  std::vector<std::optional<double>> numbers;
  if (!reply.contains(name)) return numbers;
  const Json& episodes = reply[name];
  if (!episodes.is_array() || member >= episodes.size()) return std::nullopt;
  for (const Json& number : episodes[member])
    numbers.push_back(number.is_number() ? std::optional(number.get<double>()) : std::nullopt);
  if (numbers.size() != Summarize(episode).evaluations) return std::nullopt;
  return numbers;
}

std::optional<std::vector<CustomScores>> ReadScores(const std::filesystem::path& path,
                                                    const BatchGroups& groups,
                                                    std::span<const Trajectory> batch) {
  std::ifstream replies(path);
  std::vector<CustomScores> scores(batch.size());
  for (const auto& [id, members] : groups) {
    std::string line;
    std::getline(replies, line);
    const Json reply = Json::parse(line, nullptr, false);
    if (!reply.is_object()) return std::nullopt;
    for (size_t m = 0; m < members.size(); ++m) {
      auto rewards = ScoresIn(reply, "rewards", m, batch[members[m]]);
      auto advantages = ScoresIn(reply, "advantages", m, batch[members[m]]);
      if (!rewards || !advantages) return std::nullopt;
      scores[members[m]] = {*std::move(rewards), *std::move(advantages)};
    }
  }
  return scores;
}

}  // namespace

Result<RewardCaller> RewardCaller::Make(const RunSpec& spec, std::span<const TaskPack> packs,
                                        const std::filesystem::path& list) {
  RewardCaller caller;
  caller.list_ = list;
  caller.name_ = spec.algorithm.reward_function;
  caller.may_set_advantages_ = spec.algorithm.objective == Objective::kRl;
  caller.max_tokens_ = NumberOf(PolicyOf(spec), "max_tokens");
  RETURN_IF_ERROR(FindRewardFunction(list, caller.name_));
  const auto add = [&](const Suite& suite) {
    for (const Task& task : suite.tasks) caller.tasks_[task.id] = JsonLine(RewardTaskJson(task));
  };
  std::ranges::for_each(spec.suites, add);
  for (const TaskPack& pack : packs) {
    ASSIGN_OR_RETURN(const Suite suite, OpenTaskPack(pack));
    add(suite);
  }
  return caller;
}

Result<std::vector<CustomScores>> RewardCaller::Score(std::span<const Trajectory> batch,
                                                      uint64_t step) const {
  ASSIGN_OR_RETURN(const RewardFunction entry, FindRewardFunction(list_, name_));
  ASSIGN_OR_RETURN(const TempDirectory folder, TempDirectory::Make("warpsmith-rewards"));
  const auto file = [&](const char* name) { return (folder.path() / name).string(); };
  BatchGroups groups;
  for (size_t i = 0; i < batch.size(); ++i) groups[batch[i].id.group].push_back(i);

  std::ofstream request(file("request"));
  const auto write = [&](const Json& line) {
    request << line.dump(-1, ' ', false, Json::error_handler_t::replace) << '\n';
  };
  write({{"function", entry.function},
         {"options", Json::parse(entry.options, nullptr, false)},
         {"timeout_s", entry.timeout_s},
         {"may_set_advantages", may_set_advantages_}});
  for (auto& [id, members] : groups) {
    std::ranges::sort(members, {}, [&](size_t i) { return batch[i].id.episode; });
    Json episodes = Json::array();
    for (const size_t i : members) episodes.push_back(RewardEpisodeJson(batch[i]));
    const TaskId& task = batch[members.front()].task;
    const auto known = tasks_.find(task);
    write({{"number", id.value()},
           {"task", known == tasks_.end() ? RewardTaskJson({.id = task})
                                          : Json::parse(known->second, nullptr, false)},
           {"episodes", std::move(episodes)},
           {"step", step},
           {"max_tokens", max_tokens_}});
  }
  request.close();
  if (!request)
    return Fail(ErrorCode::kExhausted,
                "the reward function's input cannot be written to " + folder.path().string());

  SubprocessOptions command =
      EngineCommand("rewards", {file("request"), file("reply"), file("failure")});
  // A cached module could hide an edit that was made within the same second.
  command.env["PYTHONDONTWRITEBYTECODE"] = "1";
  ASSIGN_OR_RETURN(Subprocess python, Subprocess::Start(command));
  const std::chrono::duration<double> deadline(
      kPythonStartSeconds + (entry.timeout_s * static_cast<double>(groups.size() + 1)));
  const std::optional<ExitReport> exit =
      python.Wait(std::chrono::duration_cast<Duration>(deadline));
  if (exit && exit->status == 0)
    if (auto scores = ReadScores(file("reply"), groups, batch)) return *std::move(scores);
  return Fail(
      ErrorCode::kUnavailable,
      fmt::format("the reward function `{}` {}", name_,
                  DescribeFailure(ReadFile(file("failure")).value_or(""), exit, entry.timeout_s)));
}

}  // namespace warpsmith
