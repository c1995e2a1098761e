#include "gateway/shell/server.h"

#include <algorithm>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/http/error.hpp>

#include "common/base/parse.h"
#include "common/client/client.h"
#include "common/metrics/sheet.h"
#include "common/net/peer_user.h"
#include "common/net/zmq_transport.h"
#include "common/runtime/log.h"
#include "gateway/shell/http_connection.h"
#include "gateway/shell/server_certificate.h"
#include "gateway/shell/token_file.h"

namespace warpsmith {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = boost::beast::http;
using boost::system::error_code;
using tcp = asio::ip::tcp;

constexpr uint32_t kMostHeaderBytes = 16 << 10;
constexpr Duration kCoordinator = std::chrono::seconds(10);

struct Place {
  std::string host, port;
};

Result<Place> PlaceOf(const std::string& listen) {
  const size_t colon = listen.rfind(':');
  if (colon == std::string::npos || !ParseWhole<uint16_t>(listen.substr(colon + 1)))
    return Fail(ErrorCode::kInvalidInput,
                "listen is `" + listen + "`; write HOST:PORT, as 127.0.0.1:7480");
  std::string host = listen.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  return Place{std::move(host), listen.substr(colon + 1)};
}

HttpRequest Plain(http::request<http::string_body>&& from) {
  HttpRequest request{.method = std::string(from.method_string()),
                      .target = std::string(from.target())};
  for (const auto& field : from) {
    std::string name(field.name_string());
    for (char& c : name)
      if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    request.headers[std::move(name)] = std::string(field.value());
  }
  request.body = std::move(from.body());
  return request;
}

// The parser's own limit does not count the fields that arrive with the request's first line.
size_t BytesOfFields(const http::fields& fields) {
  size_t bytes = std::string_view("\r\n").size();
  for (const auto& field : fields)
    bytes += field.name_string().size() + field.value().size() + std::string_view(": \r\n").size();
  return bytes;
}

// What to say to bytes that are no request of ours.
HttpReply Misread(const error_code& error, uint64_t most_body) {
  if (error == http::error::body_limit)
    return Problem(413, "The body is too long",
                   "send at most " + std::to_string(most_body) +
                       " bytes: send fewer candidates per request, or raise --max-body-mb");
  if (error == http::error::header_limit)
    return Problem(431, "The header is too long", "send at most 16 KiB of it");
  return Problem(400, "Malformed HTTP request", error.message());
}

}  // namespace

class Server::Parts {
 public:
  Parts(ServerSettings settings, Api api, TokenFile tokens, std::unique_ptr<GatewayLink> link)
      : settings_(std::move(settings)),
        api_(std::move(api)),
        tokens_(std::move(tokens)),
        rate_(settings_.requests_a_second),
        link_(std::move(link)) {}

  Status Open() {
    error_code error;
    if (!settings_.certificate.empty()) {
      ASSIGN_OR_RETURN(tls_,
                       ServerCertificate::Open(settings_.certificate, settings_.certificate_key));
    }
    ASSIGN_OR_RETURN(issuer_, OidcIssuer::Start(settings_.oidc));
    ASSIGN_OR_RETURN(const Place place, PlaceOf(settings_.listen));
    const auto found =
        tcp::resolver(io_).resolve(place.host, place.port, tcp::resolver::passive, error);
    if (error || found.empty())
      return Fail(ErrorCode::kInvalidInput, "listen: there is no address " + place.host);
    const tcp::endpoint endpoint = found.begin()->endpoint();
    acceptor_.open(endpoint.protocol(), error);
    if (!error) acceptor_.set_option(tcp::acceptor::reuse_address(true), error);
    if (!error) acceptor_.bind(endpoint, error);
    if (!error) acceptor_.listen(asio::socket_base::max_listen_connections, error);
    if (error)
      return Fail(
          error == asio::error::address_in_use ? ErrorCode::kExhausted : ErrorCode::kInvalidInput,
          "listen " + settings_.listen + ": " + error.message() +
              "; choose another address with --listen HOST:PORT");
    return {};
  }

  std::string address() const {
    const tcp::endpoint endpoint = acceptor_.local_endpoint();
    const std::string host = endpoint.address().to_string();
    return (tls_ ? "https://" : "http://") +
           (endpoint.address().is_v6() ? "[" + host + "]" : host) + ":" +
           std::to_string(endpoint.port());
  }

  void Run() {
    asio::co_spawn(io_, Accept(), asio::detached);
    io_.run();
  }
  void Stop() { asio::co_spawn(io_, DrainAndStop(), asio::detached); }

 private:
  // An idle connection stays open, because closing it would race with the client's next request.
  asio::awaitable<void> DrainAndStop() {
    draining_ = true;
    const TimePoint deadline = std::chrono::steady_clock::now() + settings_.drain_grace;
    asio::steady_timer pause(io_);
    if (settings_.drain_grace > Duration{}) LogInfo("gateway_draining");
    while (connections_ > 0 && std::chrono::steady_clock::now() < deadline) {
      error_code ignored;
      pause.expires_after(std::chrono::milliseconds(50));
      co_await pause.async_wait(Into(ignored));
    }
    io_.stop();
  }

  asio::awaitable<void> Accept() {
    asio::steady_timer pause(io_);
    for (;;) {
      error_code error;
      // Who comes while too many are here waits in the system's queue.
      if (connections_ < settings_.most_connections) {
        tcp::socket socket = co_await acceptor_.async_accept(Into(error));
        if (!error) {
          Welcome(std::move(socket));
          continue;
        }
      }
      pause.expires_after(std::chrono::milliseconds(50));  // also where no descriptor is left
      co_await pause.async_wait(Into(error));
    }
  }

  void Welcome(tcp::socket socket) {
    ++connections_;
    const std::shared_ptr<void> counted(nullptr, [this](void*) { --connections_; });
    asio::co_spawn(io_, Serve(std::move(socket), counted), asio::detached);
  }

  // One connection, request after request.
  asio::awaitable<void> Serve(tcp::socket socket, [[maybe_unused]] std::shared_ptr<void> counted) {
    const auto tls = tls_ ? tls_->Now(std::chrono::steady_clock::now()) : nullptr;
    const bool is_other_user = settings_.tokens.empty() && !PeerIsOwner(socket.native_handle());
    HttpConnection stream(std::move(socket), tls.get());
    error_code error = co_await stream.Handshake();
    for (bool more = !error; more;) {
      HttpConnection::Parser parser;
      parser.header_limit(kMostHeaderBytes);
      parser.body_limit(settings_.most_body_bytes);
      error = co_await stream.ReadHeader(parser);
      if (!error && BytesOfFields(parser.get()) > kMostHeaderBytes)
        error = http::error::header_limit;
      // Nobody's body is read, or kept, before his token is known.
      if (!error && (is_other_user || !parser.is_done())) {
        if (auto stranger = is_other_user ? OnlyForOwner() : WhyNoBody(parser.get())) {
          co_await Write(stream, std::move(*stranger), false);
          co_await stream.Drain();
          break;
        }
      }
      if (!error && beast::iequals(parser.get()[http::field::expect], "100-continue")) {
        HttpConnection::Header go_on;
        go_on.result(http::status::continue_);
        error = co_await stream.WriteMessage(go_on);
      }
      if (!error) error = co_await stream.ReadBody(parser);
      if (error) {
        if (error.category() != http::make_error_code(http::error::body_limit).category())
          break;  // it has gone, or was silent for too long
        co_await Write(stream, Misread(error, settings_.most_body_bytes), false);
        co_await stream.Drain();
        break;
      }
      const bool keep_alive = parser.keep_alive();
      HttpRequest request = Plain(parser.release());
      const bool goes_on = co_await Converse(stream, std::move(request), keep_alive);
      more = goes_on && keep_alive;
    }
    stream.EndOutput();
  }

  // Whether the connection can go on.
  asio::awaitable<bool> Converse(HttpConnection& stream, HttpRequest request, bool keep_alive) {
    // A sign-on is verified once, so that a token may expire during a long wait.
    std::optional<Result<SignOn>> sign_on;
    VerifySignOn verify;
    if (issuer_)
      verify = [&](std::string_view token) {
        if (!sign_on) sign_on = issuer_->Verify(token);
        return *sign_on;
      };
    Visitor visitor;
    const ExchangePtr exchange = Begin(request, verify, visitor);
    request.body = std::string();  // it may be large, and the exchange may take hours
    request.body.shrink_to_fit();
    std::vector<Result<ClientReply>> answers;
    asio::steady_timer timer(io_);
    bool streams = false;
    for (;;) {
      ExchangeStep step = exchange->Go(std::chrono::steady_clock::now(), std::move(answers));
      answers.clear();
      if (!step.say.empty()) {
        const bool written = co_await Say(stream, step.say, !streams);
        if (!written) co_return false;
        streams = true;
      }
      if (step.reply) {
        // Nobody waits for what is asked beside an answer.
        if (!step.ask.empty()) link_->Ask(visitor, std::move(step.ask), kCoordinator, [](auto) {});
        co_return co_await Write(stream, std::move(*step.reply), keep_alive);
      }
      if (step.ended) {
        const error_code error = co_await stream.WriteChunk({});
        co_return !error;
      }
      if (step.wait > Duration{}) {
        timer.expires_after(step.wait);
        error_code ignored;
        co_await timer.async_wait(Into(ignored));
      }
      if (stream.ClientHasClosed()) co_return false;
      if (IsRevoked(request, verify, visitor)) co_return false;
      answers = co_await Ask(visitor, std::move(step.ask));
    }
  }

  bool IsRevoked(const HttpRequest& request, const VerifySignOn& verify, const Visitor& visitor) {
    const auto again = Recognize(request, tokens_.Now(std::chrono::steady_clock::now()),
                                 settings_.holds_key, verify);
    return !std::holds_alternative<Visitor>(again) || std::get<Visitor>(again) != visitor;
  }

  std::optional<HttpReply> WhyNoBody(const http::request<http::string_body>& header) {
    VerifySignOn verify;
    if (issuer_) verify = std::bind_front(&OidcIssuer::Verify, issuer_.get());
    auto recognized = Recognize(Plain(http::request<http::string_body>(header)),
                                tokens_.Now(std::chrono::steady_clock::now()), false, verify);
    if (auto* refused = std::get_if<HttpReply>(&recognized)) return std::move(*refused);
    if (std::get<Visitor>(recognized).access > AccessLevel::kOpen) return std::nullopt;
    return NeedsToken();
  }

  static HttpReply OnlyForOwner() {
    return Problem(403, "This gateway serves only the user who started it",
                   "to share it, start it with --tokens FILE and give each user a token");
  }

  static HttpReply NeedsToken() {
    return Problem(401, "This needs a token",
                   "send `Authorization: Bearer TOKEN` with one of the gateway's tokens");
  }

  // For Prometheus (docs/reference/metrics.md).
  std::string Metrics() const {
    MetricSheet sheet;
    for (const auto& [status, count] : answered_)
      sheet.Add("warpsmith_gateway_requests_total", count, {{"status", std::to_string(status)}});
    sheet.Add("warpsmith_gateway_connections", connections_);
    return sheet.Text("gateway");
  }

  ExchangePtr Begin(HttpRequest& request, const VerifySignOn& verify, Visitor& visitor) {
    if (const std::string& prefix = settings_.path_prefix; !prefix.empty()) {
      // The page's addresses are relative, so its own must end with a slash.
      if (request.target == prefix)
        return Answered({.status = 308, .headers = {{"Location", prefix + "/"}}});
      if (request.target.starts_with(prefix + "/")) request.target.erase(0, prefix.size());
    }
    const TimePoint now = std::chrono::steady_clock::now();
    auto recognized = Recognize(request, tokens_.Now(now), settings_.holds_key, verify);
    if (auto* refused = std::get_if<HttpReply>(&recognized)) return Answered(std::move(*refused));
    visitor = std::get<Visitor>(recognized);
    const std::string path = request.target.substr(0, request.target.find('?'));
    // Whoever restarts what does not answer must not take a busy gateway for a dead one.
    if (path != "/healthz" && !rate_.Allow(now, visitor.id()))
      return Answered(Problem(429, "Too many requests",
                              "send several candidates in one request, or wait a moment"));
    if (path == "/metrics")
      return Answered(visitor.access > AccessLevel::kOpen ? HttpReply{200, Metrics(), kMetricsType}
                                                          : NeedsToken());
    return api_.Begin(request, visitor, SubmissionKey("http"));
  }

  asio::awaitable<GatewayLink::Answers> Ask(const Visitor& visitor,
                                            std::vector<ClientRequest> questions) {
    struct Waiting {
      explicit Waiting(asio::io_context& io) : timer(io, asio::steady_timer::time_point::max()) {}
      asio::steady_timer timer;
      GatewayLink::Answers answers;
    };
    const auto waiting = std::make_shared<Waiting>(io_);
    link_->Ask(visitor, std::move(questions), kCoordinator,
               [this, waiting](GatewayLink::Answers all) {
                 asio::post(io_, [waiting, answers = std::move(all)]() mutable {
                   waiting->answers = std::move(answers);
                   waiting->timer.cancel();
                 });
               });
    error_code cancelled;
    co_await waiting->timer.async_wait(Into(cancelled));
    co_return std::move(waiting->answers);
  }

  // Returns whether the connection stays open.
  asio::awaitable<bool> Write(HttpConnection& stream, HttpReply reply, bool keep_alive) {
    ++answered_[reply.status];
    http::response<http::string_body> response(http::int_to_status(reply.status), 11);
    response.set(http::field::content_type, reply.type);
    response.set(http::field::cache_control, "no-store");
    for (const auto& [name, value] : reply.headers)
      response.set(name, name == "Location" && value.starts_with("/v1/")
                             ? settings_.path_prefix + value
                             : value);
    response.keep_alive(keep_alive && !draining_);
    response.body() = std::move(reply.body);
    response.prepare_payload();
    const error_code error = co_await stream.WriteMessage(response, response.body());
    co_return !error && response.keep_alive();
  }

  // A part of an event stream, the header before the first one.
  asio::awaitable<bool> Say(HttpConnection& stream, const std::string& text, bool first) {
    error_code error;
    if (first) {
      ++answered_[200];
      http::response<http::string_body> response(http::status::ok, 11);
      response.set(http::field::content_type, kEventStream);
      response.set(http::field::cache_control, "no-store");
      response.chunked(true);
      error = co_await stream.WriteMessage(response);
    }
    if (!error) error = co_await stream.WriteChunk(text);
    co_return !error;
  }

  const ServerSettings settings_;
  const Api api_;
  TokenFile tokens_;
  RateLimit rate_;
  std::optional<ServerCertificate> tls_;
  std::unique_ptr<OidcIssuer> issuer_;
  int connections_ = 0;
  bool draining_ = false;
  std::map<int, int64_t> answered_;  // requests, by status
  asio::io_context io_{1};
  tcp::acceptor acceptor_{io_};
  // Last: its thread hands answers to `io_`.
  std::unique_ptr<GatewayLink> link_;
};

Result<std::unique_ptr<Server>> Server::Open(ServerSettings settings, Api api,
                                             std::unique_ptr<GatewayLink> link) {
  if (!IsOfThisMachine("tcp://" + settings.listen) &&
      (settings.tokens.empty() || settings.certificate.empty()))
    return Fail(ErrorCode::kInvalidInput,
                settings.listen +
                    " can be reached by other machines: name a file of --tokens and a "
                    "--certificate with its --certificate-key, or listen on 127.0.0.1");
  ASSIGN_OR_RETURN(TokenFile tokens, TokenFile::Open(settings.tokens));
  auto parts = std::make_unique<Parts>(std::move(settings), std::move(api), std::move(tokens),
                                       std::move(link));
  RETURN_IF_ERROR(parts->Open());
  return std::unique_ptr<Server>(new Server(std::move(parts)));
}

Server::Server(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
Server::~Server() = default;
std::string Server::address() const { return parts_->address(); }
void Server::Run() { parts_->Run(); }
void Server::Stop() { parts_->Stop(); }

}  // namespace warpsmith
