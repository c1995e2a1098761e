#include "devices/ttir/arithmetic.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <string>
#include <utility>

#include "common/base/parse.h"
#include "devices/ttir/refusal.h"

namespace warpsmith::ttir {
namespace {

int ExcessBits(Element element) {
  return IsInteger(element) ? static_cast<int>(StorageBytes(element)) * 8 - BitsOf(element) : 0;
}

bool IsNarrowFloat(Element element) { return IsFloat(element) && BitsOf(element) < 32; }

// Applies one of the loops that each narrow floating-point format has.
Tensor MapFormat(Builder& builder, const char* verb, Element format, Element result,
                 const Tensor& operand) {
  const char* name = format == Element::kF16      ? "_f16"
                     : format == Element::kBf16   ? "_bf16"
                     : format == Element::kF8E4m3 ? "_e4m3"
                                                  : "_e5m2";
  return builder.Map(std::string(verb) + name, result, {operand});
}

Tensor RoundTo(Builder& builder, const Tensor& value, Element element) {
  return IsNarrowFloat(element) ? MapFormat(builder, "round", element, element, value) : value;
}

Tensor ConvertToInteger(Builder& builder, const Tensor& value, Element to, bool is_unsigned) {
  const bool wide = to == Element::kI64;
  if (IsFloat(value.element)) {
    const std::string loop = std::string(is_unsigned ? "to_uint" : "to_int") + (wide ? "64" : "32");
    return builder.Map(loop, to, {value}, ExcessBits(to));
  }
  if (BitsOf(to) < BitsOf(value.element))
    return builder.Map("to_int32", to, {value}, ExcessBits(to));
  if (is_unsigned)
    return builder.Map(wide ? "to_uint64" : "to_uint32", to, {value}, ExcessBits(value.element));
  return wide ? builder.Map("to_int64", to, {value}) : Retype(value, to);
}

Tensor LowerConstant(Builder& builder, const Operation& operation) {
  const std::span<const Token> tokens = operation.tokens;
  // The value follows the attribute dictionary, if there is one.
  const Token* token = tokens.data();
  Require(!tokens.empty(), "a constant has no value");
  if (token->text == "{") token = SkipBrackets(token);
  if (token->text == "dense") token += 2;
  const std::string_view text = token->text;
  const Type type = operation.types.empty() ? Type{Element::kI1} : operation.ResultType();
  const auto of_bits = [&](int64_t bits) {
    const Element raw = IsInteger(type.element) ? type.element : BitsElement(type.element);
    const int unused = 64 - BitsOf(raw);
    const Tensor constant = builder.Constant(raw, bits << unused >> unused);
    return Broadcast(IsInteger(type.element) ? constant : FromBits(builder, constant, type.element),
                     type.shape);
  };
  if (text == "true" || text == "false") return of_bits(text == "true" ? 1 : 0);
  if (token->kind != Token::Kind::kNumber) Unsupported("a constant with several values");
  const char* end = text.data() + text.size();
  if (text.starts_with("0x")) {
    uint64_t bits = 0;
    Require(std::from_chars(text.data() + 2, end, bits, 16).ec == std::errc(),
            "a constant is out of range");
    return of_bits(static_cast<int64_t>(bits));
  }
  if (!IsFloat(type.element)) {
    const auto integer = ParseWhole<int64_t>(text);
    Require(integer.has_value(), "a constant is out of range");
    return of_bits(*integer);
  }
  double real = 0;
  Require(std::from_chars(text.data(), end, real).ec == std::errc(), "a constant is out of range");
  const auto bits = std::bit_cast<int64_t>(real);
  if (bits == 0) return Broadcast(builder.Constant(type.element, 0), type.shape);
  return Broadcast(Convert(builder, builder.Constant(Element::kF64, bits), type.element),
                   type.shape);
}

Tensor LowerComparison(Builder& builder, const Operation& operation, Tensors operands) {
  RequireOperands(operands, 2, 2);
  std::string predicate(operation.First(Token::Kind::kWord).text);
  // An unordered comparison is the negation of the opposite ordered one.
  constexpr std::pair<std::string_view, std::string_view> kOpposites[] = {
      {"ueq", "one"}, {"une", "oeq"}, {"ult", "oge"}, {"ule", "ogt"},
      {"ugt", "ole"}, {"uge", "olt"}, {"uno", "ord"}};
  const auto* opposite =
      std::ranges::find_if(kOpposites, [&](const auto& entry) { return entry.first == predicate; });
  const bool negated = IsFloat(operands[0].element) && opposite != std::end(kOpposites);
  if (negated) predicate = opposite->second;
  if (predicate.size() == 3 && predicate[1] == 'g') {
    predicate[1] = 'l';
    std::swap(operands[0], operands[1]);
  }
  const Tensor result = builder.Map(predicate, Element::kI1, operands);
  if (!negated) return result;
  return builder.Map("xori", Element::kI1, {result, builder.Constant(Element::kI1, -1)});
}

Tensor LowerBitcast(Builder& builder, const Tensor& value, const Type& to) {
  Require(BitsOf(value.element) == BitsOf(to.element), "a cast has the wrong width");
  Tensor result =
      value.element == to.element ? value : FromBits(builder, ToBits(builder, value), to.element);
  result.pointee = to.pointee;
  return result;
}

Tensor LowerLibdeviceCall(Builder& builder, const Operation& operation, Tensors operands) {
  std::string_view name = operation.Attribute("symbol");
  Require(name.starts_with('"'), "an external function has no name");
  name = name.substr(1, name.size() - 2);
  const Type& result = operation.ResultType();
  if (operands.size() == 1 && name.find("_as_") != std::string_view::npos)
    return LowerBitcast(builder, operands[0], result);
  const auto function = FindLibdeviceFunction(name, operands.size());
  if (!function) Unsupported("the libdevice function " + Quote(name));
  for (Tensor& operand : operands) operand = Convert(builder, operand, Element::kF64);
  while (operands.size() < 3) operands.push_back(Tensor(operands[0]));
  return Convert(builder, builder.Map("libdevice", Element::kF64, operands, *function),
                 result.element);
}

std::optional<Tensor> LowerCast(Builder& builder, const Operation& operation, const Tensor& value) {
  const std::string_view name = operation.name;
  for (const char* cast : {"arith.bitcast", "tt.bitcast", "tt.int_to_ptr", "tt.ptr_to_int"})
    if (name == cast) return LowerBitcast(builder, value, operation.ResultType());
  if (name == "tt.fp_to_fp" && operation.Attribute("rounding") == "rtz") {
    const Element to = operation.ResultType().element;
    if (!IsNarrowFloat(to) || value.element == Element::kF64)
      Unsupported("rounding a float64 towards zero");
    return MapFormat(builder, "chop", to, to, value);
  }
  for (const char* cast : {"arith.extf", "arith.extsi", "arith.fptosi", "arith.sitofp",
                           "arith.truncf", "arith.trunci", "tt.fp_to_fp"})
    if (name == cast) return Convert(builder, value, operation.ResultType().element);
  for (const char* cast : {"arith.extui", "arith.fptoui", "arith.uitofp"})
    if (name == cast) return Convert(builder, value, operation.ResultType().element, true);
  return std::nullopt;
}

}  // namespace

void RequireOperands(const Tensors& operands, size_t least, size_t most) {
  Require(operands.size() >= least && operands.size() <= most,
          "an operation has the wrong number of operands");
}

Tensor Arithmetic(Builder& builder, std::string_view loop, const Tensors& operands) {
  RequireOperands(operands, 1, 3);
  const Element element = operands[0].element;
  for (const Tensor& operand : operands)
    Require(operand.element == element, "operands differ in type");
  return RoundTo(builder, builder.Map(loop, element, operands, ExcessBits(element)), element);
}

Tensor Select(Builder& builder, const Tensor& condition, const Tensor& yes, const Tensor& no) {
  Require(yes.element == no.element, "operands differ in type");
  const Element raw = StorageBytes(yes.element) == 8 ? Element::kI64 : Element::kI32;
  Tensor result = builder.Map("select", raw, {condition, Retype(yes, raw), Retype(no, raw)});
  result.pointee = yes.pointee;
  return Retype(result, yes.element);
}

Tensor Convert(Builder& builder, const Tensor& value, Element to, bool is_unsigned) {
  Require(value.element != Element::kPointer && to != Element::kPointer, "a pointer is no number");
  if (value.element == to) return value;
  if (IsInteger(to)) return ConvertToInteger(builder, value, to, is_unsigned);
  if (StorageOf(value.element) == StorageOf(to)) {
    // Widening fp8 is exact, and widening anything to float32 is free.
    const bool exact = BitsOf(to) > BitsOf(value.element);
    return exact ? Retype(value, to) : RoundTo(builder, value, to);
  }
  const std::string loop = std::string(is_unsigned ? "unsigned_" : "") +
                           (to == Element::kF64 ? "to_double" : "to_float");
  return RoundTo(builder, builder.Map(loop, to, {value}, ExcessBits(value.element)), to);
}

Element BitsElement(Element element) {
  const uint32_t bytes = MemoryBytes(element);
  return bytes == 1   ? Element::kI8
         : bytes == 2 ? Element::kI16
         : bytes == 4 ? Element::kI32
                      : Element::kI64;
}

Tensor ToBits(Builder& builder, const Tensor& value) {
  const Element raw = BitsElement(value.element);
  if (value.element == Element::kI1) return Convert(builder, value, raw, true);
  if (!IsNarrowFloat(value.element)) return Retype(value, raw);
  return MapFormat(builder, "encode", value.element, raw, value);
}

Tensor FromBits(Builder& builder, const Tensor& bits, Element element) {
  if (element == Element::kI1)
    return builder.Map("ne", element, {bits, builder.Constant(bits.element, 0)});
  if (!IsNarrowFloat(element)) return Retype(bits, element);
  return MapFormat(builder, "decode", element, element, bits);
}

std::optional<Tensor> LowerArithmetic(Builder& builder, const Operation& operation,
                                      const Tensors& operands) {
  const std::string_view name = operation.name;
  if (name == "arith.constant") return LowerConstant(builder, operation);
  if (name == "arith.cmpi" || name == "arith.cmpf")
    return LowerComparison(builder, operation, operands);
  if (name == "tt.extern_elementwise") return LowerLibdeviceCall(builder, operation, operands);
  if (name == "tt.precise_sqrt") return Arithmetic(builder, "sqrt", operands);
  if (name == "tt.precise_divf") return Arithmetic(builder, "divf", operands);
  if (name == "tt.mulhiui") return Arithmetic(builder, "mulhiui", operands);
  if (name == "arith.select") {
    RequireOperands(operands, 3, 3);
    return Select(builder, operands[0], operands[1], operands[2]);
  }
  if (name == "tt.clampf") {
    RequireOperands(operands, 3, 3);
    const bool propagates = operation.Attribute("propagateNan") == "all";
    const Tensor raised =
        Arithmetic(builder, propagates ? "maximumf" : "maxnumf", {operands[0], operands[1]});
    return Arithmetic(builder, propagates ? "minimumf" : "minnumf", {raised, operands[2]});
  }
  if (name == "tt.addptr") {
    RequireOperands(operands, 2, 2);
    const Element pointee = operands[0].pointee;
    Tensor sum =
        builder.Map("addptr", Element::kPointer, operands, std::countr_zero(MemoryBytes(pointee)));
    sum.pointee = pointee;
    return sum;
  }
  if (operands.size() == 1)
    if (auto cast = LowerCast(builder, operation, operands[0])) return cast;

  constexpr std::string_view kPlain[] = {
      "arith.addf",     "arith.addi",     "arith.andi",    "arith.divf",  "arith.divsi",
      "arith.divui",    "arith.maximumf", "arith.maxnumf", "arith.maxsi", "arith.maxui",
      "arith.minimumf", "arith.minnumf",  "arith.minsi",   "arith.minui", "arith.mulf",
      "arith.muli",     "arith.negf",     "arith.ori",     "arith.remf",  "arith.remsi",
      "arith.remui",    "arith.shli",     "arith.shrsi",   "arith.shrui", "arith.subf",
      "arith.subi",     "arith.xori",     "math.absf",     "math.absi",   "math.ceil",
      "math.cos",       "math.erf",       "math.exp",      "math.exp2",   "math.floor",
      "math.fma",       "math.log",       "math.log2",     "math.rsqrt",  "math.sin",
      "math.sqrt"};
  if (std::ranges::find(kPlain, name) == std::end(kPlain)) return std::nullopt;
  return Arithmetic(builder, name.substr(name.find('.') + 1), operands);
}

}  // namespace warpsmith::ttir
