// The coordinator's socket and codec: what peers say is decoded, held against their roles and
// posted to the inbox; what the core says to them is encoded and sent. Bytes that are no message
// are counted and dropped; a peer of another release is told so. While the loop is behind nothing
// is taken from the socket, and TCP slows the peers down.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/net/transport.h"
#include "common/runtime/router_watch.h"
#include "coordinator/shell/inbox.h"
#include "schema/coordinator.h"

namespace warpsmith {

struct PortCounters {
  TransportCounters transport;
  uint64_t corrupt = 0;  // messages
};

// Turn belongs to one thread, which owns the transport; all else is thread-safe and never blocks.
class CoordinatorPort {
 public:
  CoordinatorPort(Transport& transport, CoordinatorInbox& inbox, const Clock& clock)
      : transport_(transport), inbox_(inbox), clock_(clock) {}

  // Sends what it was given, and posts one round of messages; waits for the first up to `patience`.
  void Turn(Duration patience);

  // Of these effects those that are messages, each peer's in their order.
  void Send(Effects effects);
  // Posts TimePassed behind the messages that wait, or after a second of a flood: after a long
  // sleep of ours, what others said meanwhile comes before what they seem to owe.
  void AskTime();

  PortCounters counters() const { return {watch_.counters(), corrupt_}; }

 private:
  void SendAll(std::vector<Effects>& given);
  void Deliver(SendWorker& effect);
  void Deliver(SendLearner& effect);
  void Deliver(AnswerClient& effect);
  void Deliver(auto&) {}
  Status Deliver(const std::string& peer, const FromCoordinator& message);
  void Hear(Envelope& envelope);
  void Hear(ClientAsked asked, const std::optional<PeerIdentity>& sender);
  void Drop(const Envelope& envelope, const Error& error);

  Transport& transport_;
  CoordinatorInbox& inbox_;
  const Clock& clock_;

  std::vector<Event> round_;
  std::optional<TimePoint> time_owed_;  // since when
  RouterWatch watch_{"peers"};
  std::atomic<uint64_t> corrupt_ = 0;
  TimePoint corrupt_logged_{};

  std::mutex mutex_;
  std::vector<Effects> outbox_;
  bool time_asked_ = false;
};

}  // namespace warpsmith
