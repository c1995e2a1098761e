// A pin is an empty object below `pins/` that keeps the learner from deleting a checkpoint which a
// backup needs. A finished run needs none, because the learner never replaces its checkpoints.
//
// The coordinator writes a pending mark, lists the checkpoints, pins the newest, removes the mark,
// and only then copies the store. The learner uploads a checkpoint before it reads the pins, and
// deletes nothing while a mark exists. A checkpoint that is being pinned is thus never deleted.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "common/objects/object_store.h"
#include "schema/trajectory.h"

namespace warpsmith {

// A backup is named by its object below `backups/`.
[[nodiscard]] Status PinNewestCheckpoints(const ObjectStore& objects, const std::string& backup);
// Also removes the mark that an interrupted backup has left.
[[nodiscard]] Status RemovePinsExcept(const ObjectStore& objects,
                                      const std::vector<std::string>& backups);
// Returns the names of a backup's pins, one per line.
[[nodiscard]] Result<std::string> PinsOfBackup(const ObjectStore& objects,
                                               const std::string& backup);

class BackupPins {
 public:
  [[nodiscard]] static Result<BackupPins> List(const ObjectStore& objects);
  // Returns whether a backup is choosing its checkpoints, so that none may be deleted now.
  [[nodiscard]] bool IsPending() const;
  [[nodiscard]] bool Keeps(const std::string& folder, const PolicyVersion& version) const;

 private:
  std::set<std::string> targets_;
};

}  // namespace warpsmith
