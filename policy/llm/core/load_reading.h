// Reads how many requests a model server runs and queues. Pure.
#pragma once

#include <optional>
#include <string_view>

namespace warpsmith {

struct LoadReading {
  int running = 0;
  int waiting = 0;

  bool operator==(const LoadReading&) const = default;
};

// A route that returns two gauges in Prometheus' text format.
struct LoadRoute {
  std::string_view dialect;
  std::string_view path;
  std::string_view running;
  std::string_view waiting;
};

// Returns null if servers of this dialect report no load.
[[nodiscard]] const LoadRoute* FindLoadRoute(std::string_view dialect);

// Sums each gauge over the server's data-parallel ranks. Returns nothing if a gauge is missing or
// is not a count.
[[nodiscard]] std::optional<LoadReading> ReadLoad(const LoadRoute& route, std::string_view body);

}  // namespace warpsmith
