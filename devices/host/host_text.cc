#include "devices/host/host_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/text.h"
#include "common/model/outcomes/unsupported.h"
#include "devices/device/device_code.h"

namespace warpsmith {
namespace {

constexpr std::array<std::string_view, 13> kDirectives = {
    "",     "define", "undef", "if",      "ifdef",  "ifndef", "elif",
    "else", "endif",  "error", "warning", "pragma", "include"};

// Headers of the CUDA device that have nothing to stand for here, with what a CPU lacks.
constexpr std::array<std::pair<std::string_view, std::string_view>, 13> kUnsupportedHeaders = {
    {{"mma.h", "wmma"},
     {"warpsmith/mma.cuh", "tensor cores, warpsmith/mma.cuh"},
     {"warpsmith/bulk.cuh", "bulk copies, warpsmith/bulk.cuh"},
     {"cuda_pipeline", "asynchronous copies"},
     {"cuda_awbarrier", "asynchronous barriers"},
     {"cuda_fp", "fp6 and fp4 numbers"},
     {"cub/", "CUB"},
     {"cute/", "CUTLASS and CuTe"},
     {"cutlass/", "CUTLASS and CuTe"},
     {"cudaTypedefs.h", "tensor maps"},
     {"thrust/", "Thrust"},
     {"cuda/", "libcu++ (cuda/...)"},
     {"curand", "cuRAND"}}};

// Words that g++ takes, or would not name when it complains.
constexpr std::array<std::pair<std::string_view, std::string_view>, 5> kUnsupportedWords = {
    {{"asm", "inline PTX"},
     {"__asm", "inline PTX"},
     {"__asm__", "inline PTX"},
     {"__cluster_dims__", "clusters"},
     {"new", "memory from the device heap"}}};

// CUDA's names that the shim does not declare, with what a CPU lacks; * for any end.
constexpr std::pair<std::string_view, std::string_view> kLacking[] = {
    {"__all", "warp votes without _sync"},
    {"__any", "warp votes without _sync"},
    {"__ballot", "warp votes without _sync"},
    {"__shfl*", "shuffles without _sync"},
    {"__barrier_sync*", "numbered barriers"},
    {"__cluster*", "clusters"},
    {"__isClusterShared", "clusters"},
    {"__isCtaShared", "clusters"},
    {"__threadfence_cluster", "clusters"},
    {"this_cluster", "clusters"},
    {"cluster_group", "clusters"},
    {"this_grid", "grid-wide groups"},
    {"this_multi_grid", "grid-wide groups"},
    {"grid_group", "grid-wide groups"},
    {"multi_grid_group", "grid-wide groups"},
    {"block_tile_memory", "tiles of more than 32 threads"},
    {"__cvta_*", "address space conversions"},
    {"__isConstant", "address space conversions"},
    {"__isGlobal", "address space conversions"},
    {"__isGridConstant", "address space conversions"},
    {"__isLocal", "address space conversions"},
    {"__isShared", "address space conversions"},
    {"__pipeline*", "asynchronous copies"},
    {"__mbarrier*", "asynchronous barriers"},
    {"__nv_memcpy_async*", "asynchronous copies"},
    {"memcpy_async", "asynchronous copies"},
    {"wait", "asynchronous copies"},
    {"wait_prior", "asynchronous copies"},
    {"reduce_store_async", "asynchronous copies"},
    {"reduce_update_async", "asynchronous copies"},
    {"__nv_associate_access_property*", "cache policies"},
    {"__nv_aligned_device_malloc*", "memory from the device heap"},
    {"malloc", "memory from the device heap"},
    {"free", "memory from the device heap"},
    {"__nv_fp*", "e8m0, fp6 and fp4 numbers"},
    {"__nv_cvt_*", "e8m0, fp6 and fp4 numbers"},
    {"__pm*", "profiler counters"},
    {"__prof_trigger", "profiler counters"},
    {"__u128Atomic*", "atomics of 128 bits"},
    {"__fadd2_*", "arithmetic of sm_100"},
    {"__fmul2_*", "arithmetic of sm_100"},
    {"__ffma2_*", "arithmetic of sm_100"},
    {"__nv_fp128_*", "numbers of 128 bits"},
    {"cuda", "libcu++ (cuda/...)"},
    {"cudaGetParameterBuffer*", "device-side launches"},
    {"cudaLaunchDevice*", "device-side launches"},
    {"cudaSurfaceObject_t", "surfaces"},
    {"cudaTextureObject_t", "textures"},
    {"CUtensorMap*", "tensor maps"},
    {"cub", "CUB"},
    {"thrust", "Thrust"},
    {"curand*", "cuRAND"},
    {"surf*", "surfaces"},
    {"tex1D*", "textures"},
    {"tex2D*", "textures"},
    {"tex3D*", "textures"},
    {"texCubemap*", "textures"},
    {"texture", "textures"},
    {"nvcuda", "wmma"},
    {"wmma", "wmma"}};

Rejected Unsupported(int line, std::string_view what) {
  return UnsupportedOnHost(fmt::format("{} (line {})", what, line));
}

std::optional<Rejected> CheckInclude(const Directive& directive) {
  const std::string rest(Trim(directive.rest));
  const bool plain = rest.size() > 2 && ((rest.front() == '<' && rest.back() == '>') ||
                                         (rest.front() == '"' && rest.back() == '"'));
  if (!plain)
    return Rejected{fmt::format("line {}: #include needs a plain <name>", directive.line)};
  const std::string name = rest.substr(1, rest.size() - 2);
  const auto& allowed = HostHeaders();
  if (std::find(allowed.begin(), allowed.end(), name) != allowed.end()) return std::nullopt;
  if (name.find("..") == std::string::npos)
    for (const auto& [prefix, what] : kUnsupportedHeaders)
      if (name.starts_with(prefix)) return Unsupported(directive.line, what);
  return Rejected{
      fmt::format("line {}: #include of \"{}\" is not allowed; a candidate may include {}",
                  directive.line, name, fmt::join(allowed, ", "))};
}

std::optional<Rejected> CheckDirective(const Directive& directive) {
  if (std::find(kDirectives.begin(), kDirectives.end(), directive.name) == kDirectives.end())
    return Rejected{fmt::format("line {}: #{} is not allowed", directive.line, directive.name)};
  if (directive.name == "include") return CheckInclude(directive);
  const std::string rest(Trim(directive.rest));
  if (directive.name == "pragma" && rest.starts_with("GCC") &&
      rest.find("unroll") == std::string::npos)
    return Rejected{
        fmt::format("line {}: #pragma GCC is not allowed, except for unroll", directive.line)};
  return std::nullopt;
}

}  // namespace

const std::vector<std::string>& HostHeaders() {
  static const std::vector<std::string> headers = [] {
    std::vector<std::string> names = {
#define WARPSMITH_HEADER(name) name,
#include "devices/host/toolkit_headers.inc"
#undef WARPSMITH_HEADER
    };
    names.insert(names.end(), StandardHeaders().begin(), StandardHeaders().end());
    return names;
  }();
  return headers;
}

std::optional<std::string_view> WhatACpuLacks(std::string_view name) {
  for (const auto& [known, what] : kLacking)
    if (known.ends_with('*') ? name.starts_with(known.substr(0, known.size() - 1)) : name == known)
      return what;
  return std::nullopt;
}

std::optional<Rejected> CheckHostText(std::string_view text) {
  const auto result = StripText(text);
  if (const auto* rejected = std::get_if<Rejected>(&result)) return *rejected;
  const auto& stripped = std::get<StrippedText>(result);
  for (const Directive& directive : Directives(stripped))
    if (auto rejected = CheckDirective(directive)) return rejected;
  for (const auto& [word, what] : kUnsupportedWords)
    if (const auto line = FindToken(stripped, word)) return Unsupported(*line, what);
  return CheckDeviceCode(stripped);
}

}  // namespace warpsmith
