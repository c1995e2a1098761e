// What the coordinator's core is told at its start, besides what its store remembers.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "coordinator/core/cordons.h"
#include "coordinator/core/task_index.h"
#include "schema/learner.h"

namespace warpsmith {

struct CoordinatorSettings {
  // Where the steady clock of Step stood when the wall clock read `started_wall_ms`: record times
  // are derived from it, so that the core reads no clock.
  TimePoint started{};
  int64_t started_wall_ms = 0;

  std::string redis;  // address of the streams, for learners
  // `warpsmith up` starts and restarts these processes, so no wait asks the user to start them.
  bool up_starts_workers = false;
  bool up_starts_learner = false;
  TaskPackOpener open_task_pack = nullptr;     // Without one, uploads are refused.
  std::vector<RunHistory> restored_runs = {};  // These go into ClusterFacts.

  Duration heartbeat = std::chrono::seconds(2);  // peers send one at least so often
  Duration lease = std::chrono::seconds(30);     // a job without progress for so long moves
  Duration torpid = std::chrono::seconds(6);     // silence after which a worker gets no new work
  Duration dead = std::chrono::seconds(30);      // silence after which its work moves
  // Of one attempt: from its grant or last step; of a list, from the last that its lane brought.
  Duration job_deadline = std::chrono::minutes(30);
  Duration group_deadline = std::chrono::hours(2);  // of an episode, from its start or last step
  // Jobs wait this long for a missing device model that they are pinned to (device_model_pins.h).
  Duration device_model_wait = std::chrono::minutes(5);
  uint32_t max_failures = 5;  // attempts in a row that brought nothing, then given up
  Duration retry_base = std::chrono::milliseconds(500);  // back-off: base * 2^(failures - 1) ...
  Duration retry_cap = std::chrono::seconds(30);         // ... and never more
  CordonRule cordon;                                     // when a device gets no new work
  Duration repeat = std::chrono::seconds(5);             // of messages that nobody has answered yet
  // A worker may be behind the newest weights so long before it is given one job to wait with.
  Duration weights_grace = std::chrono::seconds(10);
  // The best candidates of a run are confirmed for so many tasks at a time.
  uint32_t confirmed_at_once = 512;
  // The store keeps this many of the newest finished evaluation jobs. With 0, it keeps all.
  size_t keep_lists = 0;
  Duration keep_runs{};  // so long after their end; 0: until somebody deletes them
  size_t max_submitted_bytes = size_t{1} << 30;  // of submissions that have not ended
  // Of results that are not on disk yet: beyond it workers keep theirs.
  size_t max_unstored_bytes = size_t{256} << 20;
  // While the store takes longer to write, nothing new is granted, and who only looks does not
  // wait.
  Duration max_unstored_age = std::chrono::seconds(2);
  // When it has written nothing at all for so long, it is given nothing that clients bring.
  Duration max_store_silence = std::chrono::seconds(5);
};

}  // namespace warpsmith
