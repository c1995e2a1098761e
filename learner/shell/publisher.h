// Serves weights to workers that pull them: one thread, one ROUTER, chunks on request. It keeps no
// state of a worker: one that asks again is answered again. It also assigns each relaying puller
// its source (learner/core/relay_chain.h).
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "common/base/result.h"
#include "common/net/transport.h"
#include "common/runtime/router_watch.h"
#include "learner/core/relay_chain.h"
#include "learner/shell/weights_table.h"
#include "schema/learner.h"

namespace warpsmith {

struct ChunkAnswer {
  WeightsReply reply;
  SharedBytes attachment = {};  // the chunk's bytes
};

// The answer to one request: the chunk, at most kChunkBytes of it, or that it is gone.
ChunkAnswer AnswerChunkRequest(WeightsTable& weights, const ChunkRequest& request);

class Publisher {
 public:
  // `weights` must outlive it. `most_per_second`: bytes to all workers together; 0: no limit.
  Publisher(std::unique_ptr<Transport> router, WeightsTable& weights, uint64_t most_per_second = 0);
  ~Publisher();

  // Of its socket. Thread-safe.
  TransportCounters counters() const { return watch_.counters(); }
  // Returns the bytes of all replies so far, including headers and checksums. Thread-safe.
  uint64_t sent_bytes() const { return sent_bytes_; }

 private:
  struct RelayedVersion {
    std::weak_ptr<const PublishedWeights> weights;
    RelayChain chain;
  };

  void Serve(std::stop_token stop);
  // Returns nothing for the report of a finished download.
  std::optional<ChunkAnswer> AnswerReport(const std::string& peer, const ChunkRequest& request);
  // Until the rate allows the next chunk.
  void Pace(const std::stop_token& stop, size_t bytes_sent);

  std::unique_ptr<Transport> router_;
  WeightsTable& weights_;
  const uint64_t most_per_second_;
  TimePoint free_at_{};
  std::atomic<uint64_t> sent_bytes_ = 0;
  std::map<std::pair<RunId, PolicyVersion>, RelayedVersion> relayed_;
  RouterWatch watch_{"workers"};
  std::jthread thread_;
};

}  // namespace warpsmith
