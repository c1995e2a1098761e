#include "common/net/http_listener.h"

#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <future>
#include <utility>

#include "common/base/parse.h"

namespace warpsmith {
namespace {

namespace http = boost::beast::http;

bool ClientHasLeft(const UniqueFd& socket) {
  pollfd closed{socket.get(), POLLRDHUP, 0};
  return poll(&closed, 1, 0) > 0;
}

union SocketAddress {
  sockaddr any;
  sockaddr_in v4;
  sockaddr_in6 v6;
  sockaddr_un path;
};

std::optional<SocketAddress> ResolveListenAddress(const std::string& text) {
  SocketAddress address{.path = {.sun_family = AF_UNIX, .sun_path = {}}};
  if (text.starts_with('/') && text.size() < sizeof address.path.sun_path) {
    text.copy(address.path.sun_path, text.size());
    return address;
  }
  const size_t colon = text.rfind(':');
  if (colon == std::string::npos || !ParseWhole<uint16_t>(text.substr(colon + 1)))
    return std::nullopt;
  std::string host = text.substr(0, colon);
  std::erase_if(host, [](char c) { return c == '[' || c == ']'; });
  const addrinfo wanted{.ai_family = host.find(':') == std::string::npos ? AF_INET : AF_INET6};
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), &text[colon + 1], &wanted, &found) != 0) return std::nullopt;
  std::memcpy(&address, found->ai_addr, found->ai_addrlen);
  freeaddrinfo(found);
  return address;
}

}  // namespace

Result<ListeningSocket> ListenAt(const std::string& address) {
  std::optional<SocketAddress> at = ResolveListenAddress(address);
  if (!at) return Fail(ErrorCode::kInvalidInput, "`" + address + "` is not HOST:PORT");
  const int family = at->any.sa_family, on = 1, off = 0;
  if (std::error_code ignored; family == AF_UNIX && std::filesystem::is_socket(address, ignored))
    std::filesystem::remove(address, ignored);
  UniqueFd fd(socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (fd.valid()) setsockopt(fd.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (fd.valid() && family == AF_INET6)
    setsockopt(fd.get(), IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  socklen_t size = sizeof *at;
  if (!fd.valid() || bind(fd.get(), &at->any, family == AF_UNIX ? sizeof at->path : size) != 0 ||
      listen(fd.get(), SOMAXCONN) != 0 || getsockname(fd.get(), &at->any, &size) != 0)
    return Fail(errno == EADDRINUSE ? ErrorCode::kExhausted : ErrorCode::kInvalidInput,
                fmt::format("cannot listen at `{}`: {}", address, std::strerror(errno)));
  if (family == AF_UNIX) return ListeningSocket{std::move(fd)};
  if (family == AF_INET6)
    return ListeningSocket{std::move(fd), ntohs(at->v6.sin6_port),
                           IN6_IS_ADDR_LOOPBACK(&at->v6.sin6_addr) != 0};
  return ListeningSocket{std::move(fd), ntohs(at->v4.sin_port),
                         ntohl(at->v4.sin_addr.s_addr) >> 24 == IN_LOOPBACKNET};
}

struct HttpListener::Connection {
  enum class State { kReading, kWaiting, kStreaming, kWriting };

  UniqueFd socket;
  State state = State::kReading;
  http::request_parser<http::string_body> parser;
  std::string bytes;  // They are not parsed yet, or not sent yet.
  TimePoint waits_since = std::chrono::steady_clock::now();  // for the client
};

HttpListener::HttpListener(UniqueFd socket, Options options)
    : socket_(std::move(socket)), options_(std::move(options)) {}
HttpListener::~HttpListener() = default;

void HttpListener::ServeInThreads(const std::function<Reply(const Request&)>& handler,
                                  const std::stop_token& stop) {
  constexpr int kIdlePollMs = 100, kBusyPollMs = 5;
  std::map<uint64_t, std::future<Reply>> replies;
  while (!stop.stop_requested()) {
    std::vector<pollfd> descriptors;
    AddDescriptors(descriptors);
    poll(descriptors.data(), descriptors.size(), replies.empty() ? kIdlePollMs : kBusyPollMs);
    Serve();
    // If no thread can be started, std::async defers the call, and get() below makes it.
    while (const auto request = Next())
      replies[request->connection] = std::async(handler, *request);
    for (auto at = replies.begin(); at != replies.end();) {
      const bool runs = at->second.wait_for(Duration::zero()) == std::future_status::timeout;
      if (!runs) Respond(at->first, at->second.get());
      at = runs ? std::next(at) : replies.erase(at);
    }
  }
}

void HttpListener::AddDescriptors(std::vector<pollfd>& descriptors) const {
  if (connections_.size() < options_.max_connections && !lacks_descriptors_)
    descriptors.push_back({socket_.get(), POLLIN, 0});
  for (const auto& [id, one] : connections_) {
    const bool reads = one->state == Connection::State::kReading;
    const int writes =
        one->bytes.empty() || one->state == Connection::State::kWaiting ? 0 : POLLOUT;
    const int events = reads ? POLLIN : writes | (options_.watches_clients ? POLLRDHUP : 0);
    if (events != 0) descriptors.push_back({one->socket.get(), static_cast<int16_t>(events), 0});
  }
}

void HttpListener::Serve() {
  while (connections_.size() < options_.max_connections) {
    UniqueFd socket(accept4(socket_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
    lacks_descriptors_ = !socket.valid() && (errno == EMFILE || errno == ENFILE);
    if (!socket.valid()) break;
    Connection& connection = *(connections_[++accepted_] = std::make_unique<Connection>());
    connection.socket = std::move(socket);
    connection.parser.body_limit(options_.max_body_bytes);
    connection.parser.eager(true);
  }
  for (auto at = connections_.begin(); at != connections_.end();)
    at = Advance(at->first, *at->second) ? std::next(at) : connections_.erase(at);
}

bool HttpListener::Advance(uint64_t id, Connection& connection) {
  if (connection.state == Connection::State::kReading
          ? !ReadFrom(id, connection)
          : options_.watches_clients && ClientHasLeft(connection.socket))
    return false;
  if (connection.state == Connection::State::kWaiting) return true;
  if (connection.state != Connection::State::kReading && !WriteTo(connection)) return false;
  return std::chrono::steady_clock::now() - connection.waits_since < options_.client_limit;
}

bool HttpListener::ReadFrom(uint64_t id, Connection& connection) {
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
    Respond(id, options_.refusal(
                    413, fmt::format("a request may have {} MiB", options_.max_body_bytes >> 20)));
  } else if ((error && error != http::error::need_more) || bytes.size() > 2 * kReadBytes) {
    Respond(id, options_.refusal(400, "this is not an HTTP request"));
  } else if (connection.parser.is_done()) {
    auto message = connection.parser.release();
    const std::string target(message.target());
    Request request{.connection = id,
                    .socket = connection.socket.get(),
                    .method = std::string(message.method_string()),
                    .path = target.substr(0, target.find('?')),
                    .body = std::move(message.body()),
                    .authorization = std::string(message[http::field::authorization])};
    for (const auto& header : message)
      request.headers.push_back(
          fmt::format("{}: {}", std::string(header.name_string()), std::string(header.value())));
    requests_.push_back(std::move(request));
    connection.state = Connection::State::kWaiting;
  }
  return true;
}

bool HttpListener::WriteTo(Connection& connection) {
  std::string& bytes = connection.bytes;
  const ssize_t count = send(connection.socket.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
  if (count < 0) return errno == EAGAIN || errno == EINTR;
  bytes.erase(0, static_cast<size_t>(count));
  connection.waits_since = std::chrono::steady_clock::now();
  return !bytes.empty() || connection.state == Connection::State::kStreaming;
}

std::optional<HttpListener::Request> HttpListener::Next() {
  std::erase_if(requests_, [&](const Request& request) { return !IsOpen(request.connection); });
  if (requests_.empty()) return std::nullopt;
  Request request = std::move(requests_.front());
  requests_.pop_front();
  return request;
}

void HttpListener::Respond(uint64_t connection, const Reply& reply) {
  if (!IsOpen(connection)) return;
  Connection& one = *connections_.at(connection);
  one.state = Connection::State::kWriting;
  one.bytes = fmt::format(
      "HTTP/1.1 {} {}\r\nContent-Type: {}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{}",
      reply.status,
      std::string(http::obsolete_reason(http::int_to_status(static_cast<unsigned>(reply.status)))),
      reply.content_type, reply.body.size(), reply.body);
}

void HttpListener::Stream(uint64_t connection, const std::vector<std::string>& headers,
                          std::string_view bytes) {
  if (!IsOpen(connection) || bytes.empty()) return;
  Connection& one = *connections_.at(connection);
  if (std::exchange(one.state, Connection::State::kStreaming) == Connection::State::kWaiting) {
    one.bytes =
        "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n"
        "Connection: close\r\n";
    for (const std::string& line : headers) one.bytes += line + "\r\n";
    one.bytes += "\r\n";
  }
  one.bytes += fmt::format("{:x}\r\n{}\r\n", bytes.size(), bytes);
}

void HttpListener::EndStream(uint64_t connection, bool is_whole) {
  if (!IsOpen(connection)) return;
  Connection& one = *connections_.at(connection);
  one.state = Connection::State::kWriting;
  if (is_whole) one.bytes += "0\r\n\r\n";
  if (one.bytes.empty()) connections_.erase(connection);
}

}  // namespace warpsmith
