// One client's HTTP/1.1 connection, with or without TLS. It belongs to the server's thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http/message.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <optional>
#include <string>
#include <string_view>

namespace warpsmith {

// Returns a completion token that stores an operation's error in place of throwing it.
inline auto Into(boost::system::error_code& error) {
  return boost::asio::redirect_error(boost::asio::use_awaitable, error);
}

// Beast parses and formats the messages in memory, and this class moves the bytes. Beast's own
// asynchronous operations would be compiled again for each kind of message and stream.
// Every operation has a timeout. After an error, the caller must close the connection.
class HttpConnection {
 public:
  using Error = boost::system::error_code;
  using Operation = boost::asio::awaitable<Error>;
  using Parser = boost::beast::http::request_parser<boost::beast::http::string_body>;
  using Header = boost::beast::http::response_header<>;

  // `tls` is null for plain HTTP.
  HttpConnection(boost::asio::ip::tcp::socket socket, boost::asio::ssl::context* tls);
  HttpConnection(const HttpConnection&) = delete;
  HttpConnection& operator=(const HttpConnection&) = delete;

  [[nodiscard]] Operation Handshake();
  [[nodiscard]] Operation ReadHeader(Parser& parser);
  [[nodiscard]] Operation ReadBody(Parser& parser);
  [[nodiscard]] Operation WriteMessage(const Header& header, std::string_view body = {});
  // Writes one chunk of a chunked body. An empty chunk ends the body.
  [[nodiscard]] Operation WriteChunk(std::string_view chunk);
  // Discards what a rejected client still sends. Closing at once would reset the connection before
  // the client reads the rejection.
  [[nodiscard]] boost::asio::awaitable<void> Drain();

  void EndOutput();
  [[nodiscard]] bool ClientHasClosed();

 private:
  // Lets the parser advance by one step. It reads from the socket if the buffer does not suffice.
  [[nodiscard]] Operation ParseSome(Parser& parser);
  [[nodiscard]] Operation Write(std::string_view bytes);

  boost::beast::tcp_stream tcp_;
  std::optional<boost::asio::ssl::stream<boost::beast::tcp_stream&>> tls_;
  boost::beast::flat_buffer input_;
};

}  // namespace warpsmith
