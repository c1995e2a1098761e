#include "coordinator/core/throughput_monitor.h"

#include <algorithm>
#include <utility>

#include "common/model/devices/device_time.h"
#include "common/model/runs/discards.h"
#include "common/model/runs/policy_kind.h"
#include "common/model/runs/validation.h"
#include "coordinator/core/bottleneck.h"
#include "coordinator/core/cluster_state.h"

namespace warpsmith {
namespace {

// A busy coordinator takes many steps in this time, and samples only once.
constexpr Duration kSamplePeriod = std::chrono::milliseconds(10);
constexpr Duration kSurveyPeriod = std::chrono::seconds(1);
constexpr uint32_t kWarmUpSteps = 3;

// Returns null if the run has no model servers, or if no worker has reported their load.
const ServerLoad* ReportedLoad(const ClusterState& state, const TrainingRun& run) {
  if (!run.trained_model()) return nullptr;
  const auto load = state.server_loads.find(*run.trained_model());
  return load != state.server_loads.end() && load->second.slots > 0 ? &load->second : nullptr;
}

bool IsBlocked(const ClusterState& state, const TrainingRun& run) {
  const std::string tenant = TenantOf(run.claim());
  const Algorithm& algorithm = run.spec().algorithm;
  const auto* talk = state.learner.FindTalk(run.id());
  return run.paused() || run.awaits_servers_of || state.shares.AtCap(tenant) ||
         state.shares.QuotaOf(tenant).evaluations < int64_t{algorithm.group} * algorithm.turns ||
         !state.redis.ok || !state.learner.alive(state.now) ||
         (talk != nullptr && !talk->waits.empty());
}

bool AwaitsSlowGroup(const TrainingRun& run) {
  const auto limit = static_cast<uint64_t>(run.staleness());
  return std::ranges::any_of(run.OpenTrainingGroups(), [&](const OpenGroup& group) {
    return group.oldest_step + limit <= run.line.required().step;
  });
}

// Beside training, the learner waits only when a round is due that cannot start.
bool LearnerAwaits(const ValidationRound& round, const TrainingRun& run) {
  const auto interval = static_cast<uint64_t>(run.spec().validation->every_steps);
  return !ValidatesBesideTraining(run.spec()) ||
         run.line.newest().step >= round.version.step + (kMaxOpenRounds * interval);
}

}  // namespace

void ThroughputMonitor::Sample(const ClusterState& state) {
  if (sampled_ && state.now - *sampled_ < kSamplePeriod) return;
  const Duration period = state.now - std::exchange(sampled_, state.now).value_or(state.now);
  std::erase_if(runs_, [&](const auto& entry) { return !state.live.contains(entry.first); });
  if (state.now >= next_survey_) SurveyWorkers(state);
  for (auto& [id, monitored] : runs_) {
    const TrainingRun& run = *state.live.at(id);
    const Algorithm& algorithm = run.spec().algorithm;
    const ValidationRound* round = run.validation.running();
    const bool validating = round != nullptr && LearnerAwaits(*round, run);
    // No setting avoids the first round, so the measurement starts after it.
    if (validating && run.line.newest().step == 0)
      monitored.meter.EndStep(state.now, round->version, CountsOf(run));
    const ServerLoad* load = ReportedLoad(state, run);
    const AdmissionLimit limit = run.limit();
    const RunMoment moment{
        .limit = limit,
        .has_servers = run.trained_model().has_value(),
        .blocked = IsBlocked(state, run),
        .validating = validating,
        .awaits_slow_group = limit == AdmissionLimit::kBatchesWaiting && AwaitsSlowGroup(run),
        .budget_admitted = run.admitted_all(),
        .staleness_at_maximum =
            algorithm.adapts_staleness && run.staleness() >= algorithm.staleness,
        .concurrency_capped = load != nullptr && load->capped,
        .capacity_set = monitored.capacity_set,
        .running_episodes = run.running_episodes(),
        .evaluating_episodes = run.evaluating(),
        .devices = monitored.evaluators.devices};
    std::optional<double> servers_busy;
    if (load != nullptr) servers_busy = std::min(1.0, 1.0 * load->running / load->slots);
    monitored.meter.Observe(period, CauseAt(moment), servers_busy);
  }
}

void ThroughputMonitor::SurveyWorkers(const ClusterState& state) {
  next_survey_ = state.now + kSurveyPeriod;
  if (runs_.empty()) return;
  std::map<DeviceKind, int64_t> devices;
  bool capacity_set = false;
  for (const auto& [id, worker] : state.workers.all()) {
    capacity_set |= worker.offer.sampling_credits == 0 && worker.Can(std::string(kTrainedLlm));
    int32_t index = 0;
    for (const DeviceFacts& device : worker.offer.devices)
      if (const int32_t own = index++; !worker.closed.contains(own) || worker.lagging.contains(own))
        ++devices[device.kind];
  }
  for (auto& [id, monitored] : runs_) {
    const auto live = state.live.find(id);
    if (live == state.live.end()) continue;
    if (const auto kind = live->second->device()) monitored.evaluators = {*kind, devices[*kind]};
    monitored.capacity_set = capacity_set;
  }
}

void ThroughputMonitor::CountDeviceTime(std::span<const DeviceTime> times) {
  for (const DeviceTime& time : times)
    if (time.seconds > 0 && time.seconds <= kMaxDeviceSeconds)
      device_seconds_[time.kind] += time.seconds;
}

void ThroughputMonitor::CountTokens(RunId run, std::span<const Step> steps) {
  if (const auto monitored = runs_.find(run); monitored != runs_.end())
    monitored->second.meter.CountTokens(ReplyTokensOf(steps));
}

ThroughputMeter::Counts ThroughputMonitor::CountsOf(const TrainingRun& run) const {
  return {.episodes = run.ledger.end(), .device_seconds = device_seconds_};
}

void ThroughputMonitor::OnWeights(const ClusterState& state, const TrainingRun& run,
                                  const PolicyVersion& version) {
  if (run.trains_on_conversations()) return;
  MonitoredRun& monitored = runs_[run.id()];
  if (monitored.evaluators.devices == 0) SurveyWorkers(state);
  monitored.meter.EndStep(state.now, version, CountsOf(run));
}

bool ThroughputMonitor::OnReport(TrainingRun& run, CheckpointDurable& step) {
  std::optional<RunThroughput>& measured = step.report.throughput;
  const auto monitored = runs_.find(run.id());
  measured = monitored == runs_.end()
                 ? std::nullopt
                 : monitored->second.meter.Measure(step.version, step.report,
                                                   monitored->second.evaluators);
  if (!measured) return false;
  // The servers fill during the first steps, and drain once the budget is admitted.
  if (measured->steps <= kWarmUpSteps || run.admitted_all())
    measured->bottleneck = Bottleneck::kUnknown;
  measured->advice = AdviceFor(*measured, run.id(), run.spec());
  // The cluster drains during a run's last steps, so the status keeps the figures from before.
  if (run.admitted_all() && run.throughput()) return false;
  run.SetThroughput(*measured);
  return true;
}

}  // namespace warpsmith
