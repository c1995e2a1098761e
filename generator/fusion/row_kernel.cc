#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <string>

#include "common/model/tensors/dtype.h"
#include "generator/fusion/accumulators.h"
#include "generator/fusion/column_sums.h"
#include "generator/fusion/kernels.h"
#include "generator/fusion/operations.h"
#include "generator/fusion/row_schedule.h"

namespace warpsmith::fusion {
namespace {

// Leaves a thread 64 registers if its cache takes at most half of them, and otherwise 128. Small
// blocks with a small cache need no bound.
void BoundOccupancy(KernelText& text, const Group& group, const RowSchedule& schedule) {
  const int64_t threads = schedule.threads.per_block();
  const int64_t arrays =
      std::ssize(schedule.cached) + std::ssize(ColumnSums(group)) - (schedule.keeps_powers ? 1 : 0);
  const bool small_cache = schedule.items * schedule.width * arrays <= 32;
  if (text.program().target().is_host() || (small_cache && threads < kLargeBlock)) return;
  text.SetBlocksPerMultiprocessor(std::max<int64_t>(1, (small_cache ? 1024 : 512) / threads));
}

// Selects `fast_exp` for the powers that are only scaled, selected and stored with 16 bits. Its
// relative error stays below 2^-16, which is a small part of that rounding.
void UseFastExpBeforeRounding(KernelText& text, const Group& group) {
  const Values& values = group.values;
  std::set<ValueId> exact;
  for (const Store& store : group.stores) {
    const Dtype dtype = text.program().graph()[store.node].dtype;
    if (!IsFloating(dtype) || SizeOf(dtype) != 2) exact.insert(store.value);
  }
  const std::set<std::string> keep_relative_error = {"mul", "div", "neg", "where"};
  const std::vector<ValueId> reachable = values.Reachable(group.Roots(), true);
  for (const ValueId id : reachable | std::views::reverse) {
    const Value& value = values[id];
    const bool tolerant = value.kind == Value::Kind::kOperation && !exact.contains(id);
    if (tolerant && value.name == "exp") text.UseFastForm(id);
    if (tolerant && keep_relative_error.contains(value.name)) continue;
    for (const ValueId input : values.Inputs(id)) exact.insert(input);
  }
}

// Writes the passes of one row. Without a vector it is the plain form, which suits any size.
class RowWriter {
 public:
  RowWriter(KernelText& text, const Group& group, const RowSchedule& schedule, VectorText& vector)
      : text_(&text),
        group_(&group),
        schedule_(&schedule),
        vector_(&vector),
        sums_(text, group, vector.vectorized(),
              vector.vectorized() && schedule.cache == "registers") {}

  void Write() {
    const bool sums_columns = !ColumnSums(*group_).empty();
    if (sums_columns) sums_.Begin();
    WriteRow();
    if (sums_columns) sums_.Finish();
  }

 private:
  void WriteRow() {
    text_->Bind("row", "row");
    if (vector_->cover() == RowCover::kMasked)
      text_->Line(fmt::format("const int shift = {} % kVec;",
                              text_->Operand(group_->Variable("row") * group_->extents.at("col"))));
    if (group_->extents.at("part") != 1) text_->Declare("part", "blockIdx.y");
    if (vector_->vectorized()) DeclareCaches();
    if (vector_->vectorized() && !text_->program().target().is_host())
      for (const ValueId id : group_->values.Reachable(group_->Roots(), true))
        for (const Index& index : group_->values[id].indices) DeclareRowCoordinates(index);
    for (const RowPass& pass : RowPasses(*group_, schedule_->softmax != OnlineSoftmax::kNo))
      WritePass(pass);
    const std::vector<Store> stores = RowStores(*group_);
    if (stores.empty()) return;
    if (Shared()) text_->Open(fmt::format("if ({}lane == 0)", Active()));
    for (const Store& store : stores) text_->EmitStore(store);
    if (Shared()) text_->Close();
  }

  [[nodiscard]] bool Shared() const { return schedule_->threads.per_row > 1; }
  [[nodiscard]] const char* Active() const {
    return schedule_->threads.masked() ? "active && " : "";
  }

  // Declares the index's divisions of `row`, which the branches of the loops would each repeat. A
  // factor of the row count cannot be zero. Returns whether the index has no other division.
  bool DeclareRowCoordinates(const Index& index) {
    bool all = true;
    for (const Index::Term& term : index.terms()) {
      for (const AtomPtr& atom : term.factors) {
        if (atom->variables.empty() || atom->kind == Atom::Kind::kVariable) continue;
        const bool divides =
            atom->kind == Atom::Kind::kQuotient || atom->kind == Atom::Kind::kRemainder;
        if (divides && DeclareRowCoordinates(atom->a) &&
            atom->variables == std::vector<std::string>{"row"} &&
            DivideExactly(group_->extents.at("row"), atom->b))
          text_->IndexText(Index(atom));
        else
          all = false;
      }
    }
    return all;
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
                              text_->IndexText(schedule_->BlockSpan(*group_)),
                              16 * BytesPerColumn(text_->program(), *group_, earlier))));
      earlier.insert(id);
    }
  }

  // Each function starts a vector, and returns the number of scopes that it opened.
  int OpenOverlappingLoops(const std::string& col) {
    const std::string inner = InnerVariable(*group_, col);
    const std::string length = text_->Operand(group_->extents.at(inner));
    const std::string outer = col + "_outer";
    text_->Cover(group_->extents.at(inner) + schedule_->width);
    if (inner != col) {
      text_->Open(fmt::format("for ({0} {1} = 0; {1} < {2}; ++{1})", text_->index_type(), outer,
                              text_->IndexText(group_->extents.at(outer))));
      text_->Bind(outer, outer);
    }
    text_->Open(
        fmt::format("for ({} next = 0; next < {}; next += kVec)", text_->index_type(), length));
    text_->Line(fmt::format("const {0} {1} = std::min<{0}>(next, {2} - kVec);", text_->index_type(),
                            inner, length));
    vector_->BeginAt(inner, inner);
    is_new_ = inner + " + e >= next";
    slot_ = "[next / kVec]";
    if (inner == col) return 1;
    slot_ = fmt::format("[{} * ceil_div({}, kVec) + next / kVec]", outer, length);
    text_->Line(fmt::format("[[maybe_unused]] const {} {} = {} * {} + {};", text_->index_type(),
                            col, outer, length, inner));
    return 2;
  }

  int OpenLoops(const RowPass& pass, const std::string& col, bool cached) {
    if (vector_->cover() == RowCover::kOverlapping) return OpenOverlappingLoops(col);
    const int scopes = OpenLoop(pass, col, cached);
    if (!pass.variable.empty()) vector_->Begin(col, col);
    return scopes;
  }

  int OpenLoop(const RowPass& pass, const std::string& col, bool cached) {
    const std::string shift = vector_->cover() == RowCover::kMasked ? " - shift" : "";
    slot_ = shift.empty() ? "[col / kVec]" : "[(col + shift) / kVec]";
    if (schedule_->threads.blocks > 1)
      slot_ = fmt::format("[unsigned({}) / (kThreadsPerRow * kVec) * kThreads + threadIdx.x]",
                          shift.empty() ? "col" : "col + shift");
    const std::string length =
        pass.variable.empty() ? "1" : text_->IndexText(group_->extents.at(col));
    const std::string scale = vector_->vectorized() ? " * kVec" : "";
    if (!pass.variable.empty())
      text_->Cover(group_->extents.at(col) +
                   group_->extents.at("part") * schedule_->threads.per_row * schedule_->width);
    if (cached && schedule_->cache == "registers") {
      text_->Line("#pragma unroll");
      text_->Open("for (int item = 0; item < kItems; ++item)");
      text_->Line(fmt::format("const {} col = (item * kThreadsPerRow + lane) * kVec{};",
                              text_->index_type(), shift));
      slot_ = "[item]";
      text_->Open(fmt::format("if ({}col < {})", Active(), length));
      return 2;
    }
    if (schedule_->unroll > 1 && (vector_->vectorized() || schedule_->width == 1))
      text_->Line(fmt::format("#pragma unroll {}", schedule_->unroll));
    text_->Open(fmt::format("for ({0} {1} = {2}{3}{7}; {4}{1} < {5}; {1} += {6}kThreadsPerRow{3})",
                            text_->index_type(), col,
                            pass.partial ? "(part * kThreadsPerRow + lane)" : "lane", scale,
                            Active(), length, pass.partial ? "kParts * " : "", shift));
    return 1;
  }

  // Reads the current vector at once. Single elements would cause bank conflicts.
  void ReadShared(const std::string& name, const std::string& cache) {
    text_->Line(fmt::format("const auto {} = load_vec<kVec>({}{}.data);", name, cache, slot_));
  }

  // Defines the cached values that an earlier pass has stored, and emits the loads that this pass
  // stores. Returns the computed values that this pass must store, each with its vector.
  std::map<ValueId, std::string> UseCaches(const std::vector<ValueId>& roots) {
    // A thread reads back only what it wrote, so shared memory needs no barrier.
    std::map<ValueId, std::string> pending;
    // A defined value makes its operands unnecessary, so the later values go first.
    for (const auto& [id, cache] : caches_ | std::views::reverse) {
      if (group_->values[id].kind == Value::Kind::kLoad ||
          !std::ranges::binary_search(text_->Unconditional(roots), id))
        continue;
      const std::string name = text_->Fresh("kept");
      const bool filled = !filled_.insert(id).second;
      if (filled && schedule_->cache == "shared")
        ReadShared(name, cache);
      else
        text_->Line(fmt::format("auto& {} = {}{};", name, cache, slot_));
      if (filled)
        text_->Define(id, name + "[e]");
      else
        pending[id] = name;
    }
    for (const ValueId load : vector_->VectorLoads(roots)) {
      if (!caches_.contains(load)) continue;
      if (filled_.insert(load).second) {
        vector_->EmitLoad(load, caches_[load] + slot_);
      } else if (schedule_->cache == "shared") {
        const std::string name = text_->Fresh("kept");
        ReadShared(name, caches_[load]);
        vector_->Reuse(load, name);
      } else {
        vector_->Reuse(load, caches_[load] + slot_);
      }
    }
    return pending;
  }

  // Fills the caches of the loads that this pass is the first to need. In a loop of their own,
  // these loads are all in flight at once.
  void LoadTile(const RowPass& pass, const std::vector<ValueId>& roots) {
    std::vector<ValueId> loads;
    for (const ValueId id : text_->Unconditional(roots))
      if (group_->values[id].kind == Value::Kind::kLoad && caches_.contains(id) &&
          !filled_.contains(id))
        loads.push_back(id);
    if (loads.empty()) return;
    int scopes = OpenLoops(pass, "col", true);
    for (const ValueId load : vector_->VectorLoads(loads))
      if (caches_.contains(load) && filled_.insert(load).second)
        vector_->EmitLoad(load, caches_[load] + slot_);
    while (scopes-- > 0) text_->Close();
  }

  void WritePass(const RowPass& pass) {
    const std::vector<ValueId> roots = pass.Roots(group_->values);
    text_->traffic().BeginPass();
    text_->Hoist(roots);
    const bool simd = vector_->vectorized() && text_->program().target().is_host();
    Accumulators accumulators(
        *text_, pass, simd ? Accumulators::Layout::kPerElement : Accumulators::Layout::kSingle,
        pass.Length(*group_, text_->program().target()) / schedule_->threads.per_row /
            (simd ? schedule_->width : 1),
        schedule_->softmax, schedule_->width);
    const std::string col = pass.variable.empty() ? "col" : pass.variable;
    const bool cached = vector_->vectorized() && schedule_->cache != "none" &&
                        pass.variable == "col" && !pass.partial;
    if (vector_->cover() == RowCover::kStrided) LoadTile(pass, roots);
    int scopes = OpenLoops(pass, col, cached);
    const auto pending = cached ? UseCaches(roots) : std::map<ValueId, std::string>{};
    if (vector_->vectorized()) accumulators.BeginVector();
    vector_->ForEach(roots, pass.stores, [&] {
      for (const auto& [id, name] : pending)
        text_->Line(fmt::format("{}[e] = {};", name, text_->Name(id)));
      accumulators.Update(vector_->vectorized() ? col + " + e" : col, is_new_);
      if (!pass.column_sums.empty()) sums_.Update();
    });
    accumulators.EndVector();
    while (scopes-- > 0) text_->Close();
    accumulators.Finish(schedule_->threads);
  }

  KernelText* text_;
  const Group* group_;
  const RowSchedule* schedule_;
  VectorText* vector_;
  ColumnSumWriter sums_;
  std::string slot_;    // The subscript of the current vector in a cache.
  std::string is_new_;  // The condition that no earlier vector has element `e`.
  std::map<ValueId, std::string> caches_;
  std::set<ValueId> filled_;
};

// Returns the run-time checks without which a row takes the general path.
std::vector<std::string> VectorConditions(KernelText& text, const Group& group,
                                          const RowSchedule& schedule, VectorText& vector) {
  std::vector<std::string> conditions;
  if (std::string aligned = vector.Condition(); !aligned.empty())
    conditions.push_back(std::move(aligned));
  if (schedule.cover == RowCover::kOverlapping)
    for (const std::string& variable : PassVariables(group))
      conditions.push_back(text.IndexText(group.extents.at(InnerVariable(group, variable))) +
                           " >= kVec");
  // The last vector of the last rows would reach beyond the tensor.
  if (schedule.cover == RowCover::kMasked)
    conditions.push_back(fmt::format("({} - 1 - row) * {} >= kVec",
                                     text.IndexText(group.extents.at("row")),
                                     text.Operand(group.extents.at("col"))));
  if (schedule.cache != "none")
    conditions.push_back(text.IndexText(schedule.Span(group)) +
                         " <= kItems * kThreadsPerRow * kVec");
  return conditions;
}

// Splits the variables of the passes that the group's indices divide.
Group WithSplitPasses(const Group& original) {
  Group group = original;
  for (const std::string& variable : PassVariables(original))
    if (const auto divisor = InnermostDivisor(group, variable))
      group = SplitVariable(group, variable, *divisor);
  return group;
}

void WriteScheduledRows(Program& program, const Group& group, const RowSchedule& schedule,
                        Choices& choices) {
  // With column sums, the threads of a row go through all the rows of one part.
  const std::vector<Store> sums = ColumnSums(group);
  const Index rows =
      sums.empty() ? group.extents.at("row") : program.graph()[sums[0].node].shape[0];
  const std::string row = sums.empty() ? "row" : "part";
  const int64_t parts = group.extents.at("part").constant().value_or(1);
  KernelText text(program, group,
                  {"lane", "active", "item", "next", "shift", "row_cache", "kItems", "kParts"});
  if (schedule.cache == "registers") BoundOccupancy(text, group, schedule);
  // Shared memory limits a cluster's occupancy, so its threads can have 64 registers.
  if (schedule.threads.blocks > 1 && schedule.threads.per_block() >= kLargeBlock)
    text.SetBlocksPerMultiprocessor(2 * kLargeBlock / schedule.threads.per_block());
  if (schedule.softmax == OnlineSoftmax::kWithFastExp) UseFastExpBeforeRounding(text, group);
  VectorText scalar(text, group, std::nullopt);
  LaunchSpec launch = schedule.threads.Launch(program, rows);
  if (parts > 1) {
    text.Constant("kParts", parts);
    launch.grid.push_back(std::to_string(parts));
  }
  if (schedule.width == 1 && schedule.cache == "none") {
    schedule.threads.Declare(text, rows, row);
    RowWriter(text, group, schedule, scalar).Write();
  } else {
    const bool masked = schedule.threads.masked();
    const std::string parameters =
        fmt::format("{} {}, int lane{}", text.index_type(), row, masked ? ", bool active" : "");
    const std::string arguments = row + (masked ? ", lane, active);" : ", lane);");
    VectorText vector(text, group, schedule.width, schedule.cover);
    vector.set_streaming(schedule.streaming);
    RowWriter(text, group, schedule, vector).Write();
    const std::string fast =
        text.EndFunction("vectorized", parameters,
                         schedule.cache == "none" || schedule.cache == "local"
                             ? "Processes a row in vectors."
                             : "Processes a row in vectors, which it loads only once.");
    const std::string condition =
        fmt::format("{}", fmt::join(VectorConditions(text, group, schedule, vector), " && "));
    if (schedule.cache != "none") text.Constant("kItems", schedule.items);
    if (schedule.cache == "shared")
      launch.shared =
          fmt::format("ceil_div(min({}, {}), 16) * {}", program.SizeText(schedule.BlockSpan(group)),
                      schedule.items * schedule.threads.per_block() * schedule.width,
                      16 * BytesPerColumn(program, group, schedule.cached));
    std::string slow;
    if (!condition.empty()) {
      RowWriter(text, group, schedule, scalar).Write();
      slow = text.EndFunction("general", parameters, "Processes a row of any length.");
    }
    schedule.threads.Declare(text, rows, row);
    text.Constant("kVec", schedule.width);
    CallEither(text, condition, fast + arguments, slow + arguments,
               PickConstantSizes(text, schedule.scope, choices));
  }
  text.EndKernel("reduce_rows", "Each row has kThreadsPerRow threads.", std::move(launch));
}

}  // namespace

void WriteRowKernel(Program& program, const Group& original, Choices& choices) {
  const Group group = WithSplitPasses(original);
  WriteScheduledRows(program, group, PickRowSchedule(program, group, choices), choices);
}

bool SuitsRowTileKernel(Program& program, const Group& group) {
  return FitsTile(program, WithSplitPasses(group));
}

void WriteRowTileKernel(Program& program, const Group& original, Choices& choices) {
  const Group group = WithSplitPasses(original);
  WriteScheduledRows(program, group, PickTileSchedule(program, group, choices), choices);
}

}  // namespace warpsmith::fusion
