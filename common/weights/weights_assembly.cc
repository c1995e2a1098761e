#include "common/weights/weights_assembly.h"

#include <algorithm>
#include <system_error>

#include "common/runtime/checksum.h"
#include "common/runtime/file_digests.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

constexpr int kMostDoublings = 5;   // of the time until a chunk is asked for again
constexpr int kGapsOfPatience = 4;  // enough for the copies of a window to pass

}  // namespace

bool SameWeights(const WeightsAnnouncement& a, const WeightsAnnouncement& b) {
  return a.sha256 == b.sha256 && a.size_bytes == b.size_bytes && a.files == b.files;
}

Result<std::unique_ptr<WeightsAssembly>> WeightsAssembly::Make(WeightsAnnouncement announcement,
                                                               fs::path path, size_t window) {
  auto files = JoinedFiles::Create(path, announcement.files, announcement.size_bytes);
  if (!files) {
    std::error_code ignored;
    fs::remove_all(path, ignored);
    return tl::unexpected(files.error());
  }
  return std::unique_ptr<WeightsAssembly>(
      new WeightsAssembly(std::move(announcement), std::move(path), window, std::move(*files)));
}

WeightsAssembly::WeightsAssembly(WeightsAnnouncement announcement, fs::path path, size_t window,
                                 JoinedFiles files)
    : announcement_(std::move(announcement)),
      path_(std::move(path)),
      window_(window),
      received_(std::make_shared<ReceivedWeights>(std::move(files))),
      digests_((announcement_.size_bytes + announcement_.chunk_bytes - 1) /
               announcement_.chunk_bytes) {}

WeightsAssembly::~WeightsAssembly() {
  std::error_code ignored;
  fs::remove_all(path_, ignored);
}

bool WeightsAssembly::GoOn(const WeightsAnnouncement& announcement) {
  if (announcement.run != announcement_.run || !SameWeights(announcement, announcement_) ||
      announcement.chunk_bytes != announcement_.chunk_bytes ||
      announcement.checksums_sha256 != announcement_.checksums_sha256)
    return false;
  announcement_ = announcement;
  AskAgain();
  return true;
}

void WeightsAssembly::AskAgain() {
  for (auto& [offset, ask] : asked_) ask = {};
  moved_ = TimePoint::min();
  gap_ = {};
}

Status WeightsAssembly::Expect(std::vector<std::string> checksums) {
  if (checksums.size() != digests_.size() ||
      DigestOfChunks(checksums) != announcement_.checksums_sha256)
    return Fail(ErrorCode::kCorrupt, "the chunks' checksums do not match their digest");
  expected_ = std::move(checksums);
  return {};
}

uint32_t WeightsAssembly::SizeAt(uint64_t offset) const {
  return static_cast<uint32_t>(
      std::min<uint64_t>(announcement_.chunk_bytes, announcement_.size_bytes - offset));
}

std::vector<ChunkRequest> WeightsAssembly::Due(TimePoint now, Duration repeat) {
  while (asked_.size() < window_ && next_ < announcement_.size_bytes) {
    asked_[next_] = {};
    next_ += announcement_.chunk_bytes;
  }
  const Duration patience = std::max(repeat, kGapsOfPatience * gap_);
  std::vector<ChunkRequest> due;
  for (const auto& [offset, ask] : asked_) {
    // What was asked for again waits twice as long each time: a slow learner is not asked for more
    // and more copies.
    if (ask.when == TimePoint::min() ||
        now - std::max(ask.when, moved_) >=
            patience * (1 << std::min(ask.repeated, kMostDoublings)))
      due.push_back({announcement_.run, announcement_.version, offset, SizeAt(offset)});
  }
  return due;
}

void WeightsAssembly::Asked(const ChunkRequest& request, TimePoint now) {
  if (moved_ == TimePoint::min()) moved_ = now;
  Ask& ask = asked_[request.offset];
  ask = {now, ++asks_, ask.when == TimePoint::min() ? 0 : ask.repeated + 1};
}

Result<bool> WeightsAssembly::Take(TimePoint now, const Chunk& chunk, std::string_view bytes) {
  if (chunk.run != announcement_.run || chunk.version != announcement_.version) return false;
  const auto found = asked_.find(chunk.offset);
  if (found == asked_.end()) return false;
  const size_t index = chunk.offset / announcement_.chunk_bytes;
  const std::string& checksum = expected_.empty() ? chunk.xxh128 : expected_[index];
  if (Xxh128Hex(bytes) != checksum || bytes.size() != SizeAt(chunk.offset))
    return Fail(ErrorCode::kCorrupt, "a chunk does not match its digest");
  RETURN_IF_ERROR(received_->files.Write(chunk.offset, bytes));
  digests_[index] = checksum;
  const uint64_t order = found->second.order;
  asked_.erase(found);
  received_->verified_bytes =
      asked_.empty() ? std::min(next_, announcement_.size_bytes) : asked_.begin()->first;
  for (auto& [offset, ask] : asked_)
    if (ask.order < order) ask = {};
  if (moved_ != TimePoint::min()) gap_ = std::max(now - moved_, gap_ / 2);
  moved_ = now;
  return true;
}

Status WeightsAssembly::Finish(const fs::path& to) {
  if (DigestOfChunks(digests_) != announcement_.checksums_sha256)
    return Fail(ErrorCode::kCorrupt, "the weights do not match their digest");
  // Not synced: a worker that starts again pulls its weights anew.
  std::error_code error;
  fs::remove_all(to, error);  // a copy that the policy did not take
  fs::rename(path_, to, error);
  if (error) return Fail(ErrorCode::kInternal, "rename " + path_.string() + ": " + error.message());
  return {};
}

}  // namespace warpsmith
