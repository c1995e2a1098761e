#include "devices/ttir/lowering.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "devices/ttir/arithmetic.h"
#include "devices/ttir/builder.h"
#include "devices/ttir/refusal.h"
#include "devices/ttir/tensor_operations.h"

namespace warpsmith::ttir {
namespace {

// Inlining can multiply the text, so the work is bounded on its own. It counts tokens and values.
constexpr size_t kMaxLoweringWork = 6'000'000;
constexpr int kMaxLoweringDepth = 48;

bool IsTerminator(std::string_view name) {
  return name.ends_with(".return") || name == "scf.yield" || name == "scf.condition" ||
         name == "cf.br" || name == "cf.cond_br";
}

const Operation* TerminatorOf(const Block& block) {
  if (block.operations.empty() || !IsTerminator(block.operations.back().name)) return nullptr;
  return &block.operations.back();
}

// Returns the reachable blocks, each after all of its predecessors.
std::vector<const Block*> OrderBlocks(const Region& region) {
  std::map<std::string_view, size_t> indices;
  for (size_t i = 0; i < region.size(); ++i)
    Require(indices.emplace(region[i].label, i).second, "two blocks have one label");
  const auto successors = [&](size_t block) {
    const Operation* terminator = TerminatorOf(region[block]);
    Require(terminator != nullptr, "a block has no terminator");
    std::vector<size_t> result;
    for (const Successor& successor : terminator->successors) {
      const auto found = indices.find(successor.label);
      Require(found != indices.end() && found->second != 0, "a branch has no valid target");
      result.push_back(found->second);
    }
    return result;
  };
  std::vector<size_t> predecessors(region.size()), reachable = {0}, ready = {0};
  for (size_t i = 0; i < reachable.size(); ++i)
    for (const size_t next : successors(reachable[i]))
      if (predecessors[next]++ == 0) reachable.push_back(next);
  std::vector<const Block*> order;
  for (size_t i = 0; i < ready.size(); ++i) {
    order.push_back(&region[ready[i]]);
    for (const size_t next : successors(ready[i]))
      if (--predecessors[next] == 0) ready.push_back(next);
  }
  if (order.size() != reachable.size()) Unsupported("a loop of branches");
  return order;
}

Tensors SliceAll(Tensors tensors, int64_t axis, int64_t start, int64_t size) {
  for (Tensor& tensor : tensors) tensor = Slice(tensor, axis, start, size);
  return tensors;
}

class Lowering {
 public:
  Lowering(const Module& module, Bytecode& code) : module_(module), code_(code), builder_(code) {}

  void Entry() {
    const Operation& entry = module_.functions.at(module_.entry);
    Require(entry.types.size() >= entry.operands.size(), "a parameter has no type");
    Tensors arguments;
    for (size_t i = 0; i < entry.operands.size(); ++i) {
      const Type& type = entry.types[i];
      Require(type.shape.empty(), "a kernel's parameter is a tensor");
      code_.parameters.push_back(type.element);
      arguments.push_back(Input(kArgumentInput + static_cast<int64_t>(i), type.element));
      arguments.back().pointee = type.pointee;
    }
    for (int axis = 0; axis < 3; ++axis) grid_.push_back(Input(kGridInput + axis, Element::kI32));

    builder_.OpenScope();
    const int64_t next_program = builder_.NewLabel();
    builder_.Place(next_program);
    builder_.Append({.opcode = Opcode::kNextProgram});
    for (int axis = 0; axis < 3; ++axis)
      program_.push_back(Input(kProgramInput + axis, Element::kI32));
    Call(entry, arguments);
    builder_.Jump(next_program);
    builder_.CloseScope();
    builder_.SetLine(0);
    builder_.Finish();
  }

  int line() const { return builder_.line(); }

 private:
  using Values = std::map<std::string_view, Tensor>;
  // The variables receive the values that the branches to the label pass.
  struct Target {
    int64_t label = -1;
    std::optional<Tensors> variables;
  };

  Tensor Input(int64_t index, Element element) {
    const Tensor word =
        builder_.Effect({.opcode = Opcode::kInput, .immediate = index}, {Element::kI64}, {});
    return FromBits(builder_, Convert(builder_, word, BitsElement(element)), element);
  }

  void Charge(size_t work) {
    work_ += work;
    if (work_ > kMaxLoweringWork) Unsupported("a kernel that is this large after inlining");
  }

  void ChargeFor(std::string_view name, const Tensor& value) {
    Charge(6 + name.size() / 16 + value.shape.size());
  }

  Tensor Use(std::string_view name) {
    const auto found = values_.find(name);
    if (found == values_.end()) Malformed(Quote(name) + " is not defined");
    ChargeFor(name, found->second);
    return found->second;
  }

  Tensors Use(const Operation& operation, size_t first = 0, size_t step = 1) {
    Tensors tensors;
    for (size_t i = first; i < operation.operands.size(); i += step)
      tensors.push_back(Use(operation.operands[i]));
    return tensors;
  }

  template <typename Names>
  void Define(const Names& names, const Tensors& tensors) {
    Require(names.size() == tensors.size(), "an operation has the wrong number of values");
    for (size_t i = 0; i < names.size(); ++i) {
      ChargeFor(names[i], tensors[i]);
      values_.insert_or_assign(names[i], tensors[i]);
    }
  }

  // A loop lists each variable before its initial value, so these are every second operand.
  static std::vector<std::string_view> LoopVariables(const Operation& loop, size_t first) {
    std::vector<std::string_view> names;
    for (size_t i = first; i < loop.operands.size(); i += 2) names.push_back(loop.operands[i]);
    return names;
  }

  // Returns the operands of the block's terminator.
  Tensors LowerBlock(const Block& block) {
    if (++depth_ > kMaxLoweringDepth) Unsupported("recursion, or nesting of this depth");
    Charge(1);
    const int outer_line = builder_.line();
    const Operation* terminator = TerminatorOf(block);
    for (const Operation& operation : block.operations) {
      Charge(1);
      for (const Token& token : operation.tokens) Charge(1 + token.text.size() / 16);
      if (&operation == terminator) break;
      builder_.SetLine(operation.line != 0 ? operation.line : outer_line);
      Define(operation.results, LowerOperation(operation));
    }
    builder_.SetLine(outer_line);
    --depth_;
    return terminator != nullptr ? Use(*terminator) : Tensors();
  }

  Tensors LowerRegion(const Region& region, const Tensors& arguments = {}) {
    Require(region.size() == 1, "a region has several blocks");
    Define(region[0].arguments, arguments);
    return LowerBlock(region[0]);
  }

  Tensors LowerOperation(const Operation& operation) {
    const std::string_view name = operation.name;
    if (name == "scf.for") return For(operation);
    if (name == "scf.while") return While(operation);
    const Tensors operands = Use(operation);
    if (name == "scf.if") return If(operation, operands);
    if (name == "tt.reduce") return Reduce(operation, operands);
    if (name == "tt.scan") return Scan(operation, operands);
    if (name == "tt.map_elementwise") {
      if (operation.Integer("pack") != 1) Unsupported("tl.map_elementwise with packing");
      return OnAllElements(operation, operands);
    }
    if (name == "tt.call") {
      const auto callee = module_.functions.find(operation.First(Token::Kind::kSymbol).text);
      Require(callee != module_.functions.end(), "a called function is not defined");
      return Call(callee->second, operands);
    }
    if (name == "tt.get_program_id" || name == "tt.get_num_programs") {
      const std::string_view axis = operation.First(Token::Kind::kWord).text;
      Require(axis == "x" || axis == "y" || axis == "z", "a grid has no such axis");
      return {(name == "tt.get_program_id" ? program_ : grid_)[axis[0] - 'x']};
    }
    if (name == "gpu.barrier") return {};  // A program's operations run in order here.
    code_.makes_pointers |= name == "tt.int_to_ptr";
    if (auto result = LowerArithmetic(builder_, operation, operands)) return {*result};
    if (auto results = LowerTensorOperation(builder_, operation, operands)) return *results;
    if (auto results = LowerEffect(builder_, code_, operation, operands)) {
      if (speculating_) RequireScalarControl("a conditional memory access, assertion or print");
      if (name.starts_with("tt.atomic") || operation.Attribute("isVolatile") == "true") ++polls_;
      return *results;
    }
    Unsupported(name == "tt.elementwise_inline_asm" ? "inline PTX"
                                                    : "the operation " + Quote(name));
  }

  void RequireScalarControl(const std::string& what) const {
    if (in_element_function_) Unsupported(what + " in the function of a reduce, scan or map");
  }

  Tensors Call(const Operation& function, const Tensors& arguments) {
    Values callers = std::exchange(values_, {});
    Define(function.operands, arguments);
    const Region& body = function.RegionAt(0);
    for (const Block& block : body) Charge(1 + block.label.size());
    const std::vector<const Block*> blocks = OrderBlocks(body);
    Tensors results = blocks.size() == 1 ? LowerBlock(*blocks[0]) : LowerBranches(blocks);
    values_ = std::move(callers);
    return results;
  }

  void BranchTo(Target& target, const Tensors& values) {
    if (!target.variables) target.variables = builder_.NewVariables(values);
    builder_.Assign(*target.variables, values);
    builder_.Jump(target.label);
  }

  // Triton emits branches for a `return` inside an `if`.
  Tensors LowerBranches(const std::vector<const Block*>& blocks) {
    RequireScalarControl("an early return");
    builder_.OpenScope();
    std::map<std::string_view, Target> targets;
    for (const Block* block : blocks) targets[block->label].label = builder_.NewLabel();
    Target exit{builder_.NewLabel()};
    for (const Block* block : blocks) {
      const Target& own = targets[block->label];
      builder_.Place(own.label);
      Define(block->arguments, own.variables.value_or(Tensors()));
      const Tensors values = LowerBlock(*block);
      const std::vector<Successor>& next = TerminatorOf(*block)->successors;
      if (next.empty()) {
        BranchTo(exit, values);
      } else if (next.size() == 1) {
        BranchTo(targets[next[0].label], values);
      } else {
        Require(next.size() == 2 && next[0].first_operand == 1, "a branch has no condition");
        const auto split = values.begin() + static_cast<ptrdiff_t>(next[1].first_operand);
        const int64_t otherwise = builder_.NewLabel();
        builder_.JumpUnless(values[0], otherwise);
        BranchTo(targets[next[0].label], {values.begin() + 1, split});
        builder_.Place(otherwise);
        BranchTo(targets[next[1].label], {split, values.end()});
      }
    }
    builder_.Place(exit.label);
    builder_.CloseScope();
    return exit.variables.value_or(Tensors());
  }

  Tensors If(const Operation& operation, const Tensors& operands) {
    RequireOperands(operands, 1, 1);
    const auto lower_else = [&] {
      return operation.regions.size() > 1 ? LowerRegion(operation.regions[1]) : Tensors();
    };
    if (in_element_function_) {
      const bool was_speculating = std::exchange(speculating_, true);
      Tensors results = LowerRegion(operation.RegionAt(0));
      const Tensors others = lower_else();
      speculating_ = was_speculating;
      Require(results.size() == others.size(), "values that merge differ in number");
      for (size_t i = 0; i < results.size(); ++i)
        results[i] = Select(builder_, operands[0], results[i], others[i]);
      return results;
    }
    builder_.OpenScope();
    const int64_t otherwise = builder_.NewLabel();
    Target end{builder_.NewLabel()};
    builder_.JumpUnless(operands[0], otherwise);
    BranchTo(end, LowerRegion(operation.RegionAt(0)));
    builder_.Place(otherwise);
    BranchTo(end, lower_else());
    builder_.Place(end.label);
    builder_.CloseScope();
    return *end.variables;
  }

  // Opens the loop's scope and returns the target that starts an iteration.
  Target BeginLoop(const Tensors& initial) {
    RequireScalarControl("a loop");
    builder_.OpenScope();
    Target top{builder_.NewLabel(), builder_.NewVariables(initial)};
    builder_.Assign(*top.variables, initial);
    builder_.Place(top.label);
    return top;
  }

  void EndLoop(Target& top, const Tensors& next, int64_t exit) {
    BranchTo(top, next);
    builder_.Place(exit);
    builder_.CloseScope();
  }

  // The operands are: counter = lower to upper step step iter_args(variable = initial, ...).
  Tensors For(const Operation& loop) {
    Require(loop.operands.size() >= 4, "a loop has no bounds");
    if (loop.tokens[0].text == "unsigned") Unsupported("a loop with unsigned bounds");
    const Tensor upper = Use(loop.operands[2]), step = Use(loop.operands[3]);
    Tensors initial = Use(loop, 5, 2);
    initial.push_back(Use(loop.operands[1]));
    std::vector<std::string_view> names = LoopVariables(loop, 4);
    names.push_back(loop.operands[0]);

    Target top = BeginLoop(initial);
    const Tensor counter = top.variables->back();
    const int64_t exit = builder_.NewLabel();
    builder_.JumpUnless(builder_.Map("slt", Element::kI1, {counter, upper}), exit);
    Define(names, *top.variables);
    Tensors next = LowerRegion(loop.RegionAt(0));
    next.push_back(Arithmetic(builder_, "addi", {counter, step}));
    EndLoop(top, next, exit);
    top.variables->pop_back();
    return *top.variables;
  }

  Tensors While(const Operation& loop) {
    Target top = BeginLoop(Use(loop, 1, 2));
    const size_t earlier_polls = polls_;
    Define(LoopVariables(loop, 0), *top.variables);
    Tensors results = LowerRegion(loop.RegionAt(0));
    Require(!results.empty(), "a loop has no condition");
    const int64_t exit = builder_.NewLabel();
    builder_.JumpUnless(results[0], exit);
    results.erase(results.begin());
    const Tensors next = LowerRegion(loop.RegionAt(1), results);
    if (polls_ != earlier_polls) {
      code_.may_wait = true;
      builder_.Append({.opcode = Opcode::kYield});
    }
    EndLoop(top, next, exit);
    return results;
  }

  // Applies the operation's scalar function to whole tensors at once.
  Tensors OnAllElements(const Operation& operation, const Tensors& arguments) {
    const Shape shape = CommonShape(arguments);
    const bool was_inside = std::exchange(in_element_function_, true);
    Tensors results = LowerRegion(operation.RegionAt(0), arguments);
    in_element_function_ = was_inside;
    for (Tensor& result : results) result = Broadcast(result, shape);
    return results;
  }

  Tensors Combine(const Operation& operation, Tensors left, const Tensors& right) {
    left.insert(left.end(), right.begin(), right.end());
    Tensors results = OnAllElements(operation, left);
    Require(results.size() == right.size(), "a combiner returns the wrong number of values");
    return results;
  }

  // Each step combines the two halves of the axis, as the shuffles of a warp do.
  Tensors Reduce(const Operation& operation, Tensors values) {
    Require(!values.empty(), "a reduction has no operand");
    const int64_t axis = operation.Integer("axis");
    for (int64_t half = SizeAlong(values[0], axis) / 2; half > 0; half /= 2)
      values =
          Combine(operation, SliceAll(values, axis, 0, half), SliceAll(values, axis, half, half));
    for (Tensor& value : values) value = RemoveAxis(value, axis);
    return values;
  }

  // This is the Hillis-Steele scan, which needs an associative combiner but no commutative one.
  Tensors Scan(const Operation& operation, Tensors values) {
    Require(!values.empty(), "a scan has no operand");
    const int64_t axis = operation.Integer("axis"), size = SizeAlong(values[0], axis);
    const auto flip_if_reversed = [&] {
      if (operation.Attribute("reverse") != "true") return;
      for (Tensor& value : values) value = Flip(value, axis);
    };
    flip_if_reversed();
    for (int64_t distance = 1; distance < size; distance *= 2) {
      const int64_t rest = size - distance;
      const Tensors sums = Combine(operation, SliceAll(values, axis, 0, rest),
                                   SliceAll(values, axis, distance, rest));
      for (size_t i = 0; i < values.size(); ++i)
        values[i] = builder_.Concatenate(Slice(values[i], axis, 0, distance), sums[i], axis);
    }
    flip_if_reversed();
    return values;
  }

  const Module& module_;
  Bytecode& code_;
  Builder builder_;
  Values values_;  // These are the values of the function that is being inlined.
  Tensors grid_, program_;
  size_t work_ = 0;
  size_t polls_ = 0;  // This counts the atomics and volatile loads so far.
  int depth_ = 0;
  bool in_element_function_ = false;
  bool speculating_ = false;  // Both branches of an `if` run, and a select picks the result.
};

}  // namespace

Bytecode Lower(const Module& module) {
  Bytecode code;
  Lowering lowering(module, code);
  try {
    lowering.Entry();
  } catch (Problem& problem) {
    problem.line = lowering.line();
    throw;
  }
  return code;
}

}  // namespace warpsmith::ttir
