#include "evaluator/oracle/timing_samples.h"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace warpsmith {

Measurement SummarizeTiming(const Bench& bench, const Case& timed, const NoiseRule& rule,
                            const TimingSamples& samples, const TimedBaseline& baseline) {
  const double locked_mhz = bench.locked_clock_mhz;
  Measurement m{.timed_case = timed,
                .baseline = baseline.name,
                .device_kind = bench.device.facts().kind,
                .clock_mode = locked_mhz > 0 ? ClockMode::kLocked : ClockMode::kObserved};
  m.precision = bench.known.task().precision;
  m.confidence = samples.confidence;
  m.floor_us = samples.floor_us;
  m.bytes = samples.work.read_bytes + samples.work.write_bytes;
  m.flops = samples.work.flops;
  m.candidate_block_us = samples.candidate_us;
  m.baseline_block_us = baseline.us;
  m.void_blocks = static_cast<uint16_t>(std::min<size_t>(samples.void_blocks, UINT16_MAX));
  std::vector<double> clocks = samples.clocks;
  std::erase_if(clocks, [](double clock) { return !(clock > 0); });
  if (!clocks.empty()) {
    const auto [least, most] = std::ranges::minmax(clocks);
    m.sm_clock_mhz =
        std::accumulate(clocks.begin(), clocks.end(), 0.0) / static_cast<double>(clocks.size());
    m.clock_spread = static_cast<float>((most - least) / m.sm_clock_mhz);
  }
  m.noise = AaNoise(baseline.us, baseline.us.size());
  bool known = false;
  if (!baseline.log_ratios.empty()) {  // no number rather than a wrong one
    Random random(1);                  // the same samples give the same interval
    const Interval interval = BootstrapMedian(baseline.log_ratios, samples.confidence, random);
    known = interval.known;
    m.candidate_us = Median(samples.candidate_us);
    m.fixed_us = samples.fixed_us;
    m.baseline_us = Median(baseline.us);
    m.speedup = std::exp(interval.middle);
    m.speedup_low = std::exp(interval.low);
    m.speedup_high = std::exp(interval.high);
    m.comparison = Compare(interval, WilcoxonSignedRank(baseline.log_ratios), m.noise);
    m.below_floor = samples.floor_us > 0 && m.candidate_us < samples.floor_us;
  }
  if (samples.coarse) {
    if (std::ranges::max(baseline.log_ratios) < 0) m.comparison = Comparison::kSlower;
    return m;
  }
  m.validity = JudgeValidity(
      {.candidate_us = samples.candidate_us,
       .baseline_us = baseline.us,
       .void_blocks = samples.void_blocks,
       .noise = m.noise,
       .decided = m.comparison != Comparison::kTie,
       .excuses_candidate = samples.excuses_candidate || m.comparison == Comparison::kSlower,
       .clocks_mhz = samples.clocks,
       .locked_mhz = locked_mhz},
      rule);
  // Too few blocks for an interval are no evidence for or against anybody.
  if (!baseline.log_ratios.empty() && !known && !samples.excuses_candidate)
    m.validity = Validity::kNoisy;
  return m;
}

}  // namespace warpsmith
