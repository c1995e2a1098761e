// Turns the state of uploads, backups and standbys into warnings. Work goes on while one of these
// fails, so nothing else would show the failure before the safeguard is needed. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "schema/operations.h"

namespace warpsmith {

// The shell reports this periodically.
struct SafeguardHealth {
  std::map<std::string, std::string> upload_errors = {};  // by what is uploaded
  Duration backup_interval = {};                          // 0: no backups are scheduled
  bool knows_backup = false;
  Duration backup_age =
      {};  // Without a known backup, it is the time since the coordinator's start.
  int64_t standbys = 0;
  int64_t expected_standbys = 0;
};

// `learner_error` is that of a live learner's uploads, if any.
[[nodiscard]] std::vector<SafeguardWarning> SafeguardWarningsOf(const SafeguardHealth& health,
                                                                const std::string& learner_error);

}  // namespace warpsmith
