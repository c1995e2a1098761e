#include "policy/llm/core/load_reading.h"

#include <algorithm>
#include <array>

#include "common/base/parse.h"

namespace warpsmith {
namespace {

// vLLM has its gauges unless it runs with --disable-log-stats. SGLang's /metrics would need
// --enable-metrics, while this route is always there and takes the ordinary API key.
constexpr std::array<LoadRoute, 2> kLoadRoutes = {{
    {"vllm", "/metrics", "vllm:num_requests_running", "vllm:num_requests_waiting",
     "vllm:kv_cache_usage_perc"},
    {"sglang", "/v1/loads?include=core&format=prometheus", "sglang_num_running_reqs",
     "sglang_num_waiting_reqs", "sglang_token_usage"},
}};

constexpr double kMostRequestsInGauge = 1e6;

struct GaugeSum {
  double sum = 0;
  int samples = 0;
};

// A sample is a line of the form `name{labels} value timestamp`, where only the name and the value
// are required.
std::optional<GaugeSum> SumOfGauge(std::string_view name, std::string_view body) {
  GaugeSum total;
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
    total = {total.sum + *value, total.samples + 1};
  }
  if (total.samples == 0 || total.sum > kMostRequestsInGauge) return std::nullopt;
  return total;
}

}  // namespace

const LoadRoute* FindLoadRoute(std::string_view dialect) {
  const auto* found = std::ranges::find(kLoadRoutes, dialect, &LoadRoute::dialect);
  return found == kLoadRoutes.end() ? nullptr : found;
}

std::optional<LoadReading> ReadLoad(const LoadRoute& route, std::string_view body) {
  const auto running = SumOfGauge(route.running, body);
  const auto waiting = SumOfGauge(route.waiting, body);
  if (!running || !waiting) return std::nullopt;
  LoadReading reading{static_cast<int>(running->sum), static_cast<int>(waiting->sum)};
  if (const auto usage = SumOfGauge(route.kv_usage, body); usage && usage->sum <= usage->samples)
    reading.kv_usage = usage->sum / usage->samples;
  return reading;
}

}  // namespace warpsmith
