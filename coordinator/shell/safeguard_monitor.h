// Reports the state of uploads, backups and standbys once a second, from a thread of its own.
#pragma once

#include <functional>
#include <memory>
#include <thread>

#include "coordinator/core/safeguards.h"
#include "coordinator/shell/config.h"
#include "coordinator/shell/sql_store.h"
#include "coordinator/shell/store_uploads.h"

namespace warpsmith {

class SafeguardMonitor {
 public:
  // The first three arguments must outlive this object. `uploads` is null without object storage.
  SafeguardMonitor(const CoordinatorConfig& config, const SqlStore& store,
                   const StoreUploads* uploads, std::function<void(SafeguardHealth)> report);

 private:
  void CheckUploads();
  // A standby that has connected once is expected from then on.
  [[nodiscard]] Status CheckStandbys();

  const SqlStore& store_;
  const StoreUploads* const uploads_;
  const int64_t started_ms_;
  SafeguardHealth health_;
  std::unique_ptr<Database> database_;
  std::jthread thread_;
};

}  // namespace warpsmith
