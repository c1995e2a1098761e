#include "evaluator/oracle/energy.h"

#include <algorithm>
#include <utility>

#include "common/suite/task_shapes.h"

namespace warpsmith {
namespace {

// A batch is long beside the idle time between two batches, and short beside the window.
size_t CallsPerBatch(double call_us) {
  constexpr double kBatchUs = 5000, kMostCalls = 400;
  return static_cast<size_t>(std::clamp(kBatchUs / call_us, 1.0, kMostCalls));
}

std::optional<double> JoulesPerCall(OracleDevice& device, size_t calls,
                                    const std::function<bool()>& batch) {
  const auto joules = JoulesPerBatch([&] { return device.EnergyJoules(); }, batch, SystemClock());
  if (!joules) return std::nullopt;
  return *joules / static_cast<double>(calls);
}

std::optional<double> BaselineJoules(OracleDevice& device, Baseline& baseline, size_t sets,
                                     double call_us) {
  const size_t calls = CallsPerBatch(call_us);
  size_t next = 0;
  return JoulesPerCall(device, calls, [&] {
    for (size_t i = 0; i < calls; ++i)
      if (!baseline.Run(next++ % sets)) return false;
    return device.Synchronize().has_value();
  });
}

}  // namespace

std::optional<double> JoulesPerBatch(const std::function<std::optional<double>()>& counter_joules,
                                     const std::function<bool()>& batch, const Clock& clock) {
  size_t batches = 0;
  const auto run_until_update = [&]() -> std::optional<double> {
    const std::optional<double> before = counter_joules();
    const TimePoint deadline = clock.Now() + kEnergyWindow;
    while (before && clock.Now() < deadline && batch()) {
      ++batches;
      if (const auto now = counter_joules(); now != before) return now;
    }
    return std::nullopt;
  };
  // The first update still covers the time before the loop, in which the device was idle.
  if (!run_until_update()) return std::nullopt;
  const std::optional<double> first = run_until_update();
  if (!first) return std::nullopt;
  batches = 0;
  // The counter is not read here, because the device idles during a read.
  for (const TimePoint end = clock.Now() + kEnergyWindow; clock.Now() < end; ++batches)
    if (!batch()) return std::nullopt;
  const std::optional<double> last = run_until_update();
  if (!last || !(*last > *first)) return std::nullopt;
  return (*last - *first) / static_cast<double>(batches);
}

Ending AddEnergy(Bench& bench, size_t sets, const TimedBaseline& eager,
                 std::span<const TimedBaseline> others, std::span<Measurement> measurements) {
  if (UpdatesInPlace(bench.known.task()) || !bench.device.EnergyJoules()) return std::nullopt;
  const PartClock part(bench.parts, "energy_ms");
  const size_t calls = CallsPerBatch(measurements[0].candidate_us);
  const Duration limit = RunLimit(measurements[0].baseline_us, calls, bench.device.facts().kind);
  RunPlan run{.sets = std::vector<uint32_t>(calls), .part = PlanPart::kCall};
  size_t next = 0;
  Ending failure;
  const std::optional<double> candidate_joules = JoulesPerCall(bench.device, calls, [&] {
    for (uint32_t& set : run.sets) set = static_cast<uint32_t>(next++ % sets);
    auto answer = bench.runner.Call(Stage::kConfirm, run, {}, limit);
    if (auto* outcome = std::get_if<Outcome>(&answer)) failure = std::move(*outcome);
    return !failure;
  });
  if (!candidate_joules) return failure;
  for (size_t i = 0; i < measurements.size(); ++i) {
    Measurement& measurement = measurements[i];
    const TimedBaseline& timed = i == 0 ? eager : others[i - 1];
    measurement.candidate_joules = candidate_joules;
    measurement.baseline_joules =
        BaselineJoules(bench.device, *timed.baseline, sets, measurement.baseline_us);
  }
  return std::nullopt;
}

}  // namespace warpsmith
