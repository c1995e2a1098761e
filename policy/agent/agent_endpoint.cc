#include "policy/agent/agent_endpoint.h"

#include <fmt/format.h>
#include <sys/socket.h>

#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <cerrno>
#include <utility>

#include "policy/agent/core/request_filter.h"

namespace warpsmith {
namespace {

namespace http = boost::beast::http;

constexpr size_t kMaxAgentConnections = 8;

bool ClientHasLeft(const UniqueFd& socket) {
  pollfd closed{socket.get(), POLLRDHUP, 0};
  return poll(&closed, 1, 0) > 0;
}

}  // namespace

struct AgentEndpoint::Connection {
  enum class State { kReading, kWaiting, kStreaming, kWriting };

  UniqueFd socket;
  State state = State::kReading;
  http::request_parser<http::string_body> parser;
  std::string bytes;  // They are not parsed yet, or not sent yet.
};

AgentEndpoint::AgentEndpoint(UniqueFd listener) : listener_(std::move(listener)) {}
AgentEndpoint::~AgentEndpoint() = default;

void AgentEndpoint::AddDescriptors(std::vector<pollfd>& descriptors) const {
  if (connections_.size() < kMaxAgentConnections)
    descriptors.push_back({listener_.get(), POLLIN, 0});
  for (const auto& [id, one] : connections_) {
    const bool reads = one->state == Connection::State::kReading;
    const int writes =
        one->bytes.empty() || one->state == Connection::State::kWaiting ? 0 : POLLOUT;
    descriptors.push_back(
        {one->socket.get(), static_cast<int16_t>(reads ? POLLIN : POLLRDHUP | writes), 0});
  }
}

void AgentEndpoint::Serve() {
  while (connections_.size() < kMaxAgentConnections) {
    UniqueFd socket(accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
    if (!socket.valid()) break;
    Connection& connection = *(connections_[++accepted_] = std::make_unique<Connection>());
    connection.socket = std::move(socket);
    connection.parser.body_limit(kMaxBodyBytes);
    connection.parser.eager(true);
  }
  for (auto at = connections_.begin(); at != connections_.end();) {
    Connection& one = *at->second;
    bool stays = one.state == Connection::State::kReading ? ReadFrom(at->first, one)
                                                          : !ClientHasLeft(one.socket);
    if (stays && one.state >= Connection::State::kStreaming) stays = WriteTo(one);
    at = stays ? std::next(at) : connections_.erase(at);
  }
}

bool AgentEndpoint::ReadFrom(uint64_t id, Connection& connection) {
  constexpr size_t kReadBytes = 64 << 10;
  std::string& bytes = connection.bytes;
  const size_t kept = bytes.size();
  bytes.resize(kept + kReadBytes);
  const ssize_t count = recv(connection.socket.get(), &bytes[kept], kReadBytes, 0);
  bytes.resize(kept + static_cast<size_t>(std::max<ssize_t>(count, 0)));
  if (count <= 0) return count < 0 && (errno == EAGAIN || errno == EINTR);

  boost::system::error_code error;
  while (!error && !bytes.empty() && !connection.parser.is_done())
    bytes.erase(0, connection.parser.put(boost::asio::buffer(bytes), error));
  if (error == http::error::body_limit) {
    Respond(id, AgentError(413, fmt::format("a request may have {} MiB", kMaxBodyBytes >> 20)));
  } else if ((error && error != http::error::need_more) || bytes.size() > 2 * kReadBytes) {
    Respond(id, AgentError(400, "this is not an HTTP request"));
  } else if (connection.parser.is_done()) {
    auto message = connection.parser.release();
    const std::string target(message.target());
    Request request{id, std::string(message.method_string()), target.substr(0, target.find('?')),
                    std::move(message.body())};
    for (const auto& header : message)
      request.api_headers.push_back(
          fmt::format("{}: {}", std::string(header.name_string()), std::string(header.value())));
    request.api_headers = ForwardedHeaders(std::move(request.api_headers));
    requests_.push_back(std::move(request));
    connection.state = Connection::State::kWaiting;
  }
  return true;
}

bool AgentEndpoint::WriteTo(Connection& connection) {
  std::string& bytes = connection.bytes;
  const ssize_t count = send(connection.socket.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
  if (count < 0) return errno == EAGAIN || errno == EINTR;
  bytes.erase(0, static_cast<size_t>(count));
  return !bytes.empty() || connection.state == Connection::State::kStreaming;
}

std::optional<AgentEndpoint::Request> AgentEndpoint::Next() {
  std::erase_if(requests_, [&](const Request& request) { return !IsOpen(request.connection); });
  if (requests_.empty()) return std::nullopt;
  Request request = std::move(requests_.front());
  requests_.pop_front();
  return request;
}

void AgentEndpoint::Respond(uint64_t connection, const AgentResponse& response) {
  if (!IsOpen(connection)) return;
  Connection& one = *connections_.at(connection);
  one.state = Connection::State::kWriting;
  one.bytes = fmt::format(
      "HTTP/1.1 {} {}\r\nContent-Type: {}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{}",
      response.status,
      std::string(
          http::obsolete_reason(http::int_to_status(static_cast<unsigned>(response.status)))),
      response.is_stream ? "text/event-stream" : "application/json", response.body.size(),
      response.body);
}

void AgentEndpoint::Stream(uint64_t connection, const std::vector<std::string>& headers,
                           std::string_view bytes) {
  if (!IsOpen(connection) || bytes.empty()) return;
  Connection& one = *connections_.at(connection);
  if (std::exchange(one.state, Connection::State::kStreaming) == Connection::State::kWaiting) {
    one.bytes =
        "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n"
        "Connection: close\r\n";
    for (const std::string& line : ForwardedHeaders(headers)) one.bytes += line + "\r\n";
    one.bytes += "\r\n";
  }
  one.bytes += fmt::format("{:x}\r\n{}\r\n", bytes.size(), bytes);
}

void AgentEndpoint::EndStream(uint64_t connection, bool is_whole) {
  if (!IsOpen(connection)) return;
  Connection& one = *connections_.at(connection);
  one.state = Connection::State::kWriting;
  if (is_whole) one.bytes += "0\r\n\r\n";
  if (one.bytes.empty()) connections_.erase(connection);
}

}  // namespace warpsmith
