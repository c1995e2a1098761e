#include "coordinator/core/task_pack_cache.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/model/tasks/task_packs.h"
#include "coordinator/core/request_failures.h"
#include "coordinator/core/tenant_views.h"

namespace warpsmith {
namespace {

constexpr size_t kPackPageBytes = size_t{4} << 20;  // after compression
constexpr size_t kMaxLintsOfPack = 8;
constexpr size_t kMaxLintNameBytes = 64;

}  // namespace

ClientReply TaskPackCache::Answer(const FindTaskPacks& request, const std::string& tenant) {
  TaskPacksFound found{.linted = !request.digests.empty()};
  for (const std::string& digest : request.digests) {
    const auto entry = entries_.find(digest);
    const bool known = entry != entries_.end() && entry->second.IsFor(tenant);
    found.linted =
        found.linted && known && entry->second.lints.contains(QualifiedName(tenant, request.lint));
    // The upload that follows must not evict the packs that it skips.
    if (known)
      uses_.splice(uses_.end(), uses_, entry->second.use);
    else
      found.missing.push_back(digest);
  }
  return found;
}

ClientReply TaskPackCache::Answer(PutTaskPacks& request, const std::string& tenant) {
  if (open_ == nullptr)
    return FailureReply({ErrorCode::kInvalidInput, "this coordinator accepts no task packs"});
  uint64_t bytes = 0;
  for (const TaskPack& pack : request.packs)
    bytes += std::min<uint64_t>(pack.size_bytes, kMaxPackBytesOfRequest + 1);
  if (bytes > kMaxPackBytesOfRequest)
    return FailureReply(
        {ErrorCode::kInvalidInput, fmt::format("upload at most {} MiB of task packs per request",
                                               kMaxPackBytesOfRequest >> 20)});
  for (TaskPack& pack : request.packs) {
    const auto known = entries_.find(pack.digest);
    if (known != entries_.end() && known->second.IsFor(tenant)) continue;
    const auto indexed = IndexPack(std::move(pack), open_);
    if (!indexed) return FailureReply(indexed.error());
    Insert(*indexed).tenants.insert(tenant);
    Evict();
  }
  return TaskPacksFound{};
}

Result<RunPacks> TaskPackCache::PacksOf(const RunSpec& spec, const std::string& tenant) const {
  RunPacks packs;
  for (const std::string& digest : spec.task_packs) {
    const auto entry = entries_.find(digest);
    if (entry == entries_.end() || !entry->second.IsFor(tenant))
      return Fail(ErrorCode::kMissing,
                  "the coordinator has restarted or has evicted tasks that were uploaded for this "
                  "run; submit it again, or name fewer suites");
    packs.all.push_back(entry->second.pack);
  }
  return packs;
}

void TaskPackCache::Keep(const RunPacks& packs, const std::string& lint,
                         const std::string& tenant) {
  const std::string passed = QualifiedName(tenant, lint);
  for (const auto& pack : packs.all) {
    Entry& entry = Insert(pack);
    entry.tenants.insert(tenant);
    std::set<std::string>& lints = entry.lints;
    if (lint.empty() || lint.size() > kMaxLintNameBytes) continue;
    if (lints.size() == kMaxLintsOfPack && !lints.contains(passed)) lints.erase(lints.begin());
    lints.insert(passed);
  }
  Evict();
}

TaskPackCache::Entry& TaskPackCache::Insert(const std::shared_ptr<const IndexedPack>& pack) {
  const auto [entry, fresh] = entries_.try_emplace(pack->pack.digest);
  if (fresh) {
    entry->second.pack = pack;
    entry->second.use = uses_.insert(uses_.end(), entry->first);
    bytes_ += pack->bytes();
  } else {
    uses_.splice(uses_.end(), uses_, entry->second.use);
  }
  return entry->second;
}

void TaskPackCache::Evict() {
  for (; bytes_ > most_bytes_; uses_.pop_front())
    bytes_ -= entries_.extract(uses_.front()).mapped().pack->bytes();
}

TaskPacksPage PageOfPacks(const RunPacks& packs, const AskTaskPacks& ask) {
  TaskPacksPage page{.run = ask.run, .first = ask.first};
  size_t bytes = 0;
  for (size_t i = ask.first; i < packs.all.size() && bytes < kPackPageBytes; ++i) {
    page.packs.push_back(packs.all[i]->pack);
    bytes += page.packs.back().compressed.size();
  }
  return page;
}

}  // namespace warpsmith
