// Keeps a worker's slow or hanging GPU or compiler from holding back the runs of language models.
//
// A device lags while one of its episodes waits for a verdict, and each other device has since
// given twice as many verdicts, and 64 beyond twice its own queue. The rule needs no clock, so slow
// tasks or an overloaded cluster condemn no device. A small run gives too few verdicts for it, so a
// wait of five minutes beside an idle device counts too. New tasks and validation rounds raise the
// limit. The others' queues do not excuse a device that has hung and has given no verdict since.
//
// A lagging device gets no new job. Its waiting episodes go on elsewhere with their stored replies,
// but for the few that it is evaluating. Those move later, and twice as late after each move,
// because their kernel may be the cause. An agent's episode never moves, as its process would end.
// A device that judges again after a hang takes its share of the queues that have grown meanwhile.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "coordinator/core/cluster_state.h"
#include "coordinator/core/fleet_control.h"
#include "coordinator/core/lifecycle.h"
#include "coordinator/core/outbox.h"

namespace warpsmith {

// Pure; not shared among threads.
class LaggingDevices {
 public:
  LaggingDevices(ClusterState& state, Outbox& outbox, FleetControl& fleet, Lifecycle& lifecycle)
      : state_(state), outbox_(outbox), fleet_(fleet), lifecycle_(lifecycle) {}

  // It must precede the dispatch.
  void Review(TimePoint now);

 private:
  using Device = VerdictQueue::Device;
  // These have lagged without giving a verdict. Each has the number of its verdicts at that time.
  using HungDevices = std::map<Device, int64_t>;
  struct RunLag {
    int64_t next_arrival = 0;  // The next review is due then, or at `next_time`.
    TimePoint next_time{};
    std::set<Device> lagging;
    HungDevices hung;
  };

  // Moves episodes, and returns the devices that lag.
  [[nodiscard]] std::set<Device> ReviewRun(TimePoint now, const TrainingRun& run,
                                           HungDevices& hung);
  void ShareQueuesWith(TimePoint now, const TrainingRun& run, const Device& recovered);
  void Move(TimePoint now, Job& job);
  // Returns the devices that could take the run's episodes if they did not lag.
  [[nodiscard]] std::set<Device> DevicesOf(TimePoint now, const TrainingRun& run) const;
  void Publish(TimePoint now);

  ClusterState& state_;
  Outbox& outbox_;
  FleetControl& fleet_;
  Lifecycle& lifecycle_;
  std::map<RunId, RunLag> runs_;
};

}  // namespace warpsmith
