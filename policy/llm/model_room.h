// What the language-model policies of all runs in one worker share: the model list, the HTTP
// client, and the threads that follow the list's replicas and load other trainers' checkpoints. It
// outlives the policies.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "common/base/result.h"
#include "common/serving/agent_list.h"
#include "common/serving/model_list.h"
#include "policy/llm/model_client.h"
#include "policy/llm/weight_updates.h"
#include "schema/run.h"

namespace warpsmith {

class ModelRoom {
 public:
  // Without a usable `models_file`, Find returns the reason. `devices` is the worker's count.
  explicit ModelRoom(const std::string& models_file, int devices = 1);

  [[nodiscard]] Result<const ModelServer*> Find(const std::string& name) const;
  [[nodiscard]] Result<const AgentEntry*> Agent(const std::string& name) const;
  // Returns the load of the servers of the model that the policy trains, or else nothing.
  [[nodiscard]] std::optional<ServerLoad> LoadOf(const PolicySpec& spec);
  ModelClient& client() { return client_; }
  // Returns why a replica of the model lacks its trainer's newest checkpoint, or "".
  [[nodiscard]] std::string UpdateFailure(const ModelServer& server) const;

 private:
  void FollowReplicas(const std::string& models_file, int devices, const std::stop_token& stop);

  Result<ModelList> models_;
  Result<AgentList> agents_;
  ModelClient client_;
  std::multimap<const ModelServer*, std::unique_ptr<WeightUpdates>> updates_;  // one per replica
  std::vector<std::jthread> threads_;
};

}  // namespace warpsmith
