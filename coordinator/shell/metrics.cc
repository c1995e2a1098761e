#include "coordinator/shell/metrics.h"

#include <algorithm>
#include <ranges>
#include <system_error>

#include "common/model/devices/device_kind.h"
#include "common/model/outcomes/outcome.h"

namespace warpsmith {
namespace {

// "starter" of "starter/softmax_rows".
std::string SuiteOf(const JobAdded& job) {
  const auto* episode = std::get_if<EpisodePlan>(&job.plan);
  const std::string& task = episode ? episode->task.value() : job.task->task.id.value();
  return task.substr(0, task.find('/'));
}

double Seconds(Duration time) { return std::chrono::duration<double>(time).count(); }

void AddRunThroughput(const std::string& run, const RunThroughput& measured, MetricSheet& sheet) {
  sheet.Add("warpsmith_run_episodes_per_second", measured.episodes_per_s, {{"run", run}});
  sheet.Add("warpsmith_run_tokens_per_second", measured.tokens_per_s, {{"run", run}});
  constexpr std::string_view kBusyRatio = "warpsmith_run_busy_ratio";
  if (measured.servers_busy)
    sheet.Add(kBusyRatio, *measured.servers_busy, {{"run", run}, {"role", "model_servers"}});
  sheet.Add(kBusyRatio, measured.evaluators_busy, {{"run", run}, {"role", "evaluators"}});
  sheet.Add(kBusyRatio, measured.trainer_busy, {{"run", run}, {"role", "trainer"}});
  sheet.Add("warpsmith_run_mean_staleness_steps", measured.mean_staleness, {{"run", run}});
  sheet.Add("warpsmith_run_max_staleness_steps", measured.max_staleness, {{"run", run}});
  sheet.Add("warpsmith_run_bottleneck", 1,
            {{"run", run}, {"cause", ToString(measured.bottleneck)}, {"advice", measured.advice}});
}

void AddRunRollouts(const std::string& run, const RunStatus& status, MetricSheet& sheet) {
  for (const RunAlarm& alarm : status.alarms)
    if (alarm.ended_step == 0)
      sheet.Add("warpsmith_run_alarm_since_step", alarm.since_step,
                {{"run", run}, {"kind", ToString(alarm.kind)}});
  if (status.recent_steps.empty()) return;
  const RecentStep& last = status.recent_steps.back();
  for (const auto& [of, share] :
       {std::pair("correct", last.correct), std::pair("cheats", last.cheats),
        std::pair("cut_off", last.cut_off),
        std::pair("groups_without_gradient", last.groups_without_gradient)})
    sheet.Add("warpsmith_run_last_step_ratio", share, {{"run", run}, {"of", of}});
}

void TellRuns(const Coordinator& core, MetricSheet& sheet) {
  size_t told = 0;
  for (const auto& [id, run] : std::views::reverse(core.runs())) {
    if (!run.live() || ++told > kMostLabelValues) continue;
    const std::string name = std::to_string(id.value());
    const RunStatus status = run.Status();
    for (const auto& [state, count] :
         {std::pair("budget", status.budget_evaluations),
          std::pair("admitted", status.admitted_evaluations),
          std::pair("finished", status.finished_evaluations),
          std::pair("correct", status.correct_evaluations),
          std::pair("infrastructure", status.infrastructure_evaluations)})
      sheet.Add("warpsmith_run_evaluations", count, {{"run", name}, {"state", state}});
    sheet.Add("warpsmith_run_info", 1, {{"run", name}, {"tenant", TenantOf(status.claim)}});
    sheet.Add("warpsmith_run_best_speedup", status.best_speedup, {{"run", name}});
    if (!run.learns()) continue;
    if (status.throughput) AddRunThroughput(name, *status.throughput, sheet);
    AddRunRollouts(name, status, sheet);
    for (const SickReplica& sick : run.sick_replicas)
      sheet.Add("warpsmith_run_sick_replica", 1, {{"run", name}, {"replica", sick.name}});
    uint64_t oldest = status.version.step;
    for (const auto& [worker_id, worker] : core.workers().all())
      if (const auto used = worker.in_use.find(id); used != worker.in_use.end())
        oldest = std::min(oldest, used->second.step);
    sheet.Add("warpsmith_run_weights_step", status.version.step,
              {{"run", name}, {"role", "learner"}});
    sheet.Add("warpsmith_run_weights_step", oldest, {{"run", name}, {"role", "workers"}});
  }
}

void TellFaultyGpus(const Coordinator& core, MetricSheet& sheet) {
  for (const auto& [id, worker] : core.workers().all())
    for (const auto& [device, gpu] : worker.gpus)
      if (const CordonChanged* cordon = core.cordons().Find(gpu.uuid);
          !gpu.fault.empty() || (cordon != nullptr && cordon->gpu_fault))
        sheet.Add("warpsmith_gpu_faulty", 1, {{"node", worker.node()}, {"gpu", gpu.uuid}});
}

}  // namespace

CoordinatorMetrics::CoordinatorMetrics(MetricsServer& server, const Snapshot& known,
                                       std::filesystem::path store, TimePoint now)
    : server_(server), store_(std::move(store)), gpu_seconds_(known.gpu_seconds) {
  // A counter that begins at 0 shows its first event.
  for (const char* kind : EnumWords<InfrastructureKind>::kWords)
    if (kind) failures_[kind] = 0;
  fates_ = {{"accepted", 0}, {"trained", 0}, {"stale", 0}, {"dropped", 0}};
  for (const RunSnapshot& run : known.runs)
    if (run.changed.live()) On(now, run.added);
  // Those that were leased are so again once their workers come back.
  for (const JobSnapshot& job : known.jobs) On(now, job.added);
  for (const RunSnapshot& run : known.runs)
    for (uint64_t place = 0; place < run.ledger.size(); ++place)
      if (!run.ledger[place].consumed) unconsumed_[{run.added.run, place}] = now;
  transitions_.clear();  // those were of the life before
}

void CoordinatorMetrics::See(TimePoint now, const Event& event) {
  if (const auto* stored = std::get_if<Stored>(&event)) {
    for (; !unstored_.empty() && unstored_.front().first <= stored->batch; unstored_.pop_front())
      commits_.Observe(now - unstored_.front().second);
  } else if (const auto* store = std::get_if<StoreHealth>(&event)) {
    store_health_ = *store;
  } else if (const auto* redis = std::get_if<RedisHealth>(&event)) {
    redis_health_ = *redis;
    redis_told_ = now;
  } else if (const auto* safeguards = std::get_if<SafeguardHealth>(&event)) {
    safeguards_ = *safeguards;
  } else if (const auto* learner = std::get_if<LearnerSaid>(&event)) {
    if (const auto* heartbeat = std::get_if<Heartbeat>(&learner->message))
      learner_upload_error_ = heartbeat->object_store_error;
  }
}

void CoordinatorMetrics::See(TimePoint now, const Effect& effect) {
  if (const auto* batch = std::get_if<StoreRecords>(&effect)) {
    unstored_.emplace_back(batch->batch, now);
    for (const Record& record : batch->records)
      std::visit([&](const auto& what) { On(now, what); }, record);
  } else if (const auto* sent = std::get_if<SendWorker>(&effect)) {
    const auto* grant = std::get_if<AssignJob>(&sent->message);
    if (grant == nullptr) return;
    if (const auto job = jobs_.find(grant->job); job != jobs_.end())
      dispatch_.Observe(now - job->second.since);
  } else if (const auto* line = std::get_if<LogLine>(&effect)) {
    workers_lost_ += line->event == "worker_dead";
  }
}

void CoordinatorMetrics::On(TimePoint, const RunAdded& record) {
  run_tenants_[record.run] = TenantOf(record.spec.claim);
}

CoordinatorMetrics::TenantCounts& CoordinatorMetrics::CountsOf(const JobAdded& record) {
  const auto* list = std::get_if<EvaluationPlan>(&record.plan);
  const auto run = run_tenants_.find(list != nullptr ? list->body.finalist_of
                                                     : std::get<EpisodePlan>(record.plan).id.run);
  std::string tenant = list != nullptr ? TenantOf(list->body.claim) : kDefaultTenant;
  if (run != run_tenants_.end()) tenant = run->second;
  if (!tenants_.contains(tenant) && tenants_.size() + 1 >= kMostLabelValues) tenant = "other";
  return tenants_[tenant];
}

void CoordinatorMetrics::AddSafeguards(bool learner_alive, MetricSheet& sheet) const {
  const auto warnings =
      SafeguardWarningsOf(safeguards_, learner_alive ? learner_upload_error_ : "");
  for (const Safeguard one : {Safeguard::kUploads, Safeguard::kBackupAge, Safeguard::kStandby})
    sheet.Add("warpsmith_safeguard_failing",
              std::ranges::count(warnings, one, &SafeguardWarning::safeguard) > 0,
              {{"safeguard", ToString(one)}});
  if (safeguards_.knows_backup)
    sheet.Add("warpsmith_backup_age_seconds", Seconds(safeguards_.backup_age));
}

void CoordinatorMetrics::AddTenants(MetricSheet& sheet) const {
  for (const auto& [tenant, counts] : tenants_) {
    for (const auto& [state, count] : counts.jobs)
      sheet.Add("warpsmith_tenant_jobs", count, {{"tenant", tenant}, {"state", ToString(state)}});
    for (const auto& [outcome, count] : counts.evaluations)
      sheet.Add("warpsmith_tenant_evaluations_total", count,
                {{"tenant", tenant}, {"outcome", std::string(outcome)}});
    if (const auto seconds = gpu_seconds_.find(tenant); seconds != gpu_seconds_.end())
      sheet.Add("warpsmith_tenant_gpu_seconds_total", seconds->second, {{"tenant", tenant}});
  }
}

void CoordinatorMetrics::On(TimePoint now, const JobAdded& record) {
  std::string suite = SuiteOf(record);
  if (!suites_.contains(suite) && suites_.size() + 1 >= kMostLabelValues) {
    std::erase_if(suites_, [](const auto& known) {
      return std::ranges::all_of(known.second, [](const auto& state) { return state.second == 0; });
    });
    if (suites_.size() + 1 >= kMostLabelValues) suite = "other";
  }
  auto& counts = suites_[suite];
  ++counts[JobState::kQueued];
  ++transitions_[{ToString(JobState::kQueued), "submitted"}];
  TenantCounts& tenant = CountsOf(record);
  ++tenant.jobs[JobState::kQueued];
  jobs_[record.job] = {&tenant, &counts, JobState::kQueued, now};
}

void CoordinatorMetrics::On(TimePoint now, const JobChanged& record) {
  const auto found = jobs_.find(record.job);
  if (found == jobs_.end() || found->second.state == record.state) return;
  Job& job = found->second;
  const char* reason = "cancelled";
  if (record.state == JobState::kQueued) reason = job.failed ? "failed" : "handed_back";
  if (record.state == JobState::kLeased) reason = "granted";
  if (record.state == JobState::kFinished)
    reason = record.masked_evaluations > 0 ? "given_up" : "done";
  ++transitions_[{ToString(record.state), reason}];
  if (record.state == JobState::kLeased) waits_.Observe(now - job.since);
  --(*job.suite)[job.state];
  --job.tenant->jobs[job.state];
  if (record.state == JobState::kFinished || record.state == JobState::kCancelled) {
    jobs_.erase(found);
    return;
  }
  ++(*job.suite)[record.state];
  ++job.tenant->jobs[record.state];
  job = {job.tenant, job.suite, record.state, now};
}

void CoordinatorMetrics::On(TimePoint, const AttemptFailed& record) {
  ++failures_[ToString(record.how.kind)];
  if (const auto job = jobs_.find(record.job); job != jobs_.end()) job->second.failed = true;
}

void CoordinatorMetrics::On(TimePoint, const StepsAccepted& record) {
  for (const Step& step : record.steps)
    if (const auto* judged = std::get_if<Judged>(&step)) Count(record.job, judged->evaluation);
}

void CoordinatorMetrics::Count(JobId job, const Evaluation& evaluation) {
  if (const auto found = jobs_.find(job); found != jobs_.end())
    ++found->second.tenant->evaluations[OutcomeName(evaluation.outcome)];
  ++evaluations_[{OutcomeName(evaluation.outcome), ToString(evaluation.device.kind)}];
}

void CoordinatorMetrics::On(TimePoint now, const TrajectoryAccepted& record) {
  if (!record.publish_seq) return;
  ++fates_["accepted"];
  unconsumed_[{record.trajectory.id.run, *record.publish_seq}] = now;
}

void CoordinatorMetrics::On(TimePoint, const TrajectoryConsumed& record) {
  if (record.fate) ++fates_[ToString(*record.fate)];
  unconsumed_.erase({record.run, record.publish_seq});
}

void CoordinatorMetrics::On(TimePoint now, const ConsumptionUndone& record) {
  unconsumed_[{record.run, record.publish_seq}] = now;
}

void CoordinatorMetrics::On(TimePoint, const RunChanged& record) {
  if (record.ended_at_ms == 0) return;
  run_tenants_.erase(record.run);
  unconsumed_.erase(unconsumed_.lower_bound({record.run, 0}),
                    unconsumed_.upper_bound({record.run, UINT64_MAX}));
}

void CoordinatorMetrics::Turned(TimePoint now, const Coordinator& core,
                                const std::function<PortCounters()>& ask_port) {
  server_.Turned([&](MetricSheet& sheet) {
    const PortCounters port = ask_port();
    const TransportCounters& link = port.transport;
    sheet.Add("warpsmith_messages_unsent_total", link.unsent_full, {{"reason", "full"}});
    sheet.Add("warpsmith_messages_unsent_total", link.unsent_away, {{"reason", "away"}});
    sheet.Add("warpsmith_messages_dropped_total", port.corrupt + link.malformed);
    sheet.Add("warpsmith_connections_refused_total", link.failed_handshakes + link.turned_away);
    sheet.Add("warpsmith_results_deferred_total", core.results_deferred());
    return Tell(now, core, sheet);
  });
}

std::string CoordinatorMetrics::Tell(TimePoint now, const Coordinator& core,
                                     MetricSheet& sheet) const {
  for (const auto& [suite, counts] : suites_)
    for (const auto& [state, count] : counts)
      sheet.Add("warpsmith_jobs", count, {{"state", ToString(state)}, {"suite", suite}});
  const auto add = [&](std::string_view name, const Counts& all, const char* first,
                       const char* second) {
    for (const auto& [words, count] : all)
      sheet.Add(name, count,
                {{first, std::string(words.first)}, {second, std::string(words.second)}});
  };
  add("warpsmith_job_transitions_total", transitions_, "to", "reason");
  add("warpsmith_evaluations_total", evaluations_, "outcome", "device");
  for (const auto& [kind, count] : failures_)
    sheet.Add("warpsmith_attempts_failed_total", count, {{"reason", std::string(kind)}});
  sheet.Add("warpsmith_queue_wait_seconds", waits_);
  sheet.Add("warpsmith_dispatch_seconds", dispatch_);

  std::map<std::string, int> workers{{"alive", 0}, {"torpid", 0}, {"leaving", 0}};
  std::map<std::pair<std::string, bool>, int> devices;
  for (const auto& [id, worker] : core.workers().all()) {
    const bool torpid = core.workers().torpid(worker, now);
    ++workers[worker.leaving ? "leaving" : torpid ? "torpid" : "alive"];
    for (size_t i = 0; i < worker.offer.devices.size(); ++i)
      ++devices[{ToString(worker.offer.devices[i].kind),
                 worker.closed.contains(static_cast<int32_t>(i))}];
  }
  for (const auto& [state, count] : workers)
    sheet.Add("warpsmith_workers", count, {{"state", state}});
  sheet.Add("warpsmith_workers_lost_total", workers_lost_);
  for (const DeviceTraits& traits : AllDeviceTraits())
    sheet.Add("warpsmith_demand_jobs", core.Demand(now, traits.kind),
              {{"device", ToString(traits.kind)}});
  for (const auto& [device, count] : devices)
    sheet.Add("warpsmith_devices", count,
              {{"device", device.first}, {"state", device.second ? "cordoned" : "open"}});

  sheet.Add("warpsmith_learner_up", core.learner_alive(now));
  sheet.Add("warpsmith_redis_up", redis_health_.ok);
  sheet.Add("warpsmith_redis_saves", redis_health_.saves);
  sheet.Add("warpsmith_redis_memory_bytes", redis_health_.used_bytes);
  sheet.Add("warpsmith_redis_memory_limit_bytes", redis_health_.limit_bytes);
  sheet.Add("warpsmith_store_up", store_health_.ok);
  sheet.Add("warpsmith_store_commit_seconds", commits_);
  std::error_code none;
  double bytes = 0;
  for (const char* part : {"", "-wal"})
    if (const auto size = std::filesystem::file_size(store_.string() + part, none); !none)
      bytes += static_cast<double>(size);
  if (!store_.empty()) sheet.Add("warpsmith_store_bytes", bytes);
  if (const auto space = std::filesystem::space(store_, none); !none)
    sheet.Add("warpsmith_store_free_bytes", static_cast<double>(space.available));

  for (const auto& [fate, count] : fates_)
    sheet.Add("warpsmith_trajectories_total", count, {{"fate", std::string(fate)}});
  const auto times = std::views::values(unconsumed_);
  sheet.Add("warpsmith_trajectories_unconsumed", unconsumed_.size());
  sheet.Add("warpsmith_trajectories_unconsumed_oldest_seconds",
            unconsumed_.empty() ? 0 : Seconds(now - std::ranges::min(times)));
  size_t unpublished = 0;
  TimePoint oldest = now;
  for (const auto& [place, accepted] : unconsumed_) {
    const auto end = redis_health_.published.find(place.first);
    if (accepted >= redis_told_ ||
        (end != redis_health_.published.end() && place.second < end->second))
      continue;
    ++unpublished;
    oldest = std::min(oldest, accepted);
  }
  sheet.Add("warpsmith_trajectories_unpublished", unpublished);
  sheet.Add("warpsmith_trajectories_unpublished_oldest_seconds", Seconds(now - oldest));
  sheet.Add("warpsmith_conservation_error", core.conservation_error());
  TellRuns(core, sheet);
  AddTenants(sheet);
  AddSafeguards(core.learner_alive(now), sheet);
  TellFaultyGpus(core, sheet);
  return store_health_.ok ? "" : "the store cannot be written: " + store_health_.problem;
}

}  // namespace warpsmith
