// Recognizes sources that use CUTLASS or CuTe, which need more headers and more time to compile.
// Pure.
#pragma once

#include <string_view>

namespace warpsmith {

constexpr std::string_view kCutlassIsMissing =
    "the CUTLASS headers are not installed: run tools/setup, or set WARPSMITH_CUTLASS_ROOT";

// A source that uses CUTLASS may take this many times the usual time limit to compile.
constexpr int kCutlassTimeFactor = 25;
// Its compiler may use this many times the usual memory. One Hopper GEMM takes NVRTC 3 GiB.
constexpr int kCutlassMemoryFactor = 3;

// `name` is what stands between the brackets of an #include.
[[nodiscard]] inline bool IsCutlassHeader(std::string_view name) {
  return name.starts_with("cutlass/") || name.starts_with("cute/");
}

// Returns whether the source names such a header anywhere, even in a comment.
[[nodiscard]] inline bool MentionsCutlassHeader(std::string_view source) {
  constexpr auto kNone = std::string_view::npos;
  return source.find("<cutlass/") != kNone || source.find("\"cutlass/") != kNone ||
         source.find("<cute/") != kNone || source.find("\"cute/") != kNone;
}

}  // namespace warpsmith
