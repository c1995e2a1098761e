// Test support: the learner's side of a pull, as a test drives it.
#pragma once

#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/net/zmq_transport.h"
#include "common/runtime/checksum.h"
#include "common/runtime/file_digests.h"
#include "common/runtime/sha256.h"
#include "common/wire/codec.h"
#include "schema/learner.h"

namespace warpsmith {

// Serves weights that it makes up.
struct FakeLearner {
  explicit FakeLearner(const std::filesystem::path& folder, size_t size)
      : router(*RouterTransport::Bind("ipc://" + (folder / "learner").string())) {
    for (size_t i = 0; i < size; ++i) weights += static_cast<char>(i * 31 + i / 997);
  }
  WeightsAnnouncement Announce(uint64_t step) const {
    return {.run = RunId(3),
            .version = {1, step},
            .endpoint = router->endpoint(),
            .size_bytes = weights.size(),
            .chunk_bytes = 4096,
            .sha256 = Sha256Hex(weights),
            .checksums_sha256 = DigestOfChunks(Digests())};
  }
  std::vector<std::string> Digests() const {
    std::vector<std::string> digests;
    for (size_t at = 0; at < weights.size(); at += 4096)
      digests.push_back(Xxh128Hex(weights.substr(at, 4096)));
    return digests;
  }
  // Serves chunks until `done`; `change` may spoil one.
  void Serve(const std::function<bool()>& done,
             const std::function<void(Chunk&, std::string&)>& change = {}) {
    TimePoint end = SystemClock().Now() + std::chrono::seconds(60);
    while (!done() && SystemClock().Now() < end) {
      auto envelope = router->Receive(std::chrono::milliseconds(20));
      if (!envelope) continue;
      auto request = std::get<ChunkRequest>(*Decode<WeightsRequest>(envelope->bytes));
      // A retransmitted request for an earlier, larger version can arrive after the weights change.
      if (request.offset > weights.size()) continue;
      ++served;
      peer = envelope->peer;
      std::string bytes = weights.substr(request.offset, request.bytes);
      Chunk chunk{request.run, request.version, request.offset, Xxh128Hex(bytes)};
      if (change) change(chunk, bytes);
      const auto attachment = SharedBytes::Of(std::move(bytes));
      (void)router->Send({envelope->peer, Encode(WeightsReply(chunk)), {}, attachment});
    }
  }
  std::unique_ptr<RouterTransport> router;
  std::string weights;
  int served = 0;
  std::string peer;  // who asked last
};

}  // namespace warpsmith
