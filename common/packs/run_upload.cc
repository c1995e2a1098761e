#include "common/packs/run_upload.h"

#include <set>
#include <utility>

#include "common/model/messages/weight.h"
#include "common/model/runs/run_check.h"
#include "common/packs/packing.h"
#include "common/runtime/sha256.h"
#include "common/wire/meaning.h"

namespace warpsmith {
namespace {

// The coordinator opens these packs between two scheduling steps.
constexpr size_t kUploadPortionBytes = size_t{8} << 20;
// A coordinator that restarts during an upload loses the packs that it has received.
constexpr int kMaxUploadRetries = 3;

uint64_t UnpackedBytes(const std::vector<TaskPack>& packs) {
  uint64_t bytes = 0;
  for (const TaskPack& pack : packs) bytes += pack.size_bytes;
  return bytes;
}

}  // namespace

Result<RunUpload> RunUpload::Make(RunSpec spec) {
  RETURN_IF_ERROR(CheckTaskCount(spec));
  RunUpload upload;
  if (WeightOf(spec.suites) <= kLeastPackedBytes) {
    upload.submission_.spec = std::move(spec);
    return upload;
  }
  ASSIGN_OR_RETURN(PackedRun run, PackRun(std::move(spec)));
  RETURN_IF_ERROR(CheckPackedBytes(UnpackedBytes(run.packs)));
  upload.submission_.spec = std::move(run.spec);
  upload.packs_ = std::move(run.packs);
  upload.phase_ = Phase::kFind;
  return upload;
}

Result<RunSpec> RunUpload::Unpacked() const { return UnpackRun(submission_.spec, packs_); }

size_t RunUpload::NextPortion() const {
  size_t count = 0;
  for (uint64_t bytes = 0; count < missing_.size() && bytes < kUploadPortionBytes; ++count)
    bytes += packs_[missing_[count]].size_bytes;
  return count;
}

ClientRequest RunUpload::Next() const {
  if (phase_ == Phase::kFind) return FindTaskPacks{.digests = submission_.spec.task_packs};
  if (phase_ == Phase::kSubmit) {
    SubmitRun submission = submission_;
    submission.spec.digest.clear();  // A continued run has the spec of an earlier submission.
    submission.spec.tasks_digest.clear();
    submission.spec.digest = Sha256Hex(MeaningText(submission.spec));
    submission.spec.tasks_digest = Sha256Hex(MeaningText(
        RunSpec{.suites = submission.spec.suites, .task_packs = submission.spec.task_packs}));
    return submission;
  }
  PutTaskPacks put;
  const size_t count = NextPortion();
  for (size_t i = 0; i < count; ++i) put.packs.push_back(packs_[missing_[i]]);
  return put;
}

Result<std::optional<RunId>> RunUpload::Take(Result<ClientReply> reply) {
  if (!reply) {
    RETURN_IF_ERROR(TakeFailure(reply.error()));
    return std::nullopt;
  }
  if (const auto* accepted = std::get_if<RunAccepted>(&*reply)) return accepted->run;
  const auto* found = std::get_if<TaskPacksFound>(&*reply);
  if (found == nullptr || phase_ == Phase::kSubmit)
    return Fail(ErrorCode::kCorrupt,
                "the coordinator sent an unexpected reply; check that it and this program are the "
                "same release");
  if (phase_ == Phase::kFind) {
    const std::set<std::string> digests(found->missing.begin(), found->missing.end());
    for (size_t i = 0; i < packs_.size(); ++i)
      if (digests.contains(packs_[i].digest)) missing_.push_back(i);
  } else {
    missing_.erase(missing_.begin(), missing_.begin() + static_cast<std::ptrdiff_t>(NextPortion()));
  }
  phase_ = missing_.empty() ? Phase::kSubmit : Phase::kPut;
  return std::nullopt;
}

Status RunUpload::TakeFailure(const Error& error) {
  if (phase_ != Phase::kSubmit || error.code != ErrorCode::kMissing || !packed() ||
      ++retries_ > kMaxUploadRetries)
    return tl::unexpected(error);
  phase_ = Phase::kFind;
  return {};
}

}  // namespace warpsmith
