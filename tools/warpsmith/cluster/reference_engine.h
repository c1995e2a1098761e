// A training engine with a model's base weights, against which `warpsmith doctor` checks servers.
#pragma once

#include <cstdint>
#include <filesystem>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "common/serving/core/dialect.h"
#include "common/wire/json.h"
#include "learner/engine/engine_process.h"

namespace warpsmith {

class ReferenceEngine {
 public:
  // Starts the ranks of this host only. `scratch` is an empty folder.
  [[nodiscard]] static Result<ReferenceEngine> Start(ModelTraining training, int lora_rank,
                                                     const std::filesystem::path& scratch);

  // Returns the ids that supervised training gives to the request's prompt.
  [[nodiscard]] Result<std::vector<int32_t>> PromptIds(const ModelRequest& request);
  [[nodiscard]] Result<double> GapOf(std::span<const ModelReply> replies);
  // Returns the default of policy.max_sampler_gap.
  [[nodiscard]] double max_gap() const { return max_gap_; }
  // Returns the description of a run's adapter (puller/update_check.h), or why LoRA is unsupported.
  [[nodiscard]] const Result<Json>& adapter() const { return adapter_; }

 private:
  explicit ReferenceEngine(EngineProcess process) : process_(std::move(process)) {}
  [[nodiscard]] Result<nlohmann::json> Call(const std::string& route, nlohmann::json body);

  EngineProcess process_;
  double max_gap_ = 0;
  Result<Json> adapter_;
};

}  // namespace warpsmith
