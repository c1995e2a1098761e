// What the connections of a ZeroMQ socket on TCP hold: how many they are, and how many bytes came
// in that made no whole message yet, or one that nobody has taken. libzmq bounds neither: a peer
// that sends the better part of a message and stops keeps it in memory for as long as it likes.
// Who has most is disconnected when all hold too much. When they are too many, one goes that has
// never delivered a message, the oldest of the address that has most of those: so strangers, who
// cannot deliver any where keys are asked for, push out each other. Where that would be the
// newcomer, the newest of the key that has most goes instead, unless it is its only one. Peers on a
// Unix socket are programs of the same user's machine and only counted. One thread owns it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/clock.h"
#include "common/net/connection_handle.h"

namespace warpsmith {

struct ConnectionLimits {
  size_t connections = 4096;         // or half of the descriptors that this process may open
  size_t held_bytes = 512ull << 20;  // of all connections together: eight of the largest messages
};

class ConnectionGuard {
 public:
  explicit ConnectionGuard(ConnectionLimits limits);
  // Where the socket listens, once it does.
  void Listen(const std::string& endpoint);
  // For a socket that connects instead, to somebody who is not trusted with its memory.
  void Dial(const std::string& endpoint);

  // Descriptors are libzmq's, and may be closed or another's by the time that one hears of them.
  void Accepted(int fd, TimePoint now);
  void Disconnected(int fd);
  // A message of so many bytes was taken. `key`: its sender's name; empty without keys.
  void Delivered(int fd, size_t bytes, std::string_view key);
  // Looks at what is held, and disconnects who has most until it is little enough.
  void Look(TimePoint now);

  size_t connections() const { return connections_.size(); }
  size_t held_bytes() const { return held_; }
  uint64_t turned_away() const { return turned_away_; }

 private:
  struct Connection {
    ConnectionHandle socket;
    std::string address = {};  // of the other end
    uint64_t number = 0;       // in the order of coming
    bool heard = false;
    std::string key = {};  // its name, once heard
    uint64_t delivered = 0;
    uint64_t held = 0;
    TimePoint looked{};
  };
  int OldestOfTheLargestCrowd() const;
  std::optional<int> NewestOfTheKeyWithMost() const;
  void LeaveCrowd(const Connection& connection);
  void TurnAway(int fd);
  bool IsOurs(int fd) const;

  ConnectionLimits limits_;
  int port_ = 0;        // 0: none of TCP
  bool dials_ = false;  // the port is the other end's
  std::map<int, Connection> connections_;
  // Those that were never heard: by address and number, their descriptors. No crowd is empty.
  std::map<std::string, std::map<uint64_t, int>> crowds_;
  uint64_t accepted_ = 0;
  size_t held_ = 0;
  uint64_t turned_away_ = 0;
};

}  // namespace warpsmith
