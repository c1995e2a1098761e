#include "common/metrics/server.h"

#include <chrono>

#include "common/runtime/log.h"

namespace warpsmith {
namespace {

constexpr Duration kHung = std::chrono::seconds(30);  // a loop that has not come round

}  // namespace

FieldNotes MetricsNotes() {
  return {.purpose = "HOST:PORT for /metrics, /healthz and /readyz; empty: none",
          .environment = "WARPSMITH_METRICS"};
}

Result<std::unique_ptr<MetricsServer>> MetricsServer::Start(const std::string& listen,
                                                            std::string program,
                                                            const Clock& clock) {
  if (listen.empty()) return nullptr;
  auto socket = ListenAt(listen);
  if (!socket && socket.error().code != ErrorCode::kExhausted)
    return Fail(ErrorCode::kInvalidInput, "metrics: " + socket.error().message +
                                              "; write 127.0.0.1:9464 for this "
                                              "machine only, or 0.0.0.0:9464 for all interfaces");
  if (!socket) {
    LogWarn(
        "metrics_off",
        {{"why",
          listen +
              " is in use, so this process runs without metrics: give each process its own port"}});
    return nullptr;
  }
  auto server = std::make_unique<MetricsServer>(std::move(program), clock);
  server->port_ = socket->port;
  server->http_ = std::jthread([self = server.get(),
                                fd = std::move(socket->fd)](const std::stop_token& stop) mutable {
    HttpListener(std::move(fd), {.client_limit = std::chrono::seconds(2)})
        .ServeInThreads([self](const auto& request) { return self->Answer(request.path); }, stop);
  });
  return server;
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

HttpListener::Reply MetricsServer::Answer(std::string_view path) const {
  if (path == "/metrics") return {200, Text(), kMetricsType};
  if (path != "/healthz" && path != "/readyz")
    return {404, "the endpoints are /metrics, /healthz and /readyz\n", kMetricsType};
  const std::lock_guard lock(mutex_);
  if (Hangs()) return {503, "the event loop is stalled: restart the process\n", kMetricsType};
  if (path == "/readyz" && !not_ready_.empty()) return {503, not_ready_ + "\n", kMetricsType};
  return {200, "ok\n", kMetricsType};
}

const SystemClock kSystemClock;

}  // namespace warpsmith
