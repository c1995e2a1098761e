// Which headers of the shim a candidate has names of. Half of the shim is seldom used and would
// cost every evaluation its time; the build lists which name is declared where (shim/parts.awk).
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

class ShimParts {
 public:
  // kMissing: no list in `shim`.
  static Result<ShimParts> Read(const std::filesystem::path& shim);

  // In order, each once. All of them for a text that pastes names together.
  std::vector<std::string> Needed(std::string_view text) const;

 private:
  std::map<std::string, std::string, std::less<>> headers_;  // name -> "groups.h"
};

}  // namespace warpsmith
