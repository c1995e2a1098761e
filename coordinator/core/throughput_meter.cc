#include "coordinator/core/throughput_meter.h"

#include <algorithm>
#include <utility>

#include "coordinator/core/bottleneck.h"

namespace warpsmith {
namespace {

// This exceeds the largest `checkpoint_steps`, so only a faulty learner loses a step's end.
constexpr size_t kMaxUnreportedSteps = 2048;

double InSeconds(Duration period) { return std::chrono::duration<double>(period).count(); }

// A learner's figures are not trusted to be finite.
double Sanitized(double value) { return value > 0 ? std::min(value, 1e9) : 0; }

double BusyShare(double busy, double available) {
  return available > 0 ? std::clamp(busy / available, 0.0, 1.0) : 0;
}

template <typename Key>
std::map<Key, double> Growth(const std::map<Key, double>& before, std::map<Key, double> after) {
  for (const auto& [key, earlier] : before) after[key] -= earlier;
  return after;
}

}  // namespace

void ThroughputMeter::Observe(Duration period, Bottleneck cause,
                              std::optional<double> servers_busy) {
  const double seconds = InSeconds(period);
  totals_.lost_seconds[cause] += seconds * (1 - servers_busy.value_or(0));
  if (!servers_busy) return;
  totals_.load_known_seconds += seconds;
  totals_.servers_busy_seconds += seconds * *servers_busy;
}

void ThroughputMeter::EndStep(TimePoint now, const PolicyVersion& version, const Counts& counts) {
  const std::optional<PolicyVersion> before = std::exchange(newest_, version);
  // A restarted coordinator first sees weights that were announced at an unknown time.
  if (!before && version.step > 0) return;
  if (before && (version.incarnation != before->incarnation || version.step <= before->step)) {
    step_ends_.clear();
    batches_.clear();
  }
  totals_.time = now;
  totals_.counts = counts;
  step_ends_[version.step] = totals_;
  if (step_ends_.size() > kMaxUnreportedSteps) step_ends_.erase(step_ends_.begin());
}

std::optional<RunThroughput> ThroughputMeter::Measure(const PolicyVersion& version,
                                                      const StepReport& report,
                                                      const Evaluators& evaluators) {
  const uint64_t step = version.step;
  if (!newest_ || version.incarnation != newest_->incarnation || step > newest_->step)
    return std::nullopt;
  if (!batches_.empty() && step <= batches_.rbegin()->first) return std::nullopt;
  batches_[step] = {Sanitized(report.seconds), Sanitized(report.episodes),
                    Sanitized(report.mean_staleness), report.max_staleness};
  const uint64_t oldest = step - std::min(step, kWindowSteps);
  step_ends_.erase(step_ends_.begin(), step_ends_.lower_bound(oldest));
  batches_.erase(batches_.begin(), batches_.lower_bound(oldest));
  const auto last = step_ends_.find(step);
  if (last == step_ends_.end()) return std::nullopt;
  const auto& [first_step, begin] = *step_ends_.begin();
  const Totals& end = last->second;
  if (end.time <= begin.time) return std::nullopt;
  batches_.erase(batches_.begin(), batches_.upper_bound(first_step));

  RunThroughput measured;
  measured.steps = static_cast<uint32_t>(step - first_step);
  measured.last_step = step;
  const double seconds = measured.seconds = InSeconds(end.time - begin.time);
  measured.episodes_per_s =
      static_cast<double>(end.counts.episodes - begin.counts.episodes) / seconds;
  measured.tokens_per_s = static_cast<double>(end.tokens - begin.tokens) / seconds;
  if (const double known = end.load_known_seconds - begin.load_known_seconds; known > 0)
    measured.servers_busy = BusyShare(end.servers_busy_seconds - begin.servers_busy_seconds, known);
  measured.evaluators_busy =
      BusyShare(Growth(begin.counts.device_seconds, end.counts.device_seconds)[evaluators.kind],
                static_cast<double>(evaluators.devices) * seconds);
  AddTraining(measured);
  measured.bottleneck = FindBottleneck(measured, Growth(begin.lost_seconds, end.lost_seconds));
  return measured;
}

void ThroughputMeter::AddTraining(RunThroughput& measured) const {
  double seconds = 0;
  double episodes = 0;
  double staleness = 0;
  for (const auto& [step, batch] : batches_) {
    seconds += batch.seconds;
    episodes += batch.episodes;
    staleness += batch.episodes * batch.mean_staleness;
    measured.max_staleness = std::max(measured.max_staleness, batch.max_staleness);
  }
  measured.mean_staleness = episodes > 0 ? staleness / episodes : 0;
  // A step whose report was lost is assumed to have taken the mean time.
  measured.trainer_busy =
      BusyShare(seconds / static_cast<double>(batches_.size()) * measured.steps, measured.seconds);
}

}  // namespace warpsmith
