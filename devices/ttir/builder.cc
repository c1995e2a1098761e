#include "devices/ttir/builder.h"

#include <algorithm>
#include <iterator>
#include <numeric>
#include <set>
#include <string>
#include <utility>

#include "devices/ttir/refusal.h"

namespace warpsmith::ttir {
namespace {

constexpr size_t kMaxInstructions = 400'000;
// A hoisted tensor occupies the arena for the whole loop, so large ones share this budget.
constexpr size_t kMaxHoistedBytes = 2 << 20;
constexpr size_t kAlwaysHoistedBytes = 64;

void CheckAxis(const Tensor& tensor, int64_t axis) {
  Require(axis >= 0 && axis < std::ssize(tensor.shape), "an axis is out of range");
}

std::vector<int64_t> DenseStrides(const Shape& shape) {
  std::vector<int64_t> strides(shape.size(), 1);
  for (size_t i = shape.size(); i > 1; --i) strides[i - 2] = strides[i - 1] * shape[i - 1];
  return strides;
}

bool IsDense(const Tensor& tensor) {
  const std::vector<int64_t> dense = DenseStrides(tensor.shape);
  for (size_t i = 0; i < dense.size(); ++i)
    if (tensor.shape[i] > 1 && tensor.strides[i] != dense[i]) return false;
  return true;
}

Operand OperandOf(const Tensor& tensor) {
  return {tensor.reg, static_cast<uint32_t>(tensor.offset * StorageBytes(tensor.element))};
}

Instruction CopyOf(const Tensor& source) {
  Instruction copy{.opcode = Opcode::kCopy,
                   .element = source.element,
                   .count = static_cast<uint32_t>(ElementCount(source.shape)),
                   .in = {OperandOf(source)}};
  for (size_t i = 0; i < source.shape.size(); ++i) {
    const Dimension next{source.shape[i], source.strides[i]};
    if (next.size == 1) continue;
    if (!copy.layout.empty() && copy.layout.back().stride == next.size * next.stride)
      copy.layout.back() = {copy.layout.back().size * next.size, next.stride};
    else
      copy.layout.push_back(next);
  }
  while (copy.layout.size() < 2) copy.layout.insert(copy.layout.begin(), Dimension{});
  return copy;
}

std::vector<int64_t> KeyOf(const Instruction& instruction, const Type& result) {
  std::vector<int64_t> key = {static_cast<int64_t>(instruction.opcode),
                              static_cast<int64_t>(instruction.element),
                              instruction.count,
                              ElementCount(result.shape) * StorageBytes(result.element),
                              instruction.immediate,
                              reinterpret_cast<intptr_t>(instruction.loop)};
  for (const Operand& operand : instruction.in)
    key.push_back(int64_t{operand.reg} << 32 | operand.offset);
  for (const Dimension& dimension : instruction.layout)
    key.insert(key.end(), {dimension.size, dimension.stride});
  return key;
}

Tensor DenseView(const Type& type, int32_t reg) { return {type, reg, 0, DenseStrides(type.shape)}; }

}  // namespace

Tensor Broadcast(Tensor tensor, const Shape& shape) {
  if (tensor.shape.empty()) {
    tensor.shape.assign(shape.size(), 1);
    tensor.strides.assign(shape.size(), 0);
  }
  Require(tensor.shape.size() == shape.size(), "a broadcast changes the rank");
  for (size_t i = 0; i < shape.size(); ++i) {
    Require(tensor.shape[i] == shape[i] || tensor.shape[i] == 1, "shapes do not broadcast");
    if (tensor.shape[i] == 1) tensor.strides[i] = 0;
  }
  tensor.shape = shape;
  return tensor;
}

Tensor InsertAxis(Tensor tensor, int64_t axis) {
  Require(axis >= 0 && axis <= std::ssize(tensor.shape) && tensor.shape.size() < kMaxRank,
          "an axis is out of range");
  tensor.shape.insert(tensor.shape.begin() + axis, 1);
  tensor.strides.insert(tensor.strides.begin() + axis, 0);
  return tensor;
}

Tensor RemoveAxis(Tensor tensor, int64_t axis) {
  CheckAxis(tensor, axis);
  tensor.shape.erase(tensor.shape.begin() + axis);
  tensor.strides.erase(tensor.strides.begin() + axis);
  return tensor;
}

Tensor Permute(const Tensor& tensor, const std::vector<int64_t>& order) {
  Require(order.size() == tensor.shape.size() &&
              std::set<int64_t>(order.begin(), order.end()).size() == order.size(),
          "an order is no permutation");
  Tensor result = tensor;
  for (size_t i = 0; i < order.size(); ++i) {
    result.shape[i] = SizeAlong(tensor, order[i]);
    result.strides[i] = tensor.strides[order[i]];
  }
  return result;
}

Tensor Slice(Tensor tensor, int64_t axis, int64_t start, int64_t size) {
  Require(start >= 0 && size > 0 && start + size <= SizeAlong(tensor, axis),
          "a slice is out of range");
  tensor.offset += start * tensor.strides[axis];
  tensor.shape[axis] = size;
  return tensor;
}

Tensor Flip(Tensor tensor, int64_t axis) {
  CheckAxis(tensor, axis);
  tensor.offset += (tensor.shape[axis] - 1) * tensor.strides[axis];
  tensor.strides[axis] = -tensor.strides[axis];
  return tensor;
}

Tensor Retype(Tensor tensor, Element element) {
  Require(StorageBytes(tensor.element) == StorageBytes(element), "a cast has the wrong width");
  tensor.element = element;
  return tensor;
}

int64_t SizeAlong(const Tensor& tensor, int64_t axis) {
  CheckAxis(tensor, axis);
  return tensor.shape[axis];
}

Shape CommonShape(const Tensors& tensors) {
  Shape shape;
  for (const Tensor& tensor : tensors) {
    if (shape.empty()) shape = tensor.shape;
    Require(tensor.shape.empty() || tensor.shape == shape, "operands differ in shape");
  }
  return shape;
}

Builder::Builder(Bytecode& code) : code_(code) { OpenScope(); }

Tensor Builder::NewTensor(const Type& type, size_t depth) {
  Require(ElementCount(type.shape) <= kMaxElements, "a tensor is too large");
  const auto bytes = static_cast<uint32_t>(ElementCount(type.shape) * StorageBytes(type.element));
  registers_.push_back({.bytes = bytes, .scope = scopes_[depth].id});
  return DenseView(type, static_cast<int32_t>(registers_.size() - 1));
}

// A register of a closed scope no longer changes, so it counts as one of the enclosing scope.
size_t Builder::DepthOf(int32_t reg) const {
  size_t scope = registers_[reg].scope;
  while (!scope_links_[scope].open) scope = scope_links_[scope].parent;
  return scope_links_[scope].depth;
}

void Builder::AppendAt(size_t depth, Instruction instruction) {
  if (++instructions_ > kMaxInstructions) Unsupported("a kernel with over 400,000 instructions");
  instruction.line = line_;
  scopes_[depth].instructions.push_back(std::move(instruction));
}

void Builder::Append(Instruction instruction) {
  AppendAt(scopes_.size() - 1, std::move(instruction));
}

Tensor Builder::Share(Instruction instruction, const Type& result) {
  size_t depth = 0;
  for (const Operand& operand : instruction.in)
    if (operand.reg >= 0) depth = std::max(depth, DepthOf(operand.reg));
  std::vector<int64_t> key = KeyOf(instruction, result);
  for (size_t i = depth; i < scopes_.size(); ++i)
    if (const auto found = scopes_[i].results.find(key); found != scopes_[i].results.end())
      return DenseView(result, found->second);

  const size_t bytes = ElementCount(result.shape) * StorageBytes(result.element);
  if (depth + 1 < scopes_.size() && bytes > kAlwaysHoistedBytes) {
    if (hoisted_bytes_ + bytes <= kMaxHoistedBytes)
      hoisted_bytes_ += bytes;
    else
      depth = scopes_.size() - 1;
  }
  Tensor tensor = NewTensor(result, depth);
  instruction.out = OperandOf(tensor);
  AppendAt(depth, std::move(instruction));
  scopes_[depth].results.emplace(std::move(key), tensor.reg);
  return tensor;
}

Tensor Builder::Dense(const Tensor& tensor) {
  return IsDense(tensor) ? tensor : Share(CopyOf(tensor), tensor);
}

void Builder::SetOperands(Instruction& instruction, const Tensors& operands) {
  for (size_t i = 0; i < operands.size(); ++i) instruction.in.at(i) = OperandOf(Dense(operands[i]));
}

Tensor Builder::Pure(Instruction instruction, const Type& result, const Tensors& operands) {
  SetOperands(instruction, operands);
  return Share(std::move(instruction), result);
}

Tensor Builder::Effect(Instruction instruction, const Type& result, const Tensors& operands) {
  SetOperands(instruction, operands);
  Tensor tensor = NewTensor(result, scopes_.size() - 1);
  instruction.out = OperandOf(tensor);
  Append(std::move(instruction));
  return tensor;
}

Tensor Builder::PerElement(Instruction instruction, Element result, const Tensors& operands,
                           bool pure) {
  const Shape shape = CommonShape(operands);
  Shape varying(shape.size(), 1);
  Tensors views;
  for (const Tensor& operand : operands) {
    views.push_back(Broadcast(operand, shape));
    for (size_t i = 0; i < shape.size(); ++i)
      if (views.back().strides[i] != 0) varying[i] = shape[i];
  }
  for (Tensor& view : views) view.shape = varying;
  instruction.count = static_cast<uint32_t>(ElementCount(varying));
  const Type type{.element = result, .shape = varying};
  return Broadcast(pure ? Pure(std::move(instruction), type, views)
                        : Effect(std::move(instruction), type, views),
                   shape);
}

Tensor Builder::Constant(Element element, int64_t bits) {
  Tensor constant = Share({.opcode = Opcode::kConstant, .element = element, .immediate = bits},
                          {.element = element});
  registers_[constant.reg].zero = bits == 0;
  return constant;
}

Tensor Builder::Map(std::string_view loop, Element result, const Tensors& operands, int immediate) {
  std::vector<Storage> storages;
  for (const Tensor& operand : operands) storages.push_back(StorageOf(operand.element));
  const auto found = FindLoop(loop, storages);
  if (!found || found->result != StorageOf(result))
    Unsupported("the operation " + Quote(loop) + " on these types");
  return PerElement({.opcode = Opcode::kElementwise, .immediate = immediate, .loop = found->run},
                    result, operands, true);
}

Tensor Builder::Reshape(const Tensor& tensor, const Shape& shape) {
  Require(ElementCount(shape) == ElementCount(tensor.shape), "a reshape changes the size");
  Tensor result = Dense(tensor);
  result.shape = shape;
  result.strides = DenseStrides(shape);
  return result;
}

void Builder::CopyInto(const Tensor& destination, const Tensor& source) {
  Require(destination.element == source.element && destination.shape == source.shape,
          "values that merge differ in type");
  Instruction copy = CopyOf(source);
  copy.out = OperandOf(destination);
  Append(std::move(copy));
}

// With the axis in front, each part is a dense range of the result.
Tensor Builder::Concatenate(const Tensor& first, const Tensor& second, int64_t axis) {
  const int64_t split = SizeAlong(first, axis), rest = SizeAlong(second, axis);
  std::vector<int64_t> order(first.shape.size());
  std::iota(order.begin(), order.end(), 0);
  std::swap(order[0], order[axis]);
  Type type = Permute(first, order);
  type.shape[0] = split + rest;
  const Tensor whole = NewTensor(type, scopes_.size() - 1);
  CopyInto(Slice(whole, 0, 0, split), Permute(first, order));
  CopyInto(Slice(whole, 0, split, rest), Permute(second, order));
  return Permute(whole, order);
}

void Builder::OpenScope() {
  scope_links_.push_back({scopes_.empty() ? 0 : scopes_.back().id, scopes_.size()});
  scopes_.push_back({.id = scope_links_.size() - 1});
}

void Builder::CloseScope() {
  Scope scope = std::move(scopes_.back());
  scopes_.pop_back();
  scope_links_[scope.id].open = false;
  std::ranges::move(scope.instructions, std::back_inserter(scopes_.back().instructions));
}

// A jump to the label may bypass what the scope has computed so far.
void Builder::Place(int64_t label) {
  scopes_.back().results.clear();
  Append({.opcode = Opcode::kLabel, .immediate = label});
}

void Builder::Jump(int64_t label) { Append({.opcode = Opcode::kJump, .immediate = label}); }

void Builder::JumpUnless(const Tensor& condition, int64_t label) {
  Require(condition.element == Element::kI1 && condition.shape.empty(),
          "a condition is no scalar i1");
  Append({.opcode = Opcode::kJumpUnless, .in = {OperandOf(condition)}, .immediate = label});
}

Tensors Builder::NewVariables(const Tensors& like) {
  Tensors variables;
  for (const Tensor& tensor : like) variables.push_back(NewTensor(tensor, scopes_.size() - 1));
  return variables;
}

void Builder::Assign(const Tensors& variables, Tensors values) {
  Require(variables.size() == values.size(), "values that merge differ in number");
  std::set<int32_t> overwritten;
  for (const Tensor& variable : variables) overwritten.insert(variable.reg);
  for (Tensor& value : values) {
    if (!overwritten.contains(value.reg)) continue;
    Tensor saved = NewTensor(value, scopes_.size() - 1);
    CopyInto(saved, value);
    value = std::move(saved);
  }
  for (size_t i = 0; i < values.size(); ++i) CopyInto(variables[i], values[i]);
}

void Builder::Finish() {
  code_.instructions = std::move(scopes_.front().instructions);
  std::vector<uint32_t> bytes;
  for (const Register& reg : registers_) bytes.push_back(reg.bytes);
  AllocateRegisters(code_, bytes);
}

}  // namespace warpsmith::ttir
