#include "common/model/candidates/triton_source.h"

#include <algorithm>

namespace warpsmith {

bool UsesTriton(std::string_view source) {
  constexpr size_t kAbsent = std::string_view::npos;
  if (source.find("triton") == kAbsent) return false;
  const bool import_suffices =
      source.find("__global__") == kAbsent || source.find("jit") != kAbsent;
  if (source.starts_with("\xef\xbb\xbf")) source.remove_prefix(3);
  while (!source.empty()) {
    std::string_view line = source.substr(0, source.find('\n'));
    source.remove_prefix(std::min(line.size() + 1, source.size()));
    line = line.substr(0, line.find('#'));
    line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
    const bool imports = line.starts_with("from triton") ||
                         (line.starts_with("import ") && line.find("triton") != kAbsent);
    if (line.starts_with("@triton.") || (imports && import_suffices)) return true;
  }
  return false;
}

}  // namespace warpsmith
