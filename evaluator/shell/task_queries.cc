#include "evaluator/shell/task_queries.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "common/model/outcomes/baselines.h"
#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/python_command.h"
#include "common/runtime/sha256.h"
#include "evaluator/shell/ask_for_json.h"
#include "evaluator/shell/build_request.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxWaitingQueries = 65536;
constexpr size_t kQueryCacheBytes = 16 << 20;
constexpr Duration kInductorLimit = std::chrono::minutes(5);
// The generator's tracer is a Python process of several hundred megabytes.
constexpr Duration kQueryIdleLimit = std::chrono::minutes(1);

double InputElementsOf(const Json& order) {
  double sum = 0;
  for (const Json& input : order.value("inputs", Json::array())) {
    double elements = 1;
    for (const Json& size : input.value("shape", Json::array())) elements *= size.get<double>();
    sum += elements;
  }
  return sum;
}

}  // namespace

TaskQueries::TaskQueries(Options options)
    : options_(std::move(options)),
      answers_(kQueryCacheBytes),
      queue_(kMaxWaitingQueries),
      thread_([this](const std::stop_token& stop) { Serve(stop); }) {}

TaskQueries::~TaskQueries() {
  thread_.request_stop();
  queue_.Close();
}

void TaskQueries::Submit(Query query) { queue_.Push(std::move(query)); }

void TaskQueries::Serve(const std::stop_token& stop) {
  while (true) {
    auto query = queue_.PopFor(kQueryIdleLimit);
    if (!query && queue_.closed()) return;
    if (!query) {
      generate_ = nullptr;
      continue;
    }
    Result<std::string> answer = stop.stop_requested() ? std::string() : Answer(*query, stop);
    if (stop.stop_requested())
      query->done(Infrastructure{InfrastructureKind::kWorkerLost, "the evaluator stops"}, "");
    else if (answer)
      query->done(Correct{}, *std::move(answer));
    else
      query->done(Rejected{answer.error().message, RejectionKind::kUnsupported}, "");
  }
}

Result<std::string> TaskQueries::Answer(const Query& query, const std::stop_token& stop) {
  const std::string key = fmt::format("{} {} {}", ToString(query.kind), query.device.name,
                                      Sha256Hex(JsonLine(ToJson(*query.task))));
  if (auto known = answers_.Find(key)) return *std::move(known);
  Result<std::string> answer;
  if (query.kind == TaskQuery::kInductor) {
    answer = InductorCode(query, stop);
    if (!answer) return Wrap(answer.error(), "Inductor generates no code for this task");
  } else {
    if (!options_.open_generator)
      return Fail(ErrorCode::kMissing, "this evaluator has no kernel generator");
    if (!generate_) generate_ = options_.open_generator();
    answer = generate_(query.task, query.device);
    if (!answer) return Wrap(answer.error(), "the generator has no kernel for this task");
  }
  answers_.Add(key, *answer, key.size() + answer->size());
  return answer;
}

Result<std::string> TaskQueries::InductorCode(const Query& query,
                                              const std::stop_token& stop) const {
  if (query.task->python_reference)
    return Fail(ErrorCode::kInvalidInput, "the reference is Python that could not be traced");
  ASSIGN_OR_RETURN(const TempDirectory scratch, TempDirectory::Make("warpsmith-inductor"));
  LineProcess oracle({.argv = {options_.oracle, "--serve-packages"},
                      .stderr_path = scratch.path() / "oracle.log",
                      .cores = options_.cores});
  ASSIGN_OR_RETURN(const Json listed, AskForJson(oracle,
                                                 {{"device", ToString(query.device.kind)},
                                                  {"architecture", query.device.architecture},
                                                  {"task", ToJson(*query.task)}},
                                                 kInductorLimit, stop));
  Json largest;
  for (const Json& order : listed.value("orders", Json::array()))
    if (order.value("baseline", "") == kCompileBaseline && !order.value("holdout", false) &&
        (largest.is_null() || InputElementsOf(order) > InputElementsOf(largest)))
      largest = order;
  if (largest.is_null()) return Fail(ErrorCode::kInvalidInput, "it has no train case");
  LineProcess compiler({.argv = {"/usr/bin/env", Python(),
                                 ShareDirectory() / "inductor/build_server.py", scratch.path()},
                        .stderr_path = scratch.path() / "compiler.log",
                        .cores = options_.cores});
  const std::filesystem::path file = scratch.path() / "code.py";
  Json request = BuildRequest(largest, file, query.device, options_.own_locks);
  request["code"] = true;
  RETURN_IF_ERROR(AskForJson(compiler, request, kInductorLimit, stop));
  return ReadFile(file);
}

}  // namespace warpsmith
