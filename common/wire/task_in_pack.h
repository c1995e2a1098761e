// Reads one task of an encoded TaskPackContent, without the cost of decoding its other tasks.
#pragma once

#include <optional>
#include <string_view>

#include "common/base/result.h"
#include "schema/task.h"

namespace warpsmith {

// Returns nothing if the pack has no such task. kCorrupt: the bytes are no TaskPackContent.
[[nodiscard]] Result<std::optional<Task>> DecodeTaskInPack(std::string_view bytes,
                                                           const TaskId& id);

}  // namespace warpsmith
