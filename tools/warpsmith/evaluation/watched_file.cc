#include "tools/warpsmith/evaluation/watched_file.h"

#include <utility>

#include "common/runtime/files.h"

namespace warpsmith {

std::optional<std::string> WatchedFile::Take() {
  constexpr size_t kMaxBytes = 16 << 20;
  auto text = ReadFile(path_, kMaxBytes);
  if (!text || text->empty()) return std::nullopt;
  const bool whole = *text == seen_;
  seen_ = std::move(*text);
  if (!whole || seen_ == taken_) return std::nullopt;
  taken_ = seen_;
  return taken_;
}

}  // namespace warpsmith
