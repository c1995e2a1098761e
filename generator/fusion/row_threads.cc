#include "generator/fusion/row_threads.h"

#include <fmt/format.h>

#include <algorithm>

namespace warpsmith::fusion {
namespace {

constexpr const char* kClusterReduce = R"(
// Combines the values of a cluster's threads in a fixed order, through distributed shared memory.
template <typename T, typename Op>
__device__ __forceinline__ T row_reduce(T value, Op op) {
  __shared__ T partial;
  auto cluster = cooperative_groups::this_cluster();
  value = block_reduce<kThreads>(value, op);
  if (threadIdx.x == 0) partial = value;
  cluster.sync();
  value = *cluster.map_shared_rank(&partial, 0);
  for (int rank = 1; rank < kThreadsPerRow / kThreads; ++rank)
    value = op(value, *cluster.map_shared_rank(&partial, rank));
  cluster.sync();  // A block must not exit while another one reads its shared memory.
  return value;
}
)";

constexpr const char* kTileReduce = R"(
// Combines the values of a row's threads, which lie kRows apart, in a fixed order.
template <typename T, typename Op>
__device__ __forceinline__ T row_reduce(T value, Op op) {
  constexpr int kRows = kThreads / kThreadsPerRow;
  constexpr int kStep = kRows < 32 ? 32 : kRows;
  extern __shared__ __align__(16) unsigned char row_cache[];
  T* partial = reinterpret_cast<T*>(row_cache);
#pragma unroll
  for (int offset = 16; offset >= kRows; offset /= 2)
    value = op(value, __shfl_xor_sync(0xffffffffu, value, offset));
  partial[threadIdx.x] = value;
  __syncthreads();
  value = partial[threadIdx.x % kRows];
#pragma unroll
  for (int i = kStep; i < kThreads; i += kStep) value = op(value, partial[i + threadIdx.x % kRows]);
  __syncthreads();
  return value;
}
)";

}  // namespace

void RowThreads::Declare(KernelText& text, const Index& count, const std::string& name) const {
  text.Constant("kThreads", per_block());
  text.Constant("kThreadsPerRow", per_row);
  const std::string& index = text.index_type();
  text.Cover(count + rows);
  if (blocks > 1) {
    text.program().Include("cooperative_groups.h");
    text.AddHelper(kClusterReduce);
    text.Line(fmt::format("const {} {} = blockIdx.x / {};", index, name, blocks));
    text.Line(fmt::format("const int lane = blockIdx.x % {} * kThreads + threadIdx.x;", blocks));
    return;
  }
  if (rows == 1) {
    text.Line(fmt::format("const {} {} = blockIdx.x;", index, name));
    text.Line("const int lane = threadIdx.x;");
    return;
  }
  const std::string row =
      fmt::format("{}(blockIdx.x) * (kThreads / kThreadsPerRow) + threadIdx.x {}", index,
                  tiled ? "% (kThreads / kThreadsPerRow)" : "/ kThreadsPerRow");
  text.Line(tiled ? "const int lane = threadIdx.x / (kThreads / kThreadsPerRow);"
                  : "const int lane = threadIdx.x % kThreadsPerRow;");
  if (tiled) text.AddHelper(kTileReduce);
  if (!masked()) {
    text.Line(fmt::format("const {} {} = {};", index, name, row));
    text.Line(fmt::format("if ({} >= {}) return;", name, text.IndexText(count)));
    return;
  }
  text.Line(fmt::format("// Threads beyond the last row stay for their {}.",
                        tiled ? "block's barriers" : "warp's shuffles"));
  text.Line(fmt::format("{} {} = {};", index, name, row));
  text.Line(fmt::format("const bool active = {} < {};", name, text.IndexText(count)));
  text.Line(fmt::format("if (!active) {} = 0;", name));
}

LaunchSpec RowThreads::Launch(Program& program, const Index& count) const {
  const std::string total = program.SizeText(count);
  LaunchSpec launch{.grid = {rows == 1 ? total : fmt::format("ceil_div({}, {})", total, rows)},
                    .block = {std::to_string(per_block())}};
  if (tiled) launch.shared = std::to_string(per_block() * int64_t{sizeof(double)});
  if (blocks > 1) {
    launch.grid = {program.SizeText(count * blocks)};
    launch.cluster = {std::to_string(blocks)};
  }
  return launch;
}

std::string RowThreads::AllReduce(const std::string& reduction, Dtype dtype,
                                  const std::string& value) const {
  if (blocks == 1 && !tiled) return AllReduceText(reduction, dtype, value, per_row);
  return fmt::format("row_reduce({}, [](auto a, auto b) {{ return {}; }})", value,
                     CombineText(reduction, dtype, "a", "b"));
}

RowThreads PickRowThreads(const Target& target, const std::string& scope,
                          std::vector<int64_t> per_row, int64_t heuristic, Choices& choices) {
  const bool host = target.is_host();
  const int64_t most = target.device().max_threads_per_block;
  std::erase_if(per_row, [&](int64_t threads) { return threads > most; });
  RowThreads threads{
      .per_row = choices.PickNumber(scope + ".threads_per_row", per_row, host ? 1 : heuristic)};
  if (threads.per_row > kWarpSize) return threads;
  // Shuffles need whole warps.
  const int64_t least = threads.per_row > 1 || !host ? kWarpSize : 1;
  threads.rows =
      choices.PickNumber(scope + ".threads", PowersOfTwo(least, std::min<int64_t>(most, 512)),
                         host ? 32 : 128) /
      threads.per_row;
  return threads;
}

bool PickConstantSizes(const KernelText& text, const std::string& scope, Choices& choices) {
  return text.HasFixedSizes() && !text.program().target().is_host() &&
         choices.PickFlag(scope + ".constant_sizes", true);
}

void CallEither(KernelText& text, const std::string& condition, const std::string& first,
                const std::string& second, bool specialize) {
  if (condition.empty()) return text.Call(first, specialize);
  text.Open(fmt::format("if ({})", condition));
  text.Call(first, specialize);
  text.Else();
  text.Line(second);
  text.Close();
}

}  // namespace warpsmith::fusion
