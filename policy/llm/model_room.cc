#include "policy/llm/model_room.h"

#include <utility>

#include "common/model/runs/policy_kind.h"
#include "common/runtime/log.h"
#include "common/runtime/pause.h"
#include "common/serving/http_call.h"

namespace warpsmith {
namespace {

constexpr Duration kCheckpointPoll = std::chrono::seconds(2);
constexpr Duration kModelListPoll = std::chrono::seconds(2);

// An entry that now names another model must not serve the runs of the earlier one. Embedded
// servers and the updaters of `checkpoints` start only once.
bool IsSameModel(const ModelServer& started, const ModelServer& edited) {
  return !started.embedded && !edited.embedded && started.checkpoints.empty() &&
         started.dialect == edited.dialect && started.model == edited.model &&
         started.training.base == edited.training.base &&
         started.replicas.front().puller.url.empty() == edited.replicas.front().puller.url.empty();
}

// The replicas take turns, so that the others keep sampling during an update.
void FollowCheckpoints(const std::vector<WeightUpdates*>& replicas, const std::stop_token& stop) {
  for (Duration pause{}; Pause(stop, pause); pause = kCheckpointPoll)
    for (WeightUpdates* replica : replicas) replica->Look();
}

}  // namespace

ModelRoom::ModelRoom(const std::string& models_file, int devices)
    : models_(models_file.empty() ? Result<ModelList>(ModelList())
                                  : LoadModels(models_file, {.devices = devices})),
      agents_(models_file.empty() ? Result<AgentList>(AgentList()) : LoadAgents(models_file)) {
  if (!models_) {
    LogError("models_unusable", {{"why", models_.error().message}});
    return;
  }
  if (!models_->empty())
    threads_.emplace_back([this, models_file, devices](const std::stop_token& stop) {
      FollowReplicas(models_file, devices, stop);
    });
  for (const auto& [name, server] : *models_) {
    if (server.checkpoints.empty()) continue;
    std::stop_source stopping;
    std::vector<WeightUpdates*> own;
    for (const Replica& replica : server.replicas) {
      const auto call = [&replica, model = &server, stop = stopping.get_token()](
                            const std::string& path, const std::string& body) {
        // An update that has paused the server is finished, so that the server resumes.
        return CallWeightRoute(*model, replica, path, body,
                               body.empty() ? stop : std::stop_token());
      };
      own.push_back(
          updates_.emplace(&server, std::make_unique<WeightUpdates>(server, call))->second.get());
    }
    threads_.emplace_back([own, stopping](const std::stop_token& stop) mutable {
      const std::stop_callback forward(stop, [&] { stopping.request_stop(); });
      FollowCheckpoints(own, stop);
    });
  }
}

// A list that is being edited, or a host without an address, leaves the replicas as they are.
void ModelRoom::FollowReplicas(const std::string& models_file, int devices,
                               const std::stop_token& stop) {
  std::string logged;
  while (Pause(stop, kModelListPoll)) {
    const Result<ModelList> edited = LoadModels(models_file, {.devices = devices});
    const std::string problem = edited ? "" : edited.error().message;
    if (std::exchange(logged, problem) != problem && !edited)
      LogWarn("model_list_ignored", {{"why", problem}});
    if (!edited) continue;
    for (const auto& [name, server] : *models_) {
      const auto found = edited->find(name);
      if (found == edited->end() || !IsSameModel(server, found->second)) continue;
      const std::vector<Replica>& replicas = found->second.replicas;
      if (!found->second.discovers || !replicas.front().server.address.empty())
        client_.SetReplicas(server, replicas);
    }
  }
}

Result<const ModelServer*> ModelRoom::Find(const std::string& name) const {
  if (!models_) return tl::unexpected(models_.error());
  return FindModel(*models_, name);
}

Result<const AgentEntry*> ModelRoom::Agent(const std::string& name) const {
  if (!agents_) return tl::unexpected(agents_.error());
  return FindAgent(*agents_, name);
}

std::optional<ServerLoad> ModelRoom::LoadOf(const PolicySpec& spec) {
  if (spec.kind != kTrainedLlm) return std::nullopt;
  const Result<const ModelServer*> server = Find(WordOf(spec, "model"));
  std::optional<ServerLoad> load = server ? client_.LoadOf(**server) : std::nullopt;
  if (load) load->model = WordOf(spec, "model");  // The coordinator knows only the run's word.
  return load;
}

std::string ModelRoom::UpdateFailure(const ModelServer& server) const {
  for (auto [replica, end] = updates_.equal_range(&server); replica != end; ++replica)
    if (const std::string why = replica->second->failure(); !why.empty())
      return "model " + server.name + ": " + why;
  return "";
}

}  // namespace warpsmith
