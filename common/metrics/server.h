// /metrics, /healthz and /readyz of a process, over plain HTTP on a port of their own
// (docs/reference/metrics.md).
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/metrics/sheet.h"
#include "common/net/http_listener.h"
#include "common/runtime/config.h"

namespace warpsmith {

// Of the setting `metrics`, where a program has it.
FieldNotes MetricsNotes();

extern const SystemClock kSystemClock;

// Thread-safe. Answers on threads of its own.
class MetricsServer {
 public:
  // Nobody is answered; see Text.
  explicit MetricsServer(std::string program, const Clock& clock = kSystemClock)
      : program_(std::move(program)), clock_(clock) {}
  // Null where `listen` is empty, and, with a warning in the log, where another process has it.
  // kInvalidInput: it is no HOST:PORT of this machine.
  static Result<std::unique_ptr<MetricsServer>> Start(const std::string& listen,
                                                      std::string program,
                                                      const Clock& clock = kSystemClock);

  // The process's loop has come round, as it does at least once a second. At most as often, `tell`
  // fills a sheet, and says why the process cannot do its work; empty: it can.
  void Turned(const std::function<std::string(MetricSheet&)>& tell);

  int port() const { return port_; }
  std::string Text() const;  // of /metrics; what a loop that hangs once said is not told any more

 private:
  HttpListener::Reply Answer(std::string_view path) const;
  bool Hangs() const;  // with the mutex

  const std::string program_;
  const Clock& clock_;
  mutable std::mutex mutex_;
  MetricSheet sheet_;
  std::string not_ready_ = "it is starting";
  std::optional<TimePoint> told_, turned_;  // last
  int port_ = 0;
  std::jthread http_;
};

}  // namespace warpsmith
