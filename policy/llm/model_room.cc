#include "policy/llm/model_room.h"

#include "common/model/runs/policy_kind.h"
#include "common/runtime/log.h"
#include "common/runtime/pause.h"
#include "common/serving/http_call.h"

namespace warpsmith {
namespace {

constexpr Duration kCheckpointPoll = std::chrono::seconds(2);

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
