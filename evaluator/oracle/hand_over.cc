#include "evaluator/oracle/hand_over.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace warpsmith {
namespace {

constexpr size_t kRuns = 15;

}  // namespace

std::variant<double, Outcome> TimeHandOver(Bench& bench, size_t case_index, Stage stage) {
  auto resolved = PlanFor(bench, case_index);
  if (auto* outcome = std::get_if<Outcome>(&resolved)) return std::move(*outcome);
  const auto& plan = std::get<ResolvedPlan>(resolved);

  if (auto ending = Load(bench, plan)) return std::move(*ending);
  const RunPlan nothing{.sets = {}, .timed = true, .dirty_shared = false};
  std::vector<double> samples;
  for (size_t i = 0; i <= kRuns; ++i) {
    auto answer = bench.runner.Call(stage, nothing, {}, RunLimit(0, 1, bench.device.facts().kind));
    if (auto* outcome = std::get_if<Outcome>(&answer)) return std::move(*outcome);
    const std::chrono::duration<double, std::micro> wall = bench.runner.last_wait();
    if (i > 0) samples.push_back(wall.count());
  }
  std::ranges::sort(samples);
  return samples[samples.size() / 4];  // a busy machine makes any longer, and none shorter
}

}  // namespace warpsmith
