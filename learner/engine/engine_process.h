// One training engine (engine/warpsmith_engine/train): a group of Python ranks that this process
// starts, and calls by HTTP over a Unix socket. The group ends with this object.
#pragma once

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
  // Returns when the engine listens. kMissing: it ended first; the message has the end of its log.
  [[nodiscard]] static Result<EngineProcess> Start(const ModelTraining& training);

  // Posts a JSON body and returns the reply's body.
  //   kInvalidInput  The engine rejects the request, and a retry would not help.
  //   kExhausted     Its disk or memory is full.
  //   kUnavailable   It died, timed out or is out of step; start another.
  [[nodiscard]] Result<std::string> Call(const std::string& route, const std::string& body);
  // As Call, for a body that is produced while it is sent.
  [[nodiscard]] Result<std::string> Upload(const std::string& route, HttpUpload body);

 private:
  EngineProcess() = default;
  [[nodiscard]] HttpEndpoint Endpoint() const;
  [[nodiscard]] Result<std::string> BodyOf(Result<HttpResponse> reply) const;
  std::string EndOfLog() const;

  TempDirectory folder_;  // holds the socket and the log
  Subprocess child_;
  Duration timeout_{};
};

}  // namespace warpsmith
