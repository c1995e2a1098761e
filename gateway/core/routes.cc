#include "gateway/core/routes.h"

#include <algorithm>
#include <limits>
#include <span>

#include "common/client/json.h"
#include "common/model/device_kind.h"
#include "common/model/reply.h"
#include "common/model/reward_formula.h"
#include "common/model/tolerance.h"
#include "common/runtime/sha256.h"
#include "common/suite/launcher_signature.h"
#include "common/suite/run_file.h"
#include "common/wire/meaning.h"
#include "gateway/core/asking.h"
#include "gateway/core/calls.h"
#include "gateway/core/episodes.h"
#include "gateway/core/judging.h"
#include "gateway/core/reading.h"
#include "gateway/core/run_submission.h"
#include "schema/http.h"

namespace warpsmith {
namespace {

// ---- questions to which the coordinator has the answer

struct AsItIs {
  template <typename T>
  T operator()(T value) const {
    return value;
  }
};

template <typename T>
Json JsonOf(T shown) {
  if constexpr (std::is_same_v<T, Json>)  // the view has made it
    return shown;
  else
    return ToJson(shown);
}

bool WantsStream(const HttpRequest& request) {
  return request.Header("accept").find(kEventStream) != std::string_view::npos;
}

// `ask(call)` gives the request, `view(reply)` the part of the answer that is shown.
template <typename Reply, typename Ask, typename View = AsItIs>
Route Asks(Route route, Ask ask, View view = {}) {
  using Made = std::decay_t<std::invoke_result_t<View, Reply>>;
  using Shown = std::conditional_t<std::is_same_v<Made, Json>, Reply, Made>;
  route.answer = [](JsonSchemas& schemas) { return schemas.Written<Shown>(); };
  route.begin = [ask, view, streams = route.streams](const Call& call) -> Result<ExchangePtr> {
    ASSIGN_OR_RETURN(auto request, ask(call));
    const auto show = [view](Result<ClientReply> answer) -> HttpReply {
      auto reply = TakeAs<Reply>(answer);
      if (!reply) return Problem(reply.error());
      return {.body = JsonLine(JsonOf(view(std::move(*reply))))};
    };
    return (streams && WantsStream(call.request) ? AskAgain : AskOnce)(std::move(request), show);
  };
  return route;
}

template <typename Request>
Result<Request> AboutRun(const Call& call) {
  ASSIGN_OR_RETURN(const uint64_t run, ReadNumber(call.path, "run", 0));
  Request request;
  request.run = RunId(run);
  return request;
}

// The body is the coordinator's own request.
template <typename Request, typename Reply>
Route Passes(Route route, std::vector<std::string> required) {
  route.body = [required](JsonSchemas& schemas) { return schemas.Read<Request>(required); };
  return Asks<Reply>(std::move(route), ReadBody<Request>);
}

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
                   call.sent.Get(call.visitor.name, wanted.suite, wanted.suite_digest));
  return sent->Find(wanted.task);
}

// Returns whether the request names its task by a KernelBench problem.
template <typename Request>
Result<bool> HasProblem(const Request& request) {
  if (request.problem.empty() && request.exact_sizes)
    return Fail(ErrorCode::kInvalidInput, "exact_sizes belongs to a `problem`; send one");
  if (!request.problem.empty() && (!request.suite.empty() || !request.suite_digest.empty()))
    return Fail(ErrorCode::kInvalidInput, "send `problem` or a suite, not both");
  return !request.problem.empty();
}

// The importer's output is parsed like any suite that a client sends, and is trusted no more.
template <typename Request>
ExchangePtr WithImportedTask(const Call& call, Request& request,
                             std::function<Result<ExchangePtr>(Task)> next) {
  return AfterImport(call.imports, {std::move(request.problem), request.exact_sizes},
                     [&sent = call.sent, visitor = call.visitor.name,
                      next = std::move(next)](const std::string& text) -> Result<ExchangePtr> {
                       ASSIGN_OR_RETURN(const auto suite, sent.Get(visitor, text, ""));
                       return next(suite->suite().tasks.front());
                     });
}

template <typename T>
Result<ExchangePtr> Show(const T& value) {
  return Answered({.body = JsonLine(ToJson(value))});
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
                   call.sent.Get(call.visitor.name, request.suite, request.suite_digest));
  if (request.task.empty()) return ShowTasks(sent->suite().tasks);
  ASSIGN_OR_RETURN(const Task task, sent->Find(request.task));
  return ShowTasks({&task, 1});
}

// ---- evaluations

// The same request with the same key is the same submission, and another request never is. `body`
// names a suite by its digest, so that a retry may send either the suite's text or its digest.
std::string KeyOf(const Call& call, const std::string& body) {
  const std::string_view key = call.request.Header("idempotency-key");
  if (key.empty()) return call.fresh_key;
  return "http-" + Sha256Hex(call.visitor.name + "\n" + std::string(key) + "\n" +
                             call.request.target + "\n" + body);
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
  RETURN_IF_ERROR(CheckRewardFormula(wanted.reward));
  RETURN_IF_ERROR(CheckTolerance(wanted.tolerance));
  ASSIGN_OR_RETURN(const bool has_problem, HasProblem(wanted));
  ASSIGN_OR_RETURN(Task task, has_problem ? Task() : FindTask(call, wanted));
  SetTolerance(task, wanted.tolerance);
  if (!wanted.suite.empty()) wanted.suite_digest = Sha256Hex(std::exchange(wanted.suite, {}));
  std::string key =
      KeyOf(call, wanted.suite_digest.empty() ? call.request.body : MeaningText(wanted));
  if (wanted.replies)
    for (std::string& reply : wanted.candidates) reply = CandidateIn(reply);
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
                                         .look = wanted.look},
                                 .device = wanted.device,
                                 .deadline = wanted.deadline},
                        .candidates = std::move(wanted.candidates),
                        .key = std::move(key),
                        .again = !call.request.Header("idempotency-key").empty(),
                        .patience = ReadPatience(call.request.Header("prefer")),
                        .stream = WantsStream(call.request)};
  if (!has_problem) return Submit(std::move(submission));
  return WithImportedTask(
      call, wanted,
      [submission = std::move(submission), tolerance = wanted.tolerance](Task imported) mutable {
        SetTolerance(imported, tolerance);
        submission.like.job.task = std::move(imported);
        return Submit(std::move(submission));
      });
}

Result<ExchangePtr> ExtractCandidates(const Call& call) {
  ASSIGN_OR_RETURN(RepliesRequest request, ReadBody<RepliesRequest>(call));
  for (std::string& reply : request.replies) reply = CandidateIn(reply);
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

// ---- runs

Result<ExchangePtr> SubmitRunFile(const Call& call) {
  ASSIGN_OR_RETURN(RunRequest wanted, ReadBody<RunRequest>(call));
  const bool has_files = !wanted.files.empty() || !wanted.files_digest.empty();
  ASSIGN_OR_RETURN(const std::string digest, call.sent.KeepFiles(call.visitor.name, wanted));
  const auto suite = [&](const std::string& name) -> Result<Suite> {
    ASSIGN_OR_RETURN(const auto sent, call.sent.GetOfRun(call.visitor.name, digest, name));
    if (sent) return sent->suite();
    for (const Suite& own : call.suites)  // also as suites/starter.yaml
      if (name == own.name || name.ends_with("/" + own.name + ".yaml")) return own;
    return Fail(ErrorCode::kNotFound,
                name + ": send its contents in `files`, or name a suite of GET /v1/suites");
  };
  ASSIGN_OR_RETURN(RunSpec spec, ParseRun(wanted.file, "run", suite));
  ASSIGN_OR_RETURN(RunUpload upload, RunUpload::Make(std::move(spec)));
  upload.submission().key = KeyOf(call, has_files ? digest + wanted.file : call.request.body);
  return SubmitUpload(std::move(upload));
}

Result<GetBest> ReadBestPage(const Call& call) {
  ASSIGN_OR_RETURN(GetBest request, AboutRun<GetBest>(call));
  ASSIGN_OR_RETURN(const uint64_t count, ReadNumber(call.query, "count", 0));
  request.count =
      static_cast<uint32_t>(std::min<uint64_t>(count, std::numeric_limits<uint32_t>::max()));
  if (const auto after = call.query.find("after"); after != call.query.end())
    request.after = TaskId(after->second);
  return request;
}

Result<GetValidationSamples> ReadSamplePage(const Call& call) {
  constexpr uint64_t kLargest = std::numeric_limits<uint32_t>::max();
  ASSIGN_OR_RETURN(GetValidationSamples request, AboutRun<GetValidationSamples>(call));
  ASSIGN_OR_RETURN(const uint64_t round, ReadNumber(call.path, "round", 0));
  if (round > kLargest) return Fail(ErrorCode::kInvalidInput, "the round number is out of range");
  request.round = static_cast<uint32_t>(round);
  ASSIGN_OR_RETURN(request.first, ReadNumber(call.query, "first", 0));
  ASSIGN_OR_RETURN(const uint64_t count, ReadNumber(call.query, "count", 0));
  request.count = static_cast<uint32_t>(std::min(count, kLargest));
  if (const auto task = call.query.find("task"); task != call.query.end())
    request.task = TaskId(task->second);
  return request;
}

// A coordinator of 0.1 answers with all there is.
History WhatWasAsked(const GetHistory& request, History history) {
  auto& all = history.evaluations;
  if (history.first < request.first) {
    all.erase(all.begin(), all.begin() + std::min<uint64_t>(request.first, all.size()));
    history.steps.clear();
    history.first = request.first;
  }
  if (request.count > 0 && request.count < all.size()) all.resize(request.count);
  return history;
}

Result<ExchangePtr> ShowHistory(const Call& call) {
  ASSIGN_OR_RETURN(GetHistory request, AboutRun<GetHistory>(call));
  ASSIGN_OR_RETURN(request.first, ReadNumber(call.query, "first", 0));
  ASSIGN_OR_RETURN(request.count, ReadNumber(call.query, "count", 0));
  return AskOnce(request, [request](Result<ClientReply> answer) -> HttpReply {
    auto history = TakeAs<History>(answer);
    if (!history) return Problem(history.error());
    return {.body = JsonLine(ToJson(WhatWasAsked(request, std::move(*history))))};
  });
}

Result<AskSteps> ReadEpisode(const Call& call) {
  ASSIGN_OR_RETURN(const uint64_t run, ReadNumber(call.path, "run", 0));
  ASSIGN_OR_RETURN(const uint64_t group, ReadNumber(call.path, "group", 0));
  ASSIGN_OR_RETURN(const uint64_t episode, ReadNumber(call.path, "episode", 0));
  ASSIGN_OR_RETURN(const uint64_t first, ReadNumber(call.query, "first", 0));
  if (std::max(episode, first) > std::numeric_limits<uint32_t>::max())
    return Fail(ErrorCode::kInvalidInput, "the episode or step number is out of range");
  return AskSteps{{RunId(run), GroupId(group), static_cast<uint32_t>(episode)},
                  static_cast<uint32_t>(first)};
}

template <typename T>
std::function<Json(JsonSchemas&)> Writes() {
  return [](JsonSchemas& schemas) { return schemas.Written<T>(); };
}

const Json kCount{{"type", "integer"}, {"minimum", 0}};
const Parameter kIdempotencyKey{
    "Idempotency-Key",
    "header",
    {{"type", "string"}, {"maxLength", 255}},
    "idempotency key: repeating a request with the same key has no further effect"};
const Parameter kPrefer{
    "Prefer",
    "header",
    {{"type", "string"}, {"examples", Json::array({"wait=60"})}},
    "`wait=SECONDS`: respond when all evaluations have ended, or after that time"};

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

std::vector<Route> RoutesOfJobsAndScores() {
  return {
      Asks<JobList>(
          {.method = "GET",
           .path = "/v1/jobs",
           .name = "list_jobs",
           .about = "Lists the evaluation jobs that have ended, newest first, in pages.",
           .parameters = {{"before", "query", kCount, "the number of the previous page's last job"},
                          {"score", "query", {{"type", "string"}}, "only the jobs of this score"}}},
          [](const Call& call) -> Result<ListJobs> {
            ASSIGN_OR_RETURN(const uint64_t before, ReadNumber(call.query, "before", 0));
            const auto score = call.query.find("score");
            return ListJobs{JobId(before), score == call.query.end() ? "" : score->second};
          }),
      Asks<JobStatus>(
          {.method = "GET",
           .path = "/v1/jobs/{job}",
           .name = "get_job",
           .about = "Returns an evaluation job or an episode, with each failed attempt.",
           .parameters = {{"sources", "query", kCount, "1: with the task and the candidates"}}},
          [](const Call& call) -> Result<GetJob> {
            ASSIGN_OR_RETURN(const uint64_t job, ReadNumber(call.path, "job", 0));
            ASSIGN_OR_RETURN(const uint64_t sources, ReadNumber(call.query, "sources", 0));
            return GetJob{.job = JobId(job), .with_list = sources > 0};
          },
          JobJson),
      Asks<ScoreList>({.method = "GET",
                       .path = "/v1/scores",
                       .name = "list_scores",
                       .about = "Lists the last 256 results of `warpsmith score`, newest first."},
                      [](const Call&) -> Result<ListScores> { return ListScores{}; }),
      Asks<ScoreRow>({.method = "GET",
                      .path = "/v1/runs/{run}/scores",
                      .name = "get_run_scores",
                      .about = "Returns pass@k and fast_p over all episodes of a run."},
                     AboutRun<GetRunScores>)};
}

std::vector<Route> RoutesOfRuns() {
  return {
      {.method = "POST",
       .path = "/v1/runs",
       .name = "submit_run",
       .access = AccessLevel::kSubmitter,
       .about = "Submits a training run.",
       .answer = Writes<RunAccepted>(),
       .body = [](JsonSchemas& s) { return s.Read<RunRequest>({"file"}); },
       .begin = SubmitRunFile,
       .parameters = {kIdempotencyKey}},
      Asks<ClusterStatus>(
          {.method = "GET", .path = "/v1/runs", .name = "list_runs", .about = "Lists all runs."},
          [](const Call&) -> Result<GetCluster> { return GetCluster{}; },
          [](ClusterStatus status) { return std::move(status.runs); }),
      Asks<RunStatus>({.method = "GET",
                       .path = "/v1/runs/{run}",
                       .name = "get_run",
                       .about = "Returns a run's progress and the reasons that it waits."},
                      AboutRun<GetRun>),
      Asks<RunStatus>({.method = "DELETE",
                       .path = "/v1/runs/{run}",
                       .name = "cancel_run",
                       .access = AccessLevel::kSubmitter,
                       .about = "Cancels a run. Its results are kept."},
                      AboutRun<CancelRun>),
      Asks<BestTable>(
          {.method = "GET",
           .path = "/v1/runs/{run}/champions",
           .name = "get_champions",
           .about = "Returns the best kernel of each task, with its evaluations. A run with "
                    "thousands of tasks must be read in pages, until `more` is false.",
           .parameters = {{"after",
                           "query",
                           {{"type", "string"}},
                           "the task of the previous page's last row"},
                          {"count", "query", kCount, "the most rows; 0: all"}}},
          ReadBestPage),
      Asks<Leaderboard>(
          {.method = "GET",
           .path = "/v1/leaderboard",
           .name = "get_leaderboard",
           .about =
               "Returns the fastest confirmed kernels by task, device and toolkit, over all runs "
               "and evaluation jobs. For a single task, includes sources and every timing round.",
           .parameters =
               {{"task", "query", {{"type", "string"}}, "`suite/task`, or the task's name alone"}}},
          [](const Call& call) -> Result<GetLeaderboard> {
            const auto task = call.query.find("task");
            return GetLeaderboard{task == call.query.end() ? "" : task->second};
          }),
      {.method = "GET",
       .path = "/v1/runs/{run}/history",
       .name = "get_history",
       .about = "Returns every evaluation, learner step and validation round, in order.",
       .answer = Writes<History>(),
       .begin = ShowHistory,
       .parameters = {{"first", "query", kCount, "index of the first evaluation, from 0"},
                      {"count", "query", kCount, "number of evaluations; 0: all"}}},
      Asks<ValidationSamples>(
          {.method = "GET",
           .path = "/v1/runs/{run}/validations/{round}",
           .name = "get_validation_samples",
           .about = "Returns each evaluation of a complete validation round with its speed-ups and "
                    "times. A large round must be read in pages, until `more` is false.",
           .parameters =
               {{"task", "query", {{"type", "string"}}, "only this task, with its kernels"},
                {"first", "query", kCount, "index of the first sample, from 0"},
                {"count", "query", kCount, "the most samples; 0: a full page"}}},
          ReadSamplePage),
      Asks<StepsPage>(
          {.method = "GET",
           .path = "/v1/runs/{run}/groups/{group}/episodes/{episode}",
           .name = "get_episode",
           .about = "Returns an episode's generations, tool calls and feedback, step by step. Long "
                    "episodes are paginated, and the last page is empty.",
           .parameters = {{"first", "query", kCount, "index of the first step, from 0"}}},
          ReadEpisode, StepsJson),
      Asks<JudgedCandidate>(
          {.method = "GET",
           .path = "/v1/runs/{run}/evaluations/{number}",
           .name = "get_run_evaluation",
           .about = "Returns one evaluation of a run with its candidate. Numbers start at 1."},
          [](const Call& call) -> Result<GetEvaluation> {
            ASSIGN_OR_RETURN(GetEvaluation request, AboutRun<GetEvaluation>(call));
            ASSIGN_OR_RETURN(request.number, ReadNumber(call.path, "number", 0));
            return request;
          })};
}

std::vector<Route> RoutesOfOperators() {
  const auto cluster = [](const Call&) -> Result<GetCluster> { return GetCluster{}; };
  return {
      Asks<ClusterStatus>({.method = "GET",
                           .path = "/v1/cluster",
                           .name = "get_cluster",
                           .about = "Returns the same data as `warpsmith status --json`. With "
                                    "`Accept: text/event-stream`, streams every change.",
                           .streams = true},
                          cluster),
      Asks<ClusterStatus>({.method = "GET",
                           .path = "/v1/workers",
                           .name = "list_workers",
                           .about = "Lists the workers and their devices."},
                          cluster, [](ClusterStatus status) { return std::move(status.workers); }),
      Passes<CordonWorker, WorkerStatus>({.method = "POST",
                                          .path = "/v1/workers/cordon",
                                          .name = "cordon_worker",
                                          .access = AccessLevel::kOperator,
                                          .about = "Cordons or uncordons a worker or one of its "
                                                   "devices. A cordoned device gets no new work."},
                                         {"worker"}),
      Passes<DrainWorker, WorkerStatus>(
          {.method = "POST",
           .path = "/v1/workers/drain",
           .name = "drain_worker",
           .access = AccessLevel::kOperator,
           .about = "Drains a worker: it finishes or returns its jobs, then exits."},
          {"worker"}),
      Passes<PauseRun, RunStatus>({.method = "POST",
                                   .path = "/v1/runs/pause",
                                   .name = "pause_run",
                                   .access = AccessLevel::kOperator,
                                   .about = "Pauses or resumes a run."},
                                  {"run"})};
}

std::vector<Route> RoutesOfTheGateway() {
  const auto text = [](JsonSchemas&) -> Json { return {{"type", "string"}}; };
  using Counts = std::map<std::string, uint64_t>;
  return {{.method = "GET",
           .path = "/healthz",
           .name = "healthz",
           .access = AccessLevel::kOpen,
           .about = "Liveness probe: the gateway responds.",
           .answer = Writes<Counts>(),
           .begin = [](const Call&) { return Show(Counts{}); }},
          Asks<ClusterStatus>(
              {.method = "GET",
               .path = "/readyz",
               .name = "readyz",
               .access = AccessLevel::kOpen,
               .about = "Readiness probe: the coordinator responds too."},
              [](const Call&) -> Result<GetCluster> { return GetCluster{}; },
              [](const ClusterStatus& status) {
                return Counts{{"workers", status.workers.size()}};
              }),
          {.method = "GET",
           .path = "/openapi.json",
           .name = "openapi",
           .access = AccessLevel::kOpen,
           .about = "This description (OpenAPI 3.1).",
           .answer = [](JsonSchemas&) -> Json {
             return {{"type", "object"}};
           },
           .begin = [](const Call& call) -> Result<ExchangePtr> {
             return Answered({.body = call.description});
           }},
          {.method = "GET",
           .path = "/api",
           .name = "page",
           .access = AccessLevel::kOpen,
           .about = "This description as a page.",
           .answer = text,
           .begin = [](const Call& call) -> Result<ExchangePtr> {
             return Answered({.body = call.page, .type = "text/html; charset=utf-8"});
           },
           .type = "text/html"}};
}

}  // namespace

std::vector<Route> AllRoutes() {
  std::vector<Route> all;
  for (auto part :
       {RoutesOfEvaluations(), RoutesOfEpisodes(), RoutesOfRuns(), RoutesOfJobsAndScores(),
        RoutesOfOperators(), RoutesOfCalls(), RoutesOfTheGateway()})
    std::ranges::move(part, std::back_inserter(all));
  return all;
}

}  // namespace warpsmith
