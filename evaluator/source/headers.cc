#include "evaluator/source/headers.h"

#include <algorithm>
#include <array>

#include "common/model/candidates/lexer.h"

namespace warpsmith {
namespace {

struct DeviceHeader {
  std::string_view prefix;
  // The header is needed if a word starts with one of these. Without any, it is always needed.
  std::array<std::string_view, 3> signs;
};

// The first matching prefix counts.
constexpr DeviceHeader kDeviceHeaders[] = {
    {"cooperative_groups/memcpy_async.h", {"memcpy_async"}},
    {"cooperative_groups", {"cooperative_groups"}},
    {"cuComplex.h", {}},
    {"cub/", {"cub"}},
    {"cuda.h", {"CUtensorMap", "CU_TENSOR_MAP"}},
    {"cuda/", {"cuda"}},
    {"cudaTypedefs.h", {"CUtensorMap", "CU_TENSOR_MAP"}},
    {"cuda_awbarrier", {"__mbarrier", "awbarrier"}},
    {"cuda_bf16.h", {}},
    {"cuda_fp16.h", {}},
    {"cuda_fp4.h", {"__nv_fp4", "__nv_cvt"}},
    {"cuda_fp6.h", {"__nv_fp6", "__nv_cvt"}},
    {"cuda_fp8.h", {}},
    {"cuda_pipeline", {"__pipeline"}},
    {"curand", {"curand"}},
    {"cute/", {"cute", "cutlass", "CUT"}},
    {"cutlass/", {"cute", "cutlass", "CUT"}},
    {"math_constants.h", {}},
    {"mma.h", {"wmma", "nvcuda"}},
    {"thrust/", {"thrust"}},
    {"warpsmith/", {}},
};

const DeviceHeader* FindDeviceHeader(std::string_view name) {
  const auto* found = std::ranges::find_if(
      kDeviceHeaders, [&](const DeviceHeader& header) { return name.starts_with(header.prefix); });
  return found == std::end(kDeviceHeaders) ? nullptr : found;
}

}  // namespace

bool IsPlainHeaderName(std::string_view name) {
  const auto plain = [](char c) {
    return IsWordCharacter(c) || c == '.' || c == '/' || c == '-' || c == '+';
  };
  return !name.empty() && !name.starts_with('/') && name.find("..") == std::string_view::npos &&
         std::ranges::all_of(name, plain);
}

bool IsSystemHeader(std::string_view name) {
  static const std::set<std::string_view> kHeaders = {
      "algorithm",     "any",           "array",       "assert.h",    "atomic",
      "bit",           "bits/stdc++.h", "bitset",      "cassert",     "cctype",
      "cerrno",        "cfloat",        "chrono",      "cinttypes",   "climits",
      "cmath",         "compare",       "complex",     "concepts",    "cstdarg",
      "cstdbool",      "cstddef",       "cstdint",     "cstdio",      "cstdlib",
      "cstring",       "ctime",         "ctype.h",     "deque",       "errno.h",
      "exception",     "float.h",       "fstream",     "functional",  "initializer_list",
      "inttypes.h",    "iomanip",       "ios",         "iosfwd",      "iostream",
      "istream",       "iterator",      "limits",      "limits.h",    "list",
      "map",           "math.h",        "memory",      "mutex",       "new",
      "numbers",       "numeric",       "optional",    "ostream",     "queue",
      "random",        "ranges",        "ratio",       "set",         "span",
      "sstream",       "stack",         "stdarg.h",    "stdbool.h",   "stddef.h",
      "stdexcept",     "stdint.h",      "stdio.h",     "stdlib.h",    "string",
      "string.h",      "string_view",   "sys/time.h",  "sys/types.h", "thread",
      "time.h",        "tuple",         "type_traits", "typeinfo",    "unistd.h",
      "unordered_map", "unordered_set", "utility",     "valarray",    "variant",
      "vector"};
  return kHeaders.contains(name);
}

bool IsDeviceHeader(std::string_view name) { return FindDeviceHeader(name) != nullptr; }

bool DeviceCodeNeeds(std::string_view name, const std::set<std::string_view>& words) {
  const DeviceHeader* header = FindDeviceHeader(name);
  if (header == nullptr) return false;
  if (header->signs[0].empty()) return true;
  return std::ranges::any_of(header->signs, [&](std::string_view sign) {
    // A short name in lower case is a namespace, which `cube` or `cudaSuccess` must not match.
    if (sign == "cub" || sign == "cuda" || sign == "cute") return words.contains(sign);
    const auto word = words.lower_bound(sign);
    return !sign.empty() && word != words.end() && word->starts_with(sign);
  });
}

}  // namespace warpsmith
