// The requests that submit one run. A small run is a single SubmitRun. A large run is packed, and
// only the packs that the coordinator lacks are uploaded. Pure; not shared among threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "schema/client.h"

namespace warpsmith {

class RunUpload {
 public:
  // A run is packed if its tasks take more memory than this.
  static constexpr size_t kLeastPackedBytes = size_t{256} << 10;

  // kInvalidInput: the run exceeds a limit.
  [[nodiscard]] static Result<RunUpload> Make(RunSpec spec);

  [[nodiscard]] bool packed() const { return !packs_.empty(); }
  // The caller sets the key, and may change the run's settings, before the first call of Next.
  SubmitRun& submission() { return submission_; }
  // Returns the run with its tasks.
  [[nodiscard]] Result<RunSpec> Unpacked() const;

  // Returns the request to send now.
  [[nodiscard]] ClientRequest Next() const;
  // Takes the reply to that request. Returns the run's id once it is accepted, and nothing while
  // another request follows.
  [[nodiscard]] Result<std::optional<RunId>> Take(Result<ClientReply> reply);

 private:
  enum class Phase : uint8_t { kFind, kPut, kSubmit };

  // Returns how many of the missing packs the next request uploads.
  [[nodiscard]] size_t NextPortion() const;
  [[nodiscard]] Status TakeFailure(const Error& error);

  SubmitRun submission_;
  std::vector<TaskPack> packs_;
  std::vector<size_t> missing_;  // indices in `packs_`
  Phase phase_ = Phase::kSubmit;
  int retries_ = 0;
};

}  // namespace warpsmith
