// Moves a model's server on to the newest checkpoint of an external trainer. Replies in flight
// continue with the new weights (weight_reloader.h).
//
// The server calls its weights by the checkpoint's path, and names them in each reply
// (core/dialect.h). It is the only one to know what it has: of several workers before it one at a
// time looks, held apart by a lock in the checkpoints' folder, and whoever comes after a crash sees
// what is left to do.
#pragma once

#include <map>
#include <mutex>
#include <set>
#include <string>

#include "common/base/result.h"
#include "common/serving/model_list.h"
#include "common/serving/weight_reloader.h"
#include "policy/llm/checkpoints.h"

namespace warpsmith {

class WeightUpdates {
 public:
  using Call = ServerCall;

  // `server` has a folder of checkpoints, and outlives this.
  WeightUpdates(const ModelServer& server, Call call)
      : server_(server), reloader_(*server.dialect, std::move(call)) {}

  // Once; takes as long as an update. What goes wrong is logged, and the server keeps the
  // weights that it had. A checkpoint counts when two looks in a row found the same in it.
  void Look();
  // Returns why the server lacks a checkpoint that it should have, or "". A newer checkpoint that
  // loads clears it, and so does removing the bad one. Thread-safe.
  std::string failure() const;

 private:
  // Than those `served`; empty: there is none.
  std::string Newer(const Checkpoints& found, const std::string& served);
  Status Update(const std::string& next, const std::string& served);
  // Forgets the failures that no longer matter now that `served` is loaded.
  void Reconsider(const Checkpoints& found, const std::string& served);
  void Failing(const std::string& why);
  void Problem(const std::string& why);

  const ModelServer& server_;
  WeightReloader reloader_;
  // Contents of checkpoints (WeightsOf): at the last look, and those that the server did not take,
  // or of which it died twice.
  std::string seen_, fatal_;
  std::set<std::string> refused_;
  std::string problem_;                        // as it was logged last
  std::map<std::string, std::string> failed_;  // the errors of checkpoints, by path
  mutable std::mutex mutex_;                   // guards failure_
  std::string failure_;
};

}  // namespace warpsmith
