#include "generator/fusion/kernel_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <ranges>
#include <set>
#include <string_view>
#include <utility>

#include "common/base/check.h"
#include "common/model/tensors/dtype.h"
#include "generator/fusion/operations.h"

namespace warpsmith::fusion {
namespace {

constexpr size_t kLineWidth = 100;
constexpr size_t kLongestNested = 44;
// The parameters are known only when all functions are written, so these stand in for them.
constexpr std::string_view kParameters = "@parameters@";
constexpr std::string_view kArguments = "@arguments@";
constexpr std::string_view kFixedArguments = "@fixed@";

// Returns whether an expression has no operator outside of brackets.
bool IsPrimary(std::string_view text) {
  int depth = 0;
  for (const char c : text) {
    depth += static_cast<int>(c == '(' || c == '[') - static_cast<int>(c == ')' || c == ']');
    if (depth == 0 && c == ' ') return false;
  }
  return !text.starts_with('-') && !text.starts_with('!');
}

std::string Parenthesized(const std::string& text) {
  return IsPrimary(text) ? text : "(" + text + ")";
}

void ReplaceAll(std::string& text, std::string_view from, std::string_view to) {
  for (size_t at = 0; (at = text.find(from, at)) != std::string::npos; at += to.size())
    text.replace(at, from.size(), to);
}

std::string PatternOf(const Operation& operation, Dtype operands, bool fast) {
  if (!IsFloating(operands))
    return std::string(operation.integer.empty() ? operation.real : operation.integer);
  const bool single = operands == Dtype::kFloat32;
  std::string pattern(fast && single ? operation.fast : operation.real);
  ReplaceAll(pattern, "$", single ? "f" : "");
  return pattern;
}

std::string OperationOf(const std::string& reduction) {
  if (reduction == "sum") return "add";
  return reduction == "prod" ? "mul" : reduction;
}

// Breaks lines that are too long after commas.
std::string Wrapped(const std::string& text) {
  std::string wrapped;
  for (size_t start = 0; start < text.size();) {
    const size_t end = text.find('\n', start) + 1;
    std::string line = text.substr(start, end - start);
    const std::string indent(std::min(line.find_first_not_of(' '), line.size()) + 4, ' ');
    for (size_t comma = 0; line.size() > kLineWidth + 1 && line.find("//") == std::string::npos &&
                           (comma = line.rfind(", ", kLineWidth - 1)) != std::string::npos;) {
      wrapped += line.substr(0, comma + 1) + "\n";
      line = indent + line.substr(comma + 2);
    }
    wrapped += line;
    start = end;
  }
  return wrapped;
}

}  // namespace

std::string CombineText(const std::string& reduction, Dtype dtype, const std::string& a,
                        const std::string& b) {
  std::string text = PatternOf(*FindOperation(OperationOf(reduction)), dtype, false);
  ReplaceAll(text, "{0}", Parenthesized(a));
  ReplaceAll(text, "{1}", Parenthesized(b));
  return text;
}

std::string IdentityText(const std::string& reduction, Dtype dtype) {
  if (reduction == "sum" || reduction == "prod") return Literal(reduction == "sum" ? 0 : 1, dtype);
  if (reduction == "fmin") return "NAN";
  const bool largest = reduction.ends_with("max");
  if (IsFloating(dtype)) return largest ? "-INFINITY" : "INFINITY";
  return fmt::format("std::numeric_limits<{}>::{}()", TypeName(dtype), largest ? "lowest" : "max");
}

std::string IsBetterText(bool largest, Dtype dtype, const std::string& value,
                         const std::string& best) {
  if (!IsFloating(dtype)) return fmt::format("{} {} {}", value, largest ? '>' : '<', best);
  return fmt::format("!({0} {1} {2}) && {2} == {2}", value, largest ? "<=" : ">=", best);
}

std::string AccumulatorType(Dtype dtype) { return SizeOf(dtype) < 4 ? "int" : TypeName(dtype); }

std::string AllReduceText(const std::string& reduction, Dtype dtype, const std::string& value,
                          int64_t threads) {
  if (threads == 1) return value;
  const std::string function = threads > 32 ? "block_reduce" : "warp_reduce";
  if (reduction == "sum" || (reduction != "prod" && !IsFloating(dtype)))
    return fmt::format("{}_{}<kThreadsPerRow>({})", function, reduction, value);
  return fmt::format("{}<kThreadsPerRow>({}, []({} a, {} b) {{ return {}; }})", function, value,
                     AccumulatorType(dtype), AccumulatorType(dtype),
                     CombineText(reduction, dtype, "a", "b"));
}

std::span<const Index> UnrolledLoops(const Value& window) {
  // Unrolling every level of a large window would take long to compile.
  return std::span(window.loops).last(std::min<size_t>(2, window.loops.size()));
}

KernelText::KernelText(Program& program, const Group& group, const std::vector<std::string>& locals)
    : program_(&program),
      group_(&group),
      traffic_(program.graph(), group, program.target()),
      uses_(group.values.size()) {
  for (const std::string& name : locals) names_.Reserve(name);
  for (const auto& [name, extent] : group.extents) names_.Reserve(name);
  for (const char* name : {"e", "kThreads", "kThreadsPerRow", "kVec"}) names_.Reserve(name);
  shared_names_ = names_;
  for (const ValueId root : group.Roots()) ++uses_[root];
  for (const ValueId id : values().Reachable(group.Roots(), true))
    for (const ValueId input : values().Inputs(id)) ++uses_[input];
  for (const NodeId node : group.Reads(program.graph())) Buffer(node);
  for (const NodeId node : group.Writes()) Buffer(node);
}

void KernelText::Cover(const Index& index) {
  wide_indices_ = wide_indices_ || program_->target().ranges().Peak(index) > INT32_MAX;
}

void KernelText::Constant(const std::string& name, int64_t value) {
  constants_ += fmt::format("constexpr int {} = {};\n", name, value);
}

void KernelText::Line(const std::string& text) {
  body_ += std::string(text.starts_with('#') ? 0 : 2 * scopes_.size(), ' ') + text + "\n";
}

void KernelText::Open(const std::string& head) {
  Line(head.empty() ? "{" : head + " {");
  scopes_.emplace_back();
}

void KernelText::Else() {
  scopes_.pop_back();
  Open("} else");
}

void KernelText::Close() {
  scopes_.pop_back();
  Line("}");
}

void KernelText::Branch(const std::function<std::string()>& first,
                        const std::function<void()>& second) {
  const size_t brace = body_.size() + 2 * scopes_.size();
  Open("");
  const std::string condition = first();
  if (!condition.empty()) {
    body_.insert(brace, fmt::format("if ({}) ", condition));
    Else();
    second();
  }
  Close();
}

void KernelText::Declare(const std::string& variable, const std::string& text) {
  Line(fmt::format("const {} {} = {};", index_type(), variable, text));
  Bind(variable, variable);
}

void KernelText::Bind(const std::string& variable, const std::string& text) {
  scopes_.back().atoms[variable] = Parenthesized(text);
}

void KernelText::Define(ValueId id, const std::string& text) { scopes_.back().values[id] = text; }

void KernelText::DefineAnchor(const std::string& text) {
  for (ValueId id = 0; id < values().size(); ++id)
    if (values()[id].kind == Value::Kind::kAnchor) Define(id, text);
}

void KernelText::Stage(ValueId load, const std::string& vectors, const Index& position) {
  scopes_.back().staged[load] = {vectors, position};
}

void KernelText::Rebase(ValueId load, const std::string& pointer, const Index& offset) {
  scopes_.back().rebased[load] = {pointer, offset};
}

std::pair<std::string, Index> KernelText::AddressOf(ValueId load) {
  for (const Scope& scope : scopes_ | std::views::reverse)
    if (const auto found = scope.rebased.find(load); found != scope.rebased.end())
      return found->second;
  return {Buffer(values()[load].node), values()[load].indices[0]};
}

bool KernelText::IsStaged(ValueId load) const {
  return std::ranges::any_of(scopes_,
                             [&](const Scope& scope) { return scope.staged.contains(load); });
}

bool KernelText::IsBound(const std::string& variable) const {
  return std::ranges::any_of(scopes_,
                             [&](const Scope& scope) { return scope.atoms.contains(variable); });
}

bool KernelText::IsDefined(ValueId id) const {
  return std::ranges::any_of(scopes_,
                             [&](const Scope& scope) { return scope.values.contains(id); });
}

std::string KernelText::AddParameter(int order, const std::string& type,
                                     const std::string& argument) {
  const auto known = std::ranges::find(parameters_, argument, &Parameter::argument);
  if (known != parameters_.end()) return known->name;
  std::string name = names_.Fresh(argument);
  // A function that is already written may use the name for a local variable.
  while (locals_.contains(name)) name = names_.Fresh(argument);
  shared_names_.Reserve(name);
  parameters_.push_back({order, type, name, argument});
  return name;
}

std::string KernelText::Buffer(NodeId node) {
  const std::string& name = program_->BufferName(node);
  const bool written = std::ranges::any_of(
      group_->stores, [&](const Store& store) { return program_->BufferName(store.node) == name; });
  return AddParameter(written ? 1 : 0,
                      fmt::format("{}{}* __restrict__", written ? "" : "const ",
                                  TypeName(program_->graph()[node].dtype)),
                      name);
}

std::string KernelText::AtomText(const Atom& atom) {
  if (atom.variables.empty()) {
    const std::string name = AddParameter(3, index_type(), program_->SizeName(atom));
    const auto fixed = program_->target().FixedValue(Index(std::make_shared<const Atom>(atom)));
    if (fixed && functions_.empty()) fixed_sizes_[name] = *fixed;
    return name;
  }
  const bool variable = atom.kind == Atom::Kind::kVariable;
  for (const Scope& scope : scopes_ | std::views::reverse)
    if (const auto found = scope.atoms.find(variable ? atom.name : atom.key);
        found != scope.atoms.end())
      return found->second;
  if (variable) {
    const auto value = Values::IndexedValue(atom.name);
    CHECK(value.has_value(), "every loop variable is bound");
    return fmt::format("{}({})", index_type(), Expression(*value));
  }
  if (atom.kind == Atom::Kind::kMin || atom.kind == Atom::Kind::kMax) {
    const std::string a = IndexText(atom.a);
    return fmt::format("std::{}<{}>({}, {})", atom.kind == Atom::Kind::kMin ? "min" : "max",
                       index_type(), a, IndexText(atom.b));
  }
  const std::string dividend = Operand(atom.a);
  const bool quotient = atom.kind == Atom::Kind::kQuotient;
  const std::string text = fmt::format("{} {} {}", dividend, quotient ? '/' : '%', Operand(atom.b));
  const std::string name = Fresh(quotient ? "outer" : "inner");
  Line(fmt::format("const {} {} = {};", index_type(), name, text));
  return scopes_.back().atoms[atom.key] = name;
}

std::string KernelText::IndexText(const Index& index) {
  Cover(index);
  const std::string text = index.Print([this](const Atom& atom) { return AtomText(atom); });
  const bool enclosed = text.starts_with('(') && text.ends_with(')') && IsPrimary(text);
  return enclosed ? text.substr(1, text.size() - 2) : text;
}

std::string KernelText::Operand(const Index& index) { return Parenthesized(IndexText(index)); }

std::string KernelText::Loaded(NodeId node, const std::string& element) const {
  const Dtype dtype = program_->graph()[node].dtype;
  return ComputeType(dtype) == dtype ? element : fmt::format("to_float({})", element);
}

std::string KernelText::Stored(NodeId node, const std::string& value) const {
  const Dtype dtype = program_->graph()[node].dtype;
  return ComputeType(dtype) == dtype ? value
                                     : fmt::format("from_float<{}>({})", TypeName(dtype), value);
}

void KernelText::EmitStore(const Store& store) {
  const std::string value = Stored(store.node, Expression(store.value));
  Line(fmt::format("{}[{}] = {};", Buffer(store.node), IndexText(store.offset), value));
}

std::string KernelText::Expression(ValueId id) {
  for (const Scope& scope : scopes_ | std::views::reverse)
    if (const auto found = scope.values.find(id); found != scope.values.end()) return found->second;
  const Value& value = values()[id];
  std::string text;
  switch (value.kind) {
    case Value::Kind::kConstant:
      text = Literal(value.number, value.dtype);
      return value.dtype == Dtype::kInt64 || value.dtype == Dtype::kUint64
                 ? fmt::format("{}({})", TypeName(value.dtype), text)
                 : text;
    case Value::Kind::kScalar:
      if (IsFloating(value.dtype)) return AddParameter(2, TypeName(value.dtype), value.name);
      return fmt::format("{}({})", TypeName(value.dtype), IndexText(Index::Dimension(value.name)));
    case Value::Kind::kIndex:
      if (value.indices[0] == INT64_MIN) return "INT64_MIN";  // It has no literal.
      text = fmt::format("int64_t({})", IndexText(value.indices[0]));
      break;
    case Value::Kind::kLoad:
    case Value::Kind::kOperation:
      traffic_.Count(id);
      text =
          value.kind == Value::Kind::kLoad ? Loaded(value.node, LoadText(id)) : OperationText(id);
      break;
    case Value::Kind::kBranch:
    case Value::Kind::kWindow:
      text = value.kind == Value::Kind::kBranch ? EmitBranch(value) : EmitWindow(value);
      Define(id, text);
      return text;
    default: CHECK(false, "the kernel defines its reductions and its anchor before their uses");
  }
  // An assignment narrows a small integer or a bool, which C++ would otherwise promote to int.
  const bool narrows = value.kind == Value::Kind::kOperation && SizeOf(value.dtype) < 4 &&
                       !FindOperation(value.name)->predicate && value.name != "cast";
  // Nested in a selection, a fast form would be predicated, which costs more than it saves.
  if (uses_[id] <= 1 && text.size() <= kLongestNested && !narrows && !fast_forms_.contains(id))
    return text;
  return Assign(id, text);
}

std::string KernelText::LoadText(ValueId load) {
  for (const Scope& scope : scopes_ | std::views::reverse)
    if (const auto found = scope.staged.find(load); found != scope.staged.end())
      return fmt::format("{0}[({1} + e) / kVec][({1} + e) % kVec]", found->second.first,
                         IndexText(found->second.second));
  const auto [pointer, offset] = AddressOf(load);
  return fmt::format("{}[{}]", pointer, IndexText(offset));
}

std::string KernelText::Assign(ValueId id, const std::string& text) {
  const Value& value = values()[id];
  const std::string stem = value.kind == Value::Kind::kLoad ? Buffer(value.node) + "_value" : "t";
  const std::string name = Fresh(stem == "t" ? fmt::format("t{}", temporaries_++) : stem);
  Line(fmt::format("const {} {} = {};", TypeName(value.dtype), name, text));
  return scopes_.back().values[id] = name;
}

std::string KernelText::Name(ValueId id) {
  const std::string text = Expression(id);
  const Value::Kind kind = values()[id].kind;
  return IsDefined(id) || kind == Value::Kind::kConstant || kind == Value::Kind::kScalar
             ? text
             : Assign(id, text);
}

bool KernelText::IsContractible(ValueId product) const {
  const Value& value = values()[product];
  return program_->writes_fma() && value.kind == Value::Kind::kOperation && value.name == "mul" &&
         value.dtype == Dtype::kFloat32 && !IsDefined(product);
}

std::string KernelText::FmaText(ValueId product, const std::string& addend) {
  traffic_.Count(product);
  std::vector<std::string> factors;
  for (const ValueId factor : values()[product].operands) factors.push_back(Expression(factor));
  return fmt::format("fmaf({}, {})", fmt::join(factors, ", "), addend);
}

// A GPU has no 64-bit integer unit, so the part that varies with the position uses the index type.
std::string KernelText::PositionTestText(const Value& equality) {
  if (equality.name != "eq" || program_->target().is_host()) return "";
  for (size_t i = 0; i < 2; ++i) {
    const Value& position = values()[equality.operands[i]];
    const ValueId other = equality.operands[1 - i];
    if (position.kind != Value::Kind::kIndex || position.variables.empty() ||
        values()[other].kind != Value::Kind::kLoad)
      continue;
    const std::string name = Name(other);
    return fmt::format("bool(({0} == {1}({0})) & ({1}({0}) == {2}))", name, index_type(),
                       IndexText(position.indices[0]));
  }
  return "";
}

std::string KernelText::OperationText(ValueId id) {
  const Value& value = values()[id];
  if (std::string test = PositionTestText(value); !test.empty()) return test;
  for (size_t i = 0; value.name == "add" && i < 2; ++i)
    if (uses_[value.operands[i]] == 1 && IsContractible(value.operands[i]))
      return FmaText(value.operands[i], Expression(value.operands[1 - i]));
  if (value.name == "cast")
    return fmt::format("{}({})", TypeName(value.dtype), Expression(value.operands[0]));
  const Operation& operation = *FindOperation(value.name);
  const std::string pattern =
      PatternOf(operation, values()[value.operands.back()].dtype,
                (program_->fast_math() || fast_forms_.contains(id)) &&
                    operation.HasFastForm(program_->target().device().kind));
  std::string text = pattern;
  for (size_t i = 0; i < value.operands.size(); ++i) {
    const std::string slot = fmt::format("{{{}}}", i);
    const size_t at = pattern.find(slot);
    if (at == std::string::npos) continue;
    const bool repeated = pattern.rfind(slot) != at;
    const std::string operand = repeated ? Name(value.operands[i]) : Expression(value.operands[i]);
    const std::string_view after = std::string_view(pattern).substr(at + slot.size());
    const bool argument = !repeated && at > 1 &&
                          (pattern[at - 1] == '(' || pattern[at - 2] == ',') &&
                          (after.starts_with(')') || after.starts_with(','));
    ReplaceAll(text, slot, argument ? operand : Parenthesized(operand));
  }
  return text;
}

std::string KernelText::ConditionText(const std::vector<Index>& non_negative) {
  std::vector<std::string> conditions;
  for (const Index& condition : non_negative) {
    // A condition such as `size - 1 - i >= 0` is written as `i < size`.
    std::vector<Index::Term> subtracted;
    for (const Index::Term& term : condition.terms())
      if (term.coefficient < 0) subtracted.push_back(term);
    const Index right = 0 - Index::FromTerms(subtracted);
    const Index left = condition + right;
    const bool strict = !right.constant() && right.terms().back().factors.empty();
    const std::string bound = IndexText(left);
    conditions.push_back(strict ? fmt::format("{} < {}", IndexText(right - 1), bound)
                                : fmt::format("{} >= {}", bound, IndexText(right)));
  }
  return fmt::format("{}", fmt::join(conditions, " && "));
}

std::string KernelText::EmitBranch(const Value& branch) {
  const std::string condition = ConditionText(branch.indices);
  const std::string name = Fresh("selected");
  const bool constant = values()[branch.operands[1]].kind == Value::Kind::kConstant;
  Line(fmt::format("{} {}{};", TypeName(branch.dtype), name,
                   constant ? " = " + Expression(branch.operands[1]) : ""));
  Open(fmt::format("if ({})", condition));
  Line(fmt::format("{} = {};", name, Expression(branch.operands[0])));
  if (!constant) {
    Else();
    Line(fmt::format("{} = {};", name, Expression(branch.operands[1])));
  }
  Close();
  return name;
}

std::string KernelText::EmitWindow(const Value& window) {
  const ValueId element = window.operands[0];
  const Dtype dtype = values()[element].dtype;
  Hoist(window.operands);
  const bool positions = window.name.starts_with("arg");
  const std::string total = Fresh("window");
  const std::string position = positions ? Fresh("position") : "";
  Line(fmt::format("{} {} = {};", TypeName(dtype), total, IdentityText(window.name, dtype)));
  if (positions) Line(fmt::format("int64_t {} = 0;", position));
  Shape extents;
  size_t opened = 0;
  for (const Index& loop : window.loops) {
    extents.push_back(ExtentOf(loop));
    if (loop == 0) continue;
    const std::string tap = Fresh("tap");
    if (&loop >= UnrolledLoops(window).data()) Line("#pragma unroll");
    Open(fmt::format("for ({2} {0} = 0; {0} < {1}; ++{0})", tap, IndexText(extents.back()),
                     index_type()));
    Bind(VariableOf(loop)->name, tap);
    ++opened;
  }
  if (positions) {
    const std::string value = Name(element);
    Line(fmt::format("if ({}) {{ {} = {}; {} = {}; }}",
                     IsBetterText(window.name == "argmax", dtype, value, total), total, value,
                     position, IndexText(Linearize(window.loops, extents))));
  } else {
    AddTerm(window.name, total, element);
  }
  while (opened-- > 0) Close();
  return positions ? position : total;
}

void KernelText::Accumulate(const std::string& reduction, const std::string& total, ValueId element,
                            const std::string& condition) {
  const Dtype dtype = values()[element].dtype;
  if (reduction != "sum" && reduction != "prod")
    return Line(
        fmt::format("{} = {};", total, CombineText(reduction, dtype, Name(element), total)));
  const std::string term = condition.empty() ? Expression(element)
                                             : fmt::format("{} ? {} : {}", condition, Name(element),
                                                           IdentityText(reduction, dtype));
  Line(fmt::format("{} {}= {};", total, reduction == "sum" ? '+' : '*', term));
}

void KernelText::AddTerm(const std::string& reduction, const std::string& total, ValueId element) {
  if (reduction == "sum" && IsContractible(element))
    Line(fmt::format("{} = {};", total, FmaText(element, total)));
  else
    Accumulate(reduction, total, element);
}

std::vector<ValueId> KernelText::Unconditional(std::span<const ValueId> roots) const {
  std::set<ValueId> found;
  std::vector<ValueId> open(roots.begin(), roots.end());
  while (!open.empty()) {
    const ValueId id = open.back();
    open.pop_back();
    const Value::Kind kind = values()[id].kind;
    if (IsDefined(id) || kind == Value::Kind::kRow || kind == Value::Kind::kAnchor ||
        !found.insert(id).second)
      continue;
    if (kind != Value::Kind::kBranch)
      for (const ValueId input : values().Inputs(id)) open.push_back(input);
  }
  return {found.begin(), found.end()};
}

bool KernelText::IsComputable(ValueId id) const {
  return std::ranges::all_of(values()[id].variables,
                             [this](const auto& name) { return IsBound(name); }) &&
         ReductionsAreComplete(id);
}

bool KernelText::ReductionsAreComplete(ValueId id) const {
  return std::ranges::all_of(values().Reachable(std::span(&id, 1), false), [this](ValueId input) {
    const Value::Kind kind = values()[input].kind;
    return (kind != Value::Kind::kRow && kind != Value::Kind::kAnchor) || IsDefined(input);
  });
}

void KernelText::Hoist(std::span<const ValueId> roots) {
  // Only the outermost computable values need names.
  std::set<ValueId> wanted;
  for (const ValueId id : Unconditional(roots)) {
    if (IsComputable(id) || values()[id].kind == Value::Kind::kBranch) continue;
    for (const ValueId input : values().Inputs(id))
      if (IsComputable(input)) wanted.insert(input);
  }
  for (const ValueId id : wanted) Name(id);
}

std::string KernelText::EndFunction(const std::string& name, const std::string& parameters,
                                    const std::string& comment) {
  const std::string unique = shared_names_.Fresh(name);
  functions_ += fmt::format("// {}\n__device__ __forceinline__ void {}({}, {}) {{\n{}}}\n\n",
                            comment, unique, kParameters, parameters, std::exchange(body_, ""));
  traffic_.Stop();
  scopes_ = {{}};
  temporaries_ = 0;
  names_ = shared_names_;
  return fmt::format("{}({}, ", unique, kArguments);
}

void KernelText::Call(const std::string& call, bool specialize) {
  if (!specialize || fixed_sizes_.empty()) return Line(call);
  std::vector<std::string> tests;
  for (const auto& [name, size] : fixed_sizes_)
    tests.push_back(fmt::format("{} == {}", name, size));
  std::string fixed = call;
  ReplaceAll(fixed, kArguments, kFixedArguments);
  Open(fmt::format("if ({})", fmt::join(tests, " && ")));
  Line(fixed);
  Else();
  Line(call);
  Close();
}

void KernelText::EndKernel(const std::string& name, const std::string& comment, LaunchSpec launch) {
  std::ranges::stable_sort(parameters_, {}, &Parameter::order);
  std::vector<std::string> declarations;
  std::vector<std::string> arguments;
  std::vector<std::string> fixed;
  for (const Parameter& parameter : parameters_) {
    declarations.push_back(parameter.type + " " + parameter.name);
    arguments.push_back(parameter.name);
    const auto size = fixed_sizes_.find(parameter.name);
    fixed.push_back(size == fixed_sizes_.end() ? parameter.name : std::to_string(size->second));
    launch.args.push_back(parameter.argument);
  }
  const std::string space = program_->KernelName(name);
  std::string text = fmt::format(
      "namespace {0} {{\n{1}\n{2}// {3}\n__global__ void __launch_bounds__({6}) kernel({4}) "
      "{{\n{5}}}\n}}  // namespace {0}\n",
      space, constants_, functions_, comment, kParameters, body_, launch_bounds_);
  ReplaceAll(text, kParameters, fmt::format("{}", fmt::join(declarations, ", ")));
  ReplaceAll(text, kArguments, fmt::format("{}", fmt::join(arguments, ", ")));
  ReplaceAll(text, kFixedArguments, fmt::format("{}", fmt::join(fixed, ", ")));
  ReplaceAll(text, index_type_, wide_indices_ ? "int64_t" : "int");
  launch.kernel = space + "::kernel";
  program_->AddKernel(std::move(launch), Wrapped(text), traffic_.Total(space));
}

}  // namespace warpsmith::fusion
