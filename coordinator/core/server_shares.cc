#include "coordinator/core/server_shares.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <numeric>
#include <utility>
#include <vector>

#include "common/model/runs/policy_kind.h"
#include "common/model/runs/run.h"

namespace warpsmith {
namespace {

// A faulty worker must not fill the memory with names.
constexpr size_t kMaxReportedModels = 1024, kMaxSickReplicas = 32, kMaxSicknessBytes = 200;

struct WeightedDemand {
  double weight = 1;
  double demand = 0;
};

// Returns the weighted max-min fair shares of `room`.
std::vector<double> FairShares(double room, const std::vector<WeightedDemand>& demands) {
  std::vector<size_t> order(demands.size());
  std::iota(order.begin(), order.end(), size_t{0});
  std::ranges::sort(order, {}, [&](size_t i) { return demands[i].demand / demands[i].weight; });
  double weights = 0;
  for (const WeightedDemand& one : demands) weights += one.weight;
  std::vector<double> shares(demands.size());
  for (const size_t i : order) {
    shares[i] = std::min(demands[i].demand, room * demands[i].weight / weights);
    room -= shares[i];
    weights -= demands[i].weight;
  }
  return shares;
}

// Divides `room` among tenants and then among their runs, and adds to `given`. Only the claims
// that `takes_part` count. Returns the unused room.
double DivideAmongTenants(double room, std::span<const ServerClaim> claims, const auto& takes_part,
                          std::vector<double>& given) {
  std::map<std::string_view, std::vector<size_t>> runs_of;
  for (size_t i = 0; i < claims.size(); ++i)
    if (takes_part(claims[i])) runs_of[claims[i].tenant].push_back(i);
  std::vector<WeightedDemand> tenants;
  for (const auto& [name, runs] : runs_of) {
    WeightedDemand& tenant = tenants.emplace_back(claims[runs.front()].tenant_weight, 0);
    for (const size_t i : runs) tenant.demand += claims[i].demand - given[i];
  }
  const std::vector<double> of_tenants = FairShares(room, tenants);
  auto of_tenant = of_tenants.begin();
  for (const auto& [name, runs] : runs_of) {
    std::vector<WeightedDemand> own;
    for (const size_t i : runs) own.push_back({claims[i].weight, claims[i].demand - given[i]});
    const std::vector<double> shares = FairShares(*of_tenant, own);
    for (size_t place = 0; place < runs.size(); ++place) given[runs[place]] += shares[place];
    room -= *of_tenant++;
  }
  return std::max(room, 0.0);
}

ServerClaim ServerClaimOf(const ClusterState& state, const TrainingRun& run) {
  const std::string tenant = TenantOf(run.claim());
  const Quota quota = state.shares.QuotaOf(tenant);
  const bool wants_more =
      run.limit() == AdmissionLimit::kServersFull && !run.paused() && !run.admitted_all();
  return {.rank = state.shares.TurnRankOf(run.claim()),
          .tenant = tenant,
          .tenant_weight = std::max<double>(quota.weight, 1),
          .weight = std::max<double>(run.claim().weight, 1),
          .demand = wants_more ? INFINITY : static_cast<double>(run.awaiting_reply())};
}

// Returns the run's party in server_turns.h.
RunId PartyOf(const TrainingRun& run) { return TrainsAllWeights(run.spec()) ? run.id() : RunId{}; }

// `runs` sample one model. A party starts once the episodes of the others have left the workers.
void TakeTurns(ClusterState& state, ServerTurns& turns, const std::vector<TrainingRun*>& runs) {
  std::vector<const TrainingRun*> asking;
  std::vector<ServerClaim> claims;
  for (const TrainingRun* run : runs) {
    if (!run->samples() || run->paused() || run->awaits_first_weights()) continue;
    if (run->trains_on_conversations() && run->validation.running() == nullptr) continue;
    asking.push_back(run);
    claims.push_back(ServerClaimOf(state, *run));
    claims.back().demand = INFINITY;
  }
  std::map<RunId, ServerTurns::Party> parties;
  for (size_t i = 0; i < asking.size(); ++i) {
    auto& party = parties.try_emplace(PartyOf(*asking[i]), claims[i].rank).first->second;
    party.rank = std::min(party.rank, claims[i].rank);
    party.share += RoomOfClaim(1, claims, i);
    party.has_episodes |= HasLeasedEpisodes(state, *asking[i]);
  }
  const std::optional<RunId> turn = turns.Choose(state.now, parties);
  std::optional<RunId> holder, leaving;
  for (const TrainingRun* run : runs)
    if (PartyOf(*run) == turn)
      holder = run->id();
    else if (HasLeasedEpisodes(state, *run))
      leaving = run->id();
  for (TrainingRun* run : runs) {
    const std::optional<RunId> awaited = PartyOf(*run) == turn ? leaving : holder;
    if (std::exchange(run->awaits_servers_of, awaited) != awaited) state.jobs.Touch(run->id());
  }
}

// Only a model that a run needs alone has turns.
void GiveTurns(ClusterState& state) {
  std::map<std::string, ServerTurns> earlier = std::exchange(state.server_turns, {});
  for (const auto& [id, run] : state.live)
    if (PartyOf(*run) != RunId{})
      state.server_turns.try_emplace(*run->trained_model(), earlier[*run->trained_model()]);
  if (earlier.empty()) return;
  std::map<std::string, std::vector<TrainingRun*>> runs_of;
  for (const auto& [id, run] : state.live) {
    const bool samples_model = run->trained_model() || run->spec().policy == "llm";
    const std::string model = samples_model ? WordOf(PolicyOf(run->spec()), "model") : "";
    if (samples_model && state.server_turns.contains(model))
      runs_of[model].push_back(run);
    else if (std::exchange(run->awaits_servers_of, {}))
      state.jobs.Touch(id);
  }
  for (const auto& [model, runs] : runs_of) TakeTurns(state, state.server_turns.at(model), runs);
}

}  // namespace

bool HasLeasedEpisodes(const ClusterState& state, const TrainingRun& run) {
  return run.awaiting_reply() + run.evaluating() >
         static_cast<int64_t>(state.jobs.QueuedOf(run.id()));
}

double RoomOfClaim(double room, std::span<const ServerClaim> claims, size_t own) {
  std::vector<ServerClaim> asking(claims.begin(), claims.end());
  asking[own].demand = INFINITY;
  std::vector<double> given(claims.size());
  const double even = room / Shares::kEvenTurn;
  room += DivideAmongTenants(
              even, asking, [](const ServerClaim&) { return true; }, given) -
          even;
  for (size_t rank = 0; rank <= claims[own].rank; ++rank)
    room = DivideAmongTenants(
        room, asking, [&](const ServerClaim& claim) { return claim.rank == rank; }, given);
  return given[own];
}

void ShareServers(ClusterState& state) {
  GiveTurns(state);
  if (state.server_loads.empty()) return;
  int64_t evaluations = 0, devices = 0, lagging = 0;
  for (const auto& [id, worker] : state.workers.all()) {
    if (worker.leaving) continue;
    evaluations += static_cast<int64_t>(worker.credits(Credit::kCommon));
    if (worker.offer.sampling_credits == 0) continue;
    devices += std::ssize(worker.offer.devices);
    lagging += std::ssize(worker.lagging);
  }
  // Many runs may wait, but only a few sample, and only those take room from others.
  std::map<std::string, std::vector<ServerClaim>> claims;
  std::map<RunId, size_t> places;
  for (const auto& [id, run] : state.live) {
    if (!run->trained_model() || run->awaiting_reply() <= 0 || run->awaits_servers_of) continue;
    std::vector<ServerClaim>& of_model = claims[*run->trained_model()];
    places[id] = of_model.size();
    of_model.push_back(ServerClaimOf(state, *run));
  }
  for (const auto& [id, run] : state.live) {
    if (!run->trained_model()) continue;
    const auto load = state.server_loads.find(*run->trained_model());
    if (load == state.server_loads.end()) continue;
    run->sick_replicas = load->second.sick;
    std::vector<ServerClaim> of_model = claims[load->first];
    const auto [place, is_idle] = places.try_emplace(id, of_model.size());
    if (is_idle) of_model.push_back(ServerClaimOf(state, *run));
    const double requests = RoomOfClaim(load->second.room, of_model, place->second);
    if (run->SetRoom({std::llround(requests), evaluations, devices, lagging})) state.jobs.Touch(id);
  }
}

void RecordServerLoad(ClusterState& state, const ServerLoad& load) {
  const bool is_new = !state.server_loads.contains(load.model);
  if (is_new && state.server_loads.size() >= kMaxReportedModels) return;
  ServerLoad& kept = state.server_loads[load.model];
  const uint32_t before = std::exchange(kept, load).room;
  kept.sick.resize(std::min(kept.sick.size(), kMaxSickReplicas));
  for (SickReplica& one : kept.sick)
    for (std::string* text : {&one.name, &one.why})
      text->resize(std::min(text->size(), kMaxSicknessBytes));
  if (is_new || before != load.room) ShareServers(state);
}

}  // namespace warpsmith
