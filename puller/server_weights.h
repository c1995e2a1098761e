// The versions of trained weights that one model server holds.
//
// An adapter is loaded under its name (policy/llm/core/weights_name.h) while the server goes on. A
// run keeps its newest `staleness + 1` adapters, until it has not been asked for in ten minutes.
// Whole weights replace the server's base model, so their run needs the server alone. Another run
// gets the server once no request has renewed the lease, and the base model is then restored.
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <string>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "policy/llm/core/weights_name.h"
#include "policy/llm/weight_reloader.h"

namespace warpsmith {

// Thread-compatible.
class ServerWeights {
 public:
  static constexpr Duration kLease = std::chrono::seconds(6);
  static constexpr Duration kAdapterLife = std::chrono::minutes(10);
  static constexpr Duration kRefusalLife = std::chrono::seconds(5);

  struct Options {
    const Dialect* dialect = nullptr;
    std::string base;              // the server's own model, as it loads it by path or name
    std::filesystem::path folder;  // absolute; holds one folder per loaded version
    ServerCall call;               // with the server's ordinary key
    ServerCall admin_call;
    // Returns a folder with the weights, on the same file system as `folder`.
    std::function<Result<std::filesystem::path>(const WeightsAnnouncement&)> fetch;
  };

  // Takes over the versions that an earlier process left in the folder.
  ServerWeights(Options options, const Clock& clock);

  // Returns when the server serves these weights, or newer whole weights of their run.
  // kInvalidInput: the server rejects them. Any other error may pass.
  [[nodiscard]] Status Ensure(const WeightsAnnouncement& weights);
  // Unloads the adapters that have outlived kAdapterLife.
  void Sweep();

 private:
  struct Held {
    NamedWeights weights;
    TimePoint asked{};
  };

  [[nodiscard]] Status EnsureAdapter(const WeightsAnnouncement& weights, const std::string& name);
  [[nodiscard]] Status EnsureModel(const WeightsAnnouncement& weights, const std::string& name);
  // Fails while another run has a lease that conflicts with these weights.
  [[nodiscard]] Status CheckFree(const WeightsAnnouncement& weights) const;
  [[nodiscard]] Status RestoreBase();
  [[nodiscard]] Status Store(const WeightsAnnouncement& weights, const std::string& name);
  // Unloads and deletes the versions that `unwanted` selects. Returns false if one stays loaded.
  bool Remove(const std::function<bool(const std::string& name, const Held&)>& unwanted);

  const Options options_;
  const Clock& clock_;
  WeightReloader reloader_;
  std::map<std::string, Held> held_;  // by name
  // Every worker retries a rejected version, and each load of whole weights pauses the server.
  struct Refusal {
    std::string name;
    Error error;
    TimePoint until{};
  } refusal_;
};

}  // namespace warpsmith
