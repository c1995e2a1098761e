// The workers that somebody has drained, and that have not said yet that they know. Once a worker
// knows, it says so itself whenever it registers; until then only this does, and so it is durable:
// as a cordon on the worker's process, which the next one in its place does not inherit.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "coordinator/core/record.h"
#include "schema/worker.h"

namespace warpsmith {

// Pure; not shared among threads. What changes is given back, to be made durable.
class Drains {
 public:
  // False: it is a cordon of another kind.
  bool Restore(const CordonChanged& cordon);

  CordonChanged Ask(const WorkerId& worker, const Leave& leave, int64_t wall_ms);
  // Null: it was not asked, or knows.
  const Leave* Find(const WorkerId& worker) const;
  // It knows. Nothing: it was not asked.
  std::optional<CordonChanged> Settle(const WorkerId& worker);
  // Those who were asked before then, and so must be gone.
  std::vector<CordonChanged> ForgetBefore(int64_t wall_ms);

 private:
  struct Asked {
    Leave leave;
    int64_t since_ms = 0;
  };
  std::map<WorkerId, Asked> asked_;
};

}  // namespace warpsmith
