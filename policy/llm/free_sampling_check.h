// Finds out whether a server constrains decoding when a request has tools. vLLM and SGLang do that
// by default with GLM's tool parser. Their log-probabilities then belong to another distribution
// than the one that the learner trains.
//
// The check forces the token that opens a tool call with `logit_bias`. A server that samples freely
// repeats that token, but no grammar of tool calls allows that. A second request without tools
// shows whether the server obeys the bias at all.
#pragma once

#include <functional>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "common/serving/model_list.h"
#include "common/serving/weight_reloader.h"

namespace warpsmith {

// Returns "" if the server samples freely, and else why the check cannot tell.
// kInvalidInput: the server constrains decoding, and the message has the remedy. kUnavailable: the
// server gave no answer. `call` reaches the server with its API key.
[[nodiscard]] Result<std::string> CheckFreeSampling(const ModelServer& model,
                                                    const ServerCall& call);

// Runs the check on each replica, on a thread of its own, also on those that come later.
// Thread-safe.
class FreeSamplingCheck {
 public:
  FreeSamplingCheck(const ModelServer& model, std::function<std::vector<Replica>()> listed)
      : model_(model), listed_(std::move(listed)) {}

  // Only the first call has an effect.
  void Start();
  // Waits for the thread, so that `listed` is not called again.
  void Stop() { thread_ = {}; }
  // Returns "" unless a replica has failed the check.
  [[nodiscard]] std::string problem() const;

 private:
  void Run(const std::stop_token& stop);

  const ModelServer& model_;
  const std::function<std::vector<Replica>()> listed_;
  mutable std::mutex mutex_;
  std::string problem_;
  std::jthread thread_;
};

}  // namespace warpsmith
