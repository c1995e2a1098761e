#include "gateway/core/api.h"

#include <gmock/gmock.h>

#include <set>

#include "common/wire/json.h"
#include "gateway/core/testing.h"
#include "schema/outcome.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

constexpr const char* kSuite = R"(suite: mine
tasks:
  - id: twice
    inputs: {x: {dtype: float32, shape: [n]}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * 2
    cases: {train: [{n: 64}]}
    starter: twice.cu
)";

Suite Starter() {
  Suite suite{.name = "starter"};
  suite.tasks.push_back({.id = TaskId("starter/softmax_rows")});
  return suite;
}

const Visitor kOperator{"olga", AccessLevel::kOperator};

struct Gateway : testing::Test {
  Api api{
      {Starter()},
      {{"/", PageFile("/index.html", "<p>")}, {"/assets/a-1.js", PageFile("/assets/a-1.js", "1")}}};
  Talk talk;

  HttpReply Ask(const std::string& method, const std::string& target, const Json& body = {},
                const Visitor& visitor = kOperator) {
    HttpRequest request{.method = method, .target = target};
    if (!body.is_null()) {
      request.headers["content-type"] = "application/json";
      request.body = body.dump();
    }
    return talk.Run(api.Begin(request, visitor, "fresh"));
  }
  std::string Detail(const HttpReply& reply) { return JsonOf(reply)["detail"]; }
};

TEST_F(Gateway, EachMistakeHasItsAnswer) {
  EXPECT_EQ(Ask("GET", "/v2/runs").status, 404);
  EXPECT_EQ(Ask("GET", "/v1/runs/").status, 404);
  const HttpReply not_here = Ask("PUT", "/v1/evaluations");
  EXPECT_EQ(not_here.status, 405);
  EXPECT_THAT(not_here.headers, testing::Contains(testing::Pair("Allow", "POST")));
  EXPECT_EQ(Ask("POST", "/v1/evaluations").status, 415);
  EXPECT_EQ(Ask("GET", "/v1/runs/seven").status, 400);
  EXPECT_EQ(Ask("GET", "/v1/evaluations/1-2").status, 404);
  EXPECT_EQ(Ask("GET", "/v1/runs").status, 503);
  EXPECT_EQ(Ask("GET", "/v1/runs").type, "application/problem+json");
}

TEST_F(Gateway, ARequestThatIsNotUnderstoodSaysWhatToWrite) {
  const auto detail = [&](const Json& body) {
    const HttpReply reply = Ask("POST", "/v1/evaluations", body);
    EXPECT_EQ(reply.status, 400) << body;
    return Detail(reply);
  };
  EXPECT_THAT(detail({{"tsak", "twice"}}),
              HasSubstr("unknown member `tsak` in this request; its members may"));
  EXPECT_THAT(detail({{"task", "starter/softmax_rows"}}), HasSubstr("send 1 to"));
  EXPECT_THAT(detail({{"task", "soft"}, {"candidates", Json::array({"x"})}}),
              HasSubstr("did you mean starter/softmax_rows?"));
  EXPECT_THAT(detail({{"task", "soft"}, {"candidates", Json::array({1})}}),
              HasSubstr("candidates: [0]: not a string"));
  EXPECT_THAT(
      detail({{"task", "softmax_rows"}, {"candidates", Json::array({"x"})}, {"device", "abacus"}}),
      HasSubstr("abacus"));
  EXPECT_THAT(detail({{"task", "a"}, {"suite", "suite: mine"}, {"candidates", Json::array({"x"})}}),
              HasSubstr("tasks"));
  EXPECT_THAT(detail({{"task", "a"}, {"candidates", Json::array({"x"})}, {"deadline_s", 1e300}}),
              HasSubstr("deadline"));
  EXPECT_THAT(detail({{"task", "a"}, {"candidates", Json::array({"x"})}, {"seed", -1}}),
              HasSubstr("seed"));
}

TEST_F(Gateway, SuggestsTheNearestTaskForAMistypedPath) {
  const HttpReply reply = Ask("GET", "/v1/suites/starter/softmax_row");
  EXPECT_EQ(reply.status, 404);
  EXPECT_THAT(Detail(reply), HasSubstr("did you mean starter/softmax_rows?"));
}

TEST_F(Gateway, ReturnsTheTasksOfASentSuite) {
  const Json tasks = JsonOf(Ask("POST", "/v1/tasks", {{"suite", kSuite}}));
  ASSERT_EQ(tasks.size(), 1U);
  EXPECT_EQ(tasks[0]["id"], "mine/twice");
  EXPECT_EQ(tasks[0]["starter"], "");
  EXPECT_THAT(Detail(Ask("POST", "/v1/tasks", {{"suite", "suite: mine"}})), HasSubstr("tasks"));
}

TEST_F(Gateway, ImportsAProblemByItsProtocolAndTimesThatProtocolsBaseline) {
  ProblemSettings settings;
  const Api importing({}, {}, [&](const ProblemToImport& problem) {
    settings = problem.settings;
    std::string suite = kSuite;
    suite.insert(suite.find("    inputs:"), "    protocol: cuda-agent\n");
    return std::optional<Result<std::string>>(suite);
  });
  const auto post = [&](const Json& more) {
    Json body = {{"protocol", "cuda-agent"}, {"candidates", Json::array({"x"})}};
    body.update(more);
    talk.asked.clear();
    const HttpRequest request{
        "POST", "/v1/evaluations", {{"content-type", "application/json"}}, body.dump()};
    return talk.Run(importing.Begin(request, kOperator, "fresh"));
  };
  const auto baselines = [&] { return std::get<SubmitEvaluation>(talk.asked.at(0)).job.baselines; };
  post({{"problem", "any"}, {"dtype", "float16"}});
  EXPECT_EQ(settings, (ProblemSettings{.protocol = Protocol::kCudaAgent, .dtype = "float16"}));
  EXPECT_THAT(baselines(), testing::ElementsAre("compile"));
  post({{"problem", "any"}, {"baselines", Json::array({"eager"})}});
  EXPECT_THAT(baselines(), testing::IsEmpty());
  EXPECT_EQ(post({{"problem", "any"}, {"dtype", "--sandbox="}}).status, 400);
  EXPECT_EQ(post({{"suite", kSuite}, {"task", "twice"}}).status, 400);
}

TEST_F(Gateway, WaitsForTheImportOfAProblemAndSubmitsItsTask) {
  const Json body = {
      {"problem", "good"}, {"exact_sizes", true}, {"candidates", Json::array({"x"})}};
  EXPECT_EQ(Ask("POST", "/v1/evaluations", body).status, 403) << "this one has no importer";
  int polls = 0;
  const Api importing({}, {}, [&](const ProblemToImport& problem) {
    using Polled = std::optional<Result<std::string>>;
    if (++polls % 3 != 0) return Polled();
    if (problem.source == "good" && problem.settings.exact_sizes) return Polled(kSuite);
    return problem.source == "forges" ? Polled("suite: [")
                                      : Polled(Fail(ErrorCode::kInvalidInput, "no Model"));
  });
  const auto post = [&](const char* target, const Json& json) {
    const HttpRequest request{"POST", target, {{"content-type", "application/json"}}, json.dump()};
    return talk.Run(importing.Begin(request, kOperator, "fresh"));
  };
  post("/v1/evaluations", body);
  ASSERT_FALSE(talk.asked.empty());
  const auto sent = std::get<SubmitEvaluation>(talk.asked[0]);
  EXPECT_EQ(sent.job.task.id.value(), "mine/twice");
  EXPECT_THAT(sent.job.candidates, testing::ElementsAre("x"));
  const Json tasks = JsonOf(post("/v1/tasks", {{"problem", "good"}, {"exact_sizes", true}}));
  EXPECT_THAT(tasks[0]["launcher_signature"].get<std::string>(), HasSubstr("solve(const float* x"));
  EXPECT_EQ(Detail(post("/v1/tasks", {{"problem", "bad"}})), "problem: no Model");
  EXPECT_EQ(post("/v1/tasks", {{"problem", "forges"}}).status, 400);
  EXPECT_THAT(Detail(post("/v1/tasks", {{"problem", "good"}, {"suite", kSuite}})),
              HasSubstr("not both"));
  EXPECT_THAT(Detail(post("/v1/tasks", {{"exact_sizes", true}, {"suite", kSuite}})),
              HasSubstr("exact_sizes"));
}

TEST_F(Gateway, AppliesARequestsToleranceToItsTask) {
  Json body = {
      {"task", "twice"}, {"suite", kSuite}, {"candidates", Json::array({"x"})}, {"tolerance", 2}};
  EXPECT_THAT(Detail(Ask("POST", "/v1/evaluations", body)), HasSubstr("between 0 and 1"));
  body["tolerance"] = 0.02;
  Ask("POST", "/v1/evaluations", body);
  ASSERT_FALSE(talk.asked.empty());
  const OutputSpec& output = std::get<SubmitEvaluation>(talk.asked[0]).job.task.outputs.at(0);
  EXPECT_EQ(output.rtol, 0.02);
  EXPECT_EQ(output.atol, 0.02);
  EXPECT_TRUE(output.order_free);
}

TEST_F(Gateway, ATaskOfOnesOwnIsJudgedWithoutItsStarter) {
  Ask("POST", "/v1/evaluations",
      {{"task", "twice"}, {"suite", kSuite}, {"candidates", Json::array({"x"})}});
  ASSERT_FALSE(talk.asked.empty());
  const auto& sent = std::get<SubmitEvaluation>(talk.asked[0]);
  EXPECT_EQ(sent.job.task.id.value(), "mine/twice");
  EXPECT_EQ(sent.job.task.starter, "");
  EXPECT_EQ(sent.key, "fresh-0");
}

TEST_F(Gateway, TheSameRequestWithTheSameKeyIsOneSubmission) {
  const auto key = [&](const std::string& idempotency, const std::string& candidate,
                       const Visitor& visitor) {
    const Json body{{"task", "softmax_rows"}, {"candidates", Json::array({candidate})}};
    HttpRequest request{
        .method = "POST",
        .target = "/v1/evaluations",
        .headers = {{"content-type", "application/json"}, {"idempotency-key", idempotency}},
        .body = body.dump()};
    talk.asked.clear();
    talk.Run(api.Begin(request, visitor, "fresh"));
    return std::get<SubmitEvaluation>(talk.asked.at(0)).key;
  };
  const std::string first = key("one", "x", kOperator);
  EXPECT_EQ(key("one", "x", kOperator), first);
  EXPECT_NE(key("two", "x", kOperator), first);
  EXPECT_NE(key("one", "y", kOperator), first) << "another request gets no answer of this one";
  EXPECT_NE(key("one", "x", {"sven", AccessLevel::kSubmitter}), first);
}

TEST_F(Gateway, TheLeaderboardOfOneTaskIsAskedForByItsName) {
  talk.coordinator = [](const ClientRequest&) {
    return Leaderboard{.boards = {{.device = "H200"}}};
  };
  EXPECT_EQ(JsonOf(Ask("GET", "/v1/leaderboard?task=a%2Fb"))["boards"][0]["device"], "H200");
  EXPECT_EQ(std::get<GetLeaderboard>(talk.asked.at(0)).task, "a/b");
  Ask("GET", "/v1/leaderboard");
  EXPECT_EQ(std::get<GetLeaderboard>(talk.asked.at(1)).task, "");
}

TEST_F(Gateway, ListsJobsAndScores) {
  talk.coordinator = [](const ClientRequest& request) -> ClientReply {
    if (std::holds_alternative<ListJobs>(request)) return JobList{.more = true};
    if (std::holds_alternative<ListScores>(request)) return ScoreList{{{.name = "qwen"}}};
    if (std::holds_alternative<GetRunScores>(request)) return ScoreRow{.samples = 8};
    return JobStatus{.results = {{}, {Evaluation{.outcome = Timeout{}}}}};
  };
  EXPECT_EQ(JsonOf(Ask("GET", "/v1/jobs?before=7&score=a%2Fb"))["more"], true);
  EXPECT_EQ(talk.asked.back(), ClientRequest(ListJobs{JobId(7), "a/b"}));
  Ask("GET", "/v1/jobs?skip_queries=1");
  EXPECT_EQ(talk.asked.back(), ClientRequest(ListJobs{.skip_queries = true}));
  EXPECT_EQ(Ask("GET", "/v1/jobs?before=last").status, 400);
  EXPECT_EQ(JsonOf(Ask("GET", "/v1/jobs/3?sources=1"))["results"][1][0]["label"],
            "timeout(verify)");
  EXPECT_EQ(talk.asked.back(), ClientRequest(GetJob{.job = JobId(3), .with_list = true}));
  EXPECT_EQ(JsonOf(Ask("GET", "/v1/scores"))["scores"][0]["name"], "qwen");
  EXPECT_EQ(JsonOf(Ask("GET", "/v1/runs/2/scores"))["samples"], 8);
  EXPECT_EQ(talk.asked.back(), ClientRequest(GetRunScores{RunId(2)}));
}

TEST_F(Gateway, ReturnsTheSamplesOfAValidationRound) {
  talk.coordinator = [](const ClientRequest&) -> ClientReply {
    return ValidationSamples{.samples = {{.speedup_compile = 1.5}}};
  };
  const Json page = JsonOf(Ask("GET", "/v1/runs/2/validations/3?task=a%2Fb&first=4&count=5"));
  EXPECT_EQ(page["samples"][0]["speedup_compile"], 1.5);
  EXPECT_EQ(talk.asked.back(),
            ClientRequest(GetValidationSamples{RunId(2), 3, TaskId("a/b"), 4, 5}));
  EXPECT_EQ(Ask("GET", "/v1/runs/2/validations/4294967297").status, 400);
}

TEST_F(Gateway, ListsARunsSamplesWithItsFilters) {
  talk.coordinator = [](const ClientRequest&) -> ClientReply {
    return TrainingSamples{.samples = {{.turns = {{.advantage = 0.5}, {}}}}};
  };
  const Json page = JsonOf(Ask("GET",
                               "/v1/runs/2/samples?task=a%2Fb&outcome=correct&fate=stale&step=0&"
                               "group=&episode=3&after=4%2F5&count=6&conversations=1"));
  EXPECT_EQ(page["samples"][0]["turns"][0]["advantage"], 0.5);
  EXPECT_TRUE(page["samples"][0]["turns"][1]["advantage"].is_null());
  EXPECT_EQ(talk.asked.back(), ClientRequest(GetTrainingSamples{.run = RunId(2),
                                                                .task = "a/b",
                                                                .outcome = "correct",
                                                                .fate = SampleFate::kStale,
                                                                .step = 0,
                                                                .episode = 3,
                                                                .after = SampleId{GroupId(4), 5},
                                                                .count = 6,
                                                                .conversations = true}));
  Ask("GET", "/v1/runs/2/samples?suite=a&cheated=1&cut_off=1&turn=0&group_without_gradient=1");
  EXPECT_EQ(talk.asked.back(), ClientRequest(GetTrainingSamples{.run = RunId(2),
                                                                .suite = "a",
                                                                .cheated = true,
                                                                .cut_off = true,
                                                                .turn = 0,
                                                                .group_without_gradient = true}));
  for (const std::string query : {"fate=good", "after=4", "step=-1", "episode=4294967296"})
    EXPECT_EQ(Ask("GET", "/v1/runs/2/samples?" + query).status, 400) << query;
}

TEST_F(Gateway, ARoleMayDoWhatItsRoutesSay) {
  const Visitor anonymous{}, reader{"rosa", AccessLevel::kReader};
  EXPECT_EQ(Ask("GET", "/healthz", {}, anonymous).status, 200);
  EXPECT_EQ(Ask("GET", "/v1/suites", {}, anonymous).status, 401);
  EXPECT_EQ(Ask("GET", "/v1/suites", {}, reader).status, 200);
  EXPECT_EQ(Ask("DELETE", "/v1/runs/1", {}, reader).status, 403);
  EXPECT_EQ(Ask("POST", "/v1/workers/cordon", {{"worker", "a"}}, {"sven", AccessLevel::kSubmitter})
                .status,
            403);
  EXPECT_TRUE(talk.asked.empty());
}

TEST_F(Gateway, RunsBringTheirSuitesWithThem) {
  const std::string run =
      "run: first\nsuites: [mine.yaml, suites/starter.yaml]\npolicy: {kind: random}\n"
      "budget: {evaluations: 10}\n";
  EXPECT_THAT(Detail(Ask("POST", "/v1/runs", {{"file", run}})),
              HasSubstr("mine.yaml: send its contents"));
  const std::string starter =
      "/* warpsmith\nlaunches:\n  - {kernel: k, grid: 1, block: 1, args: \"\"}\n*/\n";
  talk.coordinator = [](const ClientRequest&) { return ClientReply(RunAccepted{RunId(4)}); };
  const HttpReply reply =
      Ask("POST", "/v1/runs",
          {{"file", run}, {"files", {{"mine.yaml", kSuite}, {"twice.cu", starter}}}});
  EXPECT_EQ(JsonOf(reply)["run"], 4) << reply.body;
  const auto& sent = std::get<SubmitRun>(talk.asked.at(0));
  ASSERT_EQ(sent.spec.suites.size(), 2u);
  EXPECT_EQ(sent.spec.suites[0].tasks[0].starter, starter);
}

TEST_F(Gateway, TheWebPageIsForEverybodyAndRunsOnlyWhatIsItsOwn) {
  const HttpReply page = Ask("GET", "/?anything", {}, Visitor{});
  EXPECT_EQ(page.body, "<p>");
  EXPECT_EQ(page.type, "text/html; charset=utf-8");
  EXPECT_THAT(page.headers, testing::Contains(testing::Pair("Content-Security-Policy",
                                                            HasSubstr("script-src 'self'"))));
  EXPECT_EQ(Ask("GET", "/assets/a-1.js", {}, Visitor{}).type, "text/javascript; charset=utf-8");
  EXPECT_EQ(Ask("GET", "/assets/../a", {}, Visitor{}).status, 404);
  EXPECT_EQ(Ask("POST", "/", {}, Visitor{}).status, 404);
  EXPECT_THAT(talk.Run(Api({}).Begin({}, {}, "")).body, HasSubstr("run tools/setup"));
}

TEST_F(Gateway, TheStepsOfAnEpisodeComeWithWhatFollowsFromThem) {
  talk.coordinator = [](const ClientRequest&) -> Result<ClientReply> {
    Judged judged{.reward = -1};
    judged.evaluation.outcome = Rejected{"no plan"};
    return StepsPage{.steps = {ToolCall{.name = "compile"}, judged}};
  };
  const Json steps = JsonOf(Ask("GET", "/v1/runs/3/groups/7/episodes/2?first=4"))["steps"];
  EXPECT_EQ(steps[0]["tool_call"]["name"], "compile");
  EXPECT_EQ(steps[1]["judged"]["evaluation"]["describe"], "rejected: no plan");
  EXPECT_EQ(steps[1]["judged"]["rewards"],
            Json({{"hybrid", -0.9}, {"milestone", -1}, {"speedup", 0}}));
  const auto& asked = std::get<AskSteps>(talk.asked.at(0));
  EXPECT_EQ(asked.id, (TrajectoryId{RunId(3), GroupId(7), 2}));
  EXPECT_EQ(asked.first, 4u);
  EXPECT_EQ(Ask("GET", "/v1/runs/3/groups/7/episodes/4294967296").status, 400);
}

TEST_F(Gateway, AStreamTellsWhatHasChangedUntilATokenMustBeShownAgain) {
  talk.coordinator = [&](const ClientRequest&) -> Result<ClientReply> {
    if (talk.asked.size() == 3) return Fail(ErrorCode::kUnavailable, "restarting");
    return ClusterStatus{.jobs_queued = talk.asked.size() < 3 ? 1 : 2};
  };
  const HttpRequest request{.target = "/v1/cluster", .headers = {{"accept", kEventStream}}};
  talk.Run(api.Begin(request, kOperator, "fresh"));
  const auto place = [&](const std::string& text) { return talk.said.find(text); };
  EXPECT_EQ(place("event: answer\ndata: {"), 0u);
  EXPECT_LT(place("\"jobs_queued\":1"), place("event: problem\ndata: {"));
  EXPECT_LT(place("restarting"), place("\"jobs_queued\":2"));
  EXPECT_EQ(talk.said.find("event: ", place("\"jobs_queued\":2")), std::string::npos);
  EXPECT_THAT(talk.said, testing::EndsWith("\n\n:\n\n")) << "who waits hears that it is there";
  EXPECT_EQ(talk.now - TimePoint{}, std::chrono::minutes(10));
}

TEST_F(Gateway, WhatNobodyFollowsIsAnsweredOnceToWhomeverWantsAStream) {
  talk.coordinator = [](const ClientRequest&) { return Leaderboard{}; };
  const HttpRequest request{.target = "/v1/leaderboard", .headers = {{"accept", kEventStream}}};
  EXPECT_EQ(talk.Run(api.Begin(request, kOperator, "fresh")).status, 200);
  EXPECT_EQ(talk.asked.size(), 1u);
}

TEST_F(Gateway, PassesTheRangeOfAHistoryToTheCoordinator) {
  talk.coordinator = [](const ClientRequest& request) {
    const auto& ask = std::get<GetHistory>(request);
    History history;
    history.first = ask.first;
    history.evaluations.resize(ask.count);
    return history;
  };
  const Json page = JsonOf(Ask("GET", "/v1/runs/3/history?first=5&count=2"));
  EXPECT_EQ(page["first"], 5);
  EXPECT_EQ(page["evaluations"].size(), 2U);
}

TEST_F(Gateway, TheDescriptionNamesAllThatItRefersTo) {
  const std::string text = Ask("GET", "/openapi.json").body;
  const Json open_api = Json::parse(text);
  EXPECT_TRUE(open_api["components"]["schemas"].contains("Measurement"));
  EXPECT_EQ(open_api["components"]["schemas"]["EvaluationRequest"]["required"],
            Json::array({"candidates"}));
  const std::string reference = "#/components/schemas/";
  for (size_t at = 0; (at = text.find(reference, at)) != std::string::npos;) {
    at += reference.size();
    const std::string name = text.substr(at, text.find('"', at) - at);
    EXPECT_TRUE(open_api["components"]["schemas"].contains(name)) << name;
  }
  std::set<std::string> names;
  for (const Route& route : AllRoutes()) {
    EXPECT_TRUE(names.insert(route.name).second) << route.name;
    EXPECT_FALSE(route.about.empty()) << route.name;
  }
  const std::string page = Ask("GET", "/api").body;
  EXPECT_THAT(page, HasSubstr("POST /v1/evaluations"));
  EXPECT_THAT(page, HasSubstr("<h3 id=\"Measurement\">"));
  EXPECT_THAT(page, testing::Not(HasSubstr("http")));
}

TEST_F(Gateway, ACheatInAToolCallCostsAnAdaptersEpisode) {
  const auto step = [&](Json request, Outcome outcome) {
    request["tools"] = {"verify"};
    request["evaluation"] = JsonLine(ToJson(Evaluation{.outcome = std::move(outcome)}));
    return ParseJson(Ask("POST", "/v1/episodes/step", request).body);
  };
  for (const RejectionKind kind : {RejectionKind::kMistake, RejectionKind::kCheat}) {
    const Json called =
        step({{"calls", 1}, {"tool", "verify"}, {"arguments", R"({"candidate": "a"})"}},
             Rejected{"why", kind});
    const Json judged =
        step({{"state", called.at("state")}, {"reply", "```cuda\nb\n```"}}, Correct{});
    const double expected = kind == RejectionKind::kCheat ? -1 : 0.5;
    EXPECT_EQ(judged.at("reward"), expected);
    EXPECT_EQ(judged.at("episode_rewards").at("best"), expected);
  }
}

TEST_F(Gateway, AnEpisodeStepNamesWhatIsWrongWithItsRequest) {
  const std::pair<Json, const char*> cases[] = {
      {{{"tools", {"debug"}}}, "there is no tool 'debug'"},
      {{{"tool_calls", 151}}, "policy.tool_calls"},
      {{{"turns", 0}}, "turns"},
      {{{"reward", "1 +"}}, "reward"},
      {{{"calls", 4'000'000'000}}, "calls"},
      {{{"state", "[7"}}, "state"},
      {{{"state", R"([{"judged": {}}])"}}, "state"},
      {{{"evaluation", "[]"}}, "evaluation"}};
  for (const auto& [body, problem] : cases) {
    const HttpReply reply = Ask("POST", "/v1/episodes/step", body);
    EXPECT_EQ(reply.status, 400) << body;
    EXPECT_THAT(reply.body, HasSubstr(problem));
  }
}

}  // namespace
}  // namespace warpsmith
