// The HTTP server of the small services: the metrics, the puller and an agent's endpoint. It bounds
// what a hostile client can make it hold. Each connection carries one request.
#pragma once

#include <poll.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/base/unique_fd.h"

namespace warpsmith {

struct ListeningSocket {
  UniqueFd fd;
  int port = 0;
  bool is_local = true;  // No other host can reach it.
};

// `address` is HOST:PORT or the absolute path of a Unix socket. Returns kExhausted if another
// process has the address, and kInvalidInput if it is no address of this machine.
[[nodiscard]] Result<ListeningSocket> ListenAt(const std::string& address);

// One thread owns the object. Only ServeInThreads blocks.
class HttpListener {
 public:
  struct Request {
    uint64_t connection = 0;
    int socket = -1;  // It is valid while the connection is open.
    std::string method, path, body, authorization;
    std::vector<std::string> headers;  // Each is "Name: value".
  };
  struct Reply {
    int status = 200;
    std::string body;
    std::string content_type = "application/json";
  };
  struct Options {
    size_t max_connections = 64;  // Further clients wait in the socket's backlog.
    size_t max_body_bytes = 1 << 20;
    // A client has this time to send its request, and to read each further part of the reply.
    Duration client_limit = Duration::max();
    // If set, a connection closes once its client stops sending, even while it awaits its reply.
    bool watches_clients = false;
    // Returns the reply to a request that is malformed or too large.
    std::function<Reply(int status, const std::string& why)> refusal = [](int status,
                                                                          const std::string& why) {
      return Reply{status, why + "\n", "text/plain"};
    };
  };

  // `socket` must be listening and non-blocking.
  HttpListener(UniqueFd socket, Options options);
  ~HttpListener();
  HttpListener(const HttpListener&) = delete;
  HttpListener& operator=(const HttpListener&) = delete;

  // Calls `handler` for each request on a thread of its own, until `stop`.
  void ServeInThreads(const std::function<Reply(const Request&)>& handler,
                      const std::stop_token& stop);

  // The other functions are for an owner with its own poll loop.
  void AddDescriptors(std::vector<pollfd>& descriptors) const;
  // Accepts, reads and writes what is possible now.
  void Serve();
  // Returns the oldest whole request, which then needs a response.
  [[nodiscard]] std::optional<Request> Next();
  // The next three do nothing if the connection is closed.
  void Respond(uint64_t connection, const Reply& reply);
  // Sends a part of an event stream. Only the first call's header lines are sent.
  void Stream(uint64_t connection, const std::vector<std::string>& headers, std::string_view bytes);
  // Without `is_whole`, the client sees that the stream has broken off.
  void EndStream(uint64_t connection, bool is_whole);
  [[nodiscard]] bool IsOpen(uint64_t connection) const { return connections_.contains(connection); }

  [[nodiscard]] uint64_t connections_accepted() const { return accepted_; }

 private:
  struct Connection;

  // Each returns false when the connection is to be closed.
  bool Advance(uint64_t id, Connection& connection);
  bool ReadFrom(uint64_t id, Connection& connection);
  static bool WriteTo(Connection& connection);

  UniqueFd socket_;
  const Options options_;
  uint64_t accepted_ = 0;
  bool lacks_descriptors_ = false;  // Polling the socket would then return at once, forever.
  std::map<uint64_t, std::unique_ptr<Connection>> connections_;
  std::deque<Request> requests_;
};

}  // namespace warpsmith
