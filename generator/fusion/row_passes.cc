#include "generator/fusion/row_passes.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <tuple>

namespace warpsmith::fusion {
namespace {

// Returns the maximum if the value is sum(exp(x - max(x))).
std::optional<ValueId> SoftmaxMaximum(const Values& values, ValueId id) {
  const auto is = [&](ValueId value, Value::Kind kind, const char* name) {
    return values[value].kind == kind && values[value].name == name;
  };
  if (!is(id, Value::Kind::kRow, "sum") || values[id].partial) return std::nullopt;
  const ValueId power = values[id].operands[0];
  if (!is(power, Value::Kind::kOperation, "exp")) return std::nullopt;
  const ValueId shifted = values[power].operands[0];
  if (!is(shifted, Value::Kind::kOperation, "sub")) return std::nullopt;
  const ValueId maximum = values[shifted].operands[1];
  if (!is(maximum, Value::Kind::kRow, "max") || values[maximum].partial ||
      values[maximum].operands[0] != values[shifted].operands[0] ||
      values[maximum].loops != values[id].loops)
    return std::nullopt;
  return maximum;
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

bool HasSoftmax(const Group& group) {
  return std::ranges::any_of(group.values.Reachable(group.Roots(), true), [&](ValueId id) {
    return SoftmaxMaximum(group.values, id).has_value();
  });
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
    const auto maximum = online_softmax ? SoftmaxMaximum(values, id) : std::nullopt;
    if (!maximum) deepest = std::max(deepest, ++depth[id]);
    RowPass& pass = passes[{depth[id], LoopName(value.loops[0]), value.partial}];
    if (maximum)
      pass.rescaled_sums[*maximum] = id;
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
