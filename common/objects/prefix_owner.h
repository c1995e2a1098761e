// A prefix belongs to one cluster, whose name is that of the empty object below `cluster/`.
//
// Release 0.6 wrote no such object. The names of the backups and episodes then identify the
// cluster. Without those, the checkpoints must be of learners that the store knows.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "common/objects/object_store.h"

namespace warpsmith {

// Returns the clusters that the objects' names show. Only a prefix of release 0.6 can have several.
[[nodiscard]] Result<std::set<std::string>> OwnersOfPrefix(const ObjectStore& objects);

// Fails with kInvalidInput if the prefix holds any cluster's state.
[[nodiscard]] Status CheckPrefixIsUnused(const ObjectStore& objects);

// Marks the prefix as this cluster's. Fails with kInvalidInput, and changes nothing, if it is
// another's. `last_learner` is the highest incarnation that the cluster's store has issued.
[[nodiscard]] Status ClaimPrefix(const ObjectStore& objects, const std::string& cluster,
                                 uint64_t last_learner);

}  // namespace warpsmith
