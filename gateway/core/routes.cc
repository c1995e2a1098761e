#include "gateway/core/routes.h"

#include <algorithm>
#include <limits>

#include "common/model/device_kind.h"
#include "common/model/reply.h"
#include "common/runtime/sha256.h"
#include "common/suite/run_file.h"
#include "common/suite/suite_file.h"
#include "gateway/core/asking.h"
#include "gateway/core/judging.h"
#include "gateway/core/reading.h"
#include "schema/http.h"
#include "tools/warpsmith/json.h"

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

Result<Task> TaskOf(const Suite& suite, const std::string& name) {
  std::string all;
  for (const Task& task : suite.tasks) {
    if (task.id.value() == name || task.id.value().ends_with("/" + name)) return task;
    all += (all.empty() ? "" : ", ") + task.id.value();
  }
  return Fail(ErrorCode::kInvalidInput, "there is no task `" + name + "`; there are: " + all);
}

// A starter lies beside a suite's file, where only its owner sees it, and judging needs none. This
// stands for it while the text is read.
constexpr const char* kNoStarter =
    "/* warpsmith\nlaunches:\n  - {kernel: none, grid: 1, block: 1, args: \"\"}\n*/\n"
    "__global__ void none() {}\n";

Result<Task> FindTask(const Call& call, const EvaluationRequest& wanted) {
  if (wanted.suite.empty()) {
    Suite all;
    for (const Suite& suite : call.suites)
      all.tasks.insert(all.tasks.end(), suite.tasks.begin(), suite.tasks.end());
    return TaskOf(all, wanted.task);
  }
  ASSIGN_OR_RETURN(const Suite suite,
                   ParseSuite(wanted.suite, "suite", [](const std::string&) -> Result<std::string> {
                     return kNoStarter;
                   }));
  ASSIGN_OR_RETURN(Task task, TaskOf(suite, wanted.task));
  task.starter.clear();
  return task;
}

template <typename T>
Result<ExchangePtr> Show(const T& value) {
  return Answered({.body = JsonLine(ToJson(value))});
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
      if (task.id.value() == id) return Show(task);
  return Fail(ErrorCode::kNotFound, "there is no task " + id + ": GET /v1/suites names all");
}

// ---- evaluations

// The same request with the same key is the same submission, and another request never is.
std::string KeyOf(const Call& call) {
  const std::string_view key = call.request.Header("idempotency-key");
  if (key.empty()) return call.fresh_key;
  return "http-" + Sha256Hex(call.visitor.name + "\n" + std::string(key) + "\n" +
                             call.request.target + "\n" + call.request.body);
}

Result<ExchangePtr> Evaluate(const Call& call) {
  ASSIGN_OR_RETURN(EvaluationRequest wanted, ReadBody<EvaluationRequest>(call));
  if (wanted.candidates.empty() || wanted.candidates.size() > kMostCandidates)
    return Fail(ErrorCode::kInvalidInput, "these are " + std::to_string(wanted.candidates.size()) +
                                              " candidates; send 1 to " +
                                              std::to_string(kMostCandidates));
  const auto devices = DeviceWords();
  if (std::ranges::find(devices, wanted.device) == devices.end())
    return Fail(ErrorCode::kInvalidInput,
                "there is no device `" + wanted.device + "`; write auto, cuda or host");
  if (wanted.deadline < Duration{})
    return Fail(ErrorCode::kInvalidInput, "deadline_s is below 0; write the seconds from now on");
  ASSIGN_OR_RETURN(Task task, FindTask(call, wanted));
  if (wanted.replies)
    for (std::string& reply : wanted.candidates) reply = CandidateIn(reply);
  return Submit({.like = {.job = {.task = std::move(task),
                                  .depth = wanted.depth,
                                  .seed = wanted.seed,
                                  .profile = wanted.profile,
                                  .claim = {.priority = wanted.priority,
                                            .tenant = wanted.tenant,
                                            .needs = wanted.needs}},
                          .device = wanted.device,
                          .deadline = wanted.deadline},
                 .candidates = std::move(wanted.candidates),
                 .key = KeyOf(call),
                 .again = !call.request.Header("idempotency-key").empty(),
                 .patience = ReadPatience(call.request.Header("prefer")),
                 .stream = WantsStream(call.request)});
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
              "there is no evaluation `" + name + "`: POST /v1/evaluations answers with its id");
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
  const Json result{
      {"allOf", Json::array({schemas.Written<CandidateResult>()})},
      {"description",
       "and the members of the Evaluation (not where `error` says why there is none), `label`, "
       "`describe`, `speedup` and `advice`, as `warpsmith eval --json` prints them"}};
  schemas.Written<Evaluation>();
  return {{"allOf",
           {schemas.Written<EvaluationPage>(),
            {{"type", "object"},
             {"properties", {{"results", {{"type", "array"}, {"items", result}}}}},
             {"required", Json::array({"results"})}}}}};
}

// ---- runs

Result<SubmitRun> ReadRun(const Call& call) {
  ASSIGN_OR_RETURN(const RunRequest wanted, ReadBody<RunRequest>(call));
  const auto file = [&](const std::string& name) -> Result<std::string> {
    const auto found = wanted.files.find(name);
    if (found != wanted.files.end()) return found->second;
    return Fail(ErrorCode::kNotFound, name + " is not among `files`; send its text there");
  };
  const auto suite = [&](const std::string& name) -> Result<Suite> {
    if (const auto text = file(name)) return ParseSuite(*text, name, file);
    for (const Suite& own : call.suites)  // also as suites/starter.yaml
      if (name == own.name || name.ends_with("/" + own.name + ".yaml")) return own;
    return Fail(ErrorCode::kNotFound,
                name + ": send its text in `files`, or name a suite of GET /v1/suites");
  };
  ASSIGN_OR_RETURN(RunSpec spec, ParseRun(wanted.file, "run", suite));
  return SubmitRun{KeyOf(call), std::move(spec)};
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
    return Fail(ErrorCode::kInvalidInput, "no episode or step has so high a number");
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
    "the same request with the same key is taken once, however often it is sent"};
const Parameter kPrefer{"Prefer",
                        "header",
                        {{"type", "string"}, {"examples", Json::array({"wait=60"})}},
                        "`wait=SECONDS`: answer once all have ended, or after that time"};

std::vector<Route> RoutesOfEvaluations() {
  return {
      {.method = "POST",
       .path = "/v1/evaluations",
       .name = "evaluate",
       .access = Access::kSubmitter,
       .about = "Has candidates of one task judged. Answers at once with an id (202), after "
                "`Prefer: wait=SECONDS` with the results, and with `Accept: text/event-stream` as "
                "they end.",
       .answer = PageSchema,
       .body =
           [](JsonSchemas& s) {
             return s.Read<EvaluationRequest>({"task", "candidates"});
           },
       .begin = Evaluate,
       .parameters = {kPrefer, kIdempotencyKey}},
      {.method = "GET",
       .path = "/v1/evaluations/{id}",
       .name = "get_evaluation",
       .about = "What is known of them, at most 1024 results at once. With `Accept: "
                "text/event-stream` every result, as they end.",
       .answer = PageSchema,
       .begin = Follow,
       .parameters = {kPrefer,
                      {"first", "query", kCount, "the first candidate, from 0"},
                      {"count", "query", kCount, "how many"}}},
      {.method = "DELETE",
       .path = "/v1/evaluations/{id}",
       .name = "cancel_evaluation",
       .access = Access::kSubmitter,
       .about = "Ends what has not ended. Results that are there stay.",
       .answer = PageSchema,
       .begin = Cancel},
      {.method = "POST",
       .path = "/v1/candidates",
       .name = "extract_candidates",
       .access = Access::kSubmitter,
       .about = "Returns the kernel in each of a model's replies, as training runs extract it.",
       .answer = Writes<std::vector<std::string>>(),
       .body = [](JsonSchemas& s) { return s.Read<RepliesRequest>({"replies"}); },
       .begin = ExtractCandidates},
      Asks<JobStatus>({.method = "GET",
                       .path = "/v1/jobs/{job}",
                       .name = "get_job",
                       .about = "A list of candidates or an episode, with each failed attempt."},
                      [](const Call& call) -> Result<GetJob> {
                        ASSIGN_OR_RETURN(const uint64_t job, ReadNumber(call.path, "job", 0));
                        return GetJob{.job = JobId(job)};
                      }),
      {.method = "GET",
       .path = "/v1/suites",
       .name = "list_suites",
       .about = "The suites that this gateway has, with their tasks.",
       .answer = Writes<std::vector<SuiteSummary>>(),
       .begin = ShowSuites},
      {.method = "GET",
       .path = "/v1/suites/{suite}/{task}",
       .name = "get_task",
       .about = "A task with its reference, cases and a plain candidate to begin with.",
       .answer = Writes<Task>(),
       .begin = ShowTask}};
}

std::vector<Route> RoutesOfRuns() {
  Route submit = Asks<RunAccepted>({.method = "POST",
                                    .path = "/v1/runs",
                                    .name = "submit_run",
                                    .access = Access::kSubmitter,
                                    .about = "Submits a training run.",
                                    .parameters = {kIdempotencyKey}},
                                   ReadRun);
  submit.body = [](JsonSchemas& s) { return s.Read<RunRequest>({"file"}); };
  return {
      std::move(submit),
      Asks<ClusterStatus>(
          {.method = "GET", .path = "/v1/runs", .name = "list_runs", .about = "All runs."},
          [](const Call&) -> Result<GetCluster> { return GetCluster{}; },
          [](ClusterStatus status) { return std::move(status.runs); }),
      Asks<RunStatus>({.method = "GET",
                       .path = "/v1/runs/{run}",
                       .name = "get_run",
                       .about = "How far a run is, and why it waits."},
                      AboutRun<GetRun>),
      Asks<RunStatus>({.method = "DELETE",
                       .path = "/v1/runs/{run}",
                       .name = "cancel_run",
                       .access = Access::kSubmitter,
                       .about = "Ends a run; what it found stays."},
                      AboutRun<CancelRun>),
      Asks<BestTable>({.method = "GET",
                       .path = "/v1/runs/{run}/champions",
                       .name = "get_champions",
                       .about = "The best kernel of each task, with its evidence."},
                      AboutRun<GetBest>),
      Asks<Leaderboard>(
          {.method = "GET",
           .path = "/v1/leaderboard",
           .name = "get_leaderboard",
           .about = "The fastest confirmed kernels by task, device and toolkit, of all runs and "
                    "lists. Of one task with their texts and every block that was timed.",
           .parameters =
               {{"task", "query", {{"type", "string"}}, "`suite/task`, or the task's name alone"}}},
          [](const Call& call) -> Result<GetLeaderboard> {
            const auto task = call.query.find("task");
            return GetLeaderboard{task == call.query.end() ? "" : task->second};
          }),
      {.method = "GET",
       .path = "/v1/runs/{run}/history",
       .name = "get_history",
       .about = "Every evaluation and every learner's step, in order.",
       .answer = Writes<History>(),
       .begin = ShowHistory,
       .parameters = {{"first", "query", kCount, "the first evaluation, from 0"},
                      {"count", "query", kCount, "how many; 0: all"}}},
      Asks<StepsPage>({.method = "GET",
                       .path = "/v1/runs/{run}/groups/{group}/episodes/{episode}",
                       .name = "get_episode",
                       .about = "What a policy wrote, called and was told, step by step. Long "
                                "episodes come in several pages: the last one is empty.",
                       .parameters = {{"first", "query", kCount, "the first step, from 0"}}},
                      ReadEpisode, StepsJson),
      Asks<JudgedCandidate>(
          {.method = "GET",
           .path = "/v1/runs/{run}/evaluations/{number}",
           .name = "get_run_evaluation",
           .about = "One evaluation of a run with its candidate, by its number from 1 on."},
          [](const Call& call) -> Result<GetEvaluation> {
            ASSIGN_OR_RETURN(GetEvaluation request, AboutRun<GetEvaluation>(call));
            ASSIGN_OR_RETURN(request.number, ReadNumber(call.path, "number", 0));
            return request;
          })};
}

std::vector<Route> RoutesOfOperators() {
  const auto cluster = [](const Call&) -> Result<GetCluster> { return GetCluster{}; };
  return {
      Asks<ClusterStatus>(
          {.method = "GET",
           .path = "/v1/cluster",
           .name = "get_cluster",
           .about = "Everything that `warpsmith status --json` tells. With `Accept: "
                    "text/event-stream` again whenever it changes.",
           .streams = true},
          cluster),
      Asks<ClusterStatus>({.method = "GET",
                           .path = "/v1/workers",
                           .name = "list_workers",
                           .about = "Workers with their devices."},
                          cluster, [](ClusterStatus status) { return std::move(status.workers); }),
      Passes<CordonWorker, WorkerStatus>(
          {.method = "POST",
           .path = "/v1/workers/cordon",
           .name = "cordon_worker",
           .access = Access::kOperator,
           .about = "A worker, or a device of it, gets nothing more until this is lifted."},
          {"worker"}),
      Passes<DrainWorker, WorkerStatus>(
          {.method = "POST",
           .path = "/v1/workers/drain",
           .name = "drain_worker",
           .access = Access::kOperator,
           .about = "A worker ends or hands back its work, and leaves."},
          {"worker"}),
      Passes<PauseRun, RunStatus>({.method = "POST",
                                   .path = "/v1/runs/pause",
                                   .name = "pause_run",
                                   .access = Access::kOperator,
                                   .about = "A run gets no new work, or goes on."},
                                  {"run"})};
}

std::vector<Route> RoutesOfTheGateway() {
  const auto text = [](JsonSchemas&) -> Json { return {{"type", "string"}}; };
  using Counts = std::map<std::string, uint64_t>;
  return {{.method = "GET",
           .path = "/healthz",
           .name = "healthz",
           .access = Access::kOpen,
           .about = "This process answers.",
           .answer = Writes<Counts>(),
           .begin = [](const Call&) { return Show(Counts{}); }},
          Asks<ClusterStatus>(
              {.method = "GET",
               .path = "/readyz",
               .name = "readyz",
               .access = Access::kOpen,
               .about = "The coordinator answers too."},
              [](const Call&) -> Result<GetCluster> { return GetCluster{}; },
              [](const ClusterStatus& status) {
                return Counts{{"workers", status.workers.size()}};
              }),
          {.method = "GET",
           .path = "/openapi.json",
           .name = "openapi",
           .access = Access::kOpen,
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
           .access = Access::kOpen,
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
       {RoutesOfEvaluations(), RoutesOfRuns(), RoutesOfOperators(), RoutesOfTheGateway()})
    std::ranges::move(part, std::back_inserter(all));
  return all;
}

}  // namespace warpsmith
