// What writes candidates. Grammar, random search, language models and served models stand behind
// this one interface: an episode is a conversation. The policy hears of it, is told what happened,
// and is asked for its next move; any number of episodes are open at once, and each question is
// answered when its answer is there, so that a slow one holds up nobody and an engine behind it can
// fill its batches.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>

#include "common/base/result.h"
#include "common/model/episodes/trajectory.h"
#include "common/model/tasks/task.h"
#include "schema/child.h"

namespace warpsmith {

// Implementations are thread-compatible: one call at a time. They may answer from threads of their
// own, which end with the policy.
class Policy {
 public:
  // An answer to AskMove::id. kInvalidInput: why this policy cannot write for the episode's task,
  // now or later. kUnavailable: why its server lacks the run's newest weights; the run is held
  // until that passes. Any other error is the process's: it ends, and a fresh one is asked again.
  using Answer = std::function<void(uint64_t id, Result<Generation> move)>;

  // These functions may be called on any thread, and must not call the policy.
  struct Listener {
    // The reply to the open question `id` has grown, or its request is being retried.
    std::function<void(uint64_t id)> progressed = {};
    // A provider bills these tokens, and no move will carry them.
    std::function<void(const Spending& spent)> unrecorded = {};
  };

  virtual ~Policy() = default;

  // It is called at most once, before the first episode.
  virtual void Listen(const Listener& /*listener*/) {}

  // `task` outlives the episode, `device` the call.
  virtual void Open(uint64_t episode, const Task& task, const DeviceFacts& device) = 0;
  // Follows Open with the kernels that the episode starts from, in the order to show them.
  virtual void ShowArchive(uint64_t /*episode*/, std::span<const ArchivedKernel> /*archive*/) {}
  // What happened since: evaluations, tools' answers; and, where the episode began elsewhere, its
  // moves. What this policy answered itself it knows.
  virtual void Tell(uint64_t episode, std::span<const Step> steps) = 0;
  // At most one question an episode is open.
  virtual void Ask(const AskMove& question) = 0;
  // It has ended or is given up; an open question of it need not be answered.
  virtual void Close(uint64_t episode) = 0;

  // No more questions wait just now. Who computes here and now answers all that are open, together.
  virtual void Work() {}

  // Takes weights from a safetensors file, or a folder of shards; later moves carry `version`. On
  // error the old weights stay. No file is to be mapped or read afterwards: later weights are
  // written over it.
  virtual Status Load(const std::string& path, PolicyVersion version) = 0;
  // For weights that go to a model's servers instead of this process: later moves use these.
  virtual Status Follow(const WeightsAnnouncement& /*weights*/) {
    return Fail(ErrorCode::kInvalidInput, "this policy has no server to load such weights");
  }
};

}  // namespace warpsmith
