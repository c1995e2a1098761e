// Owns the cordons and drains, and keeps new work away from the affected workers and devices.
#pragma once

#include <deque>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coordinator/core/cluster_state.h"
#include "coordinator/core/cordons.h"
#include "coordinator/core/drains.h"
#include "coordinator/core/outbox.h"

namespace warpsmith {

class FleetControl {
 public:
  FleetControl(ClusterState& state, Outbox& outbox)
      : state_(state), outbox_(outbox), cordons_(state.settings.cordon) {}

  void Restore(const std::vector<CordonChanged>& cordons, TimePoint now);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const DrainWorker&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const CordonWorker&);

  // The next CloseDevices applies the cordons to this worker.
  void OnRegistered(const Worker& worker);
  // Keeps the worker in the status, until a worker registers in its place or a day has passed.
  void OnDead(TimePoint now, const Worker& worker);
  // Cordons each GPU that the worker has reported as faulty, until an operator lifts the cordon.
  void CordonFaultyGpus(TimePoint now, const Worker& worker);
  // Notifies a drained worker that has not confirmed the drain yet.
  void TellToLeave(Worker& worker);
  void SettleDrain(const WorkerId& worker);

  // These two count the outcome of an attempt or a candidate towards the device's cordon rule.
  void DeviceLost(TimePoint now, const Worker& worker, int32_t device, JobId job,
                  const std::string& why);
  void DeviceJudged(TimePoint now, const Worker& worker, int32_t device, JobId job,
                    const Outcome& outcome);
  void CloseDevices(TimePoint now);
  // Returns false if neither the worker nor any of its devices is cordoned.
  bool CloseDevices(TimePoint now, Worker& worker);
  void ForgetOld(TimePoint now);

  WorkerStatus StatusOf(TimePoint now, const Worker& worker) const;
  std::vector<WorkerStatus> LostWorkers(TimePoint now) const;
  const Cordons& cordons() const { return cordons_; }

 private:
  void Cordoned(std::optional<CordonChanged> change);

  ClusterState& state_;
  Outbox& outbox_;

  Cordons cordons_;
  Drains drains_;
  struct LostWorker {
    TimePoint heard;
    WorkerStatus status;
  };
  std::deque<LostWorker> lost_;  // The oldest comes first.
  std::set<WorkerId> cordoned_;  // These workers may have a cordon.
  bool cordons_changed_ = true;  // CloseDevices must check every worker again.
};

}  // namespace warpsmith
