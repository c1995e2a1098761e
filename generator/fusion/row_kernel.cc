#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <string>

#include "common/model/dtype.h"
#include "generator/fusion/accumulators.h"
#include "generator/fusion/kernels.h"
#include "generator/fusion/operations.h"
#include "generator/fusion/row_threads.h"
#include "generator/fusion/vector_text.h"

namespace warpsmith::fusion {
namespace {

constexpr int64_t kLargeBlock = 512;

struct RowSchedule {
  int64_t width = 1;
  RowThreads threads;
  int64_t unroll = 1;
  bool online_softmax = false;
  bool streaming = false;
  std::string cache =
      "none";         // Where values stay between passes: "registers", "shared" or "local".
  int64_t items = 0;  // The vectors per thread that the cache holds.
  std::set<ValueId> cached;
};

// Returns the variables of the passes, each once.
std::set<std::string> PassVariables(const Group& group) {
  std::set<std::string> variables;
  for (const RowPass& pass : RowPasses(group, false))
    if (!pass.variable.empty()) variables.insert(pass.variable);
  return variables;
}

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
std::set<ValueId> RepeatedValues(Program& program, const Group& group, int64_t width) {
  KernelText scratch(program, group, {});
  VectorText vector(scratch, group, width);
  scratch.Bind("row", "row");
  vector.Begin("col", "col");
  // A CPU has no instruction for `exp`, so a softmax's numerator is expensive there.
  const int64_t least_cost =
      program.target().is_host() ? FindOperation("exp")->cost : kExpensiveCost;
  std::set<ValueId> seen;
  const auto is_worth_keeping = [&](ValueId id) {
    return seen.contains(id) &&
           std::ranges::none_of(group.values[id].variables,
                                [](const std::string& name) { return name.starts_with("tap"); }) &&
           CostPerColumn(scratch, id, InnerVariable(group, "col")) >= least_cost;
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

// A load is cached as it lies in its buffer.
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

// A thread of the host device has half of its stack for this cache.
constexpr int64_t kLocalCacheBytes = kLongestCachedRow * 4;

// Returns the computed values that fit the local cache. The CPU's own caches hold the loads.
std::set<ValueId> LocalValues(const Program& program, const Group& group,
                              std::set<ValueId> values) {
  std::erase_if(values, [&](ValueId id) { return group.values[id].kind == Value::Kind::kLoad; });
  const int64_t length = program.target().LargestTimed(group.extents.at("col"));
  while (length * BytesPerColumn(program, group, values) > kLocalCacheBytes)
    values.erase(std::prev(values.end()));
  return values;
}

void PickCache(Program& program, const Group& group, const std::string& scope,
               RowSchedule& schedule, Choices& choices) {
  const Target& target = program.target();
  const std::set<ValueId> repeated = RepeatedValues(program, group, schedule.width);
  if (repeated.empty()) return;
  const int64_t per_pass = schedule.threads.per_row * schedule.width;
  const int64_t items = (target.LargestTimed(group.extents.at("col")) + per_pass - 1) / per_pass;
  const int64_t bytes_per_thread =
      items * schedule.width * BytesPerColumn(program, group, repeated);
  // A multiprocessor has 256 KiB of registers, and the cache may take half of a block's share.
  const int64_t register_bytes =
      std::min<int64_t>(256, (128 << 10) / (schedule.threads.per_row * schedule.threads.rows));
  constexpr int64_t kMostUnrolled = 128;
  constexpr int64_t kStaticSharedBytes = 4096;
  std::vector<std::string> places = {"none"};
  if (items <= 16 && items * schedule.width <= kMostUnrolled && bytes_per_thread <= register_bytes)
    places.emplace_back("registers");
  if (schedule.threads.per_row > kWarpSize &&
      bytes_per_thread * schedule.threads.per_row <=
          target.device().max_shared_bytes - kStaticSharedBytes)
    places.emplace_back("shared");
  // The compiler keeps the elements of narrow types as floats between the passes.
  const int64_t widened_bytes = items * schedule.width * std::ssize(repeated) * 4;
  const bool may_spill = std::max(bytes_per_thread, widened_bytes) > register_bytes * 3 / 2;
  std::string heuristic = places.at(std::min<size_t>(1, places.size() - 1));
  if (may_spill) heuristic = places.back() == "shared" ? "shared" : "none";
  const std::set<ValueId> local = LocalValues(program, group, repeated);
  if (target.is_host()) {
    heuristic = schedule.threads.per_row == 1 && !local.empty() ? "local" : "none";
    if (heuristic == "local") places.push_back(heuristic);
  }
  schedule.cache = choices.Pick(scope + ".cache", places, heuristic);
  if (schedule.cache == "local") {
    schedule.items = kLocalCacheBytes / (schedule.width * BytesPerColumn(program, group, local));
    schedule.cached = local;
  } else if (schedule.cache != "none") {
    schedule.items = items;
    schedule.cached = repeated;
  }
}

RowSchedule PickRowSchedule(Program& program, const Group& group, Choices& choices) {
  const Target& target = program.target();
  const bool host = target.is_host();
  const std::string scope = choices.NextScope("rows");
  RowSchedule schedule;
  std::vector<int64_t> widths = PowersOfTwo(1, host ? 64 : 16);
  int64_t length = 1;
  for (const std::string& variable : PassVariables(group)) {
    widths.resize(std::min(
        widths.size(),
        VectorWidths(target, group.extents.at(InnerVariable(group, variable)), false).size()));
    length = std::max(length, target.LargestTimed(group.extents.at(variable)));
  }
  for (const RowPass& pass : RowPasses(group, false))
    if (pass.variable.empty()) widths = {1};
  length /= group.extents.at("part").constant().value_or(1);
  schedule.width = choices.PickNumber(scope + ".vector", widths, NaturalWidth(program, group));
  constexpr int64_t kVectorsPerThread = 4;
  const auto vectors =
      static_cast<int64_t>(std::bit_ceil(static_cast<uint64_t>(length / schedule.width)));
  int64_t threads = std::max(std::min(kWarpSize, vectors), vectors / kVectorsPerThread);
  // Two blocks of this size can keep a short row of single elements in registers without spills.
  if (schedule.width == 1 && length <= 16 * kLargeBlock) threads = std::min(threads, kLargeBlock);
  schedule.threads = PickRowThreads(target, scope, PowersOfTwo(1, vectors), threads, choices);
  PickCache(program, group, scope, schedule, choices);
  // The largest block leaves a thread 64 registers, which four wide vectors of results overflow.
  const bool crowded = schedule.threads.per_row > kLargeBlock && schedule.width > 4 &&
                       std::ranges::any_of(RowPasses(group, false), [](const RowPass& pass) {
                         return !pass.stores.empty();
                       });
  if (schedule.cache != "registers" && target.unrolls_on_request())
    schedule.unroll = choices.PickNumber(scope + ".unroll",
                                         PowersOfTwo(1, std::min<int64_t>(8, 32 / schedule.width)),
                                         crowded ? 2 : 4);
  if (HasSoftmax(group))
    schedule.online_softmax =
        choices.PickFlag(scope + ".online_softmax", !host && schedule.cache == "none");
  if (!host && schedule.width > 1)
    schedule.streaming = choices.PickFlag(scope + ".streaming", false);
  return schedule;
}

// Leaves a thread 64 registers if its cache takes at most half of them, and otherwise 128. Small
// blocks with a small cache need no bound.
void BoundOccupancy(KernelText& text, const RowSchedule& schedule) {
  const int64_t threads = schedule.threads.per_row * schedule.threads.rows;
  const bool small_cache = schedule.items * schedule.width * std::ssize(schedule.cached) <= 32;
  if (text.program().target().is_host() || (small_cache && threads < kLargeBlock)) return;
  text.SetBlocksPerMultiprocessor(std::max<int64_t>(1, (small_cache ? 1024 : 512) / threads));
}

// Writes the passes of one row. Without a vector it is the plain form, which suits any size.
class RowWriter {
 public:
  RowWriter(KernelText& text, const Group& group, const RowSchedule& schedule, VectorText& vector)
      : text_(&text), group_(&group), schedule_(&schedule), vector_(&vector) {}

  void Write() {
    text_->Bind("row", "row");
    if (group_->extents.at("part") != 1) text_->Declare("part", "blockIdx.y");
    if (vector_->vectorized()) DeclareCaches();
    for (const RowPass& pass : RowPasses(*group_, schedule_->online_softmax)) WritePass(pass);
    const std::vector<Store> stores = RowStores(*group_);
    if (stores.empty()) return;
    if (Shared()) text_->Open(fmt::format("if ({}lane == 0)", Active()));
    for (const Store& store : stores) text_->EmitStore(store);
    if (Shared()) text_->Close();
  }

 private:
  [[nodiscard]] bool Shared() const { return schedule_->threads.per_row > 1; }
  [[nodiscard]] const char* Active() const {
    return schedule_->threads.masked() ? "active && " : "";
  }

  void DeclareCaches() {
    if (schedule_->cache == "shared")
      text_->Line("extern __shared__ __align__(16) unsigned char row_cache[];");
    std::set<ValueId> earlier;
    for (const ValueId id : schedule_->cached) {
      const Value& value = group_->values[id];
      const std::string type =
          fmt::format("vec<{}, kVec>", TypeName(CachedType(text_->program(), value)));
      const std::string name = caches_[id] = text_->Fresh(
          (value.kind == Value::Kind::kLoad ? text_->Buffer(value.node) : "computed") + "_cache");
      if (schedule_->cache != "shared")
        text_->Line(fmt::format("{} {}[kItems];", type, name));
      else
        text_->Line(fmt::format(
            "auto* {} = reinterpret_cast<{}*>(row_cache{});", name, type,
            earlier.empty()
                ? ""
                : fmt::format(" + ceil_div({}, 16) * {}",
                              text_->IndexText(group_->extents.at("col")),
                              16 * BytesPerColumn(text_->program(), *group_, earlier))));
      earlier.insert(id);
    }
  }

  // Returns the number of scopes that it opened.
  int OpenLoop(const RowPass& pass, const std::string& col, bool cached) {
    const std::string length =
        pass.variable.empty() ? "1" : text_->IndexText(group_->extents.at(col));
    const std::string scale = vector_->vectorized() ? " * kVec" : "";
    if (!pass.variable.empty())
      text_->Cover(group_->extents.at(col) +
                   group_->extents.at("part") * schedule_->threads.per_row * schedule_->width);
    if (cached && schedule_->cache == "registers") {
      text_->Line("#pragma unroll");
      text_->Open("for (int item = 0; item < kItems; ++item)");
      text_->Line(fmt::format("const {} col = (item * kThreadsPerRow + lane) * kVec;",
                              text_->index_type()));
      text_->Open(fmt::format("if ({}col < {})", Active(), length));
      return 2;
    }
    if (schedule_->unroll > 1 && (vector_->vectorized() || schedule_->width == 1))
      text_->Line(fmt::format("#pragma unroll {}", schedule_->unroll));
    text_->Open(fmt::format("for ({0} {1} = {2}{3}; {4}{1} < {5}; {1} += {6}kThreadsPerRow{3})",
                            text_->index_type(), col,
                            pass.partial ? "(part * kThreadsPerRow + lane)" : "lane", scale,
                            Active(), length, pass.partial ? "kParts * " : ""));
    return 1;
  }

  // Defines the cached values that an earlier pass has stored, and emits the loads that this pass
  // stores. Returns the computed values that this pass must store, each with its vector.
  std::map<ValueId, std::string> UseCaches(const std::vector<ValueId>& roots) {
    // A thread reads back only what it wrote, so shared memory needs no barrier.
    const char* slot = schedule_->cache == "registers" ? "[item]" : "[col / kVec]";
    std::map<ValueId, std::string> pending;
    // A defined value makes its operands unnecessary, so the later values go first.
    for (const auto& [id, cache] : caches_ | std::views::reverse) {
      if (group_->values[id].kind == Value::Kind::kLoad ||
          !std::ranges::binary_search(text_->Unconditional(roots), id))
        continue;
      const std::string name = text_->Fresh("kept");
      text_->Line(fmt::format("auto& {} = {}{};", name, cache, slot));
      if (filled_.insert(id).second)
        pending[id] = name;
      else
        text_->Define(id, name + "[e]");
    }
    for (const ValueId load : vector_->VectorLoads(roots)) {
      if (!caches_.contains(load)) continue;
      if (filled_.insert(load).second)
        vector_->EmitLoad(load, caches_[load] + slot);
      else
        vector_->Reuse(load, caches_[load] + slot);
    }
    return pending;
  }

  void WritePass(const RowPass& pass) {
    const std::vector<ValueId> roots = pass.Roots(group_->values);
    text_->Hoist(roots);
    const bool simd = vector_->vectorized() && text_->program().target().is_host();
    Accumulators accumulators(
        *text_, pass, simd ? Accumulators::Layout::kPerElement : Accumulators::Layout::kSingle,
        pass.Length(*group_, text_->program().target()) / schedule_->threads.per_row /
            (simd ? schedule_->width : 1));
    const std::string col = pass.variable.empty() ? "col" : pass.variable;
    const bool cached = !caches_.empty() && pass.variable == "col" && !pass.partial;
    int scopes = OpenLoop(pass, col, cached);
    if (!pass.variable.empty()) vector_->Begin(col, col);
    const auto pending = cached ? UseCaches(roots) : std::map<ValueId, std::string>{};
    vector_->ForEach(roots, pass.stores, [&] {
      for (const auto& [id, name] : pending)
        text_->Line(fmt::format("{}[e] = {};", name, text_->Name(id)));
      accumulators.Update(vector_->vectorized() ? col + " + e" : col);
    });
    while (scopes-- > 0) text_->Close();
    accumulators.Finish(schedule_->threads.per_row);
  }

  KernelText* text_;
  const Group* group_;
  const RowSchedule* schedule_;
  VectorText* vector_;
  std::map<ValueId, std::string> caches_;
  std::set<ValueId> filled_;
};

}  // namespace

void WriteRowKernel(Program& program, const Group& original, Choices& choices) {
  Group group = original;
  for (const std::string& variable : PassVariables(original))
    if (const auto divisor = InnermostDivisor(group, variable))
      group = SplitVariable(group, variable, *divisor);
  const RowSchedule schedule = PickRowSchedule(program, group, choices);
  const Index& rows = group.extents.at("row");
  const int64_t parts = group.extents.at("part").constant().value_or(1);
  KernelText text(program, group, {"lane", "active", "item", "row_cache", "kItems", "kParts"});
  if (schedule.cache == "registers") BoundOccupancy(text, schedule);
  VectorText scalar(text, group, std::nullopt);
  LaunchSpec launch = schedule.threads.Launch(program, rows);
  if (parts > 1) {
    text.Constant("kParts", parts);
    launch.grid.push_back(std::to_string(parts));
  }
  if (schedule.width == 1 && schedule.cache == "none") {
    schedule.threads.Declare(text, rows);
    RowWriter(text, group, schedule, scalar).Write();
  } else {
    const bool masked = schedule.threads.masked();
    const std::string parameters =
        text.index_type() + " row, int lane" + (masked ? ", bool active" : "");
    const std::string arguments = masked ? "row, lane, active);" : "row, lane);";
    VectorText vector(text, group, schedule.width);
    vector.set_streaming(schedule.streaming);
    RowWriter(text, group, schedule, vector).Write();
    const std::string fast =
        text.EndFunction("vectorized", parameters,
                         schedule.cache == "none" || schedule.cache == "local"
                             ? "Processes a row in aligned vectors."
                             : "Processes a row in aligned vectors, which it loads only once.");
    std::string condition = vector.Condition();
    if (schedule.cache != "none") {
      text.Constant("kItems", schedule.items);
      condition +=
          fmt::format("{}{} <= kItems * kThreadsPerRow * kVec", condition.empty() ? "" : " && ",
                      text.IndexText(group.extents.at("col")));
    }
    if (schedule.cache == "shared")
      launch.shared =
          fmt::format("ceil_div(min({}, {}), 16) * {}", program.SizeText(group.extents.at("col")),
                      schedule.items * schedule.threads.per_row * schedule.width,
                      16 * BytesPerColumn(program, group, schedule.cached));
    std::string slow;
    if (!condition.empty()) {
      RowWriter(text, group, schedule, scalar).Write();
      slow = text.EndFunction("general", parameters, "Processes a row of any length.");
    }
    schedule.threads.Declare(text, rows);
    text.Constant("kVec", schedule.width);
    CallEither(text, condition, fast + arguments, slow + arguments);
  }
  text.EndKernel("reduce_rows", "Each row has kThreadsPerRow threads.", std::move(launch));
}

}  // namespace warpsmith::fusion
