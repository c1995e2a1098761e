#include "coordinator/shell/safeguard_monitor.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/runtime/pause.h"
#include "coordinator/shell/postgres_schema.h"

namespace warpsmith {

SafeguardMonitor::SafeguardMonitor(const CoordinatorConfig& config, const SqlStore& store,
                                   const StoreUploads* uploads,
                                   std::function<void(SafeguardHealth)> report)
    : store_(store),
      uploads_(uploads),
      started_ms_(WallClockMs()),
      health_{.backup_interval = config.backup_every, .expected_standbys = config.standbys} {
  const bool has_database = !config.database.empty();
  if (uploads == nullptr && !has_database) return;
  thread_ =
      std::jthread([this, has_database, report = std::move(report)](const std::stop_token& stop) {
        while (Pause(stop, std::chrono::seconds(1))) {
          // The store reports an outage of the database, and the last count stands meanwhile.
          if (has_database) (void)CheckStandbys();
          if (uploads_ != nullptr) CheckUploads();
          report(health_);
        }
      });
}

void SafeguardMonitor::CheckUploads() {
  health_.upload_errors = ObjectStoreErrors();
  const int64_t newest_ms = uploads_->newest_backup_ms();
  health_.knows_backup = newest_ms != 0;
  health_.backup_age =
      std::chrono::milliseconds(WallClockMs() - (health_.knows_backup ? newest_ms : started_ms_));
}

Status SafeguardMonitor::CheckStandbys() {
  if (!database_) {
    ASSIGN_OR_RETURN(database_, store_.Connect());
  }
  ASSIGN_OR_RETURN(health_.standbys,
                   ReadConsistently(*database_, [&] { return CountStandbys(*database_); }));
  if (health_.standbys > 0)
    health_.expected_standbys = std::max<int64_t>(health_.expected_standbys, 1);
  return {};
}

}  // namespace warpsmith
