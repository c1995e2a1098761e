#include "devices/host/shim_parts.h"

#include <fmt/format.h>

#include <set>
#include <sstream>

#include "common/runtime/files.h"
#include "devices/device/source_text.h"

namespace warpsmith {

Result<ShimParts> ShimParts::Read(const std::filesystem::path& shim) {
  const auto list = ReadFile(shim / "parts", 1 << 20);
  if (!list)
    return Fail(ErrorCode::kMissing,
                fmt::format("no shim in {}: build or install it, or set WARPSMITH_SHARE",
                            shim.parent_path().string()));
  ShimParts parts;
  std::istringstream lines(*list);
  for (std::string name, header; lines >> name >> header;) parts.headers_[name] = header;
  return parts;
}

std::vector<std::string> ShimParts::Needed(std::string_view text) const {
  std::set<std::string> needed;
  if (text.find("##") != std::string_view::npos || text.find("%:%:") != std::string_view::npos) {
    for (const auto& [name, header] : headers_) needed.insert(header);
    return {needed.begin(), needed.end()};
  }
  for (size_t at = 0; at < text.size();) {
    const size_t end = SkipWord(text, at);
    // The short names of special.h, such as norm and y0, are mostly variables. They count only
    // where they are called.
    const bool called = end < text.size() && text[end] == '(';
    const auto found = headers_.find(text.substr(at, end - at));
    if (found != headers_.end() && (called || end - at > 4 || found->second != "special.h"))
      needed.insert(found->second);
    at = end + 1;
  }
  return {needed.begin(), needed.end()};
}

}  // namespace warpsmith
