#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>
#include <type_traits>

#include "common/model/tensors/float8.h"
#include "devices/ttir/loops.h"

namespace warpsmith::ttir {
namespace {

template <typename T>
constexpr Storage kStorage = std::is_same_v<T, float>    ? Storage::kFloat
                             : std::is_same_v<T, double> ? Storage::kDouble
                             : sizeof(T) == 8            ? Storage::kInt64
                                                         : Storage::kInt32;

// Each function takes the immediate and then the operands' elements.
template <typename Function, typename Result, typename A, typename B = void, typename C = void>
WARPSMITH_VECTORIZED __attribute__((flatten)) void Apply(void* __restrict out, const void* a,
                                                         [[maybe_unused]] const void* b,
                                                         [[maybe_unused]] const void* c,
                                                         size_t count, int immediate) {
  auto* result = static_cast<Result*>(out);
  for (size_t i = 0; i < count; ++i) {
    const A x = static_cast<const A*>(a)[i];
    if constexpr (std::is_void_v<B>)
      result[i] = Function()(immediate, x);
    else if constexpr (std::is_void_v<C>)
      result[i] = Function()(immediate, x, static_cast<const B*>(b)[i]);
    else
      result[i] =
          Function()(immediate, x, static_cast<const B*>(b)[i], static_cast<const C*>(c)[i]);
  }
}

struct LoopEntry {
  std::string_view name;
  size_t arity;
  Storage operands[3];
  ElementwiseLoop loop;
};

class LoopTable {
 public:
  // The entry's storages come from the function's own types, so that they cannot disagree.
  template <typename... Operands, typename Function>
  void Add(std::string_view name, Function) {
    using Result = std::invoke_result_t<Function, int, Operands...>;
    static_assert(sizeof(Result) == 4 || sizeof(Result) == 8);
    Append({name,
            sizeof...(Operands),
            {kStorage<Operands>...},
            {Apply<Function, Result, Operands...>, kStorage<Result>}});
  }

  const std::vector<LoopEntry>& entries() const { return entries_; }

 private:
  __attribute__((noinline)) void Append(const LoopEntry& entry) { entries_.push_back(entry); }

  std::vector<LoopEntry> entries_;
};

int32_t Mask(bool condition) { return condition ? -1 : 0; }

// Both functions keep all but the `excess` highest bits.
template <typename U>
std::make_signed_t<U> SignExtend(U value, int excess) {
  return static_cast<std::make_signed_t<U>>(value << excess) >> excess;
}
template <typename U>
U ZeroExtend(U value, int excess) {
  return static_cast<U>(value << excess) >> excess;
}

// A GPU does not trap on a division by zero, which is common in elements that a mask hides later.
// A double holds the quotient of 32-bit integers exactly enough, and its division vectorizes.
template <typename T>
T Quotient(T a, T b) {
  const bool special = b == 0 || b == -1;
  const T divisor = special ? 1 : b;
  T quotient = 0;
  if constexpr (sizeof(T) == 4)
    quotient = static_cast<T>(static_cast<double>(a) / divisor);
  else
    quotient = a / divisor;
  const auto negated = static_cast<T>(0 - static_cast<std::make_unsigned_t<T>>(a));
  return special ? (b == 0 ? -1 : negated) : quotient;
}

template <typename T>
void AddIntegerLoops(LoopTable& t) {
  using U = std::make_unsigned_t<T>;
  constexpr U kBits = sizeof(T) * 8;
  t.Add<U, U>("addi", [](int e, U a, U b) { return SignExtend<U>(a + b, e); });
  t.Add<U, U>("subi", [](int e, U a, U b) { return SignExtend<U>(a - b, e); });
  t.Add<U, U>("muli", [](int e, U a, U b) { return SignExtend<U>(a * b, e); });
  t.Add<T, T>("divsi", [](int e, T a, T b) { return SignExtend<U>(Quotient(a, b), e); });
  t.Add<T, T>("remsi", [](int, T a, T b) -> U { return a - static_cast<U>(Quotient(a, b)) * b; });
  t.Add<U, U>("divui", [](int e, U a, U b) {
    return SignExtend<U>(ZeroExtend(b, e) == 0 ? ~U{0} : ZeroExtend(a, e) / ZeroExtend(b, e), e);
  });
  t.Add<U, U>("remui", [](int e, U a, U b) {
    return SignExtend<U>(ZeroExtend(b, e) == 0 ? a : ZeroExtend(a, e) % ZeroExtend(b, e), e);
  });
  t.Add<T, T>("andi", [](int, T a, T b) { return a & b; });
  t.Add<T, T>("ori", [](int, T a, T b) { return a | b; });
  t.Add<T, T>("xori", [](int, T a, T b) { return a ^ b; });
  // PTX clamps the amount of a shift.
  t.Add<U, U>("shli", [](int e, U a, U b) { return SignExtend<U>(b < kBits ? a << b : 0, e); });
  t.Add<T, U>("shrsi", [](int, T a, U b) { return a >> (b < kBits ? b : kBits - 1); });
  t.Add<U, U>("shrui", [](int e, U a, U b) {
    return SignExtend<U>(b < kBits ? ZeroExtend(a, e) >> b : 0, e);
  });
  // Extending the sign preserves the unsigned order too.
  t.Add<T, T>("minsi", [](int, T a, T b) { return a < b ? a : b; });
  t.Add<T, T>("maxsi", [](int, T a, T b) { return a > b ? a : b; });
  t.Add<U, U>("minui", [](int, U a, U b) { return a < b ? a : b; });
  t.Add<U, U>("maxui", [](int, U a, U b) { return a > b ? a : b; });
  t.Add<T>("absi", [](int e, T a) { return SignExtend<U>(a < 0 ? 0 - static_cast<U>(a) : a, e); });
  t.Add<U, U>("mulhiui", [](int, U a, U b) {
    using Wide = std::conditional_t<sizeof(T) == 4, uint64_t, __uint128_t>;
    return static_cast<U>(static_cast<Wide>(a) * b >> kBits);
  });
  t.Add<T, T>("eq", [](int, T a, T b) { return Mask(a == b); });
  t.Add<T, T>("ne", [](int, T a, T b) { return Mask(a != b); });
  t.Add<T, T>("slt", [](int, T a, T b) { return Mask(a < b); });
  t.Add<T, T>("sle", [](int, T a, T b) { return Mask(a <= b); });
  t.Add<U, U>("ult", [](int, U a, U b) { return Mask(a < b); });
  t.Add<U, U>("ule", [](int, U a, U b) { return Mask(a <= b); });
  t.Add<int32_t, T, T>("select", [](int, int32_t c, T a, T b) { return c != 0 ? a : b; });
  // The immediate is the logarithm of the pointee's size.
  t.Add<uint64_t, T>("addptr", [](int shift, uint64_t pointer, T offset) {
    return pointer + (static_cast<uint64_t>(offset) << shift);
  });
  t.Add<T>("to_int32", [](int e, T a) { return SignExtend(static_cast<uint32_t>(a), e); });
  t.Add<T>("to_float", [](int, T a) { return static_cast<float>(a); });
  t.Add<T>("to_double", [](int, T a) { return static_cast<double>(a); });
  t.Add<U>("unsigned_to_float", [](int e, U a) { return static_cast<float>(ZeroExtend(a, e)); });
  t.Add<U>("unsigned_to_double", [](int e, U a) { return static_cast<double>(ZeroExtend(a, e)); });
  t.Add<T, T>("exchange", [](int, T, T value) { return value; });
  t.Add<T, T, T>("compare_exchange",
                 [](int, T old, T expected, T value) { return old == expected ? value : old; });
}

// A GPU saturates, and converts NaN to zero.
template <typename Integer, typename Real>
Integer Saturate(Real value) {
  using Limits = std::numeric_limits<Integer>;
  if (std::isnan(value)) return 0;
  if (value <= static_cast<Real>(Limits::min())) return Limits::min();
  if (value >= static_cast<Real>(Limits::max())) return Limits::max();
  return static_cast<Integer>(value);
}

template <typename T>
void AddFloatLoops(LoopTable& t) {
  t.Add<T, T>("addf", [](int, T a, T b) { return a + b; });
  t.Add<T, T>("subf", [](int, T a, T b) { return a - b; });
  t.Add<T, T>("mulf", [](int, T a, T b) { return a * b; });
  t.Add<T, T>("divf", [](int, T a, T b) { return a / b; });
  t.Add<T, T>("remf", [](int, T a, T b) { return std::fmod(a, b); });
  t.Add<T, T, T>("fma", [](int, T a, T b, T c) { return std::fma(a, b, c); });
  t.Add<T, T>("minnumf", [](int, T a, T b) { return a < b || std::isnan(b) ? a : b; });
  t.Add<T, T>("maxnumf", [](int, T a, T b) { return a > b || std::isnan(b) ? a : b; });
  t.Add<T, T>("minimumf", [](int, T a, T b) { return a < b || std::isnan(a) ? a : b; });
  t.Add<T, T>("maximumf", [](int, T a, T b) { return a > b || std::isnan(a) ? a : b; });
  t.Add<T>("negf", [](int, T a) { return -a; });
  t.Add<T>("absf", [](int, T a) { return std::fabs(a); });
  t.Add<T>("floor", [](int, T a) { return std::floor(a); });
  t.Add<T>("ceil", [](int, T a) { return std::ceil(a); });
  t.Add<T>("sqrt", [](int, T a) { return std::sqrt(a); });
  t.Add<T>("rsqrt", [](int, T a) { return 1 / std::sqrt(a); });
  t.Add<T>("exp", [](int, T a) { return std::exp(a); });
  t.Add<T>("exp2", [](int, T a) { return std::exp2(a); });
  t.Add<T>("log", [](int, T a) { return std::log(a); });
  t.Add<T>("log2", [](int, T a) { return std::log2(a); });
  t.Add<T>("sin", [](int, T a) { return std::sin(a); });
  t.Add<T>("cos", [](int, T a) { return std::cos(a); });
  t.Add<T>("erf", [](int, T a) { return std::erf(a); });
  t.Add<T, T>("oeq", [](int, T a, T b) { return Mask(a == b); });
  t.Add<T, T>("one", [](int, T a, T b) { return Mask((a < b) | (a > b)); });
  t.Add<T, T>("olt", [](int, T a, T b) { return Mask(a < b); });
  t.Add<T, T>("ole", [](int, T a, T b) { return Mask(a <= b); });
  t.Add<T, T>("ord", [](int, T a, T b) { return Mask(!std::isunordered(a, b)); });
  t.Add<T>("to_int32", [](int e, T a) { return SignExtend<uint32_t>(Saturate<int32_t>(a), e); });
  t.Add<T>("to_uint32", [](int e, T a) { return SignExtend(Saturate<uint32_t>(a), e); });
  t.Add<T>("to_int64", [](int, T a) { return Saturate<int64_t>(a); });
  t.Add<T>("to_uint64", [](int, T a) { return Saturate<uint64_t>(a); });
}

uint32_t FloatBits(float value) { return std::bit_cast<uint32_t>(value); }
float FloatOfBits(uint32_t bits) { return std::bit_cast<float>(bits); }

// The 16-bit formats have no branches, so that they vectorize. They keep a NaN's payload, because
// kernels move packed integers through floating-point types.
struct Float16Format {
  static constexpr int kExcess = 16;
  static float Decode(uint32_t bits) {
    const uint32_t magnitude = bits & 0x7FFF, shifted = magnitude << 13;
    const uint32_t subnormal =
        FloatBits(static_cast<float>(static_cast<int32_t>(magnitude)) * 0x1p-24F);
    const uint32_t normal = shifted + (magnitude >= 0x7C00 ? 224U << 23 : 112U << 23);
    return FloatOfBits((bits & 0x8000) << 16 | (magnitude < 0x400 ? subnormal : normal));
  }
  static uint32_t Encode(float value) {
    const uint32_t magnitude = FloatBits(value) & 0x7FFFFFFF, payload = magnitude >> 13 & 0x3FF;
    // Adding 0.5 leaves the rounded multiple of 2^-24 in the lowest bits.
    const uint32_t subnormal = FloatBits(FloatOfBits(magnitude) + 0.5F) - FloatBits(0.5F);
    const uint32_t normal = (magnitude - (112U << 23) + 0xFFF + (payload & 1)) >> 13;
    const uint32_t nan = 0x7C00 | (payload == 0 ? 0x200 : payload);
    const uint32_t number =
        magnitude < 113U << 23 ? subnormal : (normal < 0x7C00 ? normal : 0x7C00);
    return (FloatBits(value) >> 16 & 0x8000) | (magnitude > 0x7F800000 ? nan : number);
  }
  static float Round(float value) { return Decode(Encode(value)); }
};

struct Bfloat16Format {
  static constexpr int kExcess = 16;
  static float Decode(uint32_t bits) { return FloatOfBits(bits << 16); }
  static uint32_t Encode(float value) {
    const uint32_t bits = FloatBits(value), high = bits >> 16;
    const uint32_t nan = high | ((high & 0x7F) == 0 ? 0x40 : 0);
    return (bits & 0x7FFFFFFF) > 0x7F800000 ? nan : (bits + 0x7FFF + (high & 1)) >> 16;
  }
  static float Round(float value) { return Decode(Encode(value)); }
};

// Triton's conversions to fp8 saturate, but an infinity that was loaded is stored unchanged.
template <typename Format>
struct Float8Format {
  static constexpr int kExcess = 24;
  static float Decode(uint32_t bits) { return FromFloat8<Format>(static_cast<uint8_t>(bits)); }
  static uint32_t Encode(float value) { return ToFloat8<Format>(value, false); }
  static float Round(float value) { return Decode(ToFloat8<Format>(value, true)); }
};

struct FormatLoopNames {
  std::string_view decode, encode, round, round_to_zero;
};

template <typename F>
void AddFormatLoops(LoopTable& t, const FormatLoopNames& names) {
  t.Add<uint32_t>(names.decode, [](int, uint32_t bits) { return F::Decode(bits); });
  t.Add<float>(names.encode, [](int, float a) { return SignExtend(F::Encode(a), F::kExcess); });
  t.Add<float>(names.round, [](int, float a) { return F::Round(a); });
  t.Add<float>(names.round_to_zero, [](int, float a) {
    const float nearest = F::Round(a);
    return std::fabs(nearest) > std::fabs(a) ? F::Decode(F::Encode(nearest) - 1) : nearest;
  });
}

template <typename F>
int32_t AddEncoded(uint32_t a, uint32_t b) {
  return SignExtend(F::Encode(F::Decode(a) + F::Decode(b)), F::kExcess);
}

LoopTable MakeLoopTable() {
  LoopTable t;
  AddIntegerLoops<int32_t>(t);
  AddIntegerLoops<int64_t>(t);
  AddFloatLoops<float>(t);
  AddFloatLoops<double>(t);
  AddFormatLoops<Float16Format>(t, {"decode_f16", "encode_f16", "round_f16", "chop_f16"});
  AddFormatLoops<Bfloat16Format>(t, {"decode_bf16", "encode_bf16", "round_bf16", "chop_bf16"});
  AddFormatLoops<Float8Format<E4m3>>(t, {"decode_e4m3", "encode_e4m3", "round_e4m3", "chop_e4m3"});
  AddFormatLoops<Float8Format<E5m2>>(t, {"decode_e5m2", "encode_e5m2", "round_e5m2", "chop_e5m2"});
  t.Add<uint32_t, uint32_t>(
      "add_f16", [](int, uint32_t a, uint32_t b) { return AddEncoded<Float16Format>(a, b); });
  t.Add<uint32_t, uint32_t>(
      "add_bf16", [](int, uint32_t a, uint32_t b) { return AddEncoded<Bfloat16Format>(a, b); });
  // Tensor cores ignore the 13 lowest bits of a float32 operand.
  t.Add<float>("chop_tf32", [](int, float a) { return FloatOfBits(FloatBits(a) & ~0x1FFFU); });
  t.Add<int32_t>("to_int64", [](int, int32_t a) { return int64_t{a}; });
  t.Add<uint32_t>("to_uint32", [](int e, uint32_t a) { return ZeroExtend(a, e); });
  t.Add<uint32_t>("to_uint64", [](int e, uint32_t a) { return uint64_t{ZeroExtend(a, e)}; });
  t.Add<float>("to_double", [](int, float a) { return double{a}; });
  t.Add<double>("to_float", [](int, double a) { return static_cast<float>(a); });
  t.Add<double, double, double>("libdevice", [](int index, double a, double b, double c) {
    return CallLibdeviceFunction(index, a, b, c);
  });
  return t;
}

}  // namespace

bool LoopsRunHere() {
#ifdef __x86_64__
  return __builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma");
#else
  return true;
#endif
}

std::optional<ElementwiseLoop> FindLoop(std::string_view name,
                                        const std::vector<Storage>& operands) {
  static const LoopTable table = MakeLoopTable();
  for (const LoopEntry& entry : table.entries())
    if (entry.name == name && entry.arity == operands.size() &&
        std::equal(operands.begin(), operands.end(), entry.operands))
      return entry.loop;
  return std::nullopt;
}

}  // namespace warpsmith::ttir
