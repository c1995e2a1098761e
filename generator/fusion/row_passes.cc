#include "generator/fusion/row_passes.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <optional>
#include <tuple>

namespace warpsmith::fusion {
namespace {

bool Is(const Value& value, Value::Kind kind, const char* name) {
  return value.kind == kind && value.name == name;
}

// Returns m if the value is `abs(m) == INFINITY ? 0 : m`.
std::optional<ValueId> ZeroedIfInfinite(const Values& values, ValueId id) {
  const auto is_constant = [&](ValueId value, double number) {
    return values[value].kind == Value::Kind::kConstant && values[value].number == number;
  };
  if (!Is(values[id], Value::Kind::kOperation, "where")) return std::nullopt;
  const std::vector<ValueId>& operands = values[id].operands;
  const Value& test = values[operands[0]];
  if (!Is(test, Value::Kind::kOperation, "eq") || !is_constant(test.operands[1], INFINITY) ||
      !is_constant(operands[1], 0))
    return std::nullopt;
  const Value& magnitude = values[test.operands[0]];
  if (!Is(magnitude, Value::Kind::kOperation, "abs") || magnitude.operands[0] != operands[2])
    return std::nullopt;
  return operands[2];
}

std::optional<RescaledSum> AsRescaledSum(const Values& values, ValueId id) {
  if (!Is(values[id], Value::Kind::kRow, "sum") || values[id].partial) return std::nullopt;
  const Value& power = values[values[id].operands[0]];
  if (!Is(power, Value::Kind::kOperation, "exp")) return std::nullopt;
  const Value& shifted = values[power.operands[0]];
  if (!Is(shifted, Value::Kind::kOperation, "sub")) return std::nullopt;
  const std::optional<ValueId> zeroed = ZeroedIfInfinite(values, shifted.operands[1]);
  const RescaledSum sum{id, zeroed.value_or(shifted.operands[1]), zeroed.has_value()};
  const Value& maximum = values[sum.maximum];
  if (!Is(maximum, Value::Kind::kRow, "max") || maximum.partial ||
      maximum.operands[0] != shifted.operands[0] || maximum.loops != values[id].loops)
    return std::nullopt;
  return sum;
}

std::string LoopName(const Index& loop) { return loop == 0 ? "" : VariableOf(loop)->name; }

}  // namespace

int64_t RowPass::Length(const Group& group, const Target& target) const {
  if (variable.empty()) return 1;
  return target.LargestTimed(group.extents.at(variable)) /
         (partial ? target.Typical(group.extents.at("part")) : 1);
}

std::vector<ValueId> RowPass::Roots(const Values& values) const {
  std::vector<ValueId> roots;
  roots.reserve(reductions.size() + stores.size());
  for (const ValueId id : reductions) roots.push_back(values[id].operands[0]);
  for (const Store& store : stores) roots.push_back(store.value);
  for (const Store& sum : column_sums) roots.push_back(sum.value);
  return roots;
}

bool HasSoftmax(const Group& group) { return !SoftmaxTerms(group).empty(); }

std::set<ValueId> SoftmaxTerms(const Group& group) {
  const Values& values = group.values;
  std::set<ValueId> terms;
  for (const ValueId id : values.Reachable(group.Roots(), true))
    if (const auto sum = AsRescaledSum(values, id))
      terms.insert({values[sum->maximum].operands[0], values[id].operands[0]});
  return terms;
}

std::vector<RowPass> RowPasses(const Group& group, bool online_softmax) {
  const Values& values = group.values;
  std::map<std::tuple<int, std::string, bool>, RowPass> passes;
  std::vector<int> depth(values.size());
  int deepest = 0;
  for (const ValueId id : values.Reachable(group.Roots(), true)) {
    for (const ValueId input : values.Inputs(id)) depth[id] = std::max(depth[id], depth[input]);
    const Value& value = values[id];
    if (value.kind != Value::Kind::kRow) continue;
    const auto sum = online_softmax ? AsRescaledSum(values, id) : std::nullopt;
    if (!sum) deepest = std::max(deepest, ++depth[id]);
    RowPass& pass = passes[{depth[id], LoopName(value.loops[0]), value.partial}];
    if (sum)
      pass.rescaled_sums[sum->maximum].push_back(*sum);
    else
      pass.reductions.push_back(id);
  }
  for (const Store& store : group.stores) {
    if (store.loop == 0) continue;
    RowPass& pass = passes[{deepest + 1, LoopName(store.loop), false}];
    (store.sums_rows ? pass.column_sums : pass.stores).push_back(store);
  }
  std::vector<RowPass> ordered;
  for (auto& [key, pass] : passes) {
    std::tie(std::ignore, pass.variable, pass.partial) = key;
    ordered.push_back(std::move(pass));
  }
  return ordered;
}

std::vector<Store> RowStores(const Group& group) {
  std::vector<Store> stores;
  std::ranges::copy_if(group.stores, std::back_inserter(stores),
                       [](const Store& store) { return store.loop == 0; });
  return stores;
}

}  // namespace warpsmith::fusion
