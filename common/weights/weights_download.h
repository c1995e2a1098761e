// One attempt to download the missing chunks of some weights. A puller with a relay reports its
// progress to the learner, which names its source (learner/core/relay_chain.h). It first gets all
// checksums from the learner, which detect a relay's corrupt chunks but not forged ones. Any other
// download uses only the learner. Owned by one thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/net/transport.h"
#include "common/weights/weights_assembly.h"
#include "common/weights/weights_relay.h"

namespace warpsmith {

class WeightsDownload {
 public:
  struct Options {
    std::optional<ClientKeys> keys;  // to the learner
    WeightsRelay* relay = nullptr;
    Duration repeat{}, silence{};  // as in WeightsPuller::Options
    size_t held_bytes = 0;
  };

  // `learner`, `assembly` and the relay must outlive it.
  WeightsDownload(Options options, Transport& learner, WeightsAssembly& assembly);

  // Exchanges messages for a few milliseconds, and returns whether a chunk arrived. kTimeout: the
  // learner does not respond. kNotFound: it no longer has the weights. The other errors are those
  // of WeightsAssembly::Take.
  [[nodiscard]] Result<bool> Advance();

 private:
  // Both return false if a connection is not ready.
  bool SendReport();
  bool RequestChunks();
  [[nodiscard]] Result<bool> Receive(Transport& from, Duration wait);
  [[nodiscard]] Status Follow(const RelayPlan& plan);
  void UseSource(const RelayAddress& source);
  void RejectRelay(const std::string& why);

  const Options options_;
  Transport& learner_;
  WeightsAssembly& assembly_;
  const WeightsAnnouncement& weights_;
  const bool reports_;                // It is false without a relay.
  Transport* source_;                 // It is null until the learner has named one.
  std::unique_ptr<Transport> relay_;  // the source, if that is a relay
  std::string source_endpoint_, rejected_endpoint_;
  std::vector<std::string> checksums_;
  TimePoint last_heard_, last_connected_{}, next_report_{};
};

}  // namespace warpsmith
