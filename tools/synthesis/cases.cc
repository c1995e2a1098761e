#include "tools/synthesis/cases.h"

#include <algorithm>
#include <set>

namespace warpsmith::synthesis {
namespace {

constexpr int64_t kElementBytes = 4;
constexpr int64_t kMaxTensorElements = (int64_t{1} << 30) / kElementBytes;
// Without a GPU, the lint runs GPU cases of up to 8 MiB on the CPU, which would take seconds each.
constexpr int64_t kMinGpuBufferBytes = 16 << 20;
constexpr int64_t kMinInnerLength = 4;

// Raises the sizes until they meet their dimensions' constraints and every inner axis is long
// enough for a window or a variance.
Sizes Constrained(const TypedGraph& graph, Sizes sizes) {
  for (size_t i = 0; i < sizes.size(); ++i) {
    const Dimension& dimension = graph.dimensions[i];
    sizes[i] = std::max(sizes[i], dimension.minimum);
    sizes[i] += (dimension.multiple - sizes[i] % dimension.multiple) % dimension.multiple;
  }
  for (const TypedTensor& tensor : graph.tensors)
    for (const Extent& extent : tensor.shape)
      while (extent.inner() && extent.At(sizes) < kMinInnerLength)
        sizes[extent.dimension] += graph.dimensions[extent.dimension].multiple;
  return sizes;
}

int64_t BufferBytes(const TypedGraph& graph, const Sizes& sizes) {
  int64_t elements = ElementCount(graph.tensors[graph.operators.back().result].shape, sizes);
  for (const TypedTensor& tensor : graph.tensors)
    if (!tensor.init.empty()) elements += ElementCount(tensor.shape, sizes);
  return elements * kElementBytes;
}

Sizes WithEnoughWork(const TypedGraph& graph, Sizes sizes, const Throughput& throughput,
                     double min_time_us, int64_t min_bytes) {
  sizes = Constrained(graph, sizes);
  const auto can_double = [&](const TypedTensor& tensor) {
    return 2 * ElementCount(tensor.shape, sizes) <= kMaxTensorElements;
  };
  while ((EagerTimeUs(graph, sizes, throughput) < min_time_us ||
          BufferBytes(graph, sizes) < min_bytes) &&
         std::ranges::all_of(graph.tensors, can_double))
    sizes[kBatchDimension] *= 2;
  return sizes;
}

std::set<size_t> ReducedDimensions(const TypedGraph& graph) {
  std::set<size_t> reduced;
  for (const TypedOperator& applied : graph.operators)
    for (const Extent& extent : applied.reduced) reduced.insert(extent.dimension);
  // The share of zeros in a triangular matrix depends on the ratio of its sides.
  for (const TypedOperator& applied : graph.operators) {
    if (!applied.triangular) continue;
    const Shape& shape = graph.tensors[applied.result].shape;
    const size_t rows = shape[shape.size() - 2].dimension;
    const size_t columns = shape.back().dimension;
    if (reduced.contains(rows) || reduced.contains(columns)) reduced.insert({rows, columns});
  }
  return reduced;
}

Sizes WithEnoughResults(const TypedGraph& graph, Sizes sizes) {
  for (const TypedOperator& applied : graph.operators) {
    const Shape& operand = graph.tensors[applied.operands[0]].shape;
    if (applied.reduced.empty()) continue;
    while (ElementCount(operand, sizes) < kMinSampleResults * ElementCount(applied.reduced, sizes))
      sizes[kBatchDimension] *= 2;
  }
  return sizes;
}

}  // namespace

double EagerTimeUs(const TypedGraph& graph, const Sizes& sizes, const Throughput& throughput) {
  const auto elements = [&](size_t tensor) {
    return static_cast<double>(ElementCount(graph.tensors[tensor].shape, sizes));
  };
  double time_us = 0;
  for (const TypedOperator& applied : graph.operators) {
    // A view costs a copy only where it is the output.
    if (applied.view && &applied != &graph.operators.back()) continue;
    double moved = elements(applied.result);
    for (const size_t tensor : applied.operands) moved += elements(tensor);
    for (const size_t tensor : applied.parameters) moved += elements(tensor);
    const double flops =
        2 * elements(applied.result) * static_cast<double>(ElementCount(applied.contracted, sizes));
    time_us +=
        std::max(moved * kElementBytes / throughput.bytes_per_us, flops / throughput.flops_per_us);
  }
  return time_us;
}

GraphCases ChooseCases(const TypedGraph& graph, Random& random) {
  TimedCases gpu, host;
  Sizes odd, tiny;
  for (const Dimension& dimension : graph.dimensions) {
    const bool batch = odd.empty();
    // A holdout size is three or five quarters of the training size.
    const int64_t quarters = batch ? 6 : random.Chance(0.5) ? 3 : 5;
    gpu.train.push_back(dimension.gpu);
    gpu.holdout.push_back(dimension.gpu * quarters / 4);
    host.train.push_back(dimension.host);
    host.holdout.push_back(dimension.host * quarters / 4);
    odd.push_back(batch ? 3 : dimension.host + (random.Chance(0.5) ? 1 : -1));
    tiny.push_back(batch ? 1 : 5);
  }
  const auto for_gpu = [&](const Sizes& sizes) {
    return WithEnoughWork(graph, sizes, kGpuThroughput, kMinGpuTimeUs, kMinGpuBufferBytes);
  };
  const auto for_host = [&](const Sizes& sizes) {
    return WithEnoughWork(graph, sizes, kHostThroughput, kMinHostTimeUs, 0);
  };
  return {.gpu = {for_gpu(gpu.train), for_gpu(gpu.holdout)},
          .host = {for_host(host.train), for_host(host.holdout)},
          .edge = {Constrained(graph, odd), Constrained(graph, tiny)}};
}

std::vector<Sizes> GpuSamples(const TypedGraph& graph, const GraphCases& cases) {
  const std::set<size_t> reduced = ReducedDimensions(graph);
  if (reduced.empty()) return {};
  const auto sample = [&](const Sizes& gpu, Sizes sizes) {
    sizes[kBatchDimension] = 1;
    for (const size_t dimension : reduced) sizes[dimension] = gpu[dimension];
    return WithEnoughResults(graph, Constrained(graph, sizes));
  };
  return {sample(cases.gpu.train, cases.host.train), sample(cases.gpu.holdout, cases.host.holdout)};
}

bool GpuTimeInRange(const TypedGraph& graph, const GraphCases& cases) {
  const auto in_range = [&](const Sizes& sizes) {
    const double time_us = EagerTimeUs(graph, sizes, kGpuThroughput);
    const auto fits = [&](const TypedTensor& tensor) {
      return ElementCount(tensor.shape, sizes) <= kMaxTensorElements;
    };
    return time_us >= kMinGpuTimeUs && time_us <= kMaxGpuTimeUs &&
           std::ranges::all_of(graph.tensors, fits);
  };
  return in_range(cases.gpu.train) && in_range(cases.gpu.holdout);
}

}  // namespace warpsmith::synthesis
