#include "coordinator/core/server_shares.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

namespace warpsmith {
namespace {

// Runs that share a model may together ask for this multiple of its room, so that the servers stay
// full while some of them wait for their trainer.
constexpr int64_t kOversubscription = 2;
// A faulty worker must not fill the memory with names.
constexpr size_t kMaxReportedModels = 1024;

}  // namespace

void ShareServers(ClusterState& state) {
  if (state.server_loads.empty()) return;
  int64_t evaluations = 0;
  for (const auto& [id, worker] : state.workers.all())
    if (!worker.leaving) evaluations += static_cast<int64_t>(worker.credits(Credit::kCommon));
  std::map<std::string, int64_t> sampling;
  for (const auto& [id, run] : state.live)
    if (run->trained_model() && !run->paused() && run->awaiting_reply() > 0)
      ++sampling[*run->trained_model()];
  for (const auto& [id, run] : state.live) {
    if (!run->trained_model()) continue;
    const auto load = state.server_loads.find(*run->trained_model());
    if (load == state.server_loads.end()) continue;
    const int64_t runs = std::max(sampling[load->first], kOversubscription);
    if (run->SetRoom({kOversubscription * load->second.room / runs, evaluations}))
      state.jobs.Touch(id);
  }
}

void RecordServerLoad(ClusterState& state, const ServerLoad& load) {
  const bool is_new = !state.server_loads.contains(load.model);
  if (is_new && state.server_loads.size() >= kMaxReportedModels) return;
  const uint32_t before = std::exchange(state.server_loads[load.model], load).room;
  if (is_new || before != load.room) ShareServers(state);
}

}  // namespace warpsmith
