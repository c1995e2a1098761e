// Transport over ZeroMQ: a ROUTER that binds (coordinator, learner's weights) and a DEALER that
// connects (worker, learner, client). Endpoints are "tcp://host:port" or "ipc:///path". One thread
// owns each object; Wake may be called from any.
//
// A message for a peer that is away, or for which too much waits (send_backlog.h), is refused and
// counted, never parked: conversations repeat what matters. Bytes that are no ZeroMQ, half
// greetings and messages over 64 MiB cost their own connection only, and are counted. So does
// holding too much of what is no whole message yet, or was not taken (connection_guard.h).
//
// With keys every byte is encrypted, both sides prove who they are, and a peer's routing id begins
// with the name of its key and ends with a secret, so that nobody speaks as another or hears what
// is for it. Without keys an endpoint is one of this machine, and a router admits only its own
// user (local_admission.h).
#pragma once

#include <memory>

#include "common/net/connection_guard.h"
#include "common/net/send_backlog.h"
#include "common/net/transport.h"

namespace warpsmith {

constexpr int64_t kMaxMessageBytes = 64 << 20;

class ZmqTransport : public Transport {
 public:
  ~ZmqTransport() override;
  Status Send(Envelope envelope) override;
  std::optional<Envelope> Receive(Duration timeout) override;
  void Wake() override;

  // The address in force; where the port was "*", the one that was given.
  std::string endpoint() const;
  TransportCounters counters() const override;

 protected:
  struct Socket;
  explicit ZmqTransport(std::unique_ptr<Socket> socket);

 private:
  std::unique_ptr<Socket> socket_;
};

class RouterTransport : public ZmqTransport {
 public:
  // kExhausted: the address is taken. kInvalidInput: it is no address of this machine.
  // Without keys also any address that other machines can reach.
  static Result<std::unique_ptr<RouterTransport>> Bind(const std::string& endpoint,
                                                       std::optional<ServerKeys> keys = {},
                                                       ConnectionLimits limits = {},
                                                       BacklogLimits backlog = {});

 private:
  using ZmqTransport::ZmqTransport;
};

class DealerTransport : public ZmqTransport {
 public:
  // `endpoint` may list a server and its standbys, of which only one listens (EndpointsOf).
  // Connects, and connects again, in the background. `routing_id` (1 to 255 bytes, the first not
  // NUL) names this incarnation to the other side. kInvalidInput: no address at all.
  // Without keys also any other machine's. Where more than `held_bytes` have come and were not
  // taken, a Receive breaks the connection.
  static Result<std::unique_ptr<DealerTransport>> Connect(
      const std::string& endpoint, const std::string& routing_id,
      const std::optional<ClientKeys>& keys = {}, std::optional<size_t> held_bytes = {});

 private:
  using ZmqTransport::ZmqTransport;
};

// Whether only programs of this machine can be at the other end.
bool IsOfThisMachine(const std::string& endpoint);

// A fresh pair.
CurveKeys MakeCurveKeys();

// A routing id that no other incarnation has: `word`, the host, the process, and 64 random bits.
std::string MakeRoutingId(const std::string& word);

}  // namespace warpsmith
