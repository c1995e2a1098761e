// The PyTorch types that kernels use. The host part and the device part both include this file, so
// a kernel's name and parameters agree between them. It needs no standard header, as NVRTC has
// none.
#pragma once

#include <cuda_bf16.h>
#include <cuda_fp16.h>

#define C10_HOST_DEVICE __host__ __device__
#define C10_DEVICE __device__
#define C10_WARP_SIZE 32
#define WARPSMITH_INLINE __host__ __device__ inline

#define WARPSMITH_MIXED_OPERATOR(Type, op, Other, Result)                                \
  WARPSMITH_INLINE Result operator op(Type a, Other b) { return Result(float(a) op b); } \
  WARPSMITH_INLINE Result operator op(Other a, Type b) { return Result(a op float(b)); }

// As in PyTorch, an integer operand keeps the narrow type, and a float or a double widens it.
#define WARPSMITH_OPERATOR(Type, op, Narrow, Float, Double)                                    \
  WARPSMITH_INLINE Narrow operator op(Type a, Type b) { return Narrow(float(a) op float(b)); } \
  WARPSMITH_MIXED_OPERATOR(Type, op, float, Float)                                             \
  WARPSMITH_MIXED_OPERATOR(Type, op, double, Double)                                           \
  WARPSMITH_MIXED_OPERATOR(Type, op, int, Narrow)                                              \
  WARPSMITH_MIXED_OPERATOR(Type, op, long, Narrow)                                             \
  WARPSMITH_MIXED_OPERATOR(Type, op, long long, Narrow)

#define WARPSMITH_ARITHMETIC(Type, op)                                          \
  WARPSMITH_OPERATOR(Type, op, Type, float, double)                             \
  WARPSMITH_INLINE Type& operator op##=(Type& a, Type b) { return a = a op b; } \
  WARPSMITH_INLINE float& operator op##=(float& a, Type b) { return a op## = float(b); }

// CUDA's `max` and `min` take these types as floats. The host device's are templates, which do not.
#define WARPSMITH_EXTREMUM(Type, name, op)                                                        \
  WARPSMITH_INLINE float name(Type a, float b) { return float(a) op b || b != b ? float(a) : b; } \
  WARPSMITH_INLINE float name(Type a, Type b) { return name(a, float(b)); }                       \
  WARPSMITH_INLINE float name(float a, Type b) { return name(b, a); }

#define WARPSMITH_NARROW_TYPE(Type, Native, from_float, to_float)        \
  struct Type {                                                          \
    Type() = default;                                                    \
    WARPSMITH_INLINE Type(float value) : native(from_float(value)) {}    \
    WARPSMITH_INLINE Type(const Native& value) : native(value) {}        \
    WARPSMITH_INLINE operator float() const { return to_float(native); } \
    WARPSMITH_INLINE operator Native() const { return native; }          \
    Native native;                                                       \
  };                                                                     \
  WARPSMITH_INLINE Type operator-(Type a) { return -float(a); }          \
  WARPSMITH_EXTREMUM(Type, max, >)                                       \
  WARPSMITH_EXTREMUM(Type, min, <)                                       \
  WARPSMITH_ARITHMETIC(Type, +)                                          \
  WARPSMITH_ARITHMETIC(Type, -)                                          \
  WARPSMITH_ARITHMETIC(Type, *)                                          \
  WARPSMITH_ARITHMETIC(Type, /)                                          \
  WARPSMITH_OPERATOR(Type, ==, bool, bool, bool)                         \
  WARPSMITH_OPERATOR(Type, !=, bool, bool, bool)                         \
  WARPSMITH_OPERATOR(Type, <, bool, bool, bool)                          \
  WARPSMITH_OPERATOR(Type, >, bool, bool, bool)                          \
  WARPSMITH_OPERATOR(Type, <=, bool, bool, bool)                         \
  WARPSMITH_OPERATOR(Type, >=, bool, bool, bool)

namespace c10 {
WARPSMITH_NARROW_TYPE(Half, __half, __float2half, __half2float)
WARPSMITH_NARROW_TYPE(BFloat16, __nv_bfloat16, __float2bfloat16, __bfloat162float)
}  // namespace c10

namespace at {
using namespace c10;

template <typename T>
struct OpMathType {
  using type = T;
};
template <>
struct OpMathType<Half> {
  using type = float;
};
template <>
struct OpMathType<BFloat16> {
  using type = float;
};
template <typename T>
using opmath_type = typename OpMathType<T>::type;
template <typename T, bool kIsCuda>
using acc_type = opmath_type<T>;

template <typename T>
WARPSMITH_INLINE T ceil_div(T a, T b) {
  return (a + b - 1) / b;
}

template <typename T>
struct DefaultPtrTraits {
  using PtrType = T*;
};
template <typename T>
struct RestrictPtrTraits {
  using PtrType = T* __restrict__;
};

// This accessor refers to sizes and strides that a tensor or a packed accessor holds.
template <typename T, unsigned long kRank, template <typename> class Traits = DefaultPtrTraits,
          typename Index = long>
struct TensorAccessor {
  WARPSMITH_INLINE decltype(auto) operator[](Index i) const {
    if constexpr (kRank == 1) {
      return pointer[strides[0] * i];
    } else {
      return TensorAccessor<T, kRank - 1, Traits, Index>{pointer + strides[0] * i, sizes + 1,
                                                         strides + 1};
    }
  }
  WARPSMITH_INLINE Index size(Index dim) const { return sizes[dim]; }
  WARPSMITH_INLINE Index stride(Index dim) const { return strides[dim]; }
  WARPSMITH_INLINE T* data() const { return pointer; }

  T* pointer;
  const Index* sizes;
  const Index* strides;
};

// A kernel takes this accessor by value.
template <typename T, unsigned long kRank, template <typename> class Traits = DefaultPtrTraits,
          typename Index = long>
struct GenericPackedTensorAccessor {
  WARPSMITH_INLINE decltype(auto) operator[](Index i) const {
    return TensorAccessor<T, kRank, Traits, Index>{pointer, sizes, strides}[i];
  }
  WARPSMITH_INLINE Index size(Index dim) const { return sizes[dim]; }
  WARPSMITH_INLINE Index stride(Index dim) const { return strides[dim]; }
  WARPSMITH_INLINE T* data() const { return pointer; }

  T* pointer;
  Index sizes[kRank];
  Index strides[kRank];
};
template <typename T, unsigned long kRank, template <typename> class Traits = DefaultPtrTraits>
using PackedTensorAccessor32 = GenericPackedTensorAccessor<T, kRank, Traits, int>;
template <typename T, unsigned long kRank, template <typename> class Traits = DefaultPtrTraits>
using PackedTensorAccessor64 = GenericPackedTensorAccessor<T, kRank, Traits, long>;
template <typename T, unsigned long kRank, template <typename> class Traits = DefaultPtrTraits,
          typename Index = long>
using PackedTensorAccessor = GenericPackedTensorAccessor<T, kRank, Traits, Index>;

}  // namespace at

namespace torch {
using namespace at;
}  // namespace torch

#undef WARPSMITH_NARROW_TYPE
#undef WARPSMITH_EXTREMUM
#undef WARPSMITH_ARITHMETIC
#undef WARPSMITH_OPERATOR
#undef WARPSMITH_MIXED_OPERATOR
#undef WARPSMITH_INLINE
