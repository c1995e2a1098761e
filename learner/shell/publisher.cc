#include "learner/shell/publisher.h"

#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <condition_variable>
#include <mutex>

#include "common/runtime/allocator.h"
#include "common/runtime/checksum.h"
#include "common/runtime/log.h"
#include "common/runtime/sha256.h"
#include "common/runtime/stranger_log.h"
#include "common/runtime/unsent_log.h"
#include "common/wire/codec.h"

namespace warpsmith {

WeightsReply AnswerChunkRequest(const WeightsTable& weights, const ChunkRequest& request) {
  const ChunkGone gone{request.run, request.version};
  const auto found = weights.Find(request.run, request.version);
  if (!found || !found->file.valid()) return gone;

  Chunk chunk{.run = request.run, .version = request.version, .offset = request.offset};
  chunk.bytes.resize(std::min(request.bytes, kChunkBytes));
  const ssize_t n = ::pread(found->file.get(), chunk.bytes.data(), chunk.bytes.size(),
                            static_cast<off_t>(request.offset));
  if (n < 0) return gone;
  chunk.bytes.resize(static_cast<size_t>(n));  // empty beyond the end
  if (!request.xxh128) {                       // who asks so checks the whole afterwards
    chunk.sha256 = Sha256Hex(chunk.bytes);
    return chunk;
  }
  // Of what was checkpointed, not of what is read here: a worker notices a disk that spoils it.
  const uint64_t index = request.offset / kChunkBytes;
  const bool whole =
      request.offset % kChunkBytes == 0 && index < found->chunk_digests.size() &&
      (chunk.bytes.size() == kChunkBytes || index + 1 == found->chunk_digests.size());
  chunk.xxh128 = whole ? found->chunk_digests[index] : Xxh128Hex(chunk.bytes);
  return chunk;
}

Publisher::Publisher(std::unique_ptr<Transport> router, const WeightsTable& weights,
                     uint64_t most_per_second)
    : router_(std::move(router)),
      weights_(weights),
      most_per_second_(most_per_second),
      thread_([this](std::stop_token stop) { Serve(stop); }) {}

Publisher::~Publisher() {
  thread_.request_stop();
  router_->Wake();
}

TransportCounters Publisher::counters() const {
  const std::scoped_lock lock(mutex_);
  return counters_;
}

void Publisher::Serve(std::stop_token stop) {
  pthread_setname_np(pthread_self(), "publisher");
  StrangerLog strangers;
  UnsentLog unsent("workers");
  KeepFreedMemory();
  while (!stop.stop_requested()) {
    const TimePoint now = std::chrono::steady_clock::now();
    strangers.Look(now, router_->counters());
    unsent.Look(now, router_->counters());
    {
      const std::scoped_lock lock(mutex_);
      counters_ = router_->counters();
    }
    const auto envelope = router_->Receive(std::chrono::seconds(10));
    if (!envelope) continue;
    const auto request = Decode<WeightsRequest>(envelope->bytes);
    if (!request) {
      LogDebug("weights_request_refused", {{"why", request.error().message}});
      continue;
    }
    const auto* chunk = std::get_if<ChunkRequest>(&*request);
    if (chunk == nullptr) continue;  // of a later release, or of nobody's
    std::string answer = Encode(AnswerChunkRequest(weights_, *chunk));
    const size_t bytes = answer.size();
    // A worker that is gone, or slow, asks again when it is back.
    if (router_->Send({envelope->peer, std::move(answer)})) Pace(stop, bytes);
  }
}

void Publisher::Pace(const std::stop_token& stop, size_t bytes_sent) {
  if (most_per_second_ == 0) return;
  const auto takes = std::chrono::duration<double>(static_cast<double>(bytes_sent) /
                                                   static_cast<double>(most_per_second_));
  free_at_ = std::max(free_at_, std::chrono::steady_clock::now()) +
             std::chrono::duration_cast<Duration>(takes);
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any ended;
  ended.wait_until(lock, stop, free_at_, [] { return false; });
}

}  // namespace warpsmith
