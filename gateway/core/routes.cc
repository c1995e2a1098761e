#include "gateway/core/routes.h"

#include <algorithm>

#include "gateway/core/calls.h"
#include "gateway/core/episodes.h"
#include "gateway/core/evaluation_routes.h"
#include "gateway/core/route_builders.h"
#include "gateway/core/run_routes.h"

namespace warpsmith {
namespace {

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
                                   .access = AccessLevel::kSubmitter,
                                   .about = "Pauses or resumes a run. A submitter may change only "
                                            "its own runs, and cannot lift an operator's pause."},
                                  {"run"})};
}

std::vector<Route> RoutesOfTheGateway() {
  const auto text = [](JsonSchemas&) -> Json { return {{"type", "string"}}; };
  using Counts = std::map<std::string, uint64_t>;
  using Texts = std::map<std::string, std::string>;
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
           .path = "/v1/identity",
           .name = "get_identity",
           .about = "Returns the `name`, `role` and `tenant` of the request's token.",
           .answer = Writes<Texts>(),
           .begin =
               [](const Call& call) {
                 const auto& [name, access, tenant] = call.visitor;
                 return Show(Texts{{"name", name}, {"role", ToString(access)}, {"tenant", tenant}});
               }},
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
