#include "common/suite/launch_shape.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "common/suite/resolve.h"

namespace warpsmith {
namespace {

constexpr LaunchShape::Size3 kMaxGrid{2147483647, 65535, 65535};
constexpr LaunchShape::Size3 kMaxBlock{1024, 1024, 64};
constexpr int64_t kMaxBlockThreads = 1024;
constexpr int64_t kMaxClusterBlocks = 8;  // Every device with clusters supports this size.
constexpr std::string_view kAxisNames = "xyz";

int64_t Volume(const LaunchShape::Size3& size) { return size[0] * size[1] * size[2]; }

std::optional<Outcome> SetAxes(const std::string& where, const LaunchShape::Size3& sizes,
                               const LaunchShape::Size3& limits, std::array<uint32_t, 3>& out) {
  for (size_t i = 0; i < 3; ++i) {
    if (sizes[i] < 1)
      return Rejected{fmt::format("{}{} is {}; at least 1", where, kAxisNames[i], sizes[i])};
    if (sizes[i] > limits[i])
      return Rejected{
          fmt::format("{}{} is {}; at most {}", where, kAxisNames[i], sizes[i], limits[i])};
    out[i] = static_cast<uint32_t>(sizes[i]);
  }
  return std::nullopt;
}

std::optional<Outcome> SetBlock(const std::string& where, const LaunchShape& shape,
                                const KernelInfo& kernel, const DeviceFacts& device,
                                ResolvedLaunch& launch) {
  if (auto failure = SetAxes(where, shape.block, kMaxBlock, launch.block)) return failure;
  const int64_t threads = Volume(shape.block);
  if (threads > kMaxBlockThreads)
    return Rejected{fmt::format("{}{} threads; at most {}", where, threads, kMaxBlockThreads)};
  if (threads > device.max_threads_per_block)
    return ResourceError{fmt::format("{}{} threads; this device allows {}", where, threads,
                                     device.max_threads_per_block)};
  if (kernel.max_threads_per_block > 0 && threads > kernel.max_threads_per_block)
    return ResourceError{
        fmt::format("{}{} threads; this kernel allows {} (it uses {} registers per thread, or sets "
                    "launch bounds)",
                    where, threads, kernel.max_threads_per_block, kernel.registers)};
  return std::nullopt;
}

std::optional<Outcome> SetCluster(const std::string& where, const LaunchShape& shape,
                                  const DeviceFacts& device, ResolvedLaunch& launch) {
  if (auto failure =
          SetAxes(where, shape.cluster, {kMaxClusterBlocks, kMaxClusterBlocks, kMaxClusterBlocks},
                  launch.cluster))
    return failure;
  const int64_t blocks = Volume(shape.cluster);
  if (blocks == 1) return std::nullopt;
  if (blocks > kMaxClusterBlocks)
    return Rejected{fmt::format("{}{} blocks; at most {}", where, blocks, kMaxClusterBlocks)};
  for (size_t i = 0; i < 3; ++i)
    if (shape.grid[i] % shape.cluster[i] != 0)
      return Rejected{fmt::format("{}grid {} is {}, not a multiple of {}", where, kAxisNames[i],
                                  shape.grid[i], shape.cluster[i])};
  if (ComputeCapability(device.architecture).value_or(0) < 90)
    return ResourceError{fmt::format("{}{} has no clusters", where, device.architecture)};
  return std::nullopt;
}

std::optional<Outcome> SetShared(const std::string& where, int64_t dynamic,
                                 const KernelInfo& kernel, const DeviceFacts& device,
                                 ResolvedLaunch& launch) {
  if (dynamic < 0) return Rejected{fmt::format("{}{} bytes, below zero", where, dynamic)};
  const int64_t fixed = std::max(kernel.static_shared_bytes, 0);
  if (dynamic > device.max_shared_bytes - fixed)
    return ResourceError{
        fmt::format("{}{} dynamic and {} static bytes; this device allows {} per block", where,
                    dynamic, fixed, device.max_shared_bytes)};
  launch.shared_bytes = static_cast<uint32_t>(dynamic);
  return std::nullopt;
}

Outcome OfLaunchShape(Outcome failure) {
  if (auto* rejected = std::get_if<Rejected>(&failure)) rejected->cause = Cause::kLaunchShape;
  if (auto* error = std::get_if<ResourceError>(&failure)) error->cause = Cause::kLaunchShape;
  return failure;
}

}  // namespace

bool IsEmptyGrid(const LaunchShape& shape) { return std::ranges::count(shape.grid, 0) > 0; }

std::optional<Outcome> SetLaunchShape(std::string_view prefix, const LaunchShape& shape,
                                      const KernelInfo& kernel, const DeviceFacts& device,
                                      ResolvedLaunch& launch) {
  const auto field = [&](const char* name) { return fmt::format("{}{}: ", prefix, name); };
  if (auto failure = SetBlock(field("block"), shape, kernel, device, launch))
    return OfLaunchShape(*failure);
  if (auto failure = SetAxes(field("grid"), shape.grid, kMaxGrid, launch.grid))
    return OfLaunchShape(*failure);
  if (auto failure = SetCluster(field("cluster"), shape, device, launch)) return failure;
  if (auto failure = SetShared(field("shared"), shape.shared_bytes, kernel, device, launch))
    return OfLaunchShape(*failure);
  return std::nullopt;
}

}  // namespace warpsmith
