#include "evaluator/shell/ask_for_json.h"

#include <fmt/format.h>

#include "evaluator/shell/memory_watch.h"

namespace warpsmith {

Result<Json> AskForJson(LineProcess& child, const Json& request, Duration limit,
                        const std::stop_token& stop, uint64_t memory_bytes) {
  RETURN_IF_ERROR(child.Start());
  MemoryWatch watch;
  std::optional<MemoryWatch::Guard> guard;
  if (memory_bytes > 0) guard.emplace(watch, child.pid(), MemoryLimit{.bytes = memory_bytes});
  const Result<std::string> line = child.Ask(JsonLine(request), limit, stop);
  if (guard && guard->Finish())
    return Fail(ErrorCode::kExhausted,
                fmt::format("it exceeded its memory limit of {} MiB", memory_bytes >> 20));
  if (!line) return tl::unexpected(line.error());
  Json reply = ParseJson(*line);
  if (!reply.is_object()) return Fail(ErrorCode::kCorrupt, "its reply is not a JSON object");
  if (reply.contains("error")) return Fail(ErrorCode::kInternal, reply.value("error", ""));
  return reply;
}

}  // namespace warpsmith
