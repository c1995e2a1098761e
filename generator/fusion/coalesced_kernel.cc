#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "generator/fusion/accumulators.h"
#include "generator/fusion/kernels.h"
#include "generator/fusion/loop_nest.h"
#include "generator/fusion/vector_text.h"

namespace warpsmith::fusion {
namespace {

// AVX-512 has this many lanes of float32.
constexpr int64_t kLanes = 16;

// The only reduction of a group, which a thread computes for several results at once.
struct BlockedReduction {
  ValueId id = 0;
  std::vector<std::string> loops;  // Outermost first.
  std::string axis;  // The variable along which the results lie, if there are several.
  // For each result, the terms of one iteration of the innermost loop.
  std::vector<std::vector<ValueId>> terms;
};

bool IsInLoop(const Value& value) {
  return std::ranges::any_of(value.variables,
                             [](const std::string& name) { return !name.starts_with("row"); });
}

bool Uses(const Value& value, const std::string& variable) {
  return std::ranges::binary_search(value.variables, variable);
}

// The vectorizer loads small strides as vectors, and takes a few gathers outside of hot loops.
bool SuitsLanes(const Group& group, const std::string& lane) {
  constexpr int64_t kLargestStride = 4;
  for (const ValueId id : group.values.Reachable(group.Roots(), true)) {
    const Value& load = group.values[id];
    if (load.kind != Value::Kind::kLoad) continue;
    const bool gathers = Uses(load, lane) && !group.values.Inputs(id).empty();
    const std::optional<Index> stride = gathers ? std::nullopt : StrideOf(load.indices[0], lane);
    const int64_t step = stride ? stride->constant().value_or(kLargestStride + 1) : 0;
    if (step < -1 || step > kLargestStride || (!stride && IsInLoop(load))) return false;
  }
  return true;
}

std::optional<ValueId> OnlyReduction(Program& program, const Group& group) {
  // A longer sequence of float32 additions needs the accumulators of float64.
  constexpr int64_t kLongestChain = 2048;
  const Values& values = group.values;
  std::vector<ValueId> found;
  for (const ValueId id : values.Reachable(group.Roots(), true))
    if (values[id].kind == Value::Kind::kRow) found.push_back(id);
  if (found.empty())
    for (const ValueId id : KernelText(program, group, {}).Unconditional(group.Roots()))
      if (values[id].kind == Value::Kind::kWindow && !IsInLoop(values[id])) found.push_back(id);
  if (found.size() != 1 || RowStores(group).size() != group.stores.size()) return std::nullopt;
  const Value& reduction = values[found[0]];
  const bool gathers = std::ranges::any_of(
      values.Reachable(reduction.operands, true),
      [&](ValueId id) { return values.Inputs(id).size() > values[id].operands.size(); });
  if (gathers || reduction.name.starts_with("arg") ||
      program.target().LargestTimed(ExtentOf(reduction.loops[0])) > kLongestChain)
    return std::nullopt;
  return found[0];
}

// Returns the outer variable along which results share the most vector loads, or else the nearest.
std::string BlockAxis(const Target& target, const Group& group, ValueId term,
                      const std::vector<std::string>& axes) {
  std::string best;
  int best_shared = -1;
  for (const std::string& axis : std::span(axes).first(axes.size() - 1)) {
    if (target.Typical(group.extents.at(axis)) < 2) continue;
    int shared = 0;
    for (const ValueId id : group.values.Reachable(std::span(&term, 1), false)) {
      const Value& load = group.values[id];
      shared +=
          load.kind == Value::Kind::kLoad && Uses(load, axes.back()) && !Uses(load, axis) ? 1 : 0;
    }
    if (shared >= best_shared) std::tie(best, best_shared) = std::pair(axis, shared);
  }
  return best;
}

std::string ResultVariable(const std::string& axis, size_t result) {
  return fmt::format("{}_of_{}", axis, result);
}

// Adds the copies of the reduction's term to the group.
BlockedReduction Unroll(const Target& target, Group& group, ValueId id,
                        const std::vector<std::string>& axes, const std::string& scope,
                        Choices& choices) {
  constexpr int64_t kMostResults = 8;
  constexpr int64_t kMostTaps = 7;
  constexpr int64_t kMostStatements = 200;
  BlockedReduction blocked{.id = id};
  if (group.values[id].kind == Value::Kind::kRow)
    blocked.loops = SplitCompletely(group, "col");
  else
    for (const Index& loop : group.values[id].loops)
      if (loop != 0) blocked.loops.push_back(VariableOf(loop)->name);
  const ValueId term = group.values[id].operands[0];
  const int64_t statements = std::ssize(group.values.Reachable(std::span(&term, 1), false));
  std::string tap;
  int64_t taps = 1;
  if (!blocked.loops.empty()) {
    const int64_t count = group.extents.at(blocked.loops.back()).constant().value_or(0);
    if (count > 0 && count <= kMostTaps && count * statements <= kMostStatements) {
      tap = blocked.loops.back();
      taps = count;
      blocked.loops.pop_back();
    }
  }
  const std::string axis = BlockAxis(target, group, term, axes);
  const int64_t most = axis.empty() ? 1
                                    : std::min({kMostResults, kMostStatements / (taps * statements),
                                                target.Typical(group.extents.at(axis))});
  const int64_t results =
      choices.PickNumber(scope + ".results", PowersOfTwo(1, most), kMostResults);
  if (results > 1) blocked.axis = axis;
  for (int64_t result = 0; result < results; ++result) {
    std::map<std::string, Index> replacements;
    if (results > 1) {
      const std::string name = ResultVariable(axis, blocked.terms.size());
      group.extents[name] = group.extents.at(axis);
      replacements[axis] = group.Variable(name);
    }
    std::vector<ValueId>& terms = blocked.terms.emplace_back();
    for (int64_t i = 0; i < taps; ++i) {
      if (!tap.empty()) replacements[tap] = i;
      terms.push_back(Instantiate(group.values, term, replacements));
    }
    group.operands.insert(group.operands.end(), terms.begin(), terms.end());
  }
  return blocked;
}

void OpenLoop(KernelText& text, const Group& group, const std::string& variable) {
  text.Open(fmt::format("for ({0} {1} = 0; {1} < {2}; ++{1})", text.index_type(), variable,
                        text.IndexText(group.extents.at(variable))));
  text.Bind(variable, variable);
}

void WriteBlockedReduction(KernelText& text, const Group& group, const BlockedReduction& blocked) {
  const Value& reduction = group.values[blocked.id];
  const Dtype dtype = group.values[reduction.operands[0]].dtype;
  std::vector<std::string> totals;
  for (size_t i = 0; i < blocked.terms.size(); ++i) {
    totals.push_back(text.Fresh("total"));
    text.Line(fmt::format("{} {} = {};", AccumulatorType(dtype), totals.back(),
                          IdentityText(reduction.name, dtype)));
  }
  std::vector<std::string> advances;
  for (const std::string& loop : blocked.loops) {
    text.Hoist(group.operands);
    HoistPointers(text, group.operands);
    if (loop == blocked.loops.back()) advances = FollowLoop(text, group.operands, loop);
    OpenLoop(text, group, loop);
  }
  HoistPointers(text, group.operands);
  for (size_t tap = 0; tap < blocked.terms[0].size(); ++tap)
    for (size_t i = 0; i < totals.size(); ++i)
      text.AddTerm(reduction.name, totals[i], blocked.terms[i][tap]);
  for (const std::string& advance : advances) text.Line(advance);
  for (size_t i = 0; i < blocked.loops.size(); ++i) text.Close();

  const std::string& axis = blocked.axis;
  if (!axis.empty()) {
    // The totals move up by one per iteration, so that the stores need only one copy.
    text.Open(fmt::format("for ({0} {1} = {2}; {1} <= {3}; ++{1})", text.index_type(), axis,
                          ResultVariable(axis, 0), ResultVariable(axis, totals.size() - 1)));
    text.Bind(axis, axis);
  }
  text.Define(blocked.id, totals[0]);
  VectorText(text, group, std::nullopt).ForEach({}, group.stores, nullptr);
  for (size_t i = 1; i < totals.size(); ++i)
    text.Line(fmt::format("{} = {};", totals[i - 1], totals[i]));
  if (!axis.empty()) text.Close();
}

void WritePasses(KernelText& text, const Group& group) {
  VectorText scalar(text, group, std::nullopt);
  for (const RowPass& pass : RowPasses(group, false)) {
    const std::vector<ValueId> roots = pass.Roots(group.values);
    text.traffic().BeginPass();
    text.Hoist(roots);
    Accumulators accumulators(text, pass, Accumulators::Layout::kSingle,
                              pass.Length(group, text.program().target()));
    if (!pass.variable.empty()) OpenLoop(text, group, pass.variable);
    scalar.ForEach(roots, pass.stores,
                   [&] { accumulators.Update(pass.variable.empty() ? "0" : pass.variable); });
    if (!pass.variable.empty()) text.Close();
    accumulators.Finish();
  }
  scalar.ForEach({}, RowStores(group), nullptr);
}

// Opens the loop over the block's strips, and declares their coordinates. A strip is a row of
// results, or several rows of a blocked reduction. Returns the number of strips.
Index OpenStrips(KernelText& text, const Group& group, std::span<const std::string> axes,
                 const BlockedReduction& blocked) {
  const int64_t results = std::ssize(blocked.terms);
  Shape shape;
  for (const std::string& axis : axes) {
    const Index& extent = group.extents.at(axis);
    shape.push_back(axis == blocked.axis ? AsSize(CeilDiv(extent, results)) : extent);
  }
  const Index strips = Product(shape);
  text.Line(fmt::format("const {0} first_strip = {0}(blockIdx.x) * kStrips;", text.index_type()));
  text.Open(fmt::format(
      "for ({0} strip = first_strip; strip < std::min<{0}>(first_strip + kStrips, {1}); ++strip)",
      text.index_type(), text.IndexText(strips)));
  text.Bind("strip", "strip");
  const std::vector<Index> coordinates = Delinearize(Index::Variable("strip", strips), shape);
  for (size_t i = 0; i < axes.size(); ++i) {
    if (axes[i] != blocked.axis) {
      text.Bind(axes[i], text.IndexText(coordinates[i]));
      continue;
    }
    // Results beyond the end repeat the last one, and are not stored.
    for (int64_t result = 0; result < results; ++result)
      text.Declare(
          ResultVariable(axes[i], static_cast<size_t>(result)),
          text.IndexText(Min(coordinates[i] * results + result, group.extents.at(axes[i]) - 1)));
  }
  return strips;
}

}  // namespace

bool WriteCoalescedKernel(Program& program, const Group& original, Choices& choices) {
  constexpr int64_t kShortestRow = 4;
  const Target& target = program.target();
  if (!target.is_host()) return false;
  const std::string scope = choices.NextScope("coalesced");
  Group group = original;
  const std::vector<std::string> axes = SplitCompletely(group, "row");
  if (axes.empty() || group.extents.at("part") != 1 || !SuitsLanes(group, axes.back()))
    return false;
  const Index length = group.extents.at(axes.back());
  const std::optional<ValueId> reduction = OnlyReduction(program, group);
  if (target.Typical(length) < kShortestRow ||
      (axes.size() == 1 && !reduction && !group.reduces_rows))
    return false;
  const bool has_tail = !target.IsMultiple(length, kLanes);
  if (!choices.PickFlag(scope + ".enabled", has_tail || (reduction && axes.size() > 1)))
    return false;
  const BlockedReduction blocked =
      reduction ? Unroll(target, group, *reduction, axes, scope, choices) : BlockedReduction{};

  KernelText text(program, group, {"strip", "first_strip", "first", "kStrips"});
  // With fewer lanes than threads, a block goes through its results twice, so they should fit L1.
  constexpr int64_t kResultsPerBlock = 2048;
  const int64_t per_strip =
      target.Typical(length) * std::max<int64_t>(1, std::ssize(blocked.terms));
  const int64_t per_block = std::max<int64_t>(1, kResultsPerBlock / per_strip);
  text.Constant("kThreads", kLanes);
  text.Constant("kStrips", per_block);
  const Index strips = OpenStrips(text, group, std::span(axes).first(axes.size() - 1), blocked);
  text.Cover(strips + per_block);
  text.Cover(length + kLanes);
  text.Hoist(reduction ? group.operands : group.Roots());
  const std::string end = text.IndexText(length);
  text.Open(
      fmt::format("for ({} first = 0; first < {}; first += kThreads)", text.index_type(), end));
  text.Declare(axes.back(), "first + threadIdx.x");
  text.Open(fmt::format("if ({} < {})", axes.back(), end));
  if (reduction)
    WriteBlockedReduction(text, group, blocked);
  else
    WritePasses(text, group);
  text.Close();
  text.Close();
  text.Close();
  text.EndKernel("coalesced", "Adjacent threads take adjacent results of each strip.",
                 {.grid = {fmt::format("ceil_div({}, {})", program.SizeText(strips), per_block)},
                  .block = {std::to_string(kLanes)}});
  return true;
}

}  // namespace warpsmith::fusion
