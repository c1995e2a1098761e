// One training engine (engine/warpsmith_engine/train): a group of Python ranks that this process
// starts, and calls by HTTP over a Unix socket. The group ends with this object.
#pragma once

#include <functional>
#include <stop_token>
#include <string>

#include "common/base/result.h"
#include "common/runtime/files.h"
#include "common/runtime/subprocess.h"
#include "common/serving/http_call.h"
#include "common/serving/model_list.h"

namespace warpsmith {

// Thread-compatible. The thread that starts it must outlive it.
class EngineProcess {
 public:
  // Returns when the engine listens. If it ends first, the message has the end of its log, and the
  // error is kMissing for a group with other hosts, which may be away, and kUnavailable otherwise.
  [[nodiscard]] static Result<EngineProcess> Start(const ModelTraining& training);

  // Posts a JSON body and returns the reply's body.
  //   kInvalidInput  The engine rejects the request, and a retry would not help.
  //   kExhausted     Its disk or memory is full.
  //   kUnavailable   It died, is out of step, or made no progress for the step timeout. Start
  //                  another.
  [[nodiscard]] Result<std::string> Call(const std::string& route, const std::string& body);
  // As Call, for a body that is produced while it is sent.
  [[nodiscard]] Result<std::string> Upload(const std::string& route, HttpUpload body);

 private:
  EngineProcess() = default;
  [[nodiscard]] HttpEndpoint Endpoint() const;
  // Runs `request`, and stops it if the progress file does not change for the step timeout.
  [[nodiscard]] Result<std::string> WhileItProgresses(
      const std::string& route,
      const std::function<Result<HttpResponse>(std::stop_token)>& request) const;
  std::string EndOfLog() const;

  TempDirectory folder_;  // holds the socket, the log and the progress file
  // The engine updates this file's modification time. Both sides keep it open, so a step survives
  // the removal of the folder.
  UniqueFd progress_;
  Subprocess child_;
  Duration timeout_{};
};

}  // namespace warpsmith
