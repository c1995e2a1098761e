// Which weights can be pulled: written by the loop, read by the publisher's thread. Thread-safe.
#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "common/base/clock.h"
#include "common/model/episodes/trajectory.h"
#include "common/runtime/file_digests.h"
#include "common/runtime/joined_files.h"

namespace warpsmith {

constexpr uint32_t kChunkBytes = 1 << 20;

// A version's file or shards, read where a worker asks and never as a whole. Chunks that still
// wait for a worker when it goes are spoilt, so that who does not read keeps nothing on the disk.
struct PublishedWeights {
  // Reads all of it once. Errors: common/runtime/joined_files.h.
  static Result<std::shared_ptr<const PublishedWeights>> Open(const std::filesystem::path& path);
  WeightsAnnouncement Announce(RunId run, PolicyVersion version, std::string endpoint) const;

  JoinedFiles content;
  FileDigests digests;
};

// A run's newest versions are kept, and older ones for as long as they are being pulled: a few, so
// that the disk is not filled, and not for ever.
class WeightsTable {
 public:
  static constexpr size_t kNewest = 3;
  static constexpr size_t kOlder = 4;
  static constexpr Duration kUnasked = std::chrono::minutes(1);  // then nobody pulls it any more
  static constexpr Duration kLongest = std::chrono::hours(3);    // since it was put

  explicit WeightsTable(const Clock& clock) : clock_(clock) {}

  // Lets go of the run's older versions that need not stay.
  void Put(RunId run, PolicyVersion version, std::shared_ptr<const PublishedWeights> weights);
  // The same for all runs, as time passes: on a full disk nothing is put until some have gone.
  void Sweep();
  void Drop(RunId run);
  // Keeps a version of the run whatever its age, until Unpin or Drop.
  void Pin(RunId run, PolicyVersion version, std::shared_ptr<const PublishedWeights> weights);
  void Unpin(RunId run, PolicyVersion version);
  // It is being pulled. Null: not kept.
  std::shared_ptr<const PublishedWeights> Ask(RunId run, PolicyVersion version);

 private:
  struct Kept {
    std::shared_ptr<const PublishedWeights> weights;
    TimePoint since{};
    TimePoint asked = TimePoint::min();
  };
  using Versions = std::map<PolicyVersion, Kept>;
  static void Sweep(Versions& versions, TimePoint now);

  const Clock& clock_;
  std::mutex mutex_;
  std::map<RunId, Versions> runs_;
  std::map<std::pair<RunId, PolicyVersion>, std::shared_ptr<const PublishedWeights>> pinned_;
};

}  // namespace warpsmith
