#include "coordinator/core/safeguards.h"

#include <fmt/format.h>

#include <chrono>

namespace warpsmith {
namespace {

// A backup that is merely in progress must raise no warning.
constexpr int kIntervalsUntilBackupIsOld = 2;
constexpr size_t kLongestCause = 1000;

std::string CoarseDurationText(Duration time) {
  const int64_t seconds = std::chrono::duration_cast<std::chrono::seconds>(time).count();
  if (seconds < 120) return fmt::format("{} s", seconds);
  return seconds < 7200 ? fmt::format("{} min", seconds / 60) : fmt::format("{} h", seconds / 3600);
}

SafeguardWarning UploadWarning(const std::string& what, const std::string& error,
                               const char* program) {
  return {Safeguard::kUploads, fmt::format("uploads of {} to object storage fail", what),
          error.substr(0, kLongestCause),
          fmt::format("check the {}'s credentials and its route to the storage", program)};
}

}  // namespace

std::vector<SafeguardWarning> SafeguardWarningsOf(const SafeguardHealth& health,
                                                  const std::string& learner_error) {
  std::vector<SafeguardWarning> warnings;
  warnings.reserve(health.upload_errors.size());
  for (const auto& [what, error] : health.upload_errors)
    warnings.push_back(UploadWarning(what, error, "coordinator"));
  if (!learner_error.empty())
    warnings.push_back(UploadWarning("checkpoints", learner_error, "learner"));
  if (health.backup_interval > Duration{} &&
      health.backup_age > kIntervalsUntilBackupIsOld * health.backup_interval) {
    const std::string age = CoarseDurationText(health.backup_age);
    warnings.push_back(
        {Safeguard::kBackupAge,
         fmt::format("{}, although one is due every {}",
                     health.knows_backup ? "the newest backup is " + age + " old"
                                         : "no backup has been found or written for " + age,
                     CoarseDurationText(health.backup_interval)),
         "", "take one with `warpsmith backup`, and read the coordinator's log"});
  }
  if (health.standbys < health.expected_standbys)
    warnings.push_back({Safeguard::kStandby,
                        fmt::format("{} of {} standby coordinators are connected to the database",
                                    health.standbys, health.expected_standbys),
                        "",
                        "start the standby; if it was removed on purpose, restart the leader with "
                        "a lower `standbys`"});
  return warnings;
}

}  // namespace warpsmith
