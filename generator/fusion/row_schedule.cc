// A GPU keeps a row in registers, in a block's shared memory, or from compute capability 9.0 in
// that of a thread block cluster. An H200's cluster holds 1.6 MiB, an A100's block 159 KiB, and a
// register tile 4,096 float32 or 2,048 16-bit values of each strided row. A row that fits no cache
// is read once per pass. By default, so is a strided row of under 8 elements, and a row whose
// reduction is split because the rows are too few to fill the device. Outside registers, a softmax
// is online, so a logsumexp needs one pass and no cache.
#include "generator/fusion/row_schedule.h"

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

#include "common/model/tensors/dtype.h"
#include "common/suite/resolve.h"
#include "common/suite/task_shapes.h"
#include "generator/fusion/column_sums.h"
#include "generator/fusion/operations.h"
#include "generator/fusion/row_passes.h"

namespace warpsmith::fusion {
namespace {

// Returns the cost of the operations along `col` that a value needs beyond the defined values.
int64_t CostPerColumn(const KernelText& text, ValueId id, const std::string& col) {
  int64_t cost = 0;
  for (const ValueId part : text.Unconditional(std::span(&id, 1))) {
    const bool branch = text.values()[part].kind == Value::Kind::kBranch;
    for (const ValueId inner :
         branch ? text.values().Reachable(std::span(&part, 1), false) : std::vector{part}) {
      const Value& value = text.values()[inner];
      if (!std::ranges::binary_search(value.variables, col)) continue;
      if (value.kind == Value::Kind::kOperation) cost += FindOperation(value.name)->cost;
      if (value.kind == Value::Kind::kWindow) cost += kExpensiveCost;
    }
  }
  return cost;
}

// Returns the values along `col` that several passes need: the outermost expensive ones, and the
// remaining loads that differ between rows.
std::set<ValueId> RepeatedValues(Program& program, const Group& group,
                                 const RowSchedule& schedule) {
  KernelText scratch(program, group, {});
  VectorText vector(scratch, group, schedule.width, schedule.cover);
  scratch.Bind("row", "row");
  vector.Begin("col", "col");
  // A CPU has no instruction for `exp`, so a softmax's numerator is expensive there.
  const int64_t least_cost =
      program.target().is_host() ? FindOperation("exp")->cost : kExpensiveCost;
  std::set<ValueId> seen;
  const std::set<ValueId> terms = schedule.keeps_powers ? SoftmaxTerms(group) : std::set<ValueId>{};
  const auto is_worth_keeping = [&](ValueId id) {
    const int64_t least =
        terms.contains(id) && group.values[id].kind != Value::Kind::kLoad ? 1 : least_cost;
    return seen.contains(id) &&
           std::ranges::none_of(group.values[id].variables,
                                [](const std::string& name) { return name.starts_with("tap"); }) &&
           CostPerColumn(scratch, id, InnerVariable(group, "col")) >= least;
  };
  std::set<ValueId> repeated;
  for (const RowPass& pass : RowPasses(group, false)) {
    if (pass.variable != "col" || pass.partial) continue;
    const std::vector<ValueId> roots = pass.Roots(group.values);
    std::vector<ValueId> needed = scratch.Unconditional(roots);
    for (const ValueId id : std::vector(needed.rbegin(), needed.rend())) {
      if (!std::ranges::binary_search(needed, id) || !is_worth_keeping(id)) continue;
      repeated.insert(id);
      scratch.Define(id, "kept");
      needed = scratch.Unconditional(roots);
    }
    for (const ValueId load : vector.VectorLoads(roots))
      if (std::ranges::binary_search(group.values[load].variables, "row") && seen.contains(load))
        repeated.insert(load);
    seen.insert(needed.begin(), needed.end());
  }
  return repeated;
}

// A thread of the host device has half of its stack for this cache.
constexpr int64_t kLocalCacheBytes = kLongestCachedRow * 4;

// Returns the computed values that fit the local cache. The CPU's own caches hold the loads.
std::set<ValueId> LocalValues(const Program& program, const Group& group,
                              const RowSchedule& schedule, std::set<ValueId> values) {
  std::erase_if(values, [&](ValueId id) { return group.values[id].kind == Value::Kind::kLoad; });
  const int64_t length = program.target().LargestTimed(schedule.Span(group));
  while (length * BytesPerColumn(program, group, values) > kLocalCacheBytes)
    values.erase(std::prev(values.end()));
  return values;
}

// Returns whether an online softmax leaves a GPU only one pass over a row, which needs no cache.
bool IsOneOnlinePass(const Target& target, const Group& group) {
  return !target.is_host() && HasSoftmax(group) && RowPasses(group, true).size() == 1;
}

// Returns whether a GPU's only pass over a row has an argmax or argmin.
bool IsOnePassWithPositions(const Target& target, const Group& group) {
  const std::vector<RowPass> passes = RowPasses(group, false);
  return !target.is_host() && passes.size() == 1 &&
         std::ranges::any_of(passes[0].reductions,
                             [&](ValueId id) { return group.values[id].name.starts_with("arg"); });
}

// The vectors of a 16-bit type have this many elements.
constexpr int64_t kNarrowTypeWidth = 8;

// The reductions of a block need at most this much shared memory.
constexpr int64_t kReductionBytes = 4096;

int64_t StepsOver(int64_t length, int64_t step) { return (length + step - 1) / step; }

// Returns the bytes that each of `blocks` blocks caches of a row, whatever their thread count.
int64_t CacheBytesPerBlock(const Program& program, const Group& group, const RowSchedule& schedule,
                           const std::set<ValueId>& repeated, int64_t blocks) {
  const Target& target = program.target();
  const int64_t step = target.device().max_threads_per_block * schedule.width;
  return StepsOver(target.LargestTimed(schedule.Span(group)), step * blocks) * step *
         BytesPerColumn(program, group, repeated);
}

// Returns the largest cache of which a multiprocessor holds `blocks`.
int64_t SharedCacheLimit(const Target& target, int64_t blocks) {
  return target.device().max_shared_bytes / blocks - kReductionBytes;
}

// Picks the size of the cluster whose shared memory holds a row. Without a cluster it is 1.
int64_t PickBlocksPerRow(const Program& program, const Group& group, const RowSchedule& schedule,
                         const std::set<ValueId>& repeated, Choices& choices) {
  constexpr int kFirstWithClusters = 90;
  constexpr int64_t kPortableCluster = 8;
  const Target& target = program.target();
  if (target.is_host() || repeated.empty() || IsOneOnlinePass(target, group) ||
      !ColumnSums(group).empty() || group.extents.at("part") != 1 ||
      ComputeCapability(target.device().architecture).value_or(0) < kFirstWithClusters ||
      target.LargestTimed(schedule.Span(group)) * BytesPerColumn(program, group, repeated) <=
          SharedCacheLimit(target, 2))
    return 1;
  const auto fits = [&](int64_t blocks, int64_t resident) {
    return CacheBytesPerBlock(program, group, schedule, repeated, blocks) <=
           SharedCacheLimit(target, resident);
  };
  std::vector<int64_t> sizes = PowersOfTwo(1, kPortableCluster);
  std::erase_if(sizes, [&](int64_t blocks) { return blocks > 1 && !fits(blocks, 1); });
  // With two resident blocks, one can load while the other waits at a barrier.
  const auto roomy = std::ranges::find_if(sizes, [&](int64_t blocks) { return fits(blocks, 2); });
  const int64_t clustered = roomy == sizes.end() ? sizes.back() : *roomy;
  return choices.PickNumber(schedule.scope + ".blocks_per_row", sizes, fits(1, 1) ? 1 : clustered);
}

// Picks the threads of a cluster, which always caches its row in shared memory.
void PickCluster(const Program& program, const Group& group, const std::set<ValueId>& repeated,
                 int64_t blocks, RowSchedule& schedule, Choices& choices) {
  const Target& target = program.target();
  const int64_t most = target.device().max_threads_per_block;
  const bool two_fit =
      CacheBytesPerBlock(program, group, schedule, repeated, blocks) <= SharedCacheLimit(target, 2);
  const int64_t threads = choices.PickNumber(
      schedule.scope + ".threads", PowersOfTwo(2 * kWarpSize, most), two_fit ? kLargeBlock : most);
  schedule.threads = {.per_row = threads * blocks, .blocks = blocks};
  schedule.cache = "shared";
  schedule.cached = repeated;
  schedule.items =
      StepsOver(target.LargestTimed(schedule.Span(group)), threads * blocks * schedule.width);
}

void PickCache(const Program& program, const Group& group, const std::set<ValueId>& repeated,
               RowSchedule& schedule, Choices& choices) {
  const Target& target = program.target();
  const std::vector<Store> sums = ColumnSums(group);
  if (repeated.empty() && sums.empty()) return;
  int64_t sum_bytes = 0;
  for (const Store& sum : sums)
    sum_bytes += static_cast<int64_t>(SizeOf(program.graph()[sum.node].dtype));
  const int64_t per_pass = schedule.threads.per_row * schedule.width;
  const int64_t items = StepsOver(target.LargestTimed(schedule.Span(group)), per_pass);
  const int64_t bytes_per_thread =
      items * schedule.width * (BytesPerColumn(program, group, repeated) + sum_bytes);
  // A multiprocessor has 256 KiB of registers, and the cache may take half of a block's share.
  const int64_t register_bytes = std::min<int64_t>(256, (128 << 10) / schedule.threads.per_block());
  constexpr int64_t kMostUnrolled = 128;
  std::vector<std::string> places = {"none"};
  if (items <= 16 && items * schedule.width <= kMostUnrolled &&
      bytes_per_thread <= register_bytes && schedule.cover != RowCover::kOverlapping)
    places.emplace_back("registers");
  if (schedule.threads.per_row > kWarpSize && !repeated.empty() &&
      bytes_per_thread * schedule.threads.per_row <= SharedCacheLimit(target, 1))
    places.emplace_back("shared");
  // The compiler keeps the elements of narrow types as floats between the passes.
  const int64_t widened_bytes = items * schedule.width * std::ssize(repeated) * 4;
  const bool may_spill = std::max(bytes_per_thread, widened_bytes) > register_bytes * 3 / 2;
  std::string heuristic = places.at(std::min<size_t>(1, places.size() - 1));
  if (may_spill && sums.empty()) heuristic = places.back() == "shared" ? "shared" : "none";
  if (IsOneOnlinePass(target, group)) heuristic = "none";
  const std::set<ValueId> local = LocalValues(program, group, schedule, repeated);
  if (target.is_host()) {
    heuristic = schedule.threads.per_row == 1 && !local.empty() ? "local" : "none";
    if (heuristic == "local") places.push_back(heuristic);
  }
  schedule.cache = choices.Pick(schedule.scope + ".cache", places, heuristic);
  if (schedule.cache == "local") {
    schedule.items = kLocalCacheBytes / (schedule.width * BytesPerColumn(program, group, local));
    schedule.cached = local;
  } else if (schedule.cache != "none") {
    schedule.items = items;
    schedule.cached = repeated;
  }
}

// A 16-bit softmax moves too few bytes to hide a second `exp` per element.
void PickKeptPowers(Program& program, const Group& group, RowSchedule& schedule, Choices& choices) {
  constexpr int64_t kMostPowers = 32;
  if (program.target().is_host() || schedule.cache != "registers" || !HasSoftmax(group) ||
      schedule.items * schedule.width > kMostPowers || schedule.threads.per_block() > kLargeBlock)
    return;
  RowSchedule keeping = schedule;
  keeping.keeps_powers = true;
  keeping.cached = RepeatedValues(program, group, keeping);
  if (keeping.cached != schedule.cached &&
      choices.PickFlag(schedule.scope + ".keep_powers", schedule.width >= kNarrowTypeWidth))
    schedule = std::move(keeping);
}

// Returns the cover for rows of any length, or kExact if none helps. `narrow` is set if exact
// vectors are narrower than they could be.
RowCover InexactCover(const Program& program, const Group& group, bool narrow) {
  constexpr int64_t kShortestMaskedRow = 256;
  const Target& target = program.target();
  const std::vector<RowPass> passes = RowPasses(group, false);
  const bool split = std::ranges::any_of(passes, [&](const RowPass& pass) {
    return InnerVariable(group, pass.variable) != pass.variable;
  });
  if (!ColumnSums(group).empty() || std::ranges::any_of(passes, [](const RowPass& pass) {
        return pass.partial || pass.variable.empty();
      }))
    return RowCover::kExact;
  // An overlap would update an in-place tensor twice. Its nested loops also avoid divisions.
  if (target.is_host())
    return (narrow || split) && !UpdatesInPlace(target.task()) ? RowCover::kOverlapping
                                                               : RowCover::kExact;
  return narrow && !split && PassVariables(group) == std::set<std::string>{"col"} &&
                 target.SmallestTimed(group.extents.at("col")) >= kShortestMaskedRow &&
                 group.extents.at("row") != 1
             ? RowCover::kMasked
             : RowCover::kExact;
}

void PickVectors(const Program& program, const Group& group, RowSchedule& schedule,
                 Choices& choices) {
  const Target& target = program.target();
  int64_t exact = target.is_host() ? 64 : 16;
  int64_t widest = exact;
  for (const std::string& variable : PassVariables(group)) {
    const Index& extent = group.extents.at(InnerVariable(group, variable));
    exact = std::min(exact, VectorWidths(target, extent, false).back());
    widest = std::min(widest, target.SmallestTimed(extent));
  }
  for (const RowPass& pass : RowPasses(group, false))
    if (pass.variable.empty()) exact = 1;
  const RowCover inexact =
      InexactCover(program, group, 2 * exact <= std::min(widest, NaturalWidth(program, group)));
  constexpr int64_t kNarrowest = 4;
  if (inexact != RowCover::kExact && widest >= kNarrowest &&
      choices.PickFlag(schedule.scope + ".any_length", true))
    schedule.cover = inexact;
  schedule.width = choices.PickNumber(
      schedule.scope + ".vector",
      schedule.cover == RowCover::kExact ? PowersOfTwo(1, exact) : PowersOfTwo(2, widest),
      NaturalWidth(program, group));
}

RowThreads PickThreads(const Target& target, const Group& group, const RowSchedule& schedule,
                       Choices& choices) {
  if (schedule.cover == RowCover::kOverlapping)
    return PickRowThreads(target, schedule.scope, {1}, 1, choices);
  int64_t length = 1;
  for (const std::string& variable : PassVariables(group))
    length = std::max(length, target.LargestTimed(group.extents.at(variable)));
  length /= group.extents.at("part").constant().value_or(1);
  constexpr int64_t kVectorsPerThread = 4;
  const auto vectors =
      static_cast<int64_t>(std::bit_ceil(static_cast<uint64_t>(length / schedule.width)));
  int64_t threads = std::max(std::min(kWarpSize, vectors), vectors / kVectorsPerThread);
  // Two blocks of this size can keep a short row of single elements in registers without spills.
  if (schedule.width == 1 && length <= 16 * kLargeBlock) threads = std::min(threads, kLargeBlock);
  // Fewer threads per row spend fewer instructions on combining their results.
  constexpr int64_t kVectorsPerBusyThread = 16;
  constexpr int64_t kThreadsPerCacheLine = 8;
  const int64_t rows = target.Typical(group.extents.at("row"));
  if (IsOneOnlinePass(target, group) || IsOnePassWithPositions(target, group))
    while ((threads > kLargeBlock || threads * kVectorsPerBusyThread > vectors) &&
           threads > kThreadsPerCacheLine && rows * threads >= 4 * target.Parallelism())
      threads /= 2;
  // Column sums have few blocks, which need many threads to keep the device busy.
  const bool sums_columns = !ColumnSums(group).empty();
  if (sums_columns) threads = std::min(vectors, kLargeBlock);
  // The rows of one warp must take the same path, because they share its shuffles.
  const int64_t least = sums_columns || schedule.cover == RowCover::kMasked ? kWarpSize : 1;
  return PickRowThreads(target, schedule.scope, PowersOfTwo(least, vectors), threads, choices);
}

// The sizes from which the schedule of a tile follows.
struct TileNeeds {
  std::set<ValueId> cached;
  int64_t element_bytes = 1;  // Of the narrowest cached load.
  int64_t registers_per_row = 0;
  std::vector<int64_t> threads_per_row;  // The counts with which a tile fits a block.

  // Returns the rows that fill a 32-byte sector, which is the least that a GPU fetches.
  [[nodiscard]] int64_t fewest_rows() const { return 32 / element_bytes; }
};

TileNeeds NeedsOfTile(Program& program, const Group& group) {
  // The largest block leaves a thread 64 registers, and the cache may take half of them.
  constexpr int64_t kMostRegisters = 32;
  const Target& target = program.target();
  TileNeeds needs{.cached = RepeatedValues(program, group, {.cover = RowCover::kStrided}),
                  .element_bytes = sizeof(float)};
  int64_t registers = 0;
  for (const ValueId id : needs.cached) {
    const auto bytes = static_cast<int64_t>(SizeOf(CachedType(program, group.values[id])));
    needs.element_bytes = std::min(needs.element_bytes, bytes);
    registers += StepsOver(bytes, sizeof(float));
  }
  const int64_t length = target.LargestTimed(group.extents.at("col"));
  needs.registers_per_row = length * registers;
  needs.threads_per_row =
      PowersOfTwo(1, std::min(length, target.device().max_threads_per_block / needs.fewest_rows()));
  std::erase_if(needs.threads_per_row, [&](int64_t threads) {
    return StepsOver(length, threads) * registers > kMostRegisters;
  });
  return needs;
}

}  // namespace

Index RowSchedule::Span(const Group& group) const {
  const Index& length = group.extents.at("col");
  if (cover == RowCover::kExact || cover == RowCover::kStrided) return length;
  if (cover == RowCover::kMasked) return length + (width - 1);
  const Index& inner = group.extents.at(InnerVariable(group, "col"));
  return length / inner * CeilDiv(inner, width) * width;
}

Index RowSchedule::BlockSpan(const Group& group) const {
  if (threads.blocks == 1) return Span(group);
  return CeilDiv(Span(group), threads.per_row * width) * (threads.per_block() * width);
}

std::set<std::string> PassVariables(const Group& group) {
  std::set<std::string> variables;
  for (const RowPass& pass : RowPasses(group, false))
    if (!pass.variable.empty()) variables.insert(pass.variable);
  return variables;
}

Dtype CachedType(const Program& program, const Value& value) {
  return value.kind == Value::Kind::kLoad ? program.graph()[value.node].dtype : value.dtype;
}

int64_t BytesPerColumn(const Program& program, const Group& group,
                       const std::set<ValueId>& values) {
  int64_t bytes = 0;
  for (const ValueId id : values)
    bytes += static_cast<int64_t>(SizeOf(CachedType(program, group.values[id])));
  return bytes;
}

RowSchedule PickRowSchedule(Program& program, const Group& group, Choices& choices) {
  const Target& target = program.target();
  const bool host = target.is_host();
  const std::string scope = choices.NextScope("rows");
  RowSchedule schedule{.scope = scope};
  PickVectors(program, group, schedule, choices);
  const std::set<ValueId> repeated = RepeatedValues(program, group, schedule);
  if (const int64_t blocks = PickBlocksPerRow(program, group, schedule, repeated, choices);
      blocks > 1) {
    PickCluster(program, group, repeated, blocks, schedule, choices);
  } else {
    schedule.threads = PickThreads(target, group, schedule, choices);
    PickCache(program, group, repeated, schedule, choices);
    PickKeptPowers(program, group, schedule, choices);
  }
  // The largest block leaves a thread 64 registers, which four wide vectors of results overflow.
  const bool crowded = schedule.threads.per_block() > kLargeBlock && schedule.width > 4 &&
                       std::ranges::any_of(RowPasses(group, false), [](const RowPass& pass) {
                         return !pass.stores.empty();
                       });
  if (schedule.cache != "registers" && target.unrolls_on_request())
    schedule.unroll = choices.PickNumber(scope + ".unroll",
                                         PowersOfTwo(1, std::min<int64_t>(8, 32 / schedule.width)),
                                         crowded ? 2 : 4);
  // An online softmax saves a pass, but cannot keep its powers for the next one as a cache can.
  const bool caches_only_loads = std::ranges::all_of(
      schedule.cached, [&](ValueId id) { return group.values[id].kind == Value::Kind::kLoad; });
  const bool pays = schedule.cache != "registers" || schedule.width >= kNarrowTypeWidth;
  // It would add the elements of an overlap twice.
  if (schedule.cover != RowCover::kOverlapping)
    schedule.softmax =
        PickOnlineSoftmax(program, group, scope, !host && pays && caches_only_loads, choices);
  if (!host && schedule.width > 1)
    schedule.streaming = choices.PickFlag(scope + ".streaming", false);
  return schedule;
}

bool FitsTile(Program& program, const Group& group) {
  const auto is_whole_row = [](const RowPass& pass) {
    return pass.variable == "col" && !pass.partial;
  };
  if (program.target().is_host() || IsOneOnlinePass(program.target(), group) ||
      !std::ranges::all_of(RowPasses(group, false), is_whole_row))
    return false;
  const TileNeeds needs = NeedsOfTile(program, group);
  return !needs.cached.empty() && !needs.threads_per_row.empty();
}

RowSchedule PickTileSchedule(Program& program, const Group& group, Choices& choices) {
  constexpr int64_t kUsualRegisters = 16;
  constexpr int64_t kCacheLineBytes = 128;
  const Target& target = program.target();
  const TileNeeds needs = NeedsOfTile(program, group);
  const std::string scope = choices.NextScope("rows");
  const int64_t rows_per_line = kCacheLineBytes / needs.element_bytes;
  const int64_t per_row = choices.PickNumber(
      scope + ".threads_per_row", needs.threads_per_row,
      std::min(needs.registers_per_row / kUsualRegisters, kLargeBlock / rows_per_line));
  const int64_t threads =
      choices.PickNumber(scope + ".threads",
                         PowersOfTwo(std::max(kWarpSize, per_row * needs.fewest_rows()),
                                     target.device().max_threads_per_block),
                         std::clamp(per_row * rows_per_line, kLargeBlock / 2, kLargeBlock));
  return {.scope = scope,
          .cover = RowCover::kStrided,
          .threads = {.per_row = per_row, .rows = threads / per_row, .tiled = per_row > 1},
          .softmax = PickOnlineSoftmax(program, group, scope, false, choices),
          .cache = "registers",
          .items = StepsOver(target.LargestTimed(group.extents.at("col")), per_row),
          .cached = needs.cached};
}

}  // namespace warpsmith::fusion
