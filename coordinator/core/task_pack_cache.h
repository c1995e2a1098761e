// The task packs that clients need not upload again, and the answers to requests about packs.
//
// An upload is not durable: a pack reaches the store with the first run that names it. After a
// restart the cache holds the packs of the live runs. Pure; not shared among threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "common/base/result.h"
#include "coordinator/core/task_index.h"
#include "schema/client.h"
#include "schema/learner.h"

namespace warpsmith {

class TaskPackCache {
 public:
  // Beyond `most_bytes`, the least recently used packs are evicted. Runs keep their own references.
  TaskPackCache(size_t most_bytes, TaskPackOpener open) : most_bytes_(most_bytes), open_(open) {}
  TaskPackCache(TaskPackCache&&) = default;

  // A client that is bound to a `tenant` finds only the packs that this tenant has uploaded.
  [[nodiscard]] ClientReply Answer(const FindTaskPacks& request, const std::string& tenant = {});
  [[nodiscard]] ClientReply Answer(PutTaskPacks& request, const std::string& tenant = {});

  // Returns the packs that a spec names. kMissing: one of them must be uploaded first.
  [[nodiscard]] Result<RunPacks> PacksOf(const RunSpec& spec, const std::string& tenant = {}) const;
  // Adds the packs of an accepted run, and records the lint that they have passed, if any.
  void Keep(const RunPacks& packs, const std::string& lint, const std::string& tenant = {});

 private:
  struct Entry {
    std::shared_ptr<const IndexedPack> pack;
    std::set<std::string> lints;
    std::list<std::string>::iterator use;
    std::set<std::string> tenants;

    [[nodiscard]] bool IsFor(const std::string& tenant) const {
      return tenant.empty() || tenants.contains(tenant);
    }
  };

  Entry& Insert(const std::shared_ptr<const IndexedPack>& pack);
  void Evict();

  size_t most_bytes_;
  TaskPackOpener open_;
  size_t bytes_ = 0;
  std::map<std::string, Entry> entries_;  // by digest
  std::list<std::string> uses_;           // digests, the least recently used first
};

// Returns the page that a learner asks for. It is empty beyond the last pack.
[[nodiscard]] TaskPacksPage PageOfPacks(const RunPacks& packs, const AskTaskPacks& ask);

}  // namespace warpsmith
