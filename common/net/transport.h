// Messages between hosts, as a seam: ZeroMQ (zmq_transport.h) or a simulated network
// (tests/simulation). One thread owns a transport; only Wake may be called from others.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/base/clock.h"
#include "common/base/peers.h"
#include "common/base/result.h"
#include "common/base/shared_bytes.h"

namespace warpsmith {

struct Envelope {
  std::string peer;   // routing id: of the sender, or of the receiver; empty on a dealer's side
  std::string bytes;  // one whole message
  std::optional<PeerIdentity> sender = {};  // as its key proves; nothing: nobody asked for one
  // Travels beside `bytes` and is copied at neither end; from a router to a dealer only.
  SharedBytes attachment = {};
};

struct TransportCounters {
  uint64_t connections = 0;  // made or accepted since the start
  uint64_t disconnections = 0;
  uint64_t failed_handshakes = 0;  // strangers; for who connects: it is taken for one
  uint64_t malformed = 0;          // messages of too many parts, or under another's name
  uint64_t turned_away = 0;        // over the limits of connections, or of what they hold
  uint64_t unsent_full = 0;        // messages that Send refused: too much waits for their peer
  uint64_t unsent_away = 0;        // ... or it is not connected
};

class Transport {
 public:
  virtual ~Transport() = default;

  // Never blocks. kUnavailable: the peer is away, or takes no more now; kInvalidInput: too long.
  virtual Status Send(Envelope envelope) = 0;

  // The next message, or nothing after `timeout` or a Wake. Messages over the size limit never come
  // out: their connection is closed and counted.
  virtual std::optional<Envelope> Receive(Duration timeout) = 0;

  // Ends a Receive that waits now, or the next one. Thread-safe.
  virtual void Wake() = 0;

  // As of the last Send or Receive.
  virtual TransportCounters counters() const { return {}; }
};

}  // namespace warpsmith
