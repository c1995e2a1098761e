// The conversation of an oracle with its supervisor (schema: ToOracle, FromOracle).
// Thread-compatible: the oracle's one thread.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>

#include "common/net/frame_socket.h"
#include "devices/device/oracle_device.h"
#include "evaluator/oracle/baseline.h"
#include "evaluator/oracle/preparation_cache.h"
#include "evaluator/oracle/runner_link.h"
#include "schema/child.h"

namespace warpsmith {

class OracleServer {
 public:
  // `release`: of this program, for the record.
  OracleServer(FrameSocket supervisor, OracleDevice& device, std::string release,
               BaselineKinds baselines, RunnerLinkOptions options = {},
               PreparationOptions preparation = {}, int timing_attempts = 0)
      : supervisor_(std::move(supervisor)),
        device_(device),
        baselines_(std::move(baselines)),
        release_(std::move(release)),
        options_(options),
        preparation_(std::move(preparation)),
        timing_attempts_(timing_attempts) {}

  // Says OracleReady and serves until the supervisor hangs up, which is no error. A runner that is
  // attached while one is in use replaces it once that is discarded.
  Status Serve();

 private:
  Status Tell(const FromOracle& message);
  // Takes in one message: a request is queued, a runner kept for the next attachment.
  Status TakeIn(Duration timeout);
  Result<AttachedRunner> NextRunner();
  Result<RecordedCase> AskSupervisorToRecord(const RecordRequest& request);

  FrameSocket supervisor_;
  OracleDevice& device_;
  const BaselineKinds baselines_;
  const std::string release_;
  RunnerLinkOptions options_;
  const PreparationOptions preparation_;
  const int timing_attempts_;
  std::deque<EvaluateRequest> requests_;
  std::map<uint64_t, Task> tasks_;  // by the supervisor's numbers
  std::optional<AttachedRunner> spare_;
  std::optional<RecordedCase> recorded_;  // This answers the last RecordRequest.
};

}  // namespace warpsmith
