#include "devices/ttir/tensor_operations.h"

#include <algorithm>
#include <string>
#include <utility>

#include "devices/ttir/arithmetic.h"
#include "devices/ttir/refusal.h"

namespace warpsmith::ttir {
namespace {

constexpr size_t kMaxMessageBytes = 200;

uint32_t CountOf(const Type& type) { return static_cast<uint32_t>(ElementCount(type.shape)); }

Tensor MaskOrTrue(Builder& builder, const Tensors& operands, size_t index) {
  if (index >= operands.size()) return builder.Constant(Element::kI1, -1);
  Require(operands[index].element == Element::kI1, "a mask is not of type i1");
  return operands[index];
}

Tensor LowerDot(Builder& builder, const Operation& operation, Tensors operands) {
  RequireOperands(operands, 3, 3);
  const Shape a = operands[0].shape, b = operands[1].shape, c = operands[2].shape;
  const size_t rank = a.size();
  Require((rank == 2 || rank == 3) && b.size() == rank && c.size() == rank,
          "a matrix product has the wrong rank");
  const int64_t batch = rank == 3 ? a[0] : 1, m = a[rank - 2], k = a[rank - 1], n = b[rank - 1];
  Require(b[rank - 2] == k && c[rank - 2] == m && c[rank - 1] == n &&
              (rank == 2 || (b[0] == batch && c[0] == batch)),
          "the shapes of a matrix product do not match");
  const Element result = operands[2].element;
  for (const Tensor& operand : operands)
    if (StorageOf(operand.element) != StorageOf(result) || StorageOf(result) == Storage::kInt64)
      Unsupported("a matrix product of these types");
  // The precisions that split an operand into several parts come close to float32.
  if (operands[0].element == Element::kF32 && operation.Attribute("inputPrecision") == "tf32")
    for (int i = 0; i < 2; ++i)
      operands[i] = builder.Map("chop_tf32", Element::kF32, {operands[i]});
  const Element sum = StorageOf(result) == Storage::kFloat ? Element::kF32 : result;
  const Instruction dot{.opcode = Opcode::kDot,
                        .element = sum,
                        .count = static_cast<uint32_t>(batch * m * n * k / 8),
                        .layout = {{batch}, {m}, {n}, {k}}};
  return Convert(builder, builder.Pure(dot, {.element = sum, .shape = c}, operands), result);
}

Tensor LowerGather(Builder& builder, const Operation& operation, const Tensors& operands) {
  RequireOperands(operands, 2, 2);
  const Tensor& source = operands[0];
  const Tensor indices = Convert(builder, operands[1], Element::kI32);
  const int64_t axis = operation.Integer("axis");
  const Shape others = RemoveAxis(source, axis).shape;
  Require(others == RemoveAxis(indices, axis).shape, "the shapes of a gather do not match");
  const int64_t outer = ElementCount({others.begin(), others.begin() + axis});
  return builder.Pure({.opcode = Opcode::kGather,
                       .element = source.element,
                       .count = CountOf(indices),
                       .layout = {{outer},
                                  {source.shape[axis]},
                                  {indices.shape[axis]},
                                  {ElementCount(others) / outer}}},
                      {source.element, source.pointee, indices.shape}, {source, indices});
}

Tensor LowerHistogram(Builder& builder, const Operation& operation, const Tensors& operands) {
  RequireOperands(operands, 1, 2);
  const Tensor values = Convert(builder, operands[0], Element::kI32);
  const Type bins{.shape = operation.ResultType().shape};
  return builder.Pure(
      {.opcode = Opcode::kHistogram, .count = CountOf(values), .immediate = CountOf(bins)}, bins,
      {values, Broadcast(MaskOrTrue(builder, operands, 1), values.shape)});
}

std::optional<Tensor> LowerView(Builder& builder, const Operation& operation, const Tensor& value) {
  const std::string_view name = operation.name;
  if (name == "tt.splat" || name == "tt.broadcast")
    return Broadcast(value, operation.ResultType().shape);
  if (name == "tt.expand_dims") return InsertAxis(value, operation.Integer("axis"));
  if (name == "tt.trans") return Permute(value, operation.Integers("order"));
  if (name == "tt.reshape") return builder.Reshape(value, operation.ResultType().shape);
  if (name == "tt.unsplat") return builder.Reshape(value, {});
  return std::nullopt;
}

Element PointeeOf(const Tensor& pointer) {
  Require(pointer.element == Element::kPointer, "an address is no pointer");
  return pointer.pointee;
}

// An element that the mask hides is zero unless `other` is given, as on an NVIDIA GPU.
Tensor LowerLoad(Builder& builder, const Tensors& operands) {
  RequireOperands(operands, 1, 3);
  const Element element = PointeeOf(operands[0]), raw = BitsElement(element);
  const Tensor mask = MaskOrTrue(builder, operands, 1);
  const Tensor bits = builder.PerElement({.opcode = Opcode::kLoad, .element = raw}, raw,
                                         {operands[0], mask}, false);
  const Tensor value = FromBits(builder, bits, element);
  if (operands.size() < 3 || builder.IsZero(operands[2])) return value;
  return Select(builder, mask, value, operands[2]);
}

void LowerStore(Builder& builder, const Tensors& operands) {
  RequireOperands(operands, 2, 3);
  Require(operands[1].element == PointeeOf(operands[0]), "a stored value has the wrong type");
  const Tensor bits = ToBits(builder, operands[1]);
  builder.PerElement({.opcode = Opcode::kStore, .element = bits.element}, Element::kI1,
                     {operands[0], MaskOrTrue(builder, operands, 2), bits}, false);
}

// Returns the loop that computes an atomic's new bits from the old ones and the operands.
Loop AtomicUpdate(const Operation& operation, Element element) {
  const Storage raw = StorageOf(BitsElement(element));
  if (operation.name == "tt.atomic_cas") return FindLoop("compare_exchange", {raw, raw, raw})->run;
  const std::string_view kind = operation.First(Token::Kind::kWord).text;
  if (kind == "fadd" && (element == Element::kF32 || element == Element::kF64))
    return FindLoop("addf", {StorageOf(element), StorageOf(element)})->run;
  if (kind == "fadd" && BitsOf(element) == 16)
    return FindLoop(element == Element::kF16 ? "add_f16" : "add_bf16", {raw, raw})->run;
  constexpr std::pair<std::string_view, std::string_view> kLoops[] = {
      {"add", "addi"},  {"and", "andi"},   {"or", "ori"},     {"xor", "xori"},     {"max", "maxsi"},
      {"min", "minsi"}, {"umax", "maxui"}, {"umin", "minui"}, {"exch", "exchange"}};
  for (const auto& [name, loop] : kLoops)
    if (kind == name && (IsInteger(element) || kind == "exch"))
      return FindLoop(loop, {raw, raw})->run;
  Unsupported("the atomic operation " + Quote(kind) + " on this type");
}

// Unlike a store, an atomic counts once for every element, even if they all have one address.
Tensor LowerAtomic(Builder& builder, const Operation& operation, const Tensors& operands) {
  const bool compares = operation.name == "tt.atomic_cas";
  RequireOperands(operands, compares ? 3 : 2, 3);
  const Element element = PointeeOf(operands[0]), raw = BitsElement(element);
  const Type type{.element = raw, .shape = CommonShape(operands)};
  Tensors inputs = {operands[0], MaskOrTrue(builder, operands, compares ? 3 : 2)};
  for (const Tensor* value : {&operands[1], &operands[compares ? 2 : 1]}) {
    Require(MemoryBytes(value->element) == MemoryBytes(raw),
            "an atomic's value has the wrong type");
    inputs.push_back(ToBits(builder, *value));
  }
  for (Tensor& input : inputs) input = Broadcast(input, type.shape);
  const Instruction atomic{.opcode = Opcode::kAtomic,
                           .element = raw,
                           .count = CountOf(type),
                           .loop = AtomicUpdate(operation, element)};
  return FromBits(builder, builder.Effect(atomic, type, inputs), element);
}

std::string MessageOf(const Operation& operation) {
  return Printable(Unescape(operation.First(Token::Kind::kString)), kMaxMessageBytes);
}

void LowerAssert(Builder& builder, Bytecode& code, std::string message, const Tensors& operands) {
  RequireOperands(operands, 1, 1);
  builder.PerElement({.opcode = Opcode::kAssert, .immediate = std::ssize(code.assertions)},
                     Element::kI1, {MaskOrTrue(builder, operands, 0)}, false);
  code.assertions.push_back(std::move(message));
}

void LowerPrint(Builder& builder, Bytecode& code, const Operation& operation,
                const Tensors& operands) {
  using Style = PrintFormat::Style;
  const std::string prefix = MessageOf(operation);
  const auto print = [&](const Tensor& value, Style style, const std::string& suffix) {
    Instruction instruction{.opcode = Opcode::kPrint,
                            .element = value.element,
                            .count = CountOf(value),
                            .immediate = std::ssize(code.prints)};
    for (const int64_t size : value.shape) instruction.layout.push_back({size});
    builder.Effect(std::move(instruction), {}, {value});
    code.prints.push_back({prefix + suffix, style});
  };
  if (operands.empty()) return print(builder.Constant(Element::kI64, 0), Style::kTextOnly, "");
  const std::vector<int64_t> is_signed = operation.Integers("isSigned");
  Require(is_signed.size() == operands.size(), "a print lacks the signs of its operands");
  const bool hexadecimal = operation.Attribute("hex") == "true";
  for (size_t i = 0; i < operands.size(); ++i) {
    const Tensor& value = operands[i];
    const std::string suffix = operands.size() > 1 ? "(operand " + std::to_string(i) + ") " : "";
    if (hexadecimal || value.element == Element::kPointer)
      print(Convert(builder, ToBits(builder, value), Element::kI64, true), Style::kHexadecimal,
            suffix);
    else if (IsFloat(value.element))
      print(Convert(builder, value, Element::kF64), Style::kReal, suffix);
    else
      print(Convert(builder, value, Element::kI64, is_signed[i] == 0),
            is_signed[i] != 0 ? Style::kSigned : Style::kUnsigned, suffix);
  }
}

}  // namespace

std::optional<Tensors> LowerTensorOperation(Builder& builder, const Operation& operation,
                                            const Tensors& operands) {
  const std::string_view name = operation.name;
  if (name == "tt.make_range") {
    const Type range{.shape = operation.ResultType().shape};
    return Tensors{builder.Pure({.opcode = Opcode::kRange,
                                 .count = CountOf(range),
                                 .immediate = operation.Integer("start")},
                                range, {})};
  }
  if (name == "ub.poison") {
    const Type& type = operation.ResultType();
    Tensor zero = Broadcast(builder.Constant(type.element, 0), type.shape);
    zero.pointee = type.pointee;
    return Tensors{zero};
  }
  if (name == "tt.dot") return Tensors{LowerDot(builder, operation, operands)};
  if (name == "tt.gather") return Tensors{LowerGather(builder, operation, operands)};
  if (name == "tt.histogram") return Tensors{LowerHistogram(builder, operation, operands)};
  if (name == "tt.cat" || name == "tt.join") {
    RequireOperands(operands, 2, 2);
    Require(operands[0].shape == operands[1].shape, "operands differ in shape");
    if (name == "tt.cat") return Tensors{builder.Concatenate(operands[0], operands[1], 0)};
    const int64_t last = std::ssize(operands[0].shape);
    return Tensors{
        builder.Concatenate(InsertAxis(operands[0], last), InsertAxis(operands[1], last), last)};
  }
  if (operands.size() != 1) return std::nullopt;
  if (name == "tt.split") {
    const int64_t last = std::ssize(operands[0].shape) - 1;
    return Tensors{RemoveAxis(operands[0], last), RemoveAxis(Slice(operands[0], last, 1, 1), last)};
  }
  if (auto view = LowerView(builder, operation, operands[0])) return Tensors{*view};
  return std::nullopt;
}

std::optional<Tensors> LowerEffect(Builder& builder, Bytecode& code, const Operation& operation,
                                   const Tensors& operands) {
  const std::string_view name = operation.name;
  if (name == "tt.load") return Tensors{LowerLoad(builder, operands)};
  if (name == "tt.atomic_rmw" || name == "tt.atomic_cas")
    return Tensors{LowerAtomic(builder, operation, operands)};
  if (name == "tt.store")
    LowerStore(builder, operands);
  else if (name == "tt.assert")
    LowerAssert(builder, code, MessageOf(operation), operands);
  else if (name == "llvm.intr.assume")  // A GPU's compiler relies on the condition.
    LowerAssert(builder, code, "the condition of tl.assume is false", operands);
  else if (name == "tt.print")
    LowerPrint(builder, code, operation, operands);
  else
    return std::nullopt;
  return Tensors{};
}

}  // namespace warpsmith::ttir
