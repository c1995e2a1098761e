#include "puller/http_listener.h"

#include <atomic>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>
#include <filesystem>
#include <thread>
#include <utility>

#include "common/base/parse.h"
#include "common/net/peer_user.h"

namespace warpsmith {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using Protocol = asio::generic::stream_protocol;

constexpr int kMostConnections = 512;
constexpr size_t kMostSocketPath = 107;
constexpr auto kReadLimit = std::chrono::seconds(10);

Result<Protocol::endpoint> EndpointOf(const std::string& address, bool local_only) {
  if (address.starts_with('/') && address.size() <= kMostSocketPath) {
    std::error_code ignored;
    if (std::filesystem::is_socket(address, ignored)) std::filesystem::remove(address, ignored);
    return Protocol::endpoint(asio::local::stream_protocol::endpoint(address));
  }
  const size_t colon = address.rfind(':');
  std::string host = address.substr(0, colon);
  std::erase_if(host, [](char c) { return c == '[' || c == ']'; });
  boost::system::error_code error;
  const auto ip = asio::ip::make_address(host, error);
  const auto port = ParseWhole<uint16_t>(address.substr(colon + 1));
  if (error || !port)
    return Fail(ErrorCode::kInvalidInput, "listen: write IP:PORT, as 0.0.0.0:7412");
  if (local_only && !ip.is_loopback())
    return Fail(ErrorCode::kInvalidInput, "listen: other hosts can reach " + address +
                                              ", so the model needs a key: give it "
                                              "key_env or key_file in the list of models");
  return Protocol::endpoint(asio::ip::tcp::endpoint(ip, *port));
}

// Each connection has its own context, which bounds the time that a silent client holds a thread.
struct Connection {
  asio::io_context context;
  Protocol::socket socket{context};

  void Serve(const HttpListener::Handler& handler, bool only_owner) {
    boost::beast::flat_buffer buffer;
    http::request<http::string_body> request;
    bool read = false;
    http::async_read(socket, buffer, request,
                     [&](boost::system::error_code error, size_t) { read = !error; });
    context.run_for(kReadLimit);
    if (!read) {
      boost::system::error_code ignored;
      socket.close(ignored);
      context.run();  // The aborted read still refers to the buffers above.
      return;
    }
    HttpResponse reply{403, R"({"error": "without a key, the puller serves only its own user"})"};
    if (!only_owner || PeerIsOwner(socket.native_handle()))
      reply = handler({std::string(request.method_string()), std::string(request.target()),
                       std::string(request[http::field::authorization]), request.body()});
    http::response<http::string_body> response;
    response.result(static_cast<unsigned>(reply.status));
    const bool has_metrics = request.target() == "/metrics" && reply.status == 200;
    response.set(http::field::content_type,
                 has_metrics ? "text/plain; version=0.0.4" : "application/json");
    response.keep_alive(false);
    response.body() = std::move(reply.body);
    response.prepare_payload();
    boost::system::error_code client_gone;
    http::write(socket, response, client_gone);
  }
};

}  // namespace

struct HttpListener::Parts {
  asio::io_context context;
  asio::basic_socket_acceptor<Protocol> acceptor{context};
  std::atomic<int> connections = 0;
  bool only_owner = false;
};

HttpListener::HttpListener() : parts_(std::make_unique<Parts>()) {}
HttpListener::~HttpListener() = default;

Result<std::unique_ptr<HttpListener>> HttpListener::Open(const std::string& address,
                                                         bool local_only) {
  ASSIGN_OR_RETURN(const Protocol::endpoint endpoint, EndpointOf(address, local_only));
  std::unique_ptr<HttpListener> listener(new HttpListener());
  listener->parts_->only_owner = local_only;
  auto& acceptor = listener->parts_->acceptor;
  try {
    acceptor.open(endpoint.protocol());
    acceptor.set_option(asio::socket_base::reuse_address(true));
    acceptor.bind(endpoint);
    acceptor.listen();
  } catch (const boost::system::system_error& error) {
    return Fail(ErrorCode::kExhausted,
                "cannot listen at " + address + ": " + error.code().message());
  }
  return listener;
}

void HttpListener::Serve(const Handler& handler) {
  for (;;) {
    auto connection = std::make_unique<Connection>();
    boost::system::error_code error;
    parts_->acceptor.accept(connection->socket, error);
    if (error)
      std::this_thread::sleep_for(std::chrono::milliseconds(100));  // Descriptors may be out.
    if (error || parts_->connections >= kMostConnections) continue;
    ++parts_->connections;
    std::thread([this, &handler, connection = std::move(connection)] {
      connection->Serve(handler, parts_->only_owner);
      --parts_->connections;
    }).detach();
  }
}

}  // namespace warpsmith
