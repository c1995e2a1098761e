// Decides whether stored replies came from the model that is served now.
//
// A server's address and a model's name prove nothing, because a checkpoint can be replaced behind
// both. The log-probabilities of a fixed, greedy completion do: they change with any weight.
#pragma once

#include <string>

#include "common/base/result.h"
#include "common/serving/model_list.h"
#include "common/wire/json.h"

namespace warpsmith {

// An empty member is unknown.
struct ModelIdentity {
  std::string address = {};
  std::string settings = {};     // This is a digest of the request fields and the prompts.
  std::string fingerprint = {};  // It differs only if the weights or the server differ.
  bool is_proof = false;         // Different weights cannot have an equal fingerprint.

  [[nodiscard]] static ModelIdentity Read(const Json& json);
  [[nodiscard]] Json Write() const;
};

enum class ModelMatch { kSame, kOther, kUnknown };

[[nodiscard]] ModelMatch MatchModels(const ModelIdentity& stored, const ModelIdentity& served);

// Probes one replica with a few short completions. A server that rejects them, or whose replies
// vary, gets no fingerprint. kInvalidInput: the server holds a run's weights in place of its model,
// and has no puller that could restore the model.
[[nodiscard]] Result<ModelIdentity> IdentifyModel(const ModelServer& model, const Replica& replica);

}  // namespace warpsmith
