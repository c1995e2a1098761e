// Test support: the other end of a TCP connection, byte by byte.
#pragma once

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <string>

#include "common/base/unique_fd.h"

namespace warpsmith {

// A free port of this machine.
struct Listener {
  Listener() {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    EXPECT_EQ(::bind(fd.get(), reinterpret_cast<sockaddr*>(&address), size), 0);
    EXPECT_EQ(::getsockname(fd.get(), reinterpret_cast<sockaddr*>(&address), &size), 0);
    EXPECT_EQ(::listen(fd.get(), 1), 0);
    endpoint = "tcp://127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  }
  UniqueFd fd{::socket(AF_INET, SOCK_STREAM, 0)};
  std::string endpoint;
};

// A TCP peer that speaks no ZeroMQ.
class Stranger {
 public:
  explicit Stranger(const std::string& endpoint, const char* from = "127.0.0.1")
      : fd_(::socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = ::inet_addr(from);
    EXPECT_EQ(::bind(fd_, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
    address.sin_port =
        htons(static_cast<uint16_t>(std::stoi(endpoint.substr(endpoint.rfind(':') + 1))));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(::connect(fd_, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
  }
  explicit Stranger(const Listener& listener)
      : fd_(::accept(listener.fd.get(), nullptr, nullptr)) {}
  ~Stranger() { ::close(fd_); }
  void Say(const std::string& bytes) {
    // The other side may close in the middle.
    [[maybe_unused]] ssize_t n = ::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
  }
  // Sends the beginning of a message of 32 MB, and no more.
  void SayHalf(size_t bytes) {
    Say(Greeting() + std::string("\x02\0\0\0\0\x02\0\0\0", 9) + std::string(bytes, 'x'));
  }
  // All of a handshake without keys (https://rfc.zeromq.org/spec/23).
  void GreetAsARouter() {
    Greet(std::string("\x04\x1c\x05READY\x0bSocket-Type\0\0\0\x06ROUTER", 30));
  }
  void GreetAsTheDealerW1() {
    Greet(std::string("\x04\x2b\x05READY\x0bSocket-Type\0\0\0\6DEALER\x08Identity\0\0\0\2w1", 45));
  }
  bool IsClosed() {
    char byte;
    for (;;) {
      const ssize_t n = ::recv(fd_, &byte, 1, MSG_DONTWAIT);
      if (n <= 0) return n == 0 || errno != EAGAIN;
    }
  }

 private:
  void Greet(const std::string& ready) {
    Say(Greeting());
    char theirs[65];  // greeting, and the beginning of its READY
    EXPECT_EQ(::recv(fd_, theirs, sizeof theirs, MSG_WAITALL), 65);
    Say(ready);
  }
  static std::string Greeting() {
    return std::string("\xff\0\0\0\0\0\0\0\x01\x7f\x03\0NULL", 16) + std::string(48, '\0');
  }

  int fd_;
};

}  // namespace warpsmith
