#include "tools/warpsmith/evaluation/judging.h"

#include <fmt/format.h>

#include <condition_variable>
#include <cstdlib>
#include <future>
#include <memory>
#include <mutex>
#include <utility>

#include "common/client/client.h"
#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/signals.h"
#include "evaluator/shell/process_evaluator.h"
#include "tools/warpsmith/process/waiting.h"
#include "worker/clockd/clockd_lock.h"

namespace warpsmith {
namespace {

constexpr Duration kCancelLimit = std::chrono::seconds(5);
constexpr Duration kSignalLook = std::chrono::milliseconds(100);  // whether a signal came

// Evaluations that arrive on other threads in any order.
class Arrivals {
 public:
  explicit Arrivals(size_t count) : evaluations_(count) {}

  void Put(size_t place, Evaluation evaluation) {
    const std::scoped_lock lock(mutex_);
    evaluations_[place] = std::move(evaluation);
    arrived_.notify_all();
  }
  // Nothing: a signal came before it.
  std::optional<Evaluation> Take(size_t place, const StopSignals& signals) {
    std::unique_lock lock(mutex_);
    while (!evaluations_[place] && !signals.requested()) arrived_.wait_for(lock, kSignalLook);
    return std::exchange(evaluations_[place], std::nullopt);
  }

 private:
  std::mutex mutex_;
  std::condition_variable arrived_;
  std::vector<std::optional<Evaluation>> evaluations_;
};

// Waits until the packages of the named baselines exist.
Status AwaitBaselines(Evaluator& judge, const StopSignals& signals, const JudgingOrders& orders) {
  const bool times = orders.depth != Depth::kVerify || orders.query == TaskQuery::kBaseline;
  if (orders.against.empty() || !times) return {};
  const auto built = std::make_shared<std::promise<Status>>();
  std::future<Status> status = built->get_future();
  judge.PrepareBaseline(orders.task, 0, orders.against, orders.depth >= Depth::kMeasure,
                        [built](Status result) { built->set_value(std::move(result)); });
  if (status.wait_for(std::chrono::seconds(5)) != std::future_status::ready)
    fmt::print(stderr, "building the compiled baselines, one package per timed case\n");
  while (status.wait_for(kSignalLook) != std::future_status::ready)
    if (signals.requested())
      return Fail(ErrorCode::kUnavailable, "interrupted before the baselines were built");
  return status.get();
}

}  // namespace

Result<std::unique_ptr<Evaluator>> StartJudge(const std::string& device,
                                              const JudgingOrders& orders) {
  ProcessEvaluatorOptions options;
  options.device = device;
  options.compilers = 1;
  options.allow_direct = true;  // The user of this machine has chosen the task and its mode.
  options.cache_directory = CacheDirectory();
  options.baselines = orders.baselines;
  options.open_generator = orders.open_generator;
  if (const char* named = std::getenv("WARPSMITH_BASELINES"); named && orders.baselines.empty())
    options.baselines = named;
  if (!orders.against.empty()) {
    if (options.baselines.empty()) options.baselines = options.cache_directory / "baselines";
    RETURN_IF_ERROR(MakeDirectories(options.baselines));
    options.baseline_builders = 1;
  }
  if (const char* clockd = std::getenv("WARPSMITH_CLOCKD"))
    options.clock_lock = LocksOfClockd(clockd, 0);
  ASSIGN_OR_RETURN(auto evaluator, ProcessEvaluator::Start(std::move(options)));
  return evaluator;
}

Status JudgeBy(Evaluator& judge, const StopSignals& signals, JudgingOrders orders) {
  for (const DeviceFacts& facts : judge.Devices())
    if (CasesOf(*orders.task, facts.kind).empty())
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("task {} has no case for device {}: add one under `cases`, or choose "
                              "another --device",
                              orders.task->id.value(), ToString(facts.kind)));
  RETURN_IF_ERROR(AwaitBaselines(judge, signals, orders));
  // The judge may still call back when nobody waits any more.
  const auto arrivals = std::make_shared<Arrivals>(orders.candidates.size());
  for (size_t i = 0; i < orders.candidates.size(); ++i)
    judge.Submit({.task = orders.task,
                  .candidate = std::move(orders.candidates[i]),
                  .depth = orders.depth,
                  .seed = orders.seed,
                  .failed_on = orders.failed_on,
                  .profile = orders.profile,
                  .look = orders.look,
                  .baselines = orders.against,
                  .only_case = orders.only_case,
                  .query = orders.query},
                 [arrivals, i](Evaluation e) { arrivals->Put(i, std::move(e)); });
  for (size_t i = 0; i < orders.candidates.size(); ++i) {
    const auto evaluation = arrivals->Take(i, signals);
    if (!evaluation)
      return Fail(ErrorCode::kUnavailable, "interrupted before the evaluation ended");
    RETURN_IF_ERROR(orders.show(i, *evaluation));
  }
  return {};
}

Status JudgeHere(JudgingOrders orders, const std::string& device) {
  const StopSignals signals;
  ASSIGN_OR_RETURN(const auto judge, StartJudge(device, orders));
  return JudgeBy(*judge, signals, std::move(orders));
}

Status JudgeByCoordinator(JudgingOrders orders, const std::string& device,
                          const std::string& coordinator) {
  const Duration limit = std::chrono::minutes(30) * orders.candidates.size();
  const size_t wanted = orders.candidates.size();
  StopSignals signals;
  ASSIGN_OR_RETURN(auto client, Client::Connect(coordinator));
  EvaluationJob job{.task = *orders.task,
                    .candidates = std::move(orders.candidates),
                    .depth = orders.depth,
                    .seed = orders.seed,
                    .failed_on = std::move(orders.failed_on),
                    .profile = orders.profile,
                    .claim = orders.claim,
                    .baselines = orders.against,
                    .compile_only = orders.query != TaskQuery::kNone,
                    .look = orders.look,
                    .query = orders.query,
                    .only_case = orders.only_case};
  const SubmitEvaluation submission{SubmissionKey("evaluation"), std::move(job), device,
                                    orders.deadline};
  ASSIGN_OR_RETURN(const auto accepted,
                   client.Ask<JobAccepted>(submission, std::chrono::seconds(30)));
  const auto deadline = std::chrono::steady_clock::now() + limit;
  std::string problem;
  size_t looked_at = 0, shown = 0;
  while (std::chrono::steady_clock::now() < deadline && !signals.requested()) {
    const auto status = client.Ask<JobStatus>(GetJob{accepted.job}, std::chrono::minutes(2));
    if (!status) return tl::unexpected(status.error());
    const bool ended = status->state == "cancelled" || status->state == "finished";
    for (; looked_at < status->results.size(); ++looked_at) {
      if (status->results[looked_at].empty() && !ended) break;  // it comes before the next one
      if (status->results[looked_at].empty()) continue;
      RETURN_IF_ERROR(orders.show(looked_at, status->results[looked_at][0]));
      ++shown;
    }
    if (shown == wanted) return {};
    if (ended)
      return Fail(
          ErrorCode::kUnavailable,
          fmt::format("job {} ended without {} ({}): {}\ntry it again with `warpsmith retry "
                      "{}`",
                      accepted.job.value(), shown == 0 ? "a result" : "all results", status->state,
                      status->problem, accepted.job.value()));
    if (!status->problem.empty() && status->problem != problem)
      fmt::print(stderr, "waiting: {}\n", status->problem);
    problem = status->problem;
    WaitForStop(signals, std::chrono::milliseconds(200));
  }
  const uint64_t id = accepted.job.value();
  if (!signals.requested())
    return Fail(
        ErrorCode::kTimeout,
        fmt::format("job {0} has no result yet and continues without this command: `warpsmith "
                    "status --job {0}` shows it, `warpsmith cancel --job {0}` ends it",
                    id));
  // Nobody waits for it any more.
  const auto cancelled = client.Ask<JobStatus>(CancelEvaluation{accepted.job}, kCancelLimit);
  return Fail(ErrorCode::kUnavailable,
              cancelled ? fmt::format("interrupted: job {} is cancelled", id)
                        : fmt::format("interrupted, but job {0} continues ({1}): end it with "
                                      "`warpsmith cancel --job {0}`",
                                      id, cancelled.error().message));
}

}  // namespace warpsmith
