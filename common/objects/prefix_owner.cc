#include "common/objects/prefix_owner.h"

#include <fmt/format.h>

#include "common/objects/cluster_names.h"
#include "common/objects/stored_checkpoints.h"

namespace warpsmith {
namespace {

Result<std::set<std::string>> OwnersIn(const ObjectStore& objects,
                                       std::initializer_list<const char*> folders) {
  std::set<std::string> owners;
  for (const char* folder : folders) {
    ASSIGN_OR_RETURN(const auto names, objects.List(folder));
    for (const std::string& name : names)
      if (const auto cluster = ClusterOfObject(name)) owners.insert(*cluster);
  }
  return owners;
}

Result<std::set<std::string>> MarkedOwners(const ObjectStore& objects) {
  return OwnersIn(objects, {"cluster"});
}

Result<std::set<std::string>> UnmarkedOwners(const ObjectStore& objects) {
  return OwnersIn(objects, {"backups", "episodes"});
}

tl::unexpected<Error> ForeignPrefix(const ObjectStore& objects,
                                    const std::set<std::string>& owners) {
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("{0} holds the state of another cluster{1}: to continue that cluster, "
                          "give the coordinator its store, or run `warpsmith restore {0}`; for a "
                          "new cluster, set object_store to an unused prefix",
                          objects.url(), owners.empty() ? "" : ", " + *owners.begin()));
}

Status CheckUnmarkedPrefix(const ObjectStore& objects, const std::string& cluster,
                           uint64_t last_learner) {
  ASSIGN_OR_RETURN(const auto owners, UnmarkedOwners(objects));
  if (owners.contains(cluster)) return {};
  if (!owners.empty()) return ForeignPrefix(objects, owners);
  ASSIGN_OR_RETURN(const auto stored, StoredCheckpoints::List(objects));
  if (stored.HighestIncarnation() > last_learner) return ForeignPrefix(objects, {});
  return {};
}

}  // namespace

Result<std::set<std::string>> OwnersOfPrefix(const ObjectStore& objects) {
  auto marked = MarkedOwners(objects);
  return marked && marked->empty() ? UnmarkedOwners(objects) : marked;
}

Status CheckPrefixIsUnused(const ObjectStore& objects) {
  ASSIGN_OR_RETURN(const auto marked, MarkedOwners(objects));
  if (!marked.empty()) return ForeignPrefix(objects, marked);
  return CheckUnmarkedPrefix(objects, "", 0);
}

Status ClaimPrefix(const ObjectStore& objects, const std::string& cluster, uint64_t last_learner) {
  ASSIGN_OR_RETURN(const auto marked, MarkedOwners(objects));
  if (marked.contains(cluster)) return {};
  if (!marked.empty()) return ForeignPrefix(objects, marked);
  const Status allowed = CheckUnmarkedPrefix(objects, cluster, last_learner);
  if (allowed) RETURN_IF_ERROR(objects.Put("/dev/null", "cluster/" + cluster));
  // Another process may have claimed the prefix meanwhile, for this cluster or for another.
  ASSIGN_OR_RETURN(auto others, MarkedOwners(objects));
  const bool is_marked = others.erase(cluster) > 0;
  if (others.empty()) return is_marked ? Status() : allowed;
  if (is_marked) RETURN_IF_ERROR(objects.Remove({"cluster/" + cluster}));
  return ForeignPrefix(objects, others);
}

}  // namespace warpsmith
