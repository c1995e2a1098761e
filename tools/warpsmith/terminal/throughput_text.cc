#include "tools/warpsmith/terminal/throughput_text.h"

#include <fmt/format.h>

#include <algorithm>

namespace warpsmith {

std::string ThroughputSummary(const RunStatus& status) {
  if (!status.throughput) return "";
  const RunThroughput& measured = *status.throughput;
  std::string steps = fmt::format("{} step{}", measured.steps, measured.steps == 1 ? "" : "s");
  if (measured.last_step > 0) steps += fmt::format(" up to step {}", measured.last_step);
  std::string text =
      fmt::format("  throughput over {}: {:.2f} episodes/s", steps, measured.episodes_per_s);
  if (measured.episodes_per_s < 1)
    text += fmt::format(" ({:.0f} an hour)", 3600 * measured.episodes_per_s);
  if (measured.servers_busy) text += fmt::format(", {:.0f} reply tokens/s", measured.tokens_per_s);
  text += fmt::format("; mean age {:.1f} steps, at most {}\n  busy: ", measured.mean_staleness,
                      measured.max_staleness);
  if (measured.servers_busy)
    text += fmt::format("model servers {:.0f}%, ", 100 * *measured.servers_busy);
  text += fmt::format("evaluators {:.0f}%, trainer {:.0f}%\n", 100 * measured.evaluators_busy,
                      100 * measured.trainer_busy);
  if (measured.advice.empty()) return text;
  std::string cause = ToString(measured.bottleneck);
  std::ranges::replace(cause, '_', ' ');
  return text + fmt::format("  bottleneck: {}; {}\n", cause, measured.advice);
}

std::string ThroughputOfRuns(const ClusterStatus& cluster) {
  std::string text;
  for (const RunStatus& run : cluster.runs)
    if (run.state == RunState::kRunning && run.throughput)
      text += fmt::format("\nrun {}:\n{}", run.run.value(), ThroughputSummary(run));
  return text;
}

}  // namespace warpsmith
