// Assembles a streamed reply of a model's server. Pure.
#pragma once

#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/serving/core/dialect.h"

namespace warpsmith {

// Returns the body that the server would have sent without streaming. `events` holds the
// server-sent events of one reply. kCorrupt: the stream has an error or lacks its last event. The
// message then has the server's error object, if there is one.
[[nodiscard]] Result<std::string> ReplyOfEvents(ModelApi api, std::string_view events);

}  // namespace warpsmith
