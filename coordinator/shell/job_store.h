// The truth, as a seam: SQLite (sqlite_store.h) or memory (memory_store.h).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "coordinator/core/event.h"

namespace warpsmith {

// Called from the store's threads, or from inside the call; must not block.
struct StoreListener {
  std::function<void(Stored)> stored;
  std::function<void(StoreHealth)> health;
  std::function<void(const ClientId&, ClientAnswer)> answered;  // no client: the core asked
  std::function<void(const StepsReader&, StepsPage)> read;
  std::function<void(const WorkerId&, ArchiveGiven)> archive = {};
};

// Which trajectories of a run's stream: up to `limit` from place `from` on.
struct StreamPart {
  RunId run;
  uint64_t from = 0;
  size_t limit = 0;
};
// One of them: its place and the encoded Trajectory, whose steps are left out where they are large.
// For one that is damaged there stands one without any steps, which its learner drops.
struct StreamEntry {
  uint64_t publish_seq = 0;
  std::string payload;
};

// Reads streams beside the store's own work. One thread owns it.
class StreamReader {
 public:
  virtual ~StreamReader() = default;
  // In order, only what is durable; fewer where they are large, but one at least if there is one.
  virtual Result<std::vector<StreamEntry>> Read(const StreamPart& part) = 0;
};

// Threads: one calls Write, Query and Read.
class JobStore {
 public:
  virtual ~JobStore() = default;

  // First, once: makes a new epoch durable and gives all that is known.
  virtual Result<Snapshot> BeginEpoch() = 0;
  // Second, once: from now on batches are taken and answers given.
  virtual void Start(StoreListener listener) = 0;

  // Batches become durable in order. One that cannot be written now is kept and tried again for
  // ever; `health` tells.
  virtual void Write(StoreRecords batch) = 0;
  // The answer comes by `answered`, from a state with everything stored before this call.
  virtual void Query(QueryStore query) = 0;
  // Likewise, by `read`. What cannot be read is not answered: it is asked for again.
  virtual void Read(ReadSteps query) = 0;
  // Likewise, by `archive`.
  virtual void LoadArchive(ReadArchive read) = 0;

  virtual Result<std::unique_ptr<StreamReader>> OpenReader() = 0;
};

}  // namespace warpsmith
