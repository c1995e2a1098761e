// Keeps other users of the machine out of a ZeroMQ server that has no keys.
//
// libzmq asks before it completes a handshake, but it does not say which connection is waiting. The
// server therefore closes every connection of another user, and only then admits all that wait.
// One thread owns this object.
#pragma once

#include <sys/types.h>

#include <set>
#include <string>
#include <utility>

namespace warpsmith {

class LocalAdmission {
 public:
  // `endpoint` is the server's bound address.
  explicit LocalAdmission(std::string endpoint) : endpoint_(std::move(endpoint)) {}

  // Returns true once libzmq has discarded all connections of other users that were accepted before
  // this call. Returns false if that cannot be established.
  [[nodiscard]] bool CloseOtherUsersConnections();

 private:
  [[nodiscard]] bool IsAcceptedConnection(int fd) const;

  std::string endpoint_;
  // These are the inodes of the owner's connections. A peer that has closed its end has no user any
  // more, but its last messages must still arrive.
  std::set<ino_t> admitted_;
};

}  // namespace warpsmith
