#include "common/objects/backup_pins.h"

#include <algorithm>

#include "common/model/episodes/trajectory.h"
#include "common/objects/stored_checkpoints.h"
#include "common/runtime/files.h"

namespace warpsmith {
namespace {

// A pin's name is BACKUP_TARGET. The mark sorts before its backup's pins, so a listing of several
// pages that misses a removed mark has all of these pins.
constexpr char kPinSeparator = '_';
constexpr const char* kPendingTarget = "pending";

std::string PinTarget(std::string folder, const PolicyVersion& version) {
  std::ranges::replace(folder, '/', '-');
  return folder + "-" + ToString(version);
}

}  // namespace

Status PinNewestCheckpoints(const ObjectStore& objects, const std::string& backup) {
  const std::string start = backup + kPinSeparator;
  const std::string mark = "pins/" + start + kPendingTarget;
  RETURN_IF_ERROR(objects.Put("/dev/null", mark));
  ASSIGN_OR_RETURN(const auto stored, StoredCheckpoints::List(objects));
  ASSIGN_OR_RETURN(const TempDirectory pins, TempDirectory::Make("pins"));
  for (const RunId run : stored.Runs()) {
    if (stored.HasFinished(run)) continue;
    for (const std::string& folder : FoldersOfRun(run))
      if (const auto versions = stored.VersionsIn(folder); !versions.empty())
        RETURN_IF_ERROR(WriteFileAtomically(
            pins.path() / (start + PinTarget(folder, versions.back())), "", Sync::kNo));
  }
  RETURN_IF_ERROR(objects.Put(pins.path(), "pins"));
  return objects.Remove({mark});
}

Status RemovePinsExcept(const ObjectStore& objects, const std::vector<std::string>& backups) {
  ASSIGN_OR_RETURN(std::vector<std::string> pins, objects.List("pins"));
  std::erase_if(pins, [&](const std::string& pin) {
    return std::ranges::find(backups, pin.substr(0, pin.rfind(kPinSeparator))) != backups.end();
  });
  for (std::string& pin : pins) pin.insert(0, "pins/");
  return objects.Remove(pins);
}

Result<std::string> PinsOfBackup(const ObjectStore& objects, const std::string& backup) {
  ASSIGN_OR_RETURN(const auto pins, objects.List("pins"));
  std::string lines;
  for (const std::string& pin : pins)
    if (pin.starts_with(backup + kPinSeparator)) lines += pin + "\n";
  return lines;
}

Result<BackupPins> BackupPins::List(const ObjectStore& objects) {
  ASSIGN_OR_RETURN(const auto names, objects.List("pins"));
  BackupPins pins;
  for (const std::string& name : names)
    pins.targets_.insert(name.substr(name.rfind(kPinSeparator) + 1));
  return pins;
}

bool BackupPins::IsPending() const { return targets_.contains(kPendingTarget); }

bool BackupPins::Keeps(const std::string& folder, const PolicyVersion& version) const {
  return targets_.contains(PinTarget(folder, version));
}

}  // namespace warpsmith
