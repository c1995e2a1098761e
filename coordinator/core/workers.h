// The workers that are registered now: what they offer, whether they are heard, and which weights
// they run. A worker is alive, then torpid (silent for a while, or out of reach: no new work), then
// dead (forgotten; its work moves).
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "coordinator/core/credit.h"
#include "coordinator/core/recent_tasks.h"
#include "schema/worker.h"

namespace warpsmith {

// What a job needs of a device.
struct DeviceWish {
  DeviceKind kind = DeviceKind::kHost;
  std::string model;       // its name; empty: any
  std::string other_than;  // a UUID; empty: any will do
  DeviceFilter filter;

  bool Suits(const DeviceFacts& device, const RegisterWorker& of) const;
};

// A worker's model server has failed to take a run's new weights.
struct WeightsHold {
  std::string why;
  TimePoint until{};  // Then the worker gets episodes again, which shows whether the hold persists.
};

struct Worker {
  WorkerId id;
  RegisterWorker offer;
  TimePoint heard{};
  bool unreachable = false;  // since then a grant could not be sent to it
  bool leaving = false;      // it gets nothing more
  int64_t results = 0;
  int64_t failures = 0;                       // attempts that it lost
  std::set<int32_t> closed;                   // devices that get nothing new now: they are cordoned
  std::set<int32_t> lagging;                  // These are among them (lagging_devices.h).
  int64_t disbelieved = 0;                    // of what it said: it cannot be
  std::map<RunId, PolicyVersion> in_use;      // newest version it said it runs
  std::map<RunId, TimePoint> announced;       // when it was first told of the run's newest weights
  std::map<RunId, WeightsRefused> refused;    // newest version that its policy does not take
  std::map<RunId, std::string> cannot_write;  // a task that its policy refuses: why
  std::map<RunId, WeightsHold> held;
  RecentTasks tasks;                   // It has probably prepared these and built their baselines.
  std::set<JobId> reserved;            // Queued episodes whose home it is are among these.
  std::map<int32_t, TimePoint> moved;  // by device: when a step or a result of it was last taken
  std::map<int32_t, GpuState> gpus;    // by device, as its last heartbeat told

  void Heard(TimePoint now) {
    heard = now;
    unreachable = false;
  }
  // What people call it; the same in each of its lives.
  const std::string& place() const { return offer.place.empty() ? offer.name : offer.place; }
  std::string node() const {
    return offer.node.empty() ? place().substr(0, place().find('/')) : offer.node;
  }
  // Jobs of a class that it may hold at once.
  size_t credits(Credit credit) const {
    if (credit == Credit::kUrgent) return offer.devices.size();
    if (credit == Credit::kSampling) return offer.sampling_credits;
    return offer.credits;
  }
  // Keeps what is about its own devices, and no more text than a real GPU gives.
  void ToldOf(std::vector<GpuState> states);

  bool Can(const std::string& policy) const;
  // Whether it will not have the run, or weights of this version or newer ones; what it has goes on
  // working.
  bool Refuses(RunId run, const PolicyVersion& version) const;
  // Index of the device that suits, may have more and has the fewest of `load`; nothing: none does.
  std::optional<int32_t> Device(const DeviceWish& wish,
                                const std::map<int32_t, size_t>& load) const;
  bool Has(const DeviceWish& wish) const { return Device(wish, {}).has_value(); }
  // The same, cordoned or not.
  bool Owns(const DeviceWish& wish) const;
  // How a cordon knows a device: by its UUID, or by its worker's place and its index there.
  std::string DeviceKey(int32_t index) const;
  // Returns the device's model name, or an empty string for an index that the worker does not have.
  std::string DeviceModel(int32_t index) const;
  std::string DeviceName(int32_t index) const;  // for people
  // Whether its place, or the key of a device, is such.
  bool IsAnyOf(const std::function<bool(const std::string&)>& such) const;
};

// Pure; not shared among threads.
class WorkerTable {
 public:
  WorkerTable(Duration torpid, Duration dead) : torpid_(torpid), dead_(dead) {}

  // A new one, or the same one again (its offer is renewed, what is known of its weights stays).
  Worker& Register(const WorkerId& id, RegisterWorker offer, TimePoint now);
  Worker* Find(const WorkerId& id);
  // By place or name, or how only one of them begins. kNotFound, kInvalidInput say which there are.
  Result<Worker*> Named(const std::string& name);
  // Whether a cordon of this name is one of theirs.
  bool Knows(const std::string& cordoned) const;
  void Remove(const WorkerId& id);
  // The run has ended: what workers said of it is of no more use.
  void ForgetRun(RunId run);

  bool torpid(const Worker& worker, TimePoint now) const {
    return worker.unreachable || now - worker.heard >= torpid_;
  }
  std::vector<WorkerId> Dead(TimePoint now) const;
  std::optional<TimePoint> NextDeadline() const;

  // The first of these kinds of device that any registered worker with this policy has.
  std::optional<DeviceKind> FirstKind(const std::string& policy,
                                      const std::vector<DeviceKind>& kinds,
                                      const DeviceFilter& filter = {}) const;
  [[nodiscard]] bool HasSamplingCredits() const {
    return std::ranges::any_of(
        workers_, [](const auto& entry) { return entry.second.offer.sampling_credits > 0; });
  }
  std::map<WorkerId, Worker>& all() { return workers_; }
  const std::map<WorkerId, Worker>& all() const { return workers_; }

 private:
  Duration torpid_;
  Duration dead_;
  std::map<WorkerId, Worker> workers_;
};

}  // namespace warpsmith
