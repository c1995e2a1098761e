#include "gateway/core/evaluation_routes.h"

#include <algorithm>
#include <span>

#include "common/model/candidates/edits.h"
#include "common/model/devices/device_kind.h"
#include "common/model/messages/job_keys.h"
#include "common/model/rewards/reward_formula.h"
#include "common/model/tensors/tolerance.h"
#include "common/suite/launcher_signature.h"
#include "common/wire/meaning.h"
#include "gateway/core/judging.h"
#include "gateway/core/route_builders.h"
#include "schema/http.h"

namespace warpsmith {
namespace {

// ---- tasks

Result<Task> TaskOf(std::span<const Suite> suites, const std::string& name) {
  const std::string suffix = "/" + name;
  for (const Suite& suite : suites)
    for (const Task& task : suite.tasks)
      if (task.id.value() == name || task.id.value().ends_with(suffix)) return task;
  return Fail(ErrorCode::kInvalidInput, UnknownTask(suites, name));
}

Result<Task> FindTask(const Call& call, const EvaluationRequest& wanted) {
  if (wanted.suite.empty() && wanted.suite_digest.empty()) return TaskOf(call.suites, wanted.task);
  ASSIGN_OR_RETURN(const auto sent,
                   call.sent.Get(call.visitor.id(), wanted.suite, wanted.suite_digest));
  return sent->Find(wanted.task);
}

// Returns whether the request names its task by a KernelBench problem.
template <typename Request>
Result<bool> HasProblem(const Request& request) {
  if (request.problem.empty() && request.exact_sizes)
    return Fail(ErrorCode::kInvalidInput, "exact_sizes belongs to a `problem`; send one");
  if (request.problem.empty() &&
      (request.protocol != Protocol::kWarpsmith || !request.dtype.empty()))
    return Fail(ErrorCode::kInvalidInput,
                "protocol and dtype belong to a `problem`; a task of a suite has its own");
  RETURN_IF_ERROR(CheckProblemDtype(request.dtype));
  if (!request.problem.empty() && (!request.suite.empty() || !request.suite_digest.empty()))
    return Fail(ErrorCode::kInvalidInput, "send `problem` or a suite, not both");
  return !request.problem.empty();
}

// The importer's output is parsed like any suite that a client sends, and is trusted no more.
template <typename Request>
ExchangePtr WithImportedTask(const Call& call, Request& request,
                             std::function<Result<ExchangePtr>(Task)> next) {
  ProblemToImport problem{std::move(request.problem),
                          {request.exact_sizes, request.protocol, request.dtype}};
  return AfterImport(call.imports, std::move(problem),
                     [&sent = call.sent, visitor = call.visitor.id(),
                      next = std::move(next)](const std::string& text) -> Result<ExchangePtr> {
                       ASSIGN_OR_RETURN(const auto suite, sent.Get(visitor, text, ""));
                       return next(suite->suite().tasks.front());
                     });
}

// Clients write prompts from this JSON, and need the signature for those that ask for a launcher.
Json TaskJson(const Task& task) {
  Json json = ToJson(task);
  json["launcher_signature"] = LauncherSignature(task);
  return json;
}

Json TaskSchema(JsonSchemas& schemas) {
  const Json signature{{"type", "object"},
                       {"properties", {{"launcher_signature", {{"type", "string"}}}}}};
  return {{"allOf", {schemas.Written<Task>(), signature}}};
}

Result<ExchangePtr> ShowTasks(std::span<const Task> tasks) {
  Json all = Json::array();
  for (const Task& task : tasks) all.push_back(TaskJson(task));
  return Answered({.body = JsonLine(all)});
}

Result<ExchangePtr> ShowSuites(const Call& call) {
  std::vector<SuiteSummary> suites;
  for (const Suite& suite : call.suites) {
    suites.push_back({.name = suite.name});
    for (const Task& task : suite.tasks) suites.back().tasks.push_back(task.id.value());
  }
  return Show(suites);
}

Result<ExchangePtr> ShowTask(const Call& call) {
  const std::string id = call.path.at("suite") + "/" + call.path.at("task");
  for (const Suite& suite : call.suites)
    for (const Task& task : suite.tasks)
      if (task.id.value() == id) return Answered({.body = JsonLine(TaskJson(task))});
  return Fail(ErrorCode::kNotFound, UnknownTask(call.suites, id));
}

Result<ExchangePtr> ShowSentTasks(const Call& call) {
  ASSIGN_OR_RETURN(SuiteRequest request, ReadBody<SuiteRequest>(call));
  ASSIGN_OR_RETURN(const bool has_problem, HasProblem(request));
  if (has_problem)
    return WithImportedTask(call, request, [](const Task& task) { return ShowTasks({&task, 1}); });
  ASSIGN_OR_RETURN(const auto sent,
                   call.sent.Get(call.visitor.id(), request.suite, request.suite_digest));
  if (request.task.empty()) return ShowTasks(sent->suite().tasks);
  ASSIGN_OR_RETURN(const Task task, sent->Find(request.task));
  return ShowTasks({&task, 1});
}

// ---- evaluations

Result<ExchangePtr> SubmitWithBaselines(Submission submission) {
  EvaluationJob& job = submission.like.job;
  if (job.depth != Depth::kVerify) job.baselines = BaselinesFor(job.task, job.baselines);
  return Submit(std::move(submission));
}

Result<ExchangePtr> Evaluate(const Call& call) {
  ASSIGN_OR_RETURN(EvaluationRequest wanted, ReadBody<EvaluationRequest>(call));
  if (wanted.candidates.empty() || wanted.candidates.size() > kMostCandidates)
    return Fail(ErrorCode::kInvalidInput,
                "the request has " + std::to_string(wanted.candidates.size()) +
                    " candidates; send 1 to " + std::to_string(kMostCandidates));
  const auto devices = DeviceWords();
  if (std::ranges::find(devices, wanted.device) == devices.end())
    return Fail(ErrorCode::kInvalidInput,
                "there is no device `" + wanted.device + "`; write auto, cuda or host");
  if (wanted.deadline < Duration{})
    return Fail(ErrorCode::kInvalidInput,
                "deadline_s is below 0; write a number of seconds from now");
  if (wanted.compile_only && wanted.depth != Depth::kVerify)
    return Fail(ErrorCode::kInvalidInput, "compile_only needs the depth `verify`");
  if (wanted.query != TaskQuery::kNone && !wanted.compile_only)
    return Fail(ErrorCode::kInvalidInput, "query needs compile_only");
  RETURN_IF_ERROR(CheckRewardFormula(wanted.reward));
  RETURN_IF_ERROR(CheckTolerance(wanted.tolerance));
  ASSIGN_OR_RETURN(const bool has_problem, HasProblem(wanted));
  ASSIGN_OR_RETURN(Task task, has_problem ? Task() : FindTask(call, wanted));
  SetTolerance(task, wanted.tolerance);
  task.host_code = wanted.host_code.value_or(task.host_code);
  if (!wanted.suite.empty()) wanted.suite_digest = Sha256Hex(std::exchange(wanted.suite, {}));
  std::string key =
      KeyOf(call, wanted.suite_digest.empty() ? call.request.body : MeaningText(wanted));
  if (wanted.query != TaskQuery::kNone) key.insert(0, kQueryKeyPrefix);
  if (wanted.replies)
    for (std::string& reply : wanted.candidates) reply = CandidateAfterEdits(reply);
  Submission submission{.like = {.job = {.task = std::move(task),
                                         .depth = wanted.depth,
                                         .seed = wanted.seed,
                                         .profile = wanted.profile,
                                         .claim = {.priority = wanted.priority,
                                                   .tenant = wanted.tenant,
                                                   .needs = wanted.needs},
                                         .baselines = wanted.baselines,
                                         .reward_formula = wanted.reward,
                                         .compile_only = wanted.compile_only,
                                         .look = wanted.look,
                                         .query = wanted.query},
                                 .device = wanted.device,
                                 .deadline = wanted.deadline},
                        .candidates = std::move(wanted.candidates),
                        .key = std::move(key),
                        .again = !call.request.Header("idempotency-key").empty(),
                        .patience = ReadPatience(call.request.Header("prefer")),
                        .stream = WantsStream(call.request)};
  if (!has_problem) return SubmitWithBaselines(std::move(submission));
  return WithImportedTask(call, wanted,
                          [submission = std::move(submission), tolerance = wanted.tolerance,
                           host_code = wanted.host_code](Task imported) mutable {
                            SetTolerance(imported, tolerance);
                            imported.host_code = host_code.value_or(imported.host_code);
                            submission.like.job.task = std::move(imported);
                            return SubmitWithBaselines(std::move(submission));
                          });
}

Result<ExchangePtr> ExtractCandidates(const Call& call) {
  ASSIGN_OR_RETURN(RepliesRequest request, ReadBody<RepliesRequest>(call));
  for (std::string& reply : request.replies) reply = CandidateAfterEdits(reply);
  return Show(request.replies);
}

Result<EvaluationLists> ListsOf(const Call& call) {
  const std::string& name = call.path.at("id");
  if (auto lists = EvaluationLists::FromName(name)) return std::move(*lists);
  return Fail(ErrorCode::kNotFound,
              "there is no evaluation `" + name + "`: POST /v1/evaluations returns the id");
}

Result<ExchangePtr> Follow(const Call& call) {
  ASSIGN_OR_RETURN(EvaluationLists lists, ListsOf(call));
  if (WantsStream(call.request)) return FollowStream(std::move(lists));
  Following following{.lists = std::move(lists),
                      .patience = ReadPatience(call.request.Header("prefer"))};
  ASSIGN_OR_RETURN(following.first, ReadNumber(call.query, "first", 0));
  ASSIGN_OR_RETURN(following.count, ReadNumber(call.query, "count", kMostOfPage));
  return FollowPage(std::move(following));
}

Result<ExchangePtr> Cancel(const Call& call) {
  ASSIGN_OR_RETURN(EvaluationLists lists, ListsOf(call));
  return CancelLists(std::move(lists));
}

// A page and its results, whose members stand beside those of the evaluation.
Json PageSchema(JsonSchemas& schemas) {
  const Json result{{"allOf", Json::array({schemas.Written<CandidateResult>()})},
                    {"description",
                     "and the members of the Evaluation (absent if `error` is set), `label`, "
                     "`describe`, `speedup` and `advice`, as `warpsmith eval --json` prints them"}};
  schemas.Written<Evaluation>();
  return {{"allOf",
           {schemas.Written<EvaluationPage>(),
            {{"type", "object"},
             {"properties", {{"results", {{"type", "array"}, {"items", result}}}}},
             {"required", Json::array({"results"})}}}}};
}

const Parameter kPrefer{
    "Prefer",
    "header",
    {{"type", "string"}, {"examples", Json::array({"wait=60"})}},
    "`wait=SECONDS`: respond when all evaluations have ended, or after that time"};

}  // namespace

std::vector<Route> RoutesOfEvaluations() {
  return {{.method = "POST",
           .path = "/v1/evaluations",
           .name = "evaluate",
           .access = AccessLevel::kSubmitter,
           .about = "Submits candidates of one task for evaluation. Returns an id at once (202), "
                    "the results with `Prefer: wait=SECONDS`, or a stream of results with `Accept: "
                    "text/event-stream`.",
           .answer = PageSchema,
           .body = [](JsonSchemas& s) { return s.Read<EvaluationRequest>({"candidates"}); },
           .begin = Evaluate,
           .parameters = {kPrefer, kIdempotencyKey}},
          {.method = "GET",
           .path = "/v1/evaluations/{id}",
           .name = "get_evaluation",
           .about = "Returns the results so far, at most 1024 per request. With `Accept: "
                    "text/event-stream`, streams every result as it finishes.",
           .answer = PageSchema,
           .begin = Follow,
           .parameters = {kPrefer,
                          {"first", "query", kCount, "index of the first candidate, from 0"},
                          {"count", "query", kCount, "number of results"}}},
          {.method = "DELETE",
           .path = "/v1/evaluations/{id}",
           .name = "cancel_evaluation",
           .access = AccessLevel::kSubmitter,
           .about = "Cancels the pending evaluations. Finished results are kept.",
           .answer = PageSchema,
           .begin = Cancel},
          {.method = "POST",
           .path = "/v1/candidates",
           .name = "extract_candidates",
           .access = AccessLevel::kSubmitter,
           .about = "Returns the kernel in each of a model's replies, as training runs extract it.",
           .answer = Writes<std::vector<std::string>>(),
           .body = [](JsonSchemas& s) { return s.Read<RepliesRequest>({"replies"}); },
           .begin = ExtractCandidates},
          {.method = "GET",
           .path = "/v1/suites",
           .name = "list_suites",
           .about = "Lists this gateway's suites and their tasks.",
           .answer = Writes<std::vector<SuiteSummary>>(),
           .begin = ShowSuites},
          {.method = "GET",
           .path = "/v1/suites/{suite}/{task}",
           .name = "get_task",
           .about = "Returns a task with its reference, cases and starter kernel.",
           .answer = TaskSchema,
           .begin = ShowTask},
          {.method = "POST",
           .path = "/v1/tasks",
           .name = "parse_tasks",
           .access = AccessLevel::kSubmitter,
           .about = "Parses a suite file, or imports a KernelBench problem, and returns its tasks "
                    "without their starter kernels. The "
                    "gateway caches the suite, so later requests may send `suite_digest` instead.",
           .answer =
               [](JsonSchemas& s) {
                 return Json{{"type", "array"}, {"items", TaskSchema(s)}};
               },
           .body = [](JsonSchemas& s) { return s.Read<SuiteRequest>({}); },
           .begin = ShowSentTasks}};
}

}  // namespace warpsmith
