// The JSON format that the `warpsmith` command prints, as selected by WARPSMITH_JSON.
//
// Two members changed their type after release 0.1, so one output cannot satisfy all scripts:
//
//   member                     format 1     format 2
//   `outcome` of an evaluation "correct"    {"correct": {...}}
//   `version` of a run         "2.140"      {"incarnation": 2, "step": 140}
//
// Format 1 keeps an evaluation's outcome object as `outcome_details`, so that the record can still
// be explained and replayed. Both formats have `measurements` and `stages_ms` of release 0.1.
// The format applies to EvaluationJson and to StatusJson of a run or a cluster (json.h).
#pragma once

#include <cstdint>
#include <functional>

#include "common/base/result.h"

namespace warpsmith {

enum class JsonFormat : uint8_t { k1 = 1, k2 = 2 };

// Runs `command` with the format that WARPSMITH_JSON selects, and returns its result. An unset or
// empty variable selects format 2. Any value but 1 or 2 is kInvalidInput, and the command does not
// run. The variable is removed from the environment, because child processes that call `warpsmith`
// parse format 2. No other thread may use the environment during the call's start.
[[nodiscard]] Result<int> RunWithJsonFormat(const std::function<Result<int>()>& command);

// Returns format 2 outside RunWithJsonFormat, so the variable never changes the gateway's replies.
JsonFormat SelectedJsonFormat();

}  // namespace warpsmith
