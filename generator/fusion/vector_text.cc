#include "generator/fusion/vector_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "common/model/tensors/dtype.h"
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

// The aligned vectors that hold what a window reads for `width` adjacent results.
struct WindowCover {
  std::vector<Index> vectors;  // Their offsets.
  Index position;              // A tap's element for the first result, counted over all vectors.
};

// Returns nothing unless the offset moves with the window's unrolled taps.
std::optional<WindowCover> CoverWindow(const Value& window, const Index& offset, int64_t width) {
  std::map<std::string, Index> taps;
  for (const Index& loop : UnrolledLoops(window))
    if (loop != 0 && ExtentOf(loop).constant() > 0 && offset.Uses(VariableOf(loop)->name))
      taps[VariableOf(loop)->name] = loop;
  if (taps.empty()) return std::nullopt;
  const auto count = [](const Index& tap) { return ExtentOf(tap).constant().value_or(1); };
  // The shift is the constant and the taps that slide within a row. It lies from `low` to `high`.
  Index shift;
  int64_t low = 0;
  int64_t high = 0;
  for (const Index::Term& term : offset.terms()) {
    if (term.factors.empty()) {
      low += term.coefficient;
      high += term.coefficient;
    } else if (term.factors.size() == 1 && term.factors[0]->kind == Atom::Kind::kVariable &&
               taps.contains(term.factors[0]->name) && term.coefficient % width != 0) {
      (term.coefficient < 0 ? low : high) +=
          term.coefficient * (count(taps.at(term.factors[0]->name)) - 1);
    } else {
      continue;
    }
    shift = shift + Index::FromTerms({term});
  }
  const int64_t lead = low - (low % width + width) % width;
  constexpr size_t kMostVectors = 48;
  WindowCover cover{.position = shift - lead};
  for (int64_t start = lead; start < high + width; start += width) {
    if (cover.vectors.size() == kMostVectors) return std::nullopt;
    cover.vectors.push_back(offset - shift + start);
  }
  // Each tap that selects a row repeats those vectors.
  for (const auto& [name, tap] : taps) {
    if (!(offset - shift).Uses(name)) continue;
    if (cover.vectors.size() * static_cast<size_t>(count(tap)) > kMostVectors) return std::nullopt;
    cover.position = cover.position + tap * (std::ssize(cover.vectors) * width);
    const std::vector<Index> row = std::exchange(cover.vectors, {});
    for (int64_t i = 0; i < count(tap); ++i)
      for (const Index& vector : row) cover.vectors.push_back(vector.Substitute({{name, i}}));
  }
  return cover;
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
  const auto element_bytes = [&](NodeId id) {
    return static_cast<int64_t>(SizeOf(program.graph()[id].dtype));
  };
  const auto bytes = [&](NodeId id) {
    return program.target().Typical(Product(program.graph()[id].shape)) * element_bytes(id);
  };
  const NodeId largest = std::ranges::max(nodes, {}, bytes);
  // Narrower types get no more than twice the width, at which a thread still fills a 32-byte sector
  // of the largest tensor.
  const bool has_half = std::ranges::any_of(nodes, [&](NodeId id) {
    return 2 * element_bytes(id) == element_bytes(largest) && 2 * bytes(id) == bytes(largest);
  });
  return kVectorBytes / element_bytes(largest) * (has_half ? 2 : 1);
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
  else if (!tails && cover_ == RowCover::kExact)
    multiples_.emplace(extent.key(), extent);
}

void VectorText::BeginAt(const std::string& variable, const std::string& first) {
  variable_ = variable;
  first_ = first;
}

std::optional<std::vector<Index>> VectorText::Alignment(const Index& offset) const {
  std::vector<Index> strides;
  if (cover_ == RowCover::kStrided && offset.Uses(variable_)) return strides;
  if (!width_ || !IsContiguous(text_->values(), offset, variable_)) return std::nullopt;
  if (cover_ == RowCover::kMasked &&
      offset !=
          group_->Variable("row") * group_->extents.at(variable_) + group_->Variable(variable_))
    return std::nullopt;
  if (cover_ != RowCover::kExact) return strides;
  for (Index::Term term : offset.terms()) {
    if (Index::FromTerms({term}).Uses(variable_)) continue;
    std::erase_if(term.factors, [](const AtomPtr& factor) { return !factor->variables.empty(); });
    term.coefficient = std::abs(term.coefficient);
    strides.push_back(Index::FromTerms({term}));
    if (!text_->program().target().IsMultiple(strides.back(), *width_)) return std::nullopt;
  }
  return strides;
}

bool VectorText::IsReversed(const Index& offset) const {
  return width_ > 1 && Alignment(0 - offset - 1);
}

bool VectorText::MovesAsVector(const Index& offset) const {
  return Alignment(offset) || IsReversed(offset);
}

const char* VectorText::Subscript(const Index& offset) const {
  return IsReversed(offset) ? "[kVec - 1 - e]" : "[e]";
}

Index VectorText::AtFirstElement(const Index& index) {
  const std::string start = variable_ + "_start";
  text_->Bind(start, first_);
  return index.Substitute({{variable_, Index::Variable(start, group_->extents.at(variable_))}});
}

std::string VectorText::VectorOffset(const Index& offset) {
  if (cover_ == RowCover::kStrided) return text_->Operand(AtFirstElement(offset));
  const bool reversed = IsReversed(offset);
  for (const Index& stride :
       Alignment(reversed ? 0 - offset - 1 : offset).value_or(std::vector<Index>{}))
    multiples_.emplace(stride.key(), stride);
  const Index start = offset.Substitute({{variable_, 0}});
  text_->Cover(reversed ? offset - width_.value_or(1) : offset);
  if (reversed) return fmt::format("({} - kVec - {})", text_->IndexText(start + 1), first_);
  return start == 0 ? first_ : fmt::format("({} + {})", text_->IndexText(start), first_);
}

std::string VectorText::Address(NodeId node, const Index& offset) {
  return fmt::format("{} + {}", text_->Buffer(node), VectorOffset(offset));
}

std::vector<ValueId> VectorText::VectorLoads(std::span<const ValueId> roots) {
  std::vector<ValueId> loads;
  for (const ValueId id : text_->Unconditional(roots)) {
    const Value& load = text_->values()[id];
    if (load.kind == Value::Kind::kLoad && MovesAsVector(load.indices[0]) &&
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
  text_->traffic().Count(load);
  const bool once =
      value.variables.size() >= text_->values()[group_->Roots().front()].variables.size();
  const std::string address = Address(value.node, value.indices[0]);
  const std::string name =
      target.empty() ? text_->Fresh(text_->Buffer(value.node) + "_vec") : target;
  if (cover_ == RowCover::kOverlapping) {
    const Dtype dtype = text_->program().graph()[value.node].dtype;
    if (target.empty()) text_->Line(fmt::format("vec<{}, kVec> {};", TypeName(dtype), name));
    text_->Line(fmt::format("memcpy(&{0}, {1}, sizeof({0}));", name, address));
  } else {
    text_->Line(fmt::format("{}{} = {}<kVec>({});", target.empty() ? "const auto " : "", name,
                            streaming_ && once ? "load_cs" : "load_vec", address));
  }
  Reuse(load, name);
}

void VectorText::Reuse(ValueId load, const std::string& source) {
  const Value& value = text_->values()[load];
  elements_[load] = source + Subscript(value.indices[0]);
  text_->Define(load, text_->Loaded(value.node, elements_[load]));
}

std::optional<std::string> VectorText::UnconvertedElement(ValueId load) const {
  const auto found = elements_.find(load);
  return found == elements_.end() ? std::nullopt : std::optional(found->second);
}

void VectorText::StageWindowLoad(const Value& window, ValueId load) {
  const Value& value = text_->values()[load];
  const Node& node = text_->program().graph()[value.node];
  const int64_t width = width_.value_or(1);
  const Index size = Product(node.shape);
  const std::optional<WindowCover> cover = CoverWindow(window, value.indices[0], width);
  constexpr size_t kMostBytes = 192;
  if (!cover ||
      cover->vectors.size() * static_cast<size_t>(width) * SizeOf(node.dtype) > kMostBytes ||
      !text_->values().Inputs(load).empty() || !text_->program().target().IsMultiple(size, width))
    return;
  const auto is_known = [&](const std::string& name) {
    return name == variable_ || text_->IsBound(name);
  };
  for (const Index& offset : cover->vectors)
    if (!Alignment(offset) || !std::ranges::all_of(offset.Variables(), is_known)) return;
  multiples_.emplace(size.key(), size);
  const std::string name = text_->Fresh(text_->Buffer(value.node) + "_window");
  text_->Line("// A vector beyond the tensor is only padding, which the window does not read.");
  text_->Line(fmt::format("vec<{}, kVec> {}[{}] = {{}};", TypeName(node.dtype), name,
                          cover->vectors.size()));
  const std::string at = text_->Fresh("at");
  for (size_t i = 0; i < cover->vectors.size(); ++i) {
    const std::string offset = VectorOffset(cover->vectors[i]);
    text_->Open(fmt::format("if (const {0} {1} = {2}; {1} >= 0 && {1} < {3})", text_->index_type(),
                            at, offset, text_->IndexText(size)));
    text_->Line(
        fmt::format("{}[{}] = load_vec<kVec>({} + {});", name, i, text_->Buffer(value.node), at));
    text_->Close();
  }
  text_->Stage(load, name, cover->position);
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
    if (cover_ != RowCover::kExact) return;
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
  conditions.reserve(branch.indices.size());
  for (const Index& condition : branch.indices) conditions.push_back(AtFirstElement(condition));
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
  if (width_.value_or(1) == 1 || cover_ != RowCover::kExact ||
      !text_->program().target().unrolls_on_request())
    return;
  const Values& values = text_->values();
  for (const ValueId id : text_->Unconditional(roots)) {
    if (values[id].kind != Value::Kind::kWindow) continue;
    for (const ValueId input : values.Reachable(values[id].operands, false))
      if (values[input].kind == Value::Kind::kLoad && !text_->IsDefined(input) &&
          !text_->IsStaged(input))
        StageWindowLoad(values[id], input);
  }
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
      if (!MovesAsVector(stores[i].offset)) continue;
      vectors[i] = text_->Fresh(text_->Buffer(stores[i].node) + "_out");
      text_->Line(fmt::format("vec<{}, kVec> {};",
                              TypeName(text_->program().graph()[stores[i].node].dtype),
                              vectors[i]));
    }
    text_->Line("#pragma unroll");
    text_->Open("for (int e = 0; e < kVec; ++e)");
    if (cover_ == RowCover::kMasked)
      text_->Line(fmt::format("if (!({})) continue;", IsInsideText()));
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
      text_->Line(fmt::format("{}{} = {};", vectors[i], Subscript(stores[i].offset),
                              text_->Stored(stores[i].node, text_->Expression(stores[i].value))));
  }
  if (!width_) return;
  text_->Close();
  for (size_t i = 0; i < stores.size(); ++i)
    if (!vectors[i].empty()) EmitStore(stores[i], vectors[i]);
}

std::string VectorText::IsInsideText() {
  return fmt::format("{0} + e >= 0 && {0} + e < {1}", first_,
                     text_->IndexText(group_->extents.at(variable_)));
}

void VectorText::EmitStore(const Store& store, const std::string& source) {
  const std::string address = Address(store.node, store.offset);
  if (cover_ == RowCover::kOverlapping)
    return text_->Line(fmt::format("memcpy({0}, &{1}, sizeof({1}));", address, source));
  const std::string whole =
      fmt::format("{}({}, {});", streaming_ ? "store_cs" : "store_vec", address, source);
  if (cover_ != RowCover::kMasked) return text_->Line(whole);
  text_->Open(fmt::format("if ({0} >= 0 && {0} + kVec <= {1})", first_,
                          text_->IndexText(group_->extents.at(variable_))));
  text_->Line(whole);
  text_->Else();
  text_->Line("#pragma unroll");
  text_->Open("for (int e = 0; e < kVec; ++e)");
  text_->Line(fmt::format("if ({}) ({})[e] = {}[e];", IsInsideText(), address, source));
  text_->Close();
  text_->Close();
}

void VectorText::ForEachInTile(const std::string& variable, const std::string& inside,
                               std::span<const ValueId> roots, std::span<const Store> stores,
                               const std::function<void()>& body) {
  const std::string length = text_->IndexText(group_->extents.at(variable));
  const auto one = [&](const std::string& position) {
    text_->Bind(variable, position);
    text_->Open(fmt::format("if ({} && {} < {})", inside, position, length));
    VectorText(*text_, *group_, std::nullopt).ForEach(roots, stores, body);
    text_->Close();
  };
  if (!width_) return one(variable);
  text_->Branch(
      [&] {
        Begin(variable, variable, true);
        ForEach(roots, stores, body);
        const std::string aligned = Condition();
        return fmt::format("{} && {} + kVec <= {}{}", inside, variable, length,
                           aligned.empty() ? "" : " && " + aligned);
      },
      [&] {
        text_->Line("#pragma unroll");
        text_->Open("for (int e = 0; e < kVec; ++e)");
        one(variable + " + e");
        text_->Close();
      });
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
