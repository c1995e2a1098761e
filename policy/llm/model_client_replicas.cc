// The model client's record of each model's replicas and their load.
#include <utility>

#include "common/runtime/log.h"
#include "policy/llm/model_client.h"

namespace warpsmith {

ModelClient::Fleet& ModelClient::FleetOf(const ModelServer& server) {
  if (const auto known = fleets_.find(&server); known != fleets_.end()) return known->second;
  const bool follows_load =
      !server.training.base.empty() && FindLoadRoute(server.dialect->name) != nullptr;
  Fleet fleet{ReplicaRoster(server.replicas),
              {{server.replicas.size(), server.concurrency, follows_load}, SystemClock().Now()}};
  return fleets_.emplace(&server, std::move(fleet)).first->second;
}

std::vector<size_t> ModelClient::ListedReplicas(const ModelServer& server,
                                                std::span<const size_t> preferred) {
  const std::lock_guard lock(mutex_);
  return FleetOf(server).roster.InOrderOf(preferred);
}

std::vector<size_t> ModelClient::ReplicasInUse(const ModelServer& server) {
  const std::lock_guard lock(mutex_);
  auto& [roster, router, has_been_asked] = FleetOf(server);
  std::vector<size_t> used;
  for (size_t replica = 0; replica < roster.size(); ++replica)
    if (router.health().is_listed(replica) || router.pool().open_requests(replica) > 0)
      used.push_back(replica);
  return used;
}

const Replica& ModelClient::ReplicaAt(const ModelServer& server, size_t replica) {
  const std::lock_guard lock(mutex_);
  return FleetOf(server).roster.at(replica);
}

void ModelClient::EndPoll(const ModelServer& server, size_t replica,
                          const std::optional<HttpResponse>& response) {
  auto& [roster, router, has_been_asked] = FleetOf(server);
  router.health().Polled(replica, response.has_value());
  ReplicaPool& pool = router.pool();
  if (!response || KindOfStatus(response->status) == TryEnd::Kind::kAway)
    return pool.PollFailed(replica);
  const LoadRoute& route = *FindLoadRoute(server.dialect->name);
  if (const std::optional<LoadReading> reading = ReadLoad(route, response->body))
    return pool.Polled(replica, *reading);
  if (pool.ReportsNoLoad(replica))
    LogInfo("server_load_unknown", {{"model", server.name},
                                    {"replica", roster.name(replica)},
                                    {"route", std::string(route.path)},
                                    {"status", response->status}});
}

}  // namespace warpsmith
