// The HTTP server of one agent. It never blocks, and it bounds what a hostile client can make it
// hold. Each connection carries one request.
#pragma once

#include <poll.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/unique_fd.h"
#include "policy/agent/core/agent_response.h"

namespace warpsmith {

class AgentEndpoint {
 public:
  static constexpr size_t kMaxBodyBytes = 8 << 20;

  struct Request {
    uint64_t connection = 0;
    std::string method, path, body;
    std::vector<std::string> api_headers;  // These lines go on to the model's server.
  };

  // `listener` must be non-blocking.
  explicit AgentEndpoint(UniqueFd listener);
  ~AgentEndpoint();
  AgentEndpoint(const AgentEndpoint&) = delete;
  AgentEndpoint& operator=(const AgentEndpoint&) = delete;

  void AddDescriptors(std::vector<pollfd>& descriptors) const;
  // Accepts, reads and writes what is possible now.
  void Serve();
  // Returns the oldest whole request, which then needs a response.
  [[nodiscard]] std::optional<Request> Next();
  // The next three do nothing if the client has closed the connection.
  void Respond(uint64_t connection, const AgentResponse& response);
  // Sends a part of an event stream. Only the first call's header lines are sent.
  void Stream(uint64_t connection, const std::vector<std::string>& headers, std::string_view bytes);
  // Without `is_whole`, the client sees that the stream has broken off.
  void EndStream(uint64_t connection, bool is_whole);
  [[nodiscard]] bool IsOpen(uint64_t connection) const { return connections_.contains(connection); }

  [[nodiscard]] uint64_t connections_accepted() const { return accepted_; }

 private:
  struct Connection;

  // Each returns false when the connection is to be closed.
  bool ReadFrom(uint64_t id, Connection& connection);
  static bool WriteTo(Connection& connection);

  UniqueFd listener_;
  uint64_t accepted_ = 0;
  std::map<uint64_t, std::unique_ptr<Connection>> connections_;
  std::deque<Request> requests_;
};

}  // namespace warpsmith
