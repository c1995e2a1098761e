// Emits bytecode for tensors. It reuses the results of equal instructions, and hoists a pure
// instruction out of every loop in which its operands do not change.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "devices/ttir/bytecode.h"
#include "devices/ttir/type.h"

namespace warpsmith::ttir {

// A strided view of a register. Broadcasts, transposes and slices only change the view.
struct Tensor : Type {
  int32_t reg = -1;
  int64_t offset = 0;  // The offset and the strides count elements.
  std::vector<int64_t> strides;
};

using Tensors = std::vector<Tensor>;

// A scalar broadcasts to any shape. Other tensors must have the shape's rank.
Tensor Broadcast(Tensor tensor, const Shape& shape);
Tensor InsertAxis(Tensor tensor, int64_t axis);
Tensor RemoveAxis(Tensor tensor, int64_t axis);  // It keeps the first element along the axis.
Tensor Permute(const Tensor& tensor, const std::vector<int64_t>& order);
Tensor Slice(Tensor tensor, int64_t axis, int64_t start, int64_t size);
Tensor Flip(Tensor tensor, int64_t axis);
// Reads the same storage as another type.
Tensor Retype(Tensor tensor, Element element);
int64_t SizeAlong(const Tensor& tensor, int64_t axis);
// Returns the shape of all tensors that are not scalars.
Shape CommonShape(const Tensors& tensors);

class Builder {
 public:
  explicit Builder(Bytecode& code);

  // The instructions that follow belong to this line of the author's source.
  void SetLine(int line) { line_ = line; }
  int line() const { return line_; }

  // `bits` holds the element as it is stored in a register.
  Tensor Constant(Element element, int64_t bits);
  bool IsZero(const Tensor& tensor) const { return registers_[tensor.reg].zero; }
  // Throws Unsupported if no loop of this name takes the operands.
  Tensor Map(std::string_view loop, Element result, const Tensors& operands, int immediate = 0);
  Tensor Reshape(const Tensor& tensor, const Shape& shape);
  Tensor Concatenate(const Tensor& first, const Tensor& second, int64_t axis);

  // These emit an instruction on dense copies of the operands, with a dense result. Only a pure
  // instruction may be shared and hoisted.
  Tensor Pure(Instruction instruction, const Type& result, const Tensors& operands);
  Tensor Effect(Instruction instruction, const Type& result, const Tensors& operands);
  // The same for operands of one shape, but it leaves out the dimensions along which all of them
  // are broadcast, and sets the instruction's count.
  Tensor PerElement(Instruction instruction, Element result, const Tensors& operands, bool pure);

  // Labels, jumps and variables belong inside a scope, which hoisted code precedes as a whole.
  void OpenScope();
  void CloseScope();
  int64_t NewLabel() { return labels_++; }
  void Place(int64_t label);
  void Jump(int64_t label);
  void JumpUnless(const Tensor& condition, int64_t label);
  void Append(Instruction instruction);

  // Variables are the only tensors that change. Assign copies all values as if at once.
  Tensors NewVariables(const Tensors& like);
  void Assign(const Tensors& variables, Tensors values);

  void Finish();

 private:
  struct Register {
    uint32_t bytes = 0;
    size_t scope = 0;  // This indexes scope_links_.
    bool zero = false;
  };
  struct Scope {
    size_t id = 0;
    std::vector<Instruction> instructions;
    std::map<std::vector<int64_t>, int32_t> results;  // These are valid at the scope's current end.
  };
  struct ScopeLink {
    size_t parent = 0;
    size_t depth = 0;
    bool open = true;
  };

  Tensor NewTensor(const Type& type, size_t depth);
  size_t DepthOf(int32_t reg) const;
  Tensor Dense(const Tensor& tensor);
  void SetOperands(Instruction& instruction, const Tensors& operands);
  Tensor Share(Instruction instruction, const Type& result);
  void CopyInto(const Tensor& destination, const Tensor& source);
  void AppendAt(size_t depth, Instruction instruction);

  Bytecode& code_;
  std::vector<Register> registers_;
  std::vector<Scope> scopes_;  // These are the open scopes, the outermost first.
  std::vector<ScopeLink> scope_links_;
  size_t instructions_ = 0;
  size_t hoisted_bytes_ = 0;
  int64_t labels_ = 0;
  int line_ = 0;
};

}  // namespace warpsmith::ttir
