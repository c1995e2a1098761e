#include "learner/shell/publisher.h"

#include <pthread.h>

#include <algorithm>

#include "common/runtime/checksum.h"
#include "common/runtime/log.h"
#include "common/runtime/pause.h"
#include "common/wire/codec.h"

namespace warpsmith {

ChunkAnswer AnswerChunkRequest(WeightsTable& weights, const ChunkRequest& request) {
  const ChunkGone gone{request.run, request.version};
  const auto found = weights.Ask(request.run, request.version);
  if (!found) return {gone};
  auto shared = found->content.Share(request.offset, std::min(request.bytes, kChunkBytes));
  if (!shared) return {gone};
  const std::string_view bytes = shared->view;

  Chunk chunk{request.run, request.version, request.offset};
  // Of what was published, not of what is read here: a worker notices a disk that spoils it.
  const std::vector<std::string>& digests = found->digests.chunks;
  const uint64_t index = request.offset / kChunkBytes;
  const bool whole = request.offset % kChunkBytes == 0 && index < digests.size() &&
                     (bytes.size() == kChunkBytes || index + 1 == digests.size());
  chunk.xxh128 = whole ? digests[index] : Xxh128Hex(bytes);
  return {std::move(chunk), *std::move(shared)};
}

Publisher::Publisher(std::unique_ptr<Transport> router, WeightsTable& weights,
                     uint64_t most_per_second)
    : router_(std::move(router)),
      weights_(weights),
      most_per_second_(most_per_second),
      thread_([this](std::stop_token stop) { Serve(stop); }) {}

Publisher::~Publisher() {
  thread_.request_stop();
  router_->Wake();
}

void Publisher::Serve(std::stop_token stop) {
  pthread_setname_np(pthread_self(), "publisher");
  while (!stop.stop_requested()) {
    watch_.Look(std::chrono::steady_clock::now(), router_->counters());
    const auto envelope = router_->Receive(std::chrono::seconds(10));
    if (!envelope) continue;
    const auto request = Decode<WeightsRequest>(envelope->bytes);
    if (!request) {
      LogDebug("weights_request_refused", {{"why", request.error().message}});
      continue;
    }
    const auto* chunk = std::get_if<ChunkRequest>(&*request);
    if (chunk == nullptr) continue;  // of a later release, or of nobody's
    auto reply =
        chunk->relay ? AnswerReport(envelope->peer, *chunk) : AnswerChunkRequest(weights_, *chunk);
    if (!reply) continue;
    Envelope answer{envelope->peer, Encode(reply->reply), {}, std::move(reply->attachment)};
    const size_t bytes = answer.bytes.size() + answer.attachment.view.size();
    // A worker that is gone, or slow, asks again when it is back.
    if (!router_->Send(std::move(answer))) continue;
    sent_bytes_ += bytes;
    Pace(stop, bytes);
  }
}

std::optional<ChunkAnswer> Publisher::AnswerReport(const std::string& peer,
                                                   const ChunkRequest& request) {
  constexpr size_t kChecksumsPerPlan = 16'384;
  std::erase_if(relayed_, [](const auto& one) { return one.second.weights.expired(); });
  const auto weights = weights_.Ask(request.run, request.version);
  if (!weights) return ChunkAnswer{ChunkGone{request.run, request.version}};
  const FileDigests& digests = weights->digests;
  const RelayReport& report = *request.relay;
  const auto relayed = relayed_.try_emplace(
      {request.run, request.version}, RelayedVersion{weights, RelayChain(digests.size_bytes)});
  RelayPlan plan{request.run, request.version,
                 relayed.first->second.chain.SourceFor(SystemClock().Now(), peer, report),
                 report.known_checksums};
  if (report.received_bytes >= digests.size_bytes) return std::nullopt;
  for (size_t index = plan.first_checksum;
       index < digests.chunks.size() && plan.checksums.size() < kChecksumsPerPlan; ++index)
    plan.checksums.push_back(digests.chunks[index]);
  return ChunkAnswer{std::move(plan)};
}

void Publisher::Pace(const std::stop_token& stop, size_t bytes_sent) {
  if (most_per_second_ == 0) return;
  const auto takes = std::chrono::duration<double>(static_cast<double>(bytes_sent) /
                                                   static_cast<double>(most_per_second_));
  free_at_ = std::max(free_at_, std::chrono::steady_clock::now()) +
             std::chrono::duration_cast<Duration>(takes);
  (void)Pause(stop, free_at_ - std::chrono::steady_clock::now());
}

}  // namespace warpsmith
