#include "tools/warpsmith/evaluation/bulk.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "common/client/json.h"
#include "common/model/outcomes/outcome.h"
#include "common/runtime/sha256.h"
#include "common/suite/task_names.h"
#include "common/wire/json.h"
#include "common/wire/meaning.h"
#include "tools/warpsmith/evaluation/answer_names.h"

namespace warpsmith {
namespace {

constexpr size_t kListBytes = 1 << 20;  // texts of a list, more or less
constexpr Duration kAnswer = std::chrono::seconds(5);
constexpr Duration kLook = std::chrono::milliseconds(50);  // between looks at what is under way
constexpr Duration kAgain = std::chrono::seconds(1);       // where the coordinator cannot now
constexpr Duration kSilence = std::chrono::seconds(1);  // of the input: then lists go as they are

}  // namespace

Bulk::Bulk(Client& client, std::vector<Task> tasks, BulkOptions options, World world)
    : client_(client), options_(std::move(options)), world_(std::move(world)) {
  uint64_t number = 0;
  for (Task& task : tasks) {
    const auto held = std::make_shared<const NumberedTask>(NumberedTask{++number, std::move(task)});
    for (const std::string& name : AnswerNames(held->task.id, held->task.tags))
      tasks_.emplace(name, held);
  }
}

Result<int> Bulk::Run(BulkInput input) {
  // Once it is known to be there, its silence is waited out.
  RETURN_IF_ERROR(client_.Ask<ClusterStatus>(GetCluster{}));
  BulkReader reader(std::move(input));
  Result<int> status = Judge(reader);
  if (!status && options_.name.empty()) CancelSent(/*tell=*/false);
  return status;
}

Result<int> Bulk::Judge(BulkReader& reader) {
  TimePoint heard = std::chrono::steady_clock::now();
  while (!reader.done() || held_ > 0) {
    while (held_ < options_.at_once) {
      auto item = reader.Next();
      if (!item) break;
      RETURN_IF_ERROR(Take(std::move(*item)));
      heard = std::chrono::steady_clock::now();
    }
    const bool idle = sent_.empty() && packed_.empty();
    const bool silent = std::chrono::steady_clock::now() - heard >= kSilence;
    // What has a name is packed by what was read alone, whenever that came.
    if (reader.done() || (options_.name.empty() && (idle || silent)))
      while (!waiting_.empty()) PackLargest();
    RETURN_IF_ERROR(Send());
    ASSIGN_OR_RETURN(const bool ended, Collect());
    if (!ended && !(reader.done() && held_ == 0) && world_.stopped(kLook))
      return tl::unexpected(Stop("interrupted"));
  }
  return exit_;
}

std::string Bulk::Suggestion(const std::string& name) {
  // A search reads every task's name, so an input with many unknown names gets only a few searches.
  constexpr size_t kMaxSearches = 100;
  if (!suggestions_.contains(name) && suggestions_.size() >= kMaxSearches) return "";
  std::string& suggestion = suggestions_[name];
  if (!suggestion.empty()) return suggestion;
  std::vector<std::string_view> ids;
  for (const auto& [id, numbered] : tasks_)
    if (id == numbered->task.id.value()) ids.emplace_back(id);
  return suggestion = "; " + SuggestTasks(name, ids);
}

Status Bulk::Take(BulkItem item) {
  if (!item.problem.empty()) return Refuse(item, item.problem);
  const auto task = FindByAnswerName(tasks_, item.tasks);
  if (task == tasks_.end() && item.may_be_script) return {};
  if (task == tasks_.end())
    return Refuse(item, fmt::format("no suite has a task {}{}", fmt::join(item.tasks, " or "),
                                    item.tasks.empty() ? "" : Suggestion(item.tasks.front())));
  const TaskPtr& of = task->second;
  List& list = waiting_.try_emplace(of->number, List{of}).first->second;
  list.bytes += item.candidate.size();
  list.items.push_back(std::move(item));
  ++held_;
  ++waiting_items_;
  if (list.items.size() >= options_.list || list.bytes >= kListBytes) Pack(of->number);
  // Of many tasks hardly a list is ever full, and workers are not to wait for that.
  while (waiting_items_ > options_.at_once / 2) PackLargest();
  return {};
}

void Bulk::Pack(uint64_t task) {
  List list = std::move(waiting_.extract(task).mapped());
  waiting_items_ -= list.items.size();
  if (options_.name.empty()) list.key = SubmissionKey(options_.key_prefix);
  packed_.push_back(std::move(list));
}

void Bulk::PackLargest() {
  Pack(std::ranges::max_element(waiting_, {}, [](const auto& entry) {
         return entry.second.items.size();
       })->first);
}

SubmitEvaluation Bulk::RequestFor(const List& list) const {
  SubmitEvaluation request{
      .job = options_.like, .device = options_.device, .deadline = options_.deadline};
  request.job.task = list.task->task;
  for (const BulkItem& item : list.items) request.job.candidates.push_back(item.candidate);
  request.key = list.key;
  if (options_.name.empty()) return request;
  // The same in each release; and candidates as they are, for JSON has no word for all bytes.
  std::string meaning = options_.device + MeaningText(request.job);
  for (const std::string& candidate : request.job.candidates) meaning += Sha256Hex(candidate);
  request.key = options_.name + "-" + Sha256Hex(meaning);
  return request;
}

Status Bulk::Send() {
  while (!packed_.empty() && std::chrono::steady_clock::now() >= send_at_) {
    List& list = packed_.front();
    const auto accepted = client_.Ask<JobAccepted>(RequestFor(list), kAnswer);
    if (!accepted && Passes(accepted.error())) {
      send_at_ = std::chrono::steady_clock::now() + kAgain;
      return {};
    }
    if (!accepted && accepted.error().code != ErrorCode::kInvalidInput)
      return tl::unexpected(accepted.error());
    if (accepted) {
      list.job = accepted->job;
      for (BulkItem& item : list.items) item.candidate = {};
      sent_.push_back(std::move(list));
    } else {
      for (const BulkItem& item : list.items)
        RETURN_IF_ERROR(Refuse(item, accepted.error().message));
      held_ -= list.items.size();
    }
    packed_.pop_front();
  }
  return {};
}

Result<bool> Bulk::Collect() {
  bool ended = false;
  for (size_t i = 0; i < sent_.size();) {
    const auto status =
        client_.Ask<JobStatus>(GetJob{.job = sent_[i].job, .once_ended = true}, kAnswer);
    if (!status && Passes(status.error())) return ended;
    if (!status) return tl::unexpected(status.error());
    if (status->state != "finished" && status->state != "cancelled") {
      const bool lacks_device =
          !status->waits.empty() && status->waits.front().reason == WaitReason::kDevice;
      if (i == 0 && lacks_device && std::exchange(noticed_, status->problem) != status->problem)
        world_.notice("waiting: " + status->problem);
      sent_[i++].seen_under_way = true;
      continue;
    }
    const List list = std::move(sent_[i]);
    sent_.erase(sent_.begin() + static_cast<std::ptrdiff_t>(i));
    held_ -= list.items.size();
    RETURN_IF_ERROR(Tell(list, *status));
    // Under a name a list may be of an earlier call, and it was that call which somebody ended.
    if (status->state == "cancelled" && (options_.name.empty() || list.seen_under_way))
      return tl::unexpected(Stop(fmt::format("submission stopped because job {} has ended ({})",
                                             list.job.value(), status->problem)));
    ended = true;
  }
  return ended;
}

bool Bulk::Passes(const Error& error) {
  const bool passes = error.code == ErrorCode::kExhausted || error.code == ErrorCode::kUnavailable;
  if (passes && std::exchange(noticed_, error.message) != error.message)
    world_.notice("waiting: " + error.message);
  return passes;
}

Error Bulk::Stop(const std::string& why) {
  if (!options_.name.empty())
    return {ErrorCode::kUnavailable,
            why + "; submitted jobs continue, and the same command resumes them"};
  const size_t left = CancelSent(/*tell=*/true);
  return {ErrorCode::kUnavailable,
          left == 0
              ? why + ": the submitted jobs are cancelled"
              : fmt::format("{}, but {} evaluation jobs continue: `warpsmith status` lists them",
                            why, left)};
}

size_t Bulk::CancelSent(bool tell) {
  size_t left = 0;
  for (const List& list : std::exchange(sent_, {})) {
    const bool cancelled = client_.Ask<JobStatus>(CancelEvaluation{list.job}, kAnswer).has_value();
    left += !cancelled;
    if (!cancelled || !tell) continue;
    // Some of it may have been judged already.
    const auto last = client_.Ask<JobStatus>(GetJob{.job = list.job, .once_ended = true}, kAnswer);
    if (last) tell = Tell(list, *last).has_value();
  }
  return left;
}

Status Bulk::Tell(const List& list, const JobStatus& status) {
  std::string lines;
  for (size_t place = 0; place < list.items.size(); ++place) {
    const BulkItem& item = list.items[place];
    if (place >= status.results.size() || status.results[place].empty()) {
      RETURN_IF_ERROR(Refuse(
          item, fmt::format("job {} was {}: {}", list.job.value(), status.state, status.problem),
          ErrorCode::kUnavailable));
      continue;
    }
    const Evaluation& evaluation = status.results[place][0];
    ++outcomes_[OutcomeName(evaluation.outcome)];
    if (IsInfrastructure(evaluation.outcome))
      exit_ = std::max(exit_, ExitStatus(ErrorCode::kUnavailable));
    if (world_.take) {
      RETURN_IF_ERROR(world_.take(item, evaluation));
      continue;
    }
    lines +=
        fmt::format(R"({{"index":{},"source":{},"job":{},{})", item.index, JsonLine(item.source),
                    list.job.value(), EvaluationJson(evaluation).substr(1)) +
        "\n";
  }
  return lines.empty() ? Status() : world_.tell(lines);
}

Status Bulk::Refuse(const BulkItem& item, const std::string& why, ErrorCode code) {
  ++outcomes_["no result"];
  exit_ = std::max(exit_, ExitStatus(code));
  if (world_.take) return world_.take(item, Fail(code, why));
  return world_.tell(fmt::format(R"({{"index":{},"source":{},"error":{}}})", item.index,
                                 JsonLine(item.source), JsonLine(why)) +
                     "\n");
}

std::string Bulk::Summary() const {
  std::string text;
  int64_t all = 0;
  for (const auto& [outcome, count] : outcomes_) {
    all += count;
    text += fmt::format(", {} {}", count, outcome);
  }
  return fmt::format("{} candidates{}", all, text);
}

}  // namespace warpsmith
