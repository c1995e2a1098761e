// Serves the weights that a puller downloads to other pullers, by the learner's chunk protocol. A
// request for a chunk that has not arrived yet waits for it, which pipelines a chain of pullers
// (learner/core/relay_chain.h). Thread-safe; its own thread owns the socket.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "common/net/transport.h"
#include "common/weights/weights_assembly.h"

namespace warpsmith {

class WeightsRelay {
 public:
  // Other pullers reach it at `endpoint`, which is tcp://HOST:PORT or ipc:///PATH. It listens on
  // every interface unless HOST is a loopback address, and the port * selects a free one. The
  // errors are those of RouterTransport::Bind.
  [[nodiscard]] static Result<std::unique_ptr<WeightsRelay>> Start(const std::string& endpoint,
                                                                   std::optional<ServerKeys> keys);
  WeightsRelay(const WeightsRelay&) = delete;
  WeightsRelay& operator=(const WeightsRelay&) = delete;
  ~WeightsRelay();

  [[nodiscard]] const RelayAddress& address() const { return address_; }
  // Serves these weights for as long as they exist.
  void Offer(RunId run, PolicyVersion version, std::weak_ptr<const ReceivedWeights> weights);
  // Answers the waiting requests whose chunks have arrived.
  void Wake() { router_->Wake(); }

 private:
  struct Waiting {
    uint64_t offset = 0;  // It is first, because a puller expects its chunks in order.
    uint32_t bytes = 0;
    RunId run;
    PolicyVersion version;
    std::string peer;
    auto operator<=>(const Waiting&) const = default;
  };

  WeightsRelay(std::unique_ptr<Transport> router, RelayAddress address);
  void Serve(const std::stop_token& stop);
  // Returns false if the request must keep waiting.
  bool Answer(const Waiting& request);

  const std::unique_ptr<Transport> router_;
  const RelayAddress address_;
  std::mutex mutex_;  // guards `offers_`
  std::map<std::pair<RunId, PolicyVersion>, std::weak_ptr<const ReceivedWeights>> offers_;
  std::jthread thread_;
};

}  // namespace warpsmith
