#include "learner/shell/weights_table.h"

namespace warpsmith {

Result<std::shared_ptr<const PublishedWeights>> PublishedWeights::Open(
    const std::filesystem::path& path) {
  ASSIGN_OR_RETURN(JoinedFiles content, JoinedFiles::Open(path));
  ASSIGN_OR_RETURN(FileDigests digests, DigestFiles(content, kChunkBytes));
  return std::make_shared<const PublishedWeights>(
      PublishedWeights{std::move(content), std::move(digests)});
}

WeightsAnnouncement PublishedWeights::Announce(RunId run, PolicyVersion version,
                                               std::string endpoint) const {
  return {.run = run,
          .version = version,
          .endpoint = std::move(endpoint),
          .size_bytes = digests.size_bytes,
          .chunk_bytes = kChunkBytes,
          .sha256 = digests.sha256,
          .checksums_sha256 = DigestOfChunks(digests.chunks),
          .files = content.files()};
}

void WeightsTable::Put(RunId run, PolicyVersion version,
                       std::shared_ptr<const PublishedWeights> weights) {
  const TimePoint now = clock_.Now();
  std::lock_guard lock(mutex_);
  auto& versions = runs_[run];
  versions[version] = {std::move(weights), now};
  // Where too many are pulled the oldest stay: they are nearest to their end, and so some end.
  size_t older = 0;
  for (auto it = versions.begin(); older + kNewest < versions.size();) {
    if (older < kOlder && now < it->second.wanted_until && now - it->second.since < kLongest) {
      ++older;
      ++it;
    } else {
      it = versions.erase(it);
    }
  }
}

void WeightsTable::Drop(RunId run) {
  std::lock_guard lock(mutex_);
  runs_.erase(run);
}

std::shared_ptr<const PublishedWeights> WeightsTable::Ask(RunId run, PolicyVersion version) {
  std::lock_guard lock(mutex_);
  const auto versions = runs_.find(run);
  if (versions == runs_.end()) return nullptr;
  const auto found = versions->second.find(version);
  if (found == versions->second.end()) return nullptr;
  found->second.wanted_until = clock_.Now() + kUnasked;
  return found->second.weights;
}

}  // namespace warpsmith
