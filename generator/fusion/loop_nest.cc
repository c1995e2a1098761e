#include "generator/fusion/loop_nest.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "generator/fusion/vector_text.h"

namespace warpsmith::fusion {
namespace {

// A size may be zero where a branch does not select the load.
bool DividesBySize(const Index& index) {
  for (const Index::Term& term : index.terms()) {
    for (const AtomPtr& atom : term.factors) {
      if (atom->variables.empty() || atom->kind == Atom::Kind::kVariable) continue;
      const bool divides =
          atom->kind == Atom::Kind::kQuotient || atom->kind == Atom::Kind::kRemainder;
      if ((divides && !atom->b.constant()) || DividesBySize(atom->a) || DividesBySize(atom->b))
        return true;
    }
  }
  return false;
}

}  // namespace

std::vector<std::string> SplitCompletely(Group& group, const std::string& variable) {
  std::vector<std::string> names;
  std::string rest = variable;
  while (const auto divisor = InnermostDivisor(group, rest)) {
    const std::string inner = fmt::format("{}_{}", variable, names.size());
    const std::string outer = fmt::format("{}_from_{}", variable, names.size() + 1);
    group.extents[inner] = *divisor;
    group.extents[outer] = group.extents.at(rest) / *divisor;
    group = group.Substitute({{rest, group.Variable(outer) * *divisor + group.Variable(inner)}});
    names.push_back(inner);
    rest = outer;
  }
  if (group.extents.at(rest) != 1) names.push_back(rest);
  std::ranges::reverse(names);
  return names;
}

std::optional<Index> StrideOf(const Index& offset, const std::string& variable) {
  std::vector<Index::Term> stride;
  for (Index::Term term : offset.terms()) {
    if (!Index::FromTerms({term}).Uses(variable)) continue;
    const size_t uses = std::erase_if(term.factors, [&](const AtomPtr& factor) {
      return factor->kind == Atom::Kind::kVariable && factor->name == variable;
    });
    if (uses != 1 || !Index::FromTerms({term}).Variables().empty()) return std::nullopt;
    stride.push_back(std::move(term));
  }
  return Index::FromTerms(std::move(stride));
}

ValueId Instantiate(Values& values, ValueId id, const std::map<std::string, Index>& replacements) {
  std::map<ValueId, ValueId> copies;
  for (const ValueId original : values.Reachable(std::span(&id, 1), false)) {
    Value copy = values[original];
    for (ValueId& operand : copy.operands) operand = copies.at(operand);
    for (Index& index : copy.indices) index = index.Substitute(replacements);
    copies[original] = values.Add(std::move(copy));
  }
  return copies.at(id);
}

void HoistPointers(KernelText& text, std::span<const ValueId> roots) {
  std::map<std::string, std::string> pointers;
  for (const ValueId id : text.values().Reachable(roots, false)) {
    const Value& load = text.values()[id];
    if (load.kind != Value::Kind::kLoad || text.IsDefined(id)) continue;
    const auto [base, offset] = text.AddressOf(id);
    std::vector<Index::Term> terms = offset.terms();
    // A constant stays in the access, so that the taps of a window share one pointer.
    std::erase_if(terms, [&](const Index::Term& term) {
      const Index single = Index::FromTerms({term});
      return term.factors.empty() || DividesBySize(single) ||
             !std::ranges::all_of(single.Variables(),
                                  [&](const std::string& name) { return text.IsBound(name); });
    });
    if (terms.empty()) continue;
    const Index known = Index::FromTerms(std::move(terms));
    std::string& pointer = pointers[base + " " + known.key()];
    if (pointer.empty()) {
      const std::string step = text.Operand(known);
      pointer = text.Fresh(text.Buffer(load.node) + "_at");
      text.Line(fmt::format("const auto* {} = {} + {};", pointer, base, step));
    }
    text.Rebase(id, pointer, offset - known);
  }
}

std::vector<std::string> FollowLoop(KernelText& text, std::span<const ValueId> roots,
                                    const std::string& variable) {
  std::map<std::string, std::string> pointers;
  std::vector<std::string> advances;
  for (const ValueId id : text.values().Reachable(roots, false)) {
    const Value& load = text.values()[id];
    if (load.kind != Value::Kind::kLoad) continue;
    const auto [base, offset] = text.AddressOf(id);
    const Index stride = StrideOf(offset, variable).value_or(0);
    if (stride == 0) continue;
    std::string& pointer = pointers[base + " " + stride.key()];
    if (pointer.empty()) {
      pointer = text.Fresh(text.Buffer(load.node) + "_next");
      text.Line(fmt::format("const auto* {} = {};", pointer, base));
      advances.push_back(fmt::format("{} += {};", pointer, text.IndexText(stride)));
    }
    text.Rebase(id, pointer, offset.Substitute({{variable, 0}}));
  }
  return advances;
}

}  // namespace warpsmith::fusion
