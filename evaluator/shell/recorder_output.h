// Reads a recorder's answer and classifies its failures, for launchers and ModelNew solutions.
#pragma once

#include <string>
#include <variant>

#include "common/base/clock.h"
#include "common/runtime/subprocess.h"
#include "evaluator/shell/recorder.h"
#include "schema/outcome.h"

namespace warpsmith {

// Waits for one line on `fd` and returns it without the line feed. The outcome is ResourceError
// if the line is late or longer than kMaxRecordingBytes. If `fd` reaches its end before a line
// feed, the result is an empty string. The caller kills the recorder afterwards.
[[nodiscard]] std::variant<std::string, Outcome> ReadRecorderLine(int fd, Duration limit);

// Parses a recorder's line. An invalid line is the candidate's fault, because its host code shares
// the recorder's process.
[[nodiscard]] RecordResult RecordingFromLine(const std::string& line);

// Returns the candidate's outcome for a recorder that ended without writing a line.
[[nodiscard]] Outcome RecorderDeath(const ExitReport& exit);

}  // namespace warpsmith
