#include "gateway/shell/http_connection.h"

#include <fmt/format.h>
#include <sys/socket.h>

#include <boost/beast/core/buffers_to_string.hpp>
#include <boost/beast/http/error.hpp>
#include <chrono>
#include <utility>

namespace warpsmith {
namespace {

constexpr std::chrono::seconds kIdleTimeout{75};      // A whole request header must arrive in it.
constexpr std::chrono::seconds kTransferTimeout{30};  // Each read or write must end in it.
constexpr std::chrono::seconds kDrainTimeout{2};
constexpr size_t kHeaderReadBytes = 4 << 10;
constexpr size_t kTransferBytes = 64 << 10;

}  // namespace

HttpConnection::HttpConnection(boost::asio::ip::tcp::socket socket, boost::asio::ssl::context* tls)
    : tcp_(std::move(socket)) {
  Error ignored;
  tcp_.socket().set_option(boost::asio::ip::tcp::no_delay(true), ignored);
  if (tls != nullptr) tls_.emplace(tcp_, *tls);
}

HttpConnection::Operation HttpConnection::Handshake() {
  Error error;
  tcp_.expires_after(kTransferTimeout);
  if (tls_) co_await tls_->async_handshake(boost::asio::ssl::stream_base::server, Into(error));
  co_return error;
}

HttpConnection::Operation HttpConnection::ReadHeader(Parser& parser) {
  Error error;
  tcp_.expires_after(kIdleTimeout);
  while (!error && !parser.is_header_done()) error = co_await ParseSome(parser);
  co_return error;
}

HttpConnection::Operation HttpConnection::ReadBody(Parser& parser) {
  Error error;
  while (!error && !parser.is_done()) {
    tcp_.expires_after(kTransferTimeout);
    error = co_await ParseSome(parser);
  }
  co_return error;
}

HttpConnection::Operation HttpConnection::ParseSome(Parser& parser) {
  Error error;
  while (!error) {
    if (input_.size() > 0) {
      input_.consume(parser.put(input_.data(), error));
      if (error != boost::beast::http::error::need_more) break;
    }
    // The parser does not limit the length of a chunk's header or trailer.
    if (input_.size() > kTransferBytes) co_return boost::beast::http::error::header_limit;
    const auto room = input_.prepare(parser.is_header_done() ? kTransferBytes : kHeaderReadBytes);
    size_t count = 0;
    if (tls_)
      count = co_await tls_->async_read_some(room, Into(error));
    else
      count = co_await tcp_.async_read_some(room, Into(error));
    input_.commit(count);
  }
  co_return error;
}

HttpConnection::Operation HttpConnection::WriteMessage(const Header& header,
                                                       std::string_view body) {
  const Header::writer fields(header, header.version(), header.result_int());
  // The header and the start of the body share a packet.
  const std::string_view start = body.substr(0, kTransferBytes);
  const std::string first = boost::beast::buffers_to_string(fields.get()).append(start);
  Error error = co_await Write(first);
  if (!error) error = co_await Write(body.substr(start.size()));
  co_return error;
}

HttpConnection::Operation HttpConnection::WriteChunk(std::string_view chunk) {
  const std::string framed = fmt::format("{:x}\r\n{}\r\n", chunk.size(), chunk);
  co_return co_await Write(framed);
}

HttpConnection::Operation HttpConnection::Write(std::string_view bytes) {
  Error error;
  while (!error && !bytes.empty()) {
    const boost::asio::const_buffer rest(bytes.data(), bytes.size());
    tcp_.expires_after(kTransferTimeout);
    size_t count = 0;
    if (tls_)
      count = co_await tls_->async_write_some(rest, Into(error));
    else
      count = co_await tcp_.async_write_some(rest, Into(error));
    bytes.remove_prefix(count);
  }
  co_return error;
}

boost::asio::awaitable<void> HttpConnection::Drain() {
  EndOutput();
  tcp_.expires_after(kDrainTimeout);
  Error error;
  while (!error) co_await tcp_.async_read_some(input_.prepare(kTransferBytes), Into(error));
}

void HttpConnection::EndOutput() {
  Error ignored;
  tcp_.socket().shutdown(boost::asio::ip::tcp::socket::shutdown_send, ignored);
}

bool HttpConnection::ClientHasClosed() {
  char byte = 0;
  return ::recv(tcp_.socket().native_handle(), &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 0;
}

}  // namespace warpsmith
