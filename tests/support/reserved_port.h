// A loopback TCP port for a server that starts later, or that starts again.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <string>

#include "common/base/check.h"
#include "common/base/unique_fd.h"

namespace warpsmith {

// Holds a socket that is bound and never listens, so the kernel assigns the port to no other
// process. A server that sets SO_REUSEADDR can still listen there.
class ReservedPort {
 public:
  ReservedPort() {
    const int on = 1;
    sockaddr_in address{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof address;
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    const bool bound = ::setsockopt(socket_.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
                       ::bind(socket_.get(), generic, size) == 0 &&
                       ::getsockname(socket_.get(), generic, &size) == 0;
    CHECK(bound, "a loopback port is free");
    number_ = ntohs(address.sin_port);
  }

  [[nodiscard]] int number() const { return number_; }
  [[nodiscard]] std::string address() const { return "127.0.0.1:" + std::to_string(number_); }
  [[nodiscard]] std::string endpoint() const { return "tcp://" + address(); }

 private:
  UniqueFd socket_{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  int number_ = 0;
};

}  // namespace warpsmith
