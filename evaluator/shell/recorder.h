// The supervisor's view of a candidate's host code: it turns one case into one recording.
#pragma once

#include <variant>

#include "schema/outcome.h"
#include "schema/recording.h"

namespace warpsmith {

// An Outcome means that there is no recording. It is the candidate's fault unless it is
// Infrastructure. A Recording is untrusted until ResolveRecording has accepted it.
using RecordResult = std::variant<Recording, Outcome>;

// A recorder serves one candidate. It is thread-compatible, and successive calls may come from
// different threads.
class Recorder {
 public:
  virtual ~Recorder() = default;

  // Runs the host code for one case, in a sandboxed process that has served no other case. The
  // call blocks, and it returns within the recorder's time limit.
  [[nodiscard]] virtual RecordResult Record(const RecordRequest& request) = 0;
};

}  // namespace warpsmith
