// A rejected checkpoint holds the run until it is removed or a newer one loads, and one that
// crashes the server twice is skipped. Replies in flight continue after another prefill, and record
// their oldest version. A worker that crashes during a load leaves the server paused until another
// worker takes over.
#include "policy/llm/weight_updates.h"

#include <algorithm>
#include <utility>

#include "common/runtime/files.h"
#include "common/runtime/log.h"

namespace warpsmith {

void WeightUpdates::Look() {
  const Checkpoints found = FindCheckpoints(server_.checkpoints);
  if (found.by_number.empty()) return Failing("");
  // Where nothing may be written, a lone worker needs no lock.
  const auto lock = LockDirectory(server_.checkpoints, "worker's policy");
  if (!lock && lock.error().code == ErrorCode::kExhausted) return;
  const auto served = reloader_.Served();
  if (!served) {
    // Requests wait for a server that is down anyway.
    if (served.error().code == ErrorCode::kInvalidInput) Failing(served.error().message);
    return Problem(served.error().message);
  }
  if (const std::string next = Newer(found, *served); next.empty()) {
    // Whoever moved it on may have died before he could let it go on.
    reloader_.ResumeIfLeftPaused(*served);
  } else if (const Status updated = Update(next, *served); !updated) {
    failed_[next] = next + ": " + updated.error().message;
    Problem(failed_[next]);
  } else {
    failed_.erase(next);
    problem_.clear();
    LogInfo("weights_updated", {{"model", server_.name}, {"path", next}});
    return Reconsider(found, next);
  }
  Reconsider(found, *served);
}

void WeightUpdates::Reconsider(const Checkpoints& found, const std::string& served) {
  const auto now = NumberIn(served);
  std::erase_if(failed_, [&](const auto& failure) {
    return std::ranges::none_of(found.by_number, [&](const auto& checkpoint) {
      const auto& [number, path] = checkpoint;
      return path == failure.first && (found.chosen ? path != served : !now || number > *now);
    });
  });
  Failing(failed_.empty() ? "" : failed_.rbegin()->second);
}

void WeightUpdates::Failing(const std::string& why) {
  const std::lock_guard lock(mutex_);
  failure_ = why;
}

std::string WeightUpdates::failure() const {
  const std::lock_guard lock(mutex_);
  return failure_;
}

Status WeightUpdates::Update(const std::string& next, const std::string& served) {
  // The requests of a `kind: llm` run name no version, so they cannot keep cached prefixes apart.
  return reloader_.Reload(next, served, KvCacheUse::kClear, [&](bool died) {
    if (!died || std::exchange(fatal_, seen_) == seen_) refused_.insert(seen_);
  });
}

std::string WeightUpdates::Newer(const Checkpoints& found, const std::string& served) {
  const auto now = NumberIn(served);
  for (auto it = found.by_number.rbegin(); it != found.by_number.rend(); ++it) {
    const auto& [number, path] = *it;
    // Who chose an earlier one wants that.
    if (found.chosen ? path == served : now && number <= *now) break;
    const std::string weights = WeightsOf(path);
    // A server that has no whole weights tries whatever there is.
    if (weights.empty() || (refused_.contains(weights) && served != WeightReloader::kLoading))
      continue;
    if (std::exchange(seen_, weights) != weights) break;
    return path.string();
  }
  return "";
}

void WeightUpdates::Problem(const std::string& why) {
  if (std::exchange(problem_, why) == why) return;
  LogWarn("weights_not_updated", {{"model", server_.name}, {"why", why}});
}

}  // namespace warpsmith
