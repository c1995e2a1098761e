// A whole cluster in one thread: the coordinator's core, workers' cores, a learner, Redis, a disk
// and a network between them, with faults drawn from one seed. After a while the faults heal, and
// everything that was submitted has to end.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "tests/simulation/network.h"

namespace warpsmith::sim {

// How often what happens, on average, while there is chaos. Zero: never.
struct FaultOptions {
  Duration coordinator_crash = std::chrono::seconds(15);
  Duration coordinator_freeze = std::chrono::seconds(40);
  Duration worker_crash = std::chrono::seconds(8);
  Duration device_sick = std::chrono::seconds(6);
  Duration learner_crash = std::chrono::seconds(12);
  Duration partition = std::chrono::seconds(6);
  Duration disk_full = std::chrono::seconds(25);  // or stalled
  Duration redis_away = std::chrono::seconds(25);
  Duration redis_wipe = std::chrono::seconds(12);
  Duration drain = std::chrono::seconds(15);
  Duration cordon = std::chrono::seconds(15);
  Duration fleet_away = std::chrono::minutes(10);  // for longer than a group's deadline
  double imp = 0.3;                                // share of stories with a worker that lies
  double limit = 0.5;  // share of a served model's runs that may spend only so much
};

constexpr const char* kSlowTask = "small/copy";

// One training run on a fleet with spare capacity and no operator. One task of three is slow.
struct MixedLengths {
  Duration fast_reply = std::chrono::milliseconds(400);
  Duration slow_reply = std::chrono::seconds(60);
  int staleness = 1;
  int64_t episodes = 240;
};

struct SimulationOptions {
  uint64_t seed = 1;
  bool verbose = false;  // tell the story on standard output
  FaultOptions faults;
  NetworkOptions network;
  Duration evaluation{};        // what each takes besides; the lease is 4 s
  Duration pull{};              // of weights, likewise
  bool a_device_hangs = false;  // of one worker: it answers nothing, ever
  bool poison = false;  // a candidate of each list ends the worker that judges it, also once healed
  std::optional<MixedLengths> mixed_lengths;
  Duration chaos = std::chrono::seconds(60);     // simulated
  Duration patience = std::chrono::minutes(20);  // simulated, after the faults have healed
};

struct TaskEpisodes {
  int64_t started = 0;
  int64_t trained = 0;
  int64_t stale = 0;
};

struct SimulationResult {
  std::vector<std::string> broken;  // invariants; empty: all held
  uint64_t unseed = 0;              // a last draw: two stories of a seed must give the same one
  uint64_t events = 0;
  uint64_t faults = 0;
  uint64_t trajectories = 0;
  uint64_t leases_lost = 0;        // whose workers had told of no progress
  uint64_t quarantined = 0;        // candidates
  uint64_t innocent = 0;           // ... of them that are not poisonous
  uint64_t handed_back = 0;        // jobs, by workers that left
  uint64_t overtaking_groups = 0;  // These were trained before an earlier group.
  double simulated_s = 0;
  std::map<std::string, TaskEpisodes> training;  // It covers the complete runs that learn, by task.
};

SimulationResult Simulate(const SimulationOptions& options);

}  // namespace warpsmith::sim
