#include "common/metrics/server.h"

#include <civetweb.h>
#include <netdb.h>
#include <sys/socket.h>

#include <cerrno>
#include <chrono>

#include "common/base/parse.h"
#include "common/base/unique_fd.h"
#include "common/runtime/log.h"

namespace warpsmith {
namespace {

constexpr Duration kHung = std::chrono::seconds(30);  // a loop that has not come round

struct Place {
  std::string host, port;
};

// civetweb itself listens on all interfaces where there is only a port.
std::optional<Place> PlaceOf(const std::string& listen) {
  const size_t colon = listen.rfind(':');
  if (colon == std::string::npos || colon == 0) return std::nullopt;
  Place place{listen.substr(0, colon), listen.substr(colon + 1)};
  if (place.host.find(',') != std::string::npos || !ParseWhole<uint16_t>(place.port))
    return std::nullopt;
  if (place.host.starts_with('[') && place.host.ends_with(']'))
    place.host = place.host.substr(1, place.host.size() - 2);
  return place;
}

// civetweb does not say why it cannot listen.
bool IsTaken(const Place& place) {
  const addrinfo wanted{.ai_flags = AI_PASSIVE, .ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  if (::getaddrinfo(place.host.c_str(), place.port.c_str(), &wanted, &found) != 0) return false;
  const UniqueFd probe(::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const bool taken =
      ::bind(probe.get(), found->ai_addr, found->ai_addrlen) != 0 && errno == EADDRINUSE;
  ::freeaddrinfo(found);
  return taken;
}

}  // namespace

FieldNotes MetricsNotes() {
  return {.purpose = "HOST:PORT for /metrics, /healthz and /readyz; empty: none",
          .environment = "WARPSMITH_METRICS"};
}

Result<std::unique_ptr<MetricsServer>> MetricsServer::Start(const std::string& listen,
                                                            std::string program,
                                                            const Clock& clock) {
  if (listen.empty()) return nullptr;
  const auto place = PlaceOf(listen);
  if (!place)
    return Fail(ErrorCode::kInvalidInput, "metrics: `" + listen +
                                              "` is not HOST:PORT; write 127.0.0.1:9464 for this "
                                              "machine only, or 0.0.0.0:9464 for all interfaces");
  auto server = std::make_unique<MetricsServer>(std::move(program), clock);
  // A connection has a thread while it lasts, so there are many and none lasts long.
  // This is civetweb's notation for all interfaces of both IP versions.
  const std::string ports = place->host == "::" ? "+" + place->port : listen;
  const char* options[] = {"listening_ports",    ports.c_str(), "num_threads", "32",
                           "request_timeout_ms", "1000",        nullptr};
  const mg_callbacks none{};
  server->http_ = mg_start(&none, nullptr, options);
  if (server->http_ == nullptr) {
    if (!IsTaken(*place))
      return Fail(ErrorCode::kInvalidInput,
                  "metrics: cannot listen on `" + listen +
                      "`; write HOST:PORT with an address of this machine, as 127.0.0.1:9464");
    LogWarn(
        "metrics_off",
        {{"why",
          listen +
              " is in use, so this process runs without metrics: give each process its own port"}});
    return nullptr;
  }
  mg_set_request_handler(server->http_, "/", Answer, server.get());
  return server;
}

MetricsServer::~MetricsServer() {
  if (http_ != nullptr) mg_stop(http_);
}

int MetricsServer::port() const {
  mg_server_port port{};
  return mg_get_server_ports(http_, 1, &port) == 1 ? port.port : 0;
}

void MetricsServer::Turned(const std::function<std::string(MetricSheet&)>& tell) {
  const TimePoint now = clock_.Now();
  const bool due = !told_ || now - *told_ >= std::chrono::seconds(1);
  MetricSheet sheet;
  std::string why;
  if (due) why = tell(sheet);
  const std::lock_guard lock(mutex_);
  turned_ = now;
  if (!due) return;
  told_ = now;
  sheet_ = std::move(sheet);
  not_ready_ = std::move(why);
}

bool MetricsServer::Hangs() const { return turned_ && clock_.Now() - *turned_ >= kHung; }

std::string MetricsServer::Text() const {
  std::unique_lock lock(mutex_);
  const MetricSheet sheet = Hangs() ? MetricSheet() : sheet_;
  lock.unlock();
  return sheet.Text(program_);
}

int MetricsServer::Answer(mg_connection* connection, void* server) {
  const auto& self = *static_cast<MetricsServer*>(server);
  const std::string_view path = mg_get_request_info(connection)->local_uri;
  int status = 200;
  std::string body = "ok\n";
  if (path == "/metrics") {
    body = self.Text();
  } else if (path == "/healthz" || path == "/readyz") {
    const std::lock_guard lock(self.mutex_);
    if (self.Hangs())
      body = "the event loop is stalled: restart the process\n";
    else if (path == "/readyz" && !self.not_ready_.empty())
      body = self.not_ready_ + "\n";
    if (body != "ok\n") status = 503;
  } else {
    status = 404;
    body = "the endpoints are /metrics, /healthz and /readyz\n";
  }
  mg_printf(connection,
            "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\n"
            "Connection: close\r\n\r\n",
            status, mg_get_response_code_text(connection, status), kMetricsType, body.size());
  mg_write(connection, body.data(), body.size());
  return status;
}

const SystemClock kSystemClock;

}  // namespace warpsmith
