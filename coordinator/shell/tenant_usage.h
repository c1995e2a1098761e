// Counts the bytes of episodes that each tenant has in the store, so that size-based retention can
// spare a tenant that holds less than an equal share. Unbound clients count as one tenant.
//
// The counts live in memory and are approximate: they use the records' uncompressed sizes, and a
// rolled-back transaction is not undone. A store with one tenant is never scanned.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "coordinator/shell/database.h"

namespace warpsmith {

// The store's writer thread owns this object.
class TenantUsage {
 public:
  // Counts a bounded number of new records. Returns true once all are counted.
  [[nodiscard]] Result<bool> CatchUp(Database& db);
  // Uncounts an episode whose steps are about to be deleted.
  [[nodiscard]] Status Subtract(Database& db, uint64_t run, uint64_t job);
  // Returns whether the run's tenant holds less than an equal share of what remains once the store
  // has shrunk to `kept_fraction` of its size. It never holds for the largest tenant.
  [[nodiscard]] bool IsBelowShare(uint64_t run, double kept_fraction) const;

 private:
  struct Run {
    std::string tenant;
    int64_t bytes = 0;
  };

  [[nodiscard]] Status ReadRunsIfChanged(Database& db);
  void Add(uint64_t run, int64_t bytes);

  std::map<uint64_t, Run> runs_;
  std::map<std::string, int64_t> bytes_;     // It has an entry for each tenant of `runs_`.
  std::pair<int64_t, int64_t> runs_seen_{};  // These are their count and their highest number.
  int64_t last_record_ = 0;
};

}  // namespace warpsmith
