// A Python solution or an extension's source without the bodies of its device functions. Two
// sources with equal skeletons have the same host code. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace warpsmith {

struct HostSkeleton {
  std::string text;             // It has no blank lines.
  std::vector<uint32_t> lines;  // These are the source's numbers of the lines of `text`.
};

// A body stays if host code could depend on it: if its function is `__host__` or `constexpr`, or if
// it holds a directive other than `#pragma`, or the end of a Python string.
[[nodiscard]] HostSkeleton HostSkeletonOf(std::string_view source);

// Returns the number in `to` of a line of `from`, which has the same text, or else 0.
[[nodiscard]] uint32_t MovedLine(uint32_t line, const HostSkeleton& from, const HostSkeleton& to);

}  // namespace warpsmith
