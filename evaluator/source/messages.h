// Rewrites compiler messages so that they name the author's files and lines. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "evaluator/source/source_files.h"

namespace warpsmith {

// Rewrites "candidate.cu:7", "candidate.cu(7)" and "line 7" in a device compiler's message.
// `origins` is DeviceSource::origins.
std::string MapDeviceLines(std::string_view message, const std::vector<int>& origins,
                           const SourceFiles& files);

// Returns g++'s log of the host part for the author. The first line is the first error, placed in
// the author's files even if a header reported it. The author's line follows each of its errors,
// and paths of the machine are cut to their last component.
std::string PublicHostLog(std::string_view log, const SourceFiles& files);

}  // namespace warpsmith
