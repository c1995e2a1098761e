// Chooses the sizes of a graph's cases, and estimates eager PyTorch's time for them. Pure.
#pragma once

#include <vector>

#include "common/base/random.h"
#include "tools/synthesis/typed_graph.h"

namespace warpsmith::synthesis {

// An operator takes the time of its memory traffic or of its arithmetic, whichever is longer.
struct Throughput {
  double bytes_per_us;
  double flops_per_us;
};
// These are round figures for an H200 in float32, and for one CPU core with a cold cache.
constexpr Throughput kGpuThroughput{4e6, 5e7};
constexpr Throughput kHostThroughput{8e3, 2e4};

constexpr double kMinGpuTimeUs = 100;
constexpr double kMaxGpuTimeUs = 10'000;
constexpr double kMinHostTimeUs = 50;

struct TimedCases {
  Sizes train, holdout;
};

struct GraphCases {
  TimedCases gpu, host;
  std::vector<Sizes> edge;  // Both devices have these.
};

[[nodiscard]] double EagerTimeUs(const TypedGraph& graph, const Sizes& sizes,
                                 const Throughput& throughput);

// In every case, all dimensions meet their constraints and no axis is empty. The batch size of a
// timed case doubles until the estimate reaches the device's minimum or a tensor would exceed
// 1 GiB.
[[nodiscard]] GraphCases ChooseCases(const TypedGraph& graph, Random& random);

// Each reduction of a GPU sample has at least this many results.
constexpr int64_t kMinSampleResults = 32;

// Returns a sample of each timed GPU case, the training case first. A sample keeps the lengths of
// the reduced axes and is small in all others, so a CPU can compute values with the distribution of
// the whole case. Returns nothing for a graph without such axes, for which the host cases do that.
[[nodiscard]] std::vector<Sizes> GpuSamples(const TypedGraph& graph, const GraphCases& cases);

// Returns whether both timed GPU cases have an estimate within the limits above, and no tensor
// beyond 1 GiB.
[[nodiscard]] bool GpuTimeInRange(const TypedGraph& graph, const GraphCases& cases);

}  // namespace warpsmith::synthesis
