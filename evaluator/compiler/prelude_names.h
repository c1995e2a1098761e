// Finds a solution's uses of the prelude, which a build by PyTorch does not have. Pure.
#pragma once

#include <array>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace warpsmith {

// These are the public names of devices/device/prelude.cuh.
inline constexpr auto kPreludeNames =
    std::to_array<std::string_view>({"block_reduce",      "block_reduce_max",
                                     "block_reduce_min",  "block_reduce_sum",
                                     "ceil_div",          "copy_async",
                                     "copy_async_commit", "copy_async_wait",
                                     "fast_erf",          "fast_exp",
                                     "fast_expm1",        "fast_log1p",
                                     "fast_tanh",         "from_float",
                                     "lane_id",           "load_cg",
                                     "load_cs",           "load_nc",
                                     "load_vec",          "store_cg",
                                     "store_cs",          "store_vec",
                                     "thread_count",      "thread_rank",
                                     "to_float",          "vec",
                                     "warp_id",           "warp_reduce",
                                     "warp_reduce_max",   "warp_reduce_min",
                                     "warp_reduce_sum"});

// Returns those of the names that the code calls or instantiates. It may define them itself. A
// name that also belongs to an object or a namespace, such as a thread group, is left out.
[[nodiscard]] std::vector<std::string> CalledPreludeNames(std::string_view code);

// Returns those of the names that stand in the `#else` branch of an `#ifdef WARPSMITH_HAS_PRELUDE`.
// Only PyTorch compiles that branch, in which an exported solution has its copy of the prelude.
[[nodiscard]] std::set<std::string> NamesInFallbackBranches(std::string_view source);

// A name with this suffix no longer finds the prelude's definition.
constexpr std::string_view kRenamedSuffix = "_of_the_solution";
[[nodiscard]] std::string WithOriginalNames(std::string text);

}  // namespace warpsmith
