// Weights on their way into their file or files: which chunks to ask for, and what has come. It
// outlives a connection and a learner: one that starts again has the same bytes under another
// version, and the pull goes on where it was. Owned by one thread.
#pragma once

#include <atomic>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/runtime/joined_files.h"
#include "schema/learner.h"

namespace warpsmith {

constexpr uint32_t kMaxChunkBytes = 32U << 20;

// The files of a download, which a relay's thread reads while they are written.
struct ReceivedWeights {
  explicit ReceivedWeights(JoinedFiles created) : files(std::move(created)) {}

  const JoinedFiles files;
  std::atomic<uint64_t> verified_bytes = 0;  // All bytes before this offset are final.
};

// Whatever their versions, and wherever they are served.
bool SameWeights(const WeightsAnnouncement& a, const WeightsAnnouncement& b);

class WeightsAssembly {
 public:
  // Writes to `path`, over what is there, and removes it in the end unless Finish has moved it.
  // `window`: chunks asked for at once. kCorrupt: such files cannot be.
  static Result<std::unique_ptr<WeightsAssembly>> Make(WeightsAnnouncement announcement,
                                                       std::filesystem::path path, size_t window);
  ~WeightsAssembly();

  // False: these are other bytes. Else it goes on with what it has, and asks for the rest as this
  // announcement says.
  bool GoOn(const WeightsAnnouncement& announcement);
  // Makes the open requests due at once, for a new source.
  void AskAgain();
  // Checks further chunks against these checksums instead of their sender's. kCorrupt: they are
  // not those of the announcement.
  [[nodiscard]] Status Expect(std::vector<std::string> checksums);

  const WeightsAnnouncement& announcement() const { return announcement_; }
  size_t chunk_count() const { return digests_.size(); }
  std::shared_ptr<const ReceivedWeights> received() const { return received_; }

  // What to ask for now. A learner answers a worker in order, so what was asked for before
  // something that has come is lost, and due at once; else a chunk is due again when nothing at all
  // has come for `repeat`, nor for several of the gaps at which chunks have been coming.
  std::vector<ChunkRequest> Due(TimePoint now, Duration repeat);
  void Asked(const ChunkRequest& request, TimePoint now);
  // `bytes`: the message's attachment. False: not one that was asked for (a late copy, or
  // another version's). kCorrupt: it is not what its digest says; kExhausted: the disk is full.
  Result<bool> Take(TimePoint now, const Chunk& chunk, std::string_view bytes);
  bool complete() const { return asked_.empty() && next_ >= announcement_.size_bytes; }

  // Checks the whole and moves it. kCorrupt: it is not what was announced.
  Status Finish(const std::filesystem::path& to);

 private:
  struct Ask {
    TimePoint when = TimePoint::min();  // not yet, or lost
    uint64_t order = 0;
    int repeated = 0;
  };
  WeightsAssembly(WeightsAnnouncement announcement, std::filesystem::path path, size_t window,
                  JoinedFiles files);
  uint32_t SizeAt(uint64_t offset) const;

  WeightsAnnouncement announcement_;
  const std::filesystem::path path_;
  const size_t window_;
  const std::shared_ptr<ReceivedWeights> received_;
  uint64_t next_ = 0;              // everything below was asked for
  std::map<uint64_t, Ask> asked_;  // by offset; what has not come
  uint64_t asks_ = 0;
  TimePoint moved_ = TimePoint::min();  // when something came, or was first asked for
  Duration gap_{};  // between chunks; a long one fades, for they may come in pairs
  std::vector<std::string> digests_;  // of the chunks that have; only such as were checked
  std::vector<std::string> expected_;
};

}  // namespace warpsmith
