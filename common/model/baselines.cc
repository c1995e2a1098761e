#include "common/model/baselines.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace warpsmith {

Status CheckBaselines(std::span<const std::string> names) {
  for (const std::string& name : names)
    if (std::ranges::find(kCompiledBaselines, name) == kCompiledBaselines.end())
      return Fail(ErrorCode::kInvalidInput, fmt::format("baselines: '{}' is not one of {}", name,
                                                        fmt::join(kCompiledBaselines, ", ")));
  return {};
}

}  // namespace warpsmith
