// The versions of trained weights that one model server holds.
//
// An adapter is loaded under its name (common/serving/core/weights_name.h) while the server goes
// on. An announcement covers the adapters that its worker's requests use, and those of its run that
// a new request may still accept. An adapter stays until no announcement has covered it for a
// lease, or until its run has not been asked for in ten minutes.
// An adapter in use must stay: SGLang loads nothing while an unload waits for replies, and vLLM
// dies if it has evicted an adapter and cannot read its folder again. The folder therefore also
// outlives the lease, for ten minutes, if a worker that used the adapter has fallen silent.
//
// Whole weights replace the server's base model, so their run needs the server alone. A run that
// samples the base model takes a lease too. Another run gets the server once no request has renewed
// the lease. The base model is restored then, or after ten minutes without a request.
// The server keeps its KV cache from one version of a run to the next, and clears it otherwise.
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/serving/core/weights_name.h"
#include "common/serving/weight_reloader.h"

namespace warpsmith {

// Thread-compatible.
class ServerWeights {
 public:
  static constexpr Duration kLease = std::chrono::seconds(6);
  static constexpr Duration kAdapterLife = std::chrono::minutes(10);
  static constexpr Duration kRefusalLife = std::chrono::seconds(5);
  // A new request accepts an adapter that is at most this many steps behind (EpisodeJob's slack).
  static constexpr uint32_t kMostSlackSteps = 1;

  struct Options {
    const Dialect* dialect = nullptr;
    std::string base;              // the server's own model, as it loads it by path or name
    std::filesystem::path folder;  // absolute; holds one folder per loaded version
    ServerCall call;
    // Returns a folder with the weights, on the same file system as `folder`.
    std::function<Result<std::filesystem::path>(const WeightsAnnouncement&)> fetch;
  };

  // Takes over the versions that an earlier process left in the folder.
  ServerWeights(Options options, const Clock& clock);

  // Returns when the server serves these weights, or newer whole weights of their run.
  // `sender` identifies the source of a series of announcements.
  // kInvalidInput: the server rejects them. Any other error may pass.
  [[nodiscard]] Status Ensure(const WeightsAnnouncement& weights,
                              std::span<const uint64_t> steps_in_use = {},
                              const std::string& sender = {});
  // Runs `work`, during which no announcement can arrive, and extends the adapters' leases by its
  // duration.
  [[nodiscard]] Status WithLeasesPaused(const std::function<Status()>& work);
  // Unloads and deletes the weights that no worker needs any more.
  void Sweep();

 private:
  struct Held {
    NamedWeights weights;
    TimePoint asked{};        // for any version of its run
    TimePoint covered{};      // by an announcement
    bool superseded = false;  // The last announcement that loaded did not cover it.
  };

  // The last announcement of one sender.
  struct Sender {
    NamedWeights weights;
    std::vector<uint64_t> steps_in_use;
    TimePoint heard{};
  };

  [[nodiscard]] Status EnsureBase();
  [[nodiscard]] Status EnsureAdapter(const WeightsAnnouncement& weights, const std::string& name);
  [[nodiscard]] Status EnsureModel(const WeightsAnnouncement& weights, const std::string& name);
  // Fails while another run has a lease that conflicts with these weights.
  [[nodiscard]] Status CheckFree(const NamedWeights& weights) const;
  [[nodiscard]] Status RestoreBase();
  [[nodiscard]] Status Store(const WeightsAnnouncement& weights, const std::string& name);
  // Unloads and deletes the versions that `unwanted` selects. Returns false if one stays loaded.
  bool Remove(const std::function<bool(const std::string& name, const Held&)>& unwanted);
  void DeleteUnusedFolders();

  const Options options_;
  const Clock& clock_;
  WeightReloader reloader_;
  std::map<std::string, Held> held_;          // by name
  std::optional<NamedWeights> newest_model_;  // that this object has seen served, of the last run
  std::set<std::string> unloaded_;            // The folders of these versions still exist.
  std::map<std::string, Sender> senders_;
  std::optional<TimePoint> base_asked_;
  // A server may hold trained weights that the folder does not show, until it has been asked.
  bool has_asked_server_ = false;
  // Every worker retries a rejected version, and each load of whole weights pauses the server.
  struct Refusal {
    std::string name;
    Error error;
    TimePoint until{};
  } refusal_;
};

}  // namespace warpsmith
