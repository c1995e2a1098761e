#include "generator/fusion/values.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>
#include <string_view>
#include <utility>

namespace warpsmith::fusion {
namespace {

constexpr std::string_view kValuePrefix = "value";

}  // namespace

const Atom* VariableOf(const Index& loop) {
  return loop.constant() ? nullptr : loop.terms().at(0).factors.at(0).get();
}

Index ExtentOf(const Index& loop) { return loop.constant() ? 1 : VariableOf(loop)->a; }

ValueId Values::Add(Value value) {
  std::string key = fmt::format("{} {} {} {} {} {} {}", static_cast<int>(value.kind),
                                static_cast<int>(value.dtype), value.name, value.number, value.node,
                                value.operands, value.partial);
  for (const Index& index : value.indices) key += " " + index.key();
  for (const Index& loop : value.loops) key += " over " + loop.key();
  const auto [at, added] = ids_.try_emplace(std::move(key), values_.size());
  if (added) Append(std::move(value));
  return at->second;
}

void Values::Append(Value value) {
  values_.push_back(std::move(value));
  Value& added = values_.back();
  std::set<std::string> variables;
  for (const ValueId input : Inputs(values_.size() - 1))
    variables.insert(values_[input].variables.begin(), values_[input].variables.end());
  for (const Index& loop : added.loops)
    for (const std::string& name : loop.Variables()) variables.erase(name);
  if (added.kind == Value::Kind::kRow) variables.clear();  // Its `indices` name the row.
  for (const Index& index : added.indices)
    for (const std::string& name : index.Variables())
      if (!IndexedValue(name)) variables.insert(name);
  added.variables.assign(variables.begin(), variables.end());
}

Index Values::AsIndex(ValueId id, const Index& bound) {
  return Index::Variable(fmt::format("{}{}", kValuePrefix, id), bound);
}

std::optional<ValueId> Values::IndexedValue(const std::string& variable) {
  if (!variable.starts_with(kValuePrefix)) return std::nullopt;
  return std::stoul(variable.substr(kValuePrefix.size()));
}

std::vector<ValueId> Values::Inputs(ValueId id) const {
  std::vector<ValueId> inputs = values_[id].operands;
  for (const Index& index : values_[id].indices)
    for (const std::string& name : index.Variables())
      if (const auto value = IndexedValue(name)) inputs.push_back(*value);
  return inputs;
}

std::vector<ValueId> Values::Reachable(std::span<const ValueId> roots, bool enter_rows) const {
  std::set<ValueId> found;
  std::vector<ValueId> open(roots.begin(), roots.end());
  while (!open.empty()) {
    const ValueId id = open.back();
    open.pop_back();
    if (!found.insert(id).second || (!enter_rows && values_[id].kind == Value::Kind::kRow))
      continue;
    for (const ValueId input : Inputs(id)) open.push_back(input);
  }
  return {found.begin(), found.end()};
}

Values Values::Substitute(const std::map<std::string, Index>& replacements) const {
  Values copy;
  for (Value value : values_) {
    for (Index& index : value.indices) index = index.Substitute(replacements);
    copy.Append(std::move(value));
  }
  return copy;
}

}  // namespace warpsmith::fusion
