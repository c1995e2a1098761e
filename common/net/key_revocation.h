// Closes a server's connections once their key is removed, or gets another role or tenant. CURVE
// itself checks a key only in the handshake. One thread owns this object.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "common/base/clock.h"
#include "common/base/peers.h"
#include "common/net/connection_handle.h"

namespace warpsmith {

class KeyRevocation {
 public:
  explicit KeyRevocation(const ServerKeys& keys) : read_(keys.admitted) {}

  // Returns whether a message from this connection may be delivered, and otherwise closes it.
  [[nodiscard]] bool Allows(int fd, const std::string& public_key, const PeerIdentity& who);
  void Disconnected(int fd) { connections_.erase(fd); }
  // Reads the keys again if a second has passed, and closes the connections of revoked ones.
  void Look(TimePoint now);

 private:
  struct Connection {
    ConnectionHandle handle;
    std::string public_key;
    PeerIdentity who;
  };

  void Read();
  [[nodiscard]] bool IsAdmitted(const Connection& connection) const;

  decltype(ServerKeys::admitted) read_;
  std::optional<std::map<std::string, PeerIdentity>> admitted_;
  TimePoint next_read_{};
  std::map<int, Connection> connections_;
};

}  // namespace warpsmith
