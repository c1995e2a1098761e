#include "learner/shell/weights_table.h"

#include <algorithm>
#include <iterator>

namespace warpsmith {

Result<std::shared_ptr<const PublishedWeights>> PublishedWeights::Open(
    const std::filesystem::path& path) {
  ASSIGN_OR_RETURN(JoinedFiles content, JoinedFiles::Open(path));
  ASSIGN_OR_RETURN(FileDigests digests, DigestFiles(content, kChunkBytes));
  return std::shared_ptr<const PublishedWeights>(
      new PublishedWeights{std::move(content), std::move(digests)},
      [](const PublishedWeights* weights) {
        weights->content.TakeBack();
        delete weights;
      });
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
  Sweep(versions, now);
  while (versions.size() > kNewest + kOlder) {
    // What was asked for longest ago goes: its pull has probably ended. Of those asked for during
    // the last step the oldest stay: they are nearest to their end, and so some end.
    const TimePoint last_step = std::next(versions.rbegin())->second.since;
    const auto least = std::ranges::min_element(
        std::next(versions.rbegin(), kNewest), versions.rend(), {},
        [&](const auto& entry) { return std::min(entry.second.asked, last_step); });
    versions.erase(std::prev(least.base()));
  }
}

void WeightsTable::Sweep() {
  const TimePoint now = clock_.Now();
  std::lock_guard lock(mutex_);
  for (auto& [run, versions] : runs_) Sweep(versions, now);
}

void WeightsTable::Sweep(Versions& versions, TimePoint now) {
  size_t left = versions.size();
  for (auto it = versions.begin(); left > kNewest; --left) {
    const bool wanted = now < it->second.asked + kUnasked && now - it->second.since < kLongest;
    it = wanted ? std::next(it) : versions.erase(it);
  }
}

void WeightsTable::Drop(RunId run) {
  std::lock_guard lock(mutex_);
  runs_.erase(run);
  std::erase_if(pinned_, [&](const auto& pin) { return pin.first.first == run; });
}

void WeightsTable::Pin(RunId run, PolicyVersion version,
                       std::shared_ptr<const PublishedWeights> weights) {
  const std::lock_guard lock(mutex_);
  pinned_[{run, version}] = std::move(weights);
}

void WeightsTable::Unpin(RunId run, PolicyVersion version) {
  const std::lock_guard lock(mutex_);
  pinned_.erase({run, version});
}

std::shared_ptr<const PublishedWeights> WeightsTable::Ask(RunId run, PolicyVersion version) {
  std::lock_guard lock(mutex_);
  if (const auto pin = pinned_.find({run, version}); pin != pinned_.end()) return pin->second;
  const auto versions = runs_.find(run);
  if (versions == runs_.end()) return nullptr;
  const auto found = versions->second.find(version);
  if (found == versions->second.end()) return nullptr;
  found->second.asked = clock_.Now();
  return found->second.weights;
}

}  // namespace warpsmith
