#include "coordinator/shell/tenant_usage.h"

#include <algorithm>

#include "coordinator/core/tenant_views.h"

namespace warpsmith {
namespace {

constexpr int kRecordsCountedPerCall = 16384;

}  // namespace

Status TenantUsage::ReadRunsIfChanged(Database& db) {
  std::pair<int64_t, int64_t> seen;
  RETURN_IF_ERROR(db.Each("SELECT count(*), max(run) FROM runs", [&](const Row& row) {
    seen = {row.Int(0), row.Int(1)};
  }));
  if (seen == runs_seen_) return {};
  std::map<uint64_t, Run> runs;
  RETURN_IF_ERROR(db.Each("SELECT run, key FROM runs", [&](const Row& row) {
    const auto known = runs_.find(row.Id(0));
    runs[row.Id(0)] = {QualifierOf(row.Text(1)), known == runs_.end() ? 0 : known->second.bytes};
  }));
  runs_ = std::move(runs);
  runs_seen_ = seen;
  bytes_.clear();
  for (const auto& [number, run] : runs_) bytes_[run.tenant] += run.bytes;
  return {};
}

void TenantUsage::Add(uint64_t run, int64_t bytes) {
  const auto known = runs_.find(run);
  if (known == runs_.end()) return;
  bytes = std::max(bytes, -known->second.bytes);
  known->second.bytes += bytes;
  bytes_[known->second.tenant] += bytes;
}

Result<bool> TenantUsage::CatchUp(Database& db) {
  RETURN_IF_ERROR(ReadRunsIfChanged(db));
  if (bytes_.size() < 2) return true;
  int counted = 0;
  RETURN_IF_ERROR(db.Each(
      "SELECT record, size, (SELECT run FROM jobs WHERE job = records.job) FROM records "
      "WHERE record > ? ORDER BY record LIMIT ?",
      [&](const Row& row) {
        ++counted;
        last_record_ = row.Int(0);
        Add(row.Id(2), row.Int(1));
      },
      last_record_, kRecordsCountedPerCall));
  return counted < kRecordsCountedPerCall;
}

Status TenantUsage::Subtract(Database& db, uint64_t run, uint64_t job) {
  if (last_record_ == 0) return {};
  ASSIGN_OR_RETURN(
      const auto bytes,
      db.Find("SELECT sum(size) FROM records WHERE job = ? AND record <= ?", job, last_record_));
  Add(run, -bytes.value_or(0));
  return {};
}

bool TenantUsage::IsBelowShare(uint64_t run, double kept_fraction) const {
  const auto known = runs_.find(run);
  if (known == runs_.end()) return false;
  int64_t total = 0;
  int64_t holders = 0;
  for (const auto& [tenant, bytes] : bytes_) {
    total += bytes;
    holders += bytes > 0 ? 1 : 0;
  }
  return static_cast<double>(bytes_.at(known->second.tenant) * holders) <
         std::min(kept_fraction, 1.0) * static_cast<double>(total);
}

}  // namespace warpsmith
