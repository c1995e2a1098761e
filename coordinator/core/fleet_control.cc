// Workers and devices that get nothing new: drained or cordoned by an operator, or cordoned because
// they lose what they are given (cordons.h).
#include "coordinator/core/fleet_control.h"

#include "common/model/outcomes/outcome.h"
#include "coordinator/core/request_failures.h"

namespace warpsmith {

void FleetControl::Restore(const std::vector<CordonChanged>& cordons, TimePoint now) {
  for (const CordonChanged& cordon : cordons)
    if (!drains_.Restore(cordon)) cordons_.Restore(cordon, now);
}

std::optional<ClientReply> FleetControl::AnswerTo(TimePoint now, const ClientAsked&,
                                                  const DrainWorker& request) {
  const Result<Worker*> named = state_.workers.Named(request.worker);
  if (!named) return FailureReply(named.error());
  Worker& worker = **named;
  if (outbox_.StoreStands()) return FailureReply({ErrorCode::kExhausted, outbox_.WhyNoAdmission()});
  if (!worker.leaving) outbox_.Say("worker_drained", {{"worker", worker.id.value()}});
  // Also where it leaves already: somebody is in more of a hurry than before.
  outbox_.Put(drains_.Ask(worker.id, Leave{request.grace}, state_.WallMs(now)));
  TellToLeave(worker);
  return StatusOf(now, worker);
}

// With each of its registrations and heartbeats, until it says that it knows.
void FleetControl::TellToLeave(Worker& worker) {
  const Leave* leave = drains_.Find(worker.id);
  if (leave == nullptr) return;
  worker.leaving = true;
  outbox_.Emit(SendWorker{worker.id, *leave});
}

std::optional<ClientReply> FleetControl::AnswerTo(TimePoint now, const ClientAsked&,
                                                  const CordonWorker& request) {
  const Result<Worker*> named = state_.workers.Named(request.worker);
  if (!named && request.lift && !outbox_.StoreStands() &&
      cordons_.Find(request.worker) != nullptr) {
    Cordoned(cordons_.Lift(request.worker));
    return WorkerStatus{.state = "gone", .place = request.worker};
  }
  if (!named) return FailureReply(named.error());
  Worker& worker = **named;
  const auto devices = static_cast<int32_t>(worker.offer.devices.size());
  if (request.device < -1 || request.device >= devices)
    return FailureReply({ErrorCode::kNotFound, worker.place() + " has no device " +
                                                   std::to_string(request.device) + "; it has " +
                                                   std::to_string(devices) + ", counted from 0"});
  if (outbox_.StoreStands()) return FailureReply({ErrorCode::kExhausted, outbox_.WhyNoAdmission()});
  const std::string what = request.device < 0 ? worker.place() : worker.DeviceKey(request.device);
  if (!request.lift) {
    Cordoned(
        cordons_.Close(what, request.why.empty() ? "by hand" : request.why, state_.WallMs(now)));
  } else {
    Cordoned(cordons_.Lift(what));
    // Who lifts a worker's cordon means all of it.
    for (int32_t i = 0; request.device < 0 && i < devices; ++i)
      Cordoned(cordons_.Lift(worker.DeviceKey(i)));
  }
  return StatusOf(now, worker);
}

void FleetControl::Cordoned(std::optional<CordonChanged> change) {
  if (!change) return;
  cordons_changed_ = true;
  const bool alarming = !change->lifted && !change->by_hand;
  outbox_.Emit(LogLine{alarming,
                       change->lifted ? "cordon_lifted" : "cordoned",
                       {{"what", change->what}, {"why", change->why}}});
  outbox_.Put(*std::move(change));
}

void FleetControl::OnRegistered(const Worker& worker) {
  cordoned_.insert(worker.id);
  std::erase_if(lost_, [&](const LostWorker& one) { return one.status.place == worker.place(); });
}

void FleetControl::OnDead(TimePoint now, const Worker& worker) {
  constexpr size_t kMostLostWorkers = 100;
  // A restarted worker registers before its predecessor's silence is noticed.
  for (const auto& [id, other] : state_.workers.all())
    if (id != worker.id && other.place() == worker.place() && other.heard > worker.heard) return;
  if (lost_.size() == kMostLostWorkers) lost_.pop_front();
  lost_.push_back({worker.heard, StatusOf(now, worker)});
  lost_.back().status.state = "dead";
}

std::vector<WorkerStatus> FleetControl::LostWorkers(TimePoint now) const {
  std::vector<WorkerStatus> workers;
  for (const auto& [heard, status] : lost_) {
    if (now - heard >= std::chrono::hours(24)) continue;
    workers.push_back(status);
    workers.back().silent_s = std::chrono::duration<double>(now - heard).count();
  }
  return workers;
}

void FleetControl::CordonFaultyGpus(TimePoint now, const Worker& worker) {
  for (const auto& [device, gpu] : worker.gpus) {
    if (gpu.fault.empty()) continue;
    auto cordon = cordons_.Close(worker.DeviceKey(device), "GPU fault: " + gpu.fault,
                                 state_.WallMs(now), /*gpu_fault=*/true);
    if (cordon)
      outbox_.Warn("gpu_faulty", {{"node", worker.node()}, {"gpu", gpu.uuid}, {"why", gpu.fault}});
    Cordoned(std::move(cordon));
  }
}

void FleetControl::DeviceLost(TimePoint now, const Worker& worker, int32_t device, JobId job,
                              const std::string& why) {
  Cordoned(cordons_.Lost(worker.DeviceKey(device), why, now, state_.WallMs(now), job));
}

void FleetControl::DeviceJudged(TimePoint now, const Worker& worker, int32_t device, JobId job,
                                const Outcome& outcome) {
  const auto* trouble = std::get_if<Infrastructure>(&outcome);
  if (trouble == nullptr)
    Cordoned(cordons_.Judged(worker.DeviceKey(device), now));
  else if (MeansDeviceGone(trouble->kind))
    DeviceLost(now, worker, device, job, Describe(outcome));
}

void FleetControl::CloseDevices(TimePoint now) {
  if (std::exchange(cordons_changed_, false))
    for (const auto& [id, worker] : state_.workers.all()) cordoned_.insert(id);
  std::erase_if(cordoned_, [&](const WorkerId& id) {
    Worker* worker = state_.workers.Find(id);
    return worker == nullptr || !CloseDevices(now, *worker);
  });
}

bool FleetControl::CloseDevices(TimePoint now, Worker& worker) {
  const auto cordoned = [&](const std::string& what) { return cordons_.Find(what) != nullptr; };
  const auto& load = state_.leases.Load(worker.id);
  std::set<int32_t> closed = worker.lagging;
  for (int32_t i = 0; i < static_cast<int32_t>(worker.offer.devices.size()); ++i) {
    const std::string key = worker.DeviceKey(i);
    const bool proves = cordons_.MayTry(key, now) && !load.contains(i);
    if (cordoned(worker.place()) || (cordoned(key) && !proves)) closed.insert(i);
  }
  if (closed != worker.closed) {
    worker.closed = std::move(closed);
    state_.vacancies.Sort(worker);
  }
  return worker.IsAnyOf(cordoned);
}

WorkerStatus FleetControl::StatusOf(TimePoint now, const Worker& worker) const {
  WorkerStatus row{
      .id = worker.id.value(),
      .name = worker.offer.name,
      .state = worker.leaving                       ? "leaving"
               : state_.workers.torpid(worker, now) ? "torpid"
                                                    : "alive",
      .devices = worker.offer.devices,
      .jobs_leased = static_cast<int64_t>(state_.leases.Count(worker.id)),
      .results = worker.results,
      .silent_s = std::chrono::duration<double>(now - worker.heard).count(),
      .place = worker.place(),
      .failures = worker.failures,
      .refused = worker.disbelieved,
      .lacks = worker.offer.lacks,
      .node = worker.node(),
      .version = worker.offer.devices.empty() ? "" : worker.offer.devices[0].evaluator};
  const auto add = [&](int32_t device, const std::string& what) {
    if (const CordonChanged* cordon = cordons_.Find(what))
      row.cordons.push_back({device, cordon->why, cordon->since_ms, cordon->by_hand});
  };
  add(-1, worker.place());
  auto load = state_.leases.Load(worker.id);
  for (int32_t i = 0; i < static_cast<int32_t>(worker.offer.devices.size()); ++i) {
    add(i, worker.DeviceKey(i));
    if (worker.lagging.contains(i))
      row.cordons.push_back({i, "its evaluations lag behind the others'", state_.WallMs(now)});
    row.lanes.push_back({.jobs_leased = static_cast<int64_t>(load[i])});
    if (worker.gpus.contains(i)) row.lanes.back().gpu = worker.gpus.at(i);
  }
  return row;
}

void FleetControl::SettleDrain(const WorkerId& worker) {
  if (auto settled = drains_.Settle(worker)) outbox_.Put(*std::move(settled));
}

void FleetControl::ForgetOld(TimePoint now) {
  for (CordonChanged& cordon : cordons_.ForgetOld(now)) Cordoned(std::move(cordon));
  for (CordonChanged& drain :
       drains_.ForgetBefore(state_.WallMs(now - state_.settings.cordon.forget)))
    outbox_.Put(std::move(drain));
}

}  // namespace warpsmith
