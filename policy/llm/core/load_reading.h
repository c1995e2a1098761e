// Reads how many requests a model server runs and queues. Pure.
#pragma once

#include <optional>
#include <string_view>

namespace warpsmith {

struct LoadReading {
  int running = 0;
  int waiting = 0;
  std::optional<double> kv_usage = {};  // The running requests take this share of the KV cache.

  bool operator==(const LoadReading&) const = default;
};

// A route that returns gauges in Prometheus' text format.
struct LoadRoute {
  std::string_view dialect;
  std::string_view path;
  std::string_view running;
  std::string_view waiting;
  std::string_view kv_usage;
};

// Returns null if servers of this dialect report no load.
[[nodiscard]] const LoadRoute* FindLoadRoute(std::string_view dialect);

// Sums the counts and averages the usage over the server's data-parallel ranks. Returns nothing if
// a count is missing or invalid.
[[nodiscard]] std::optional<LoadReading> ReadLoad(const LoadRoute& route, std::string_view body);

}  // namespace warpsmith
