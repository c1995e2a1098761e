// Replaces all weights of one server by those in a folder, between two replies.
//
//   SGLang  POST /update_weights_from_disk lets the replies under way end and the next ones wait.
//   vLLM    POST /pause?mode=wait, /collective_rpc (reload_weights) and /resume. A request that
//           arrives meanwhile gets status 503 and is retried.
//
// The server names its weights by their path, so its own state shows what a crash has left to do.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "common/serving/core/dialect.h"

namespace warpsmith {

// As CallWeightRoute (http_call.h), for one server.
using ServerCall =
    std::function<Result<std::string>(const std::string& path, const std::string& body)>;

// Returns the names of the server's model and its adapters.
[[nodiscard]] Result<std::vector<std::string>> ListedModels(const ServerCall& call);

// Thread-compatible.
class WeightReloader {
 public:
  // The name of vLLM's weights while they are partly old and partly new.
  static constexpr const char* kLoading = "loading";

  WeightReloader(const Dialect& dialect, ServerCall call)
      : dialect_(dialect), call_(std::move(call)) {}

  // Returns the name of the server's weights.
  [[nodiscard]] Result<std::string> Served();
  // Loads `next` in place of `served`, which is restored if the server rejects `next`. If the load
  // itself fails, `on_failure` gets whether the server died of it.
  [[nodiscard]] Status Reload(const std::string& next, const std::string& served,
                              const std::function<void(bool died)>& on_failure = {});
  // Resumes a server that a killed process may have left paused with whole weights.
  void ResumeIfLeftPaused(const std::string& served);

 private:
  [[nodiscard]] bool Pauses() const { return dialect_.name == "vllm"; }
  [[nodiscard]] Status Load(const std::string& path, const std::string& name);

  const Dialect& dialect_;
  const ServerCall call_;
  std::optional<std::string> running_;  // the weights with which this object resumed the server
};

}  // namespace warpsmith
