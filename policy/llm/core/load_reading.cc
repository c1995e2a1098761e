#include "policy/llm/core/load_reading.h"

#include <algorithm>
#include <array>

#include "common/base/parse.h"

namespace warpsmith {
namespace {

// vLLM has its gauges unless it runs with --disable-log-stats. SGLang's /metrics would need
// --enable-metrics, while this route is always there and takes the ordinary API key.
constexpr std::array<LoadRoute, 2> kLoadRoutes = {{
    {"vllm", "/metrics", "vllm:num_requests_running", "vllm:num_requests_waiting"},
    {"sglang", "/v1/loads?include=core&format=prometheus", "sglang_num_running_reqs",
     "sglang_num_waiting_reqs"},
}};

constexpr double kMostRequestsInGauge = 1e6;

// A sample is a line of the form `name{labels} value timestamp`, where only the name and the value
// are required.
std::optional<int> SumOfGauge(std::string_view name, std::string_view body) {
  std::optional<double> sum;
  while (!body.empty()) {
    std::string_view line = body.substr(0, body.find('\n'));
    body.remove_prefix(std::min(line.size() + 1, body.size()));
    if (!line.starts_with(name)) continue;
    line.remove_prefix(name.size());
    if (line.starts_with('{')) line.remove_prefix(line.rfind('}') + 1);
    if (!line.starts_with(' ')) continue;
    line.remove_prefix(1);
    const auto value = ParseWhole<double>(line.substr(0, line.find_first_of(" \r")));
    if (!value || !(*value >= 0)) return std::nullopt;
    sum = sum.value_or(0) + *value;
  }
  if (!sum || *sum > kMostRequestsInGauge) return std::nullopt;
  return static_cast<int>(*sum);
}

}  // namespace

const LoadRoute* FindLoadRoute(std::string_view dialect) {
  const auto* found = std::ranges::find(kLoadRoutes, dialect, &LoadRoute::dialect);
  return found == kLoadRoutes.end() ? nullptr : found;
}

std::optional<LoadReading> ReadLoad(const LoadRoute& route, std::string_view body) {
  const std::optional<int> running = SumOfGauge(route.running, body);
  const std::optional<int> waiting = SumOfGauge(route.waiting, body);
  if (!running || !waiting) return std::nullopt;
  return LoadReading{*running, *waiting};
}

}  // namespace warpsmith
