#include "evaluator/judgement/quantization.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <limits>

#include "common/base/check.h"
#include "common/model/tensors/dtype.h"

namespace warpsmith {
namespace {

template <typename T>
FiniteRange RangeOfType() {
  return {static_cast<double>(std::numeric_limits<T>::lowest()),
          static_cast<double>(std::numeric_limits<T>::max())};
}

// Returns the distance between the numbers of `dtype` around `value`.
double StepAt(Dtype dtype, double value) {
  if (!IsFloating(dtype)) return 1;
  const FloatFormat format = FloatFormatOf(dtype);
  return std::ldexp(1.0,
                    std::max(std::ilogb(value), format.lowest_exponent) - format.mantissa_bits);
}

}  // namespace

FloatFormat FloatFormatOf(Dtype dtype) {
  switch (dtype) {
    case Dtype::kFloat32: return {23, -126};
    case Dtype::kFloat16: return {10, -14};
    case Dtype::kBFloat16: return {7, -126};
    case Dtype::kFloat8E4m3fn: return {3, -6};
    case Dtype::kFloat8E5m2: return {2, -14};
    default: return {52, -1022};
  }
}

FiniteRange FiniteRangeOf(Dtype dtype) {
  switch (dtype) {
    case Dtype::kFloat64: return RangeOfType<double>();
    case Dtype::kFloat32: return RangeOfType<float>();
    case Dtype::kFloat16: return {-65504, 65504};
    case Dtype::kBFloat16: return {-0x1.FEp127, 0x1.FEp127};
    case Dtype::kFloat8E4m3fn: return {-448, 448};
    case Dtype::kFloat8E5m2: return {-57344, 57344};
    case Dtype::kInt64: return {-0x1p63, 0x1p63 - 0x1p10};
    case Dtype::kInt32: return RangeOfType<int32_t>();
    case Dtype::kInt16: return RangeOfType<int16_t>();
    case Dtype::kInt8: return RangeOfType<int8_t>();
    case Dtype::kUint64: return {0, 0x1p64 - 0x1p11};
    case Dtype::kUint32: return RangeOfType<uint32_t>();
    case Dtype::kUint16: return RangeOfType<uint16_t>();
    case Dtype::kUint8: return RangeOfType<uint8_t>();
    case Dtype::kBool: return {0, 1};
  }
  CHECK(false, "the dtype was checked when its task was read");
}

double Quantize(Dtype dtype, double value) {
  const auto [lowest, highest] = FiniteRangeOf(dtype);
  const double inside = std::clamp(value, lowest, highest);
  const double step = StepAt(dtype, inside);
  return std::nearbyint(inside / step) * step;
}

bool RoundsTo(Dtype dtype, double unrounded, double tolerance, double got) {
  if (got == Quantize(dtype, unrounded)) return true;
  const double rounded = Quantize(dtype, got);
  return Quantize(dtype, unrounded - tolerance) <= rounded &&
         rounded <= Quantize(dtype, unrounded + tolerance);
}

}  // namespace warpsmith
