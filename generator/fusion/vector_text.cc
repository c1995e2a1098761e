#include "generator/fusion/vector_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/model/dtype.h"
#include "generator/fusion/operations.h"

namespace warpsmith::fusion {
namespace {

constexpr int64_t kWidestVector = 16;
// A CPU has several SIMD registers per vector of this width, and reads whole cache lines.
constexpr int64_t kWidestHostVector = 64;
constexpr int64_t kVectorBytes = 16;

void FindDivisors(const Index& index, const Index& variable, std::vector<Index>& divisors) {
  for (const Index::Term& term : index.terms()) {
    for (const AtomPtr& atom : term.factors) {
      if (atom->kind != Atom::Kind::kQuotient && atom->kind != Atom::Kind::kRemainder) continue;
      if (atom->a == variable && atom->b.Variables().empty())
        divisors.push_back(atom->b);
      else
        FindDivisors(atom->a, variable, divisors);
    }
  }
}

}  // namespace

std::optional<Index> InnermostDivisor(const Group& group, const std::string& variable) {
  if (group.Variable(variable) == 0) return std::nullopt;
  std::vector<Index> divisors;
  for (const ValueId id : group.values.Reachable(group.Roots(), true))
    for (const Index& index : group.values[id].indices)
      FindDivisors(index, group.Variable(variable), divisors);
  for (const Store& store : group.stores)
    FindDivisors(store.offset, group.Variable(variable), divisors);
  std::optional<Index> innermost;
  for (const Index& divisor : divisors)
    if (DivideExactly(innermost.value_or(group.extents.at(variable)), divisor)) innermost = divisor;
  return innermost;
}

Group SplitVariable(const Group& group, const std::string& variable, const Index& divisor) {
  Group split = group;
  split.extents[variable + "_outer"] = group.extents.at(variable) / divisor;
  split.extents[variable + "_inner"] = divisor;
  return split.Substitute({{variable, split.Variable(variable + "_outer") * divisor +
                                          split.Variable(variable + "_inner")}});
}

std::string InnerVariable(const Group& group, const std::string& variable) {
  return group.extents.contains(variable + "_inner") ? variable + "_inner" : variable;
}

bool IsContiguous(const Values& values, const Index& offset, const std::string& variable) {
  bool found = false;
  for (const Index::Term& term : offset.terms()) {
    const Index single = Index::FromTerms({term});
    for (const std::string& name : single.Variables())
      if (const auto value = Values::IndexedValue(name);
          value && std::ranges::binary_search(values[*value].variables, variable))
        return false;
    if (!single.Uses(variable)) continue;
    if (term.coefficient != 1 || term.factors.size() != 1 ||
        term.factors[0]->kind != Atom::Kind::kVariable)
      return false;
    found = true;
  }
  return found;
}

std::vector<int64_t> VectorWidths(const Target& target, const Index& extent, bool tails) {
  const int64_t widest = target.is_host() ? kWidestHostVector : kWidestVector;
  std::vector<int64_t> widths = PowersOfTwo(1, std::min(widest, target.Typical(extent)));
  if (!tails)
    std::erase_if(widths, [&](int64_t width) { return !target.IsMultiple(extent, width); });
  return widths;
}

int64_t NaturalWidth(const Program& program, const Group& group) {
  if (program.target().is_host()) return kWidestVector;
  std::vector<NodeId> nodes = group.Reads(program.graph());
  for (const NodeId written : group.Writes()) nodes.push_back(written);
  const NodeId largest = std::ranges::max(nodes, {}, [&](NodeId id) {
    const Node& node = program.graph()[id];
    return program.target().Typical(Product(node.shape)) * static_cast<int64_t>(SizeOf(node.dtype));
  });
  return kVectorBytes / static_cast<int64_t>(SizeOf(program.graph()[largest].dtype));
}

void VectorText::Begin(const std::string& variable, const std::string& first, bool tails) {
  variable_ = InnerVariable(*group_, variable);
  first_ = first;
  const Index& extent = group_->extents.at(variable_);
  if (variable_ != variable) {
    const std::string divisor = text_->Operand(extent);
    text_->Declare(variable + "_outer", fmt::format("{} / {}", first, divisor));
    text_->Line(
        fmt::format("const {} {} = {} % {};", text_->index_type(), variable_, first, divisor));
    first_ = variable_;
  }
  if (!width_)
    text_->Bind(variable_, first_);
  else if (!tails)
    multiples_.emplace(extent.key(), extent);
}

std::optional<std::vector<Index>> VectorText::Alignment(const Index& offset) const {
  if (!width_ || !IsContiguous(text_->values(), offset, variable_)) return std::nullopt;
  std::vector<Index> strides;
  for (Index::Term term : offset.terms()) {
    if (Index::FromTerms({term}).Uses(variable_)) continue;
    std::erase_if(term.factors, [](const AtomPtr& factor) { return !factor->variables.empty(); });
    term.coefficient = std::abs(term.coefficient);
    strides.push_back(Index::FromTerms({term}));
    if (!text_->program().target().IsMultiple(strides.back(), *width_)) return std::nullopt;
  }
  return strides;
}

std::string VectorText::Address(NodeId node, const Index& offset) {
  for (const Index& stride : Alignment(offset).value_or(std::vector<Index>{}))
    multiples_.emplace(stride.key(), stride);
  const Index start = offset.Substitute({{variable_, 0}});
  if (start == 0) return fmt::format("{} + {}", text_->Buffer(node), first_);
  return fmt::format("{} + ({} + {})", text_->Buffer(node), text_->IndexText(start), first_);
}

std::vector<ValueId> VectorText::VectorLoads(std::span<const ValueId> roots) {
  std::vector<ValueId> loads;
  for (const ValueId id : text_->Unconditional(roots)) {
    const Value& load = text_->values()[id];
    if (load.kind == Value::Kind::kLoad && Alignment(load.indices[0]) &&
        std::ranges::all_of(
            load.variables,
            [&](const std::string& name) { return name == variable_ || text_->IsBound(name); }) &&
        std::ranges::all_of(text_->values().Inputs(id),
                            [&](ValueId index) { return text_->IsComputable(index); }))
      loads.push_back(id);
  }
  return loads;
}

void VectorText::EmitLoad(ValueId load, const std::string& target) {
  const Value& value = text_->values()[load];
  const bool once =
      value.variables.size() >= text_->values()[group_->Roots().front()].variables.size();
  const std::string call = fmt::format("{}<kVec>({})", streaming_ && once ? "load_cs" : "load_vec",
                                       Address(value.node, value.indices[0]));
  const std::string name =
      target.empty() ? text_->Fresh(text_->Buffer(value.node) + "_vec") : target;
  text_->Line(fmt::format("{}{} = {};", target.empty() ? "const auto " : "", name, call));
  Reuse(load, name);
}

void VectorText::Reuse(ValueId load, const std::string& source) {
  text_->Define(load, text_->Loaded(text_->values()[load].node, source + "[e]"));
}

void VectorText::EmitUniformBranch(ValueId id) {
  const Value& branch = text_->values()[id];
  if (!std::ranges::all_of(
          branch.variables,
          [&](const std::string& name) { return name == variable_ || text_->IsBound(name); }) ||
      !text_->ReductionsAreComplete(id) ||
      text_->values().Inputs(id).size() > branch.operands.size())
    return;
  std::vector<Index> boundaries;
  for (const Index& condition : branch.indices) {
    if (!condition.Uses(variable_)) continue;
    // The condition changes between two vectors if its boundary is a multiple of the width.
    auto sizes = Alignment(condition);
    if (!sizes) sizes = Alignment(0 - condition - 1);
    if (!sizes) return;
    boundaries.insert(boundaries.end(), sizes->begin(), sizes->end());
  }
  for (const Index& size : boundaries) multiples_.emplace(size.key(), size);
  const std::string name = text_->Fresh("selected");
  text_->Line(fmt::format("vec<{}, kVec> {};", TypeName(branch.dtype), name));
  std::vector<Index> conditions;
  const std::string start = variable_ + "_start";
  text_->Bind(start, first_);
  for (const Index& condition : branch.indices)
    conditions.push_back(
        condition.Substitute({{variable_, Index::Variable(start, group_->extents.at(variable_))}}));
  text_->Open(fmt::format("if ({})", text_->ConditionText(conditions)));
  for (const ValueId& side : branch.operands) {
    if (&side != branch.operands.data()) text_->Else();
    ForEach(std::span(&side, 1), {},
            [&] { text_->Line(fmt::format("{}[e] = {};", name, text_->Expression(side))); });
  }
  text_->Close();
  text_->Define(id, name + "[e]");
}

void VectorText::Prepare(std::span<const ValueId> roots) {
  text_->Hoist(roots);
  for (const ValueId load : VectorLoads(roots)) EmitLoad(load);
}

void VectorText::ForEach(std::span<const ValueId> roots, std::span<const Store> stores,
                         const std::function<void()>& body) {
  std::vector<ValueId> all(roots.begin(), roots.end());
  for (const Store& store : stores) all.push_back(store.value);
  std::vector<std::string> vectors(stores.size());
  if (width_) {
    Prepare(all);
    for (const ValueId id : text_->Unconditional(all))
      if (text_->values()[id].kind == Value::Kind::kBranch) EmitUniformBranch(id);
    for (size_t i = 0; i < stores.size(); ++i) {
      if (!Alignment(stores[i].offset)) continue;
      vectors[i] = text_->Fresh(text_->Buffer(stores[i].node) + "_out");
      text_->Line(fmt::format("vec<{}, kVec> {};",
                              TypeName(text_->program().graph()[stores[i].node].dtype),
                              vectors[i]));
    }
    text_->Line("#pragma unroll");
    text_->Open("for (int e = 0; e < kVec; ++e)");
    text_->Bind(variable_, first_ + " + e");
  }
  if (body) body();
  // An in-place store must not precede another store's load of the old element.
  if (stores.size() > 1)
    for (const Store& store : stores) text_->Name(store.value);
  for (size_t i = 0; i < stores.size(); ++i) {
    if (vectors[i].empty())
      text_->EmitStore(stores[i]);
    else
      text_->Line(fmt::format("{}[e] = {};", vectors[i],
                              text_->Stored(stores[i].node, text_->Expression(stores[i].value))));
  }
  if (!width_) return;
  text_->Close();
  for (size_t i = 0; i < stores.size(); ++i)
    if (!vectors[i].empty())
      text_->Line(fmt::format("{}({}, {});", streaming_ ? "store_cs" : "store_vec",
                              Address(stores[i].node, stores[i].offset), vectors[i]));
}

std::string VectorText::Condition() {
  std::vector<std::string> checks;
  for (const auto& [key, size] : multiples_) {
    // A product is a multiple if one of its factors is.
    const bool implied = DivideExactly(size, width_.value_or(1)) ||
                         std::ranges::any_of(multiples_, [&](const auto& other) {
                           return other.second != size && DivideExactly(size, other.second);
                         });
    if (!implied) checks.push_back(text_->Operand(size) + " % kVec == 0");
  }
  return fmt::format("{}", fmt::join(checks, " && "));
}

}  // namespace warpsmith::fusion
