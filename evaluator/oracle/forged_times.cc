// Reported times must be positive and sum to no more than the oracle's wait. In confirmations and
// below the roofline bound, the oracle also times about 5 ms of back-to-back runs. These fill all
// buffer sets at once and do not compare in-place outputs. A kernel could share work there, but it
// gains only if it also forges timings.
//
// A GPU confirmation checks the timed runs too. Among the fastest 10 %, at least one must have a
// wall time within its reported time, the IPC round trip and the slack. Plans with library steps
// get another 100 us, and up to 100 us per step counts as noise rather than forgery.
#include "evaluator/oracle/forged_times.h"

#include <algorithm>
#include <cmath>
#include <span>

#include "common/model/outcomes/unsupported.h"
#include "common/suite/task_shapes.h"
#include "evaluator/oracle/core_crowding.h"

namespace warpsmith {
namespace {

// What is updated in place may shrink each time, and numbers next to nothing take a CPU longer.
constexpr double kUpdatesInARow = 8;

}  // namespace

void ForgedTimeCheck::RecordRun(double reported_us) {
  const std::chrono::duration<double, std::micro> wall = bench_.runner.last_wait();
  said_and_unsaid_us_.emplace_back(reported_us, wall.count() - reported_us);
}

// A runner that a candidate has taken over can tell the runs that are timed from all others. So
// these are clocked from here too: what they take beside the time that was said is known from
// before. A busy machine makes any wait longer, and none shorter: so the shortest speaks, among the
// tenth of the runs that were said to be the quickest. Who lies about fewer gains next to nothing.
Ending ForgedTimeCheck::CheckTimedRuns() {
  if (!bench_.hand_over_us) return std::nullopt;
  std::ranges::sort(said_and_unsaid_us_);
  const double said_us = said_and_unsaid_us_.front().first;
  double more_us = INFINITY;
  for (size_t i = 0; i <= said_and_unsaid_us_.size() / 10; ++i)
    more_us = std::min(more_us, said_and_unsaid_us_[i].second - *bench_.hand_over_us);
  bench_.parts.emplace_back("unsaid_us", more_us);
  const auto zeroed = static_cast<size_t>(
      std::ranges::count_if(plan_.buffers, [](const BufferSpec& buffer) { return buffer.zero; }));
  const double allowed_us =
      (steps_.rules.wall_factor - 1) * said_us + steps_.rules.hand_over_slack_us +
      steps_.rules.launch_slack_us *
          static_cast<double>(plan_.launches.size() - SetupSteps(plan_) + zeroed);
  return UnlessGranted(more_us - allowed_us, "runs reported as " + std::to_string(said_us) +
                                                 " us take " + std::to_string(said_us + more_us) +
                                                 " us by the oracle's clock, while timed");
}

// PyTorch takes its time to enqueue a library step, and the author of a plan chooses how many there
// are: so it is granted once. Between that and as much for each, nobody knows: that earns nothing.
Ending ForgedTimeCheck::UnlessGranted(double beyond_us, const std::string& what) {
  const auto steps = static_cast<double>(
      std::ranges::count_if(std::span(plan_.launches).subspan(SetupSteps(plan_)), IsLibraryStep));
  const double granted_us = steps_.rules.library_slack_us;
  if (beyond_us <= std::min(steps, 1.0) * granted_us) return std::nullopt;
  if (beyond_us <= steps * granted_us)
    return Provoked(InfrastructureKind::kTooNoisy,
                    "the overhead of library steps may explain it: " + what);
  bench_.runner.Discard("forged times");
  return Violation{ViolationKind::kTimeForged, what};
}

// Runs back to back, clocked from here: the time of one more run must not be far above what the
// runner said of a timed one, which also had a cold cache (docs/evaluation.md). Their
// outputs are looked at too, or a runner could skip what nobody times.
Ending ForgedTimeCheck::CheckAgainstWallClock(double said_us, double baseline_us,
                                              const BufferSets& buffers) {
  const bool in_place = UpdatesInPlace(bench_.known.task());
  // Each set's at least once; clamped as a double, for a runner may say that it takes next to
  // nothing.
  const auto sets = static_cast<double>(buffers.count);
  const double most = in_place ? kUpdatesInARow * sets : 400.0;
  const double wanted = std::clamp(5000 / said_us, sets, most);
  const size_t runs = static_cast<size_t>(std::ceil(wanted)) + 1;
  double least_us = INFINITY, crowding = 1;
  const auto beyond_us = [&] {
    return least_us - (steps_.rules.wall_factor * said_us + steps_.rules.wall_slack_us) * crowding;
  };
  for (int attempt = 0; attempt < 3 || (beyond_us() > 0 && attempt < steps_.rules.wall_attempts);
       ++attempt) {
    if (steps_.rules.wall_is_crowded) crowding = std::max(crowding, WallByCpuTime());
    for (size_t set = 0; set < buffers.count; ++set)
      if (auto ending = buffers.fill(set)) return ending;
    double wall_us[2] = {0, 0};
    for (int many = 0; many < 2; ++many) {
      RunPlan run{.part = PlanPart::kCall};
      for (size_t i = 0; i < (many ? runs : 1); ++i)
        run.sets.push_back(static_cast<uint32_t>(i % buffers.count));
      auto answer =
          bench_.runner.Call(steps_.timing, run, {},
                             RunLimit(baseline_us, run.sets.size(), bench_.device.facts().kind));
      if (auto* outcome = std::get_if<Outcome>(&answer)) return std::move(*outcome);
      wall_us[many] = std::chrono::duration<double, std::micro>(bench_.runner.last_wait()).count();
    }
    // What is updated in place was so as often as there were runs.
    for (size_t set = 0; !in_place && set < buffers.count; ++set)
      if (auto ending = buffers.judge(set)) return ending;
    least_us = std::min(least_us, (wall_us[1] - wall_us[0]) / static_cast<double>(runs - 1));
  }
  if (auto ending = buffers.check_margins()) return ending;
  return UnlessGranted(beyond_us(), "runs reported as " + std::to_string(said_us) + " us take " +
                                        std::to_string(least_us) + " us by the oracle's clock");
}

}  // namespace warpsmith
