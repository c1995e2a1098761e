// Failure replies that several request handlers share.
#pragma once

#include <string>

#include "common/base/result.h"
#include "schema/client.h"

namespace warpsmith {

inline RequestFailed FailureReply(const Error& error) {
  return {ToString(error.code), error.message};
}

inline RequestFailed NoRun(RunId run) {
  return FailureReply({ErrorCode::kNotFound, "no run " + std::to_string(run.value()) +
                                                 ": `warpsmith status` lists them"});
}

inline RequestFailed NoJob(JobId job) {
  return FailureReply({ErrorCode::kNotFound, "no job " + std::to_string(job.value())});
}

}  // namespace warpsmith
