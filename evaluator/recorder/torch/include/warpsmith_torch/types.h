// Stand-ins for the value types of c10: dtypes, devices, tensor options, scalars and array views.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <ostream>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <vector>

#include "../warpsmith_torch_device.h"

// Each row holds a dtype's C++ type, its name and PyTorch's number for it.
#define WARPSMITH_DTYPES(X)                \
  X(uint8_t, Byte, 0)                      \
  X(int8_t, Char, 1)                       \
  X(int16_t, Short, 2)                     \
  X(int, Int, 3)                           \
  X(int64_t, Long, 4)                      \
  X(c10::Half, Half, 5)                    \
  X(float, Float, 6)                       \
  X(double, Double, 7)                     \
  X(bool, Bool, 11)                        \
  X(c10::BFloat16, BFloat16, 15)           \
  X(c10::Float8_e5m2, Float8_e5m2, 23)     \
  X(c10::Float8_e4m3fn, Float8_e4m3fn, 24) \
  X(uint16_t, UInt16, 27)                  \
  X(uint32_t, UInt32, 28)                  \
  X(uint64_t, UInt64, 29)

namespace c10 {

using std::make_optional;
using std::nullopt;
using std::nullopt_t;
using std::optional;

struct Error : std::runtime_error {
  using std::runtime_error::runtime_error;
};

struct Float8_e5m2 {
  uint8_t x;
};
struct Float8_e4m3fn {
  uint8_t x;
};

#define WARPSMITH_ENUMERATOR(Type, Name, number) Name = (number),
enum class ScalarType : int8_t { WARPSMITH_DTYPES(WARPSMITH_ENUMERATOR) };

template <typename T>
struct CppTypeToScalarType {};
// libtorch's header declares data_ptr for every type, and its library defines it only for the types
// of tensors. This function has no definition either, so the same calls fail to link.
template <typename T>
T* libtorch_has_no_data_ptr_for();
namespace impl {
template <ScalarType>
struct ScalarTypeToCPPType;
template <ScalarType kType>
using ScalarTypeToCPPTypeT = typename ScalarTypeToCPPType<kType>::type;
}  // namespace impl

#define WARPSMITH_DTYPE_TRAITS(Type, Name, number)                                   \
  constexpr ScalarType k##Name = ScalarType::Name;                                   \
  template <>                                                                        \
  struct CppTypeToScalarType<Type> : std::integral_constant<ScalarType, k##Name> {}; \
  template <>                                                                        \
  struct impl::ScalarTypeToCPPType<k##Name> {                                        \
    using type = Type;                                                               \
  };
WARPSMITH_DTYPES(WARPSMITH_DTYPE_TRAITS)

constexpr ScalarType kUInt8 = kByte, kInt8 = kChar, kInt16 = kShort, kInt32 = kInt, kInt64 = kLong,
                     kFloat16 = kHalf, kFloat32 = kFloat, kFloat64 = kDouble, kU8 = kByte,
                     kI8 = kChar, kI16 = kShort, kI32 = kInt, kI64 = kLong, kF16 = kHalf,
                     kF32 = kFloat, kF64 = kDouble;

const char* toString(ScalarType type);
size_t elementSize(ScalarType type);
bool isFloatingType(ScalarType type);
std::ostream& operator<<(std::ostream& out, ScalarType type);

// `Tensor::dtype` returns this type.
struct TypeMeta {
  operator ScalarType() const { return type; }
  ScalarType toScalarType() const { return type; }
  size_t itemsize() const { return elementSize(type); }
  const char* name() const { return toString(type); }

  ScalarType type;
};
inline ScalarType typeMetaToScalarType(TypeMeta meta) { return meta; }

enum class DeviceType : int8_t { CPU, CUDA };
constexpr DeviceType kCPU = DeviceType::CPU, kCUDA = DeviceType::CUDA;
using DeviceIndex = int8_t;

// A recording has one GPU, so every index selects it.
class Device {
 public:
  Device(DeviceType type, int /*index*/ = -1) : type_(type) {}
  Device(const std::string& name) : type_(name.starts_with("cuda") ? kCUDA : kCPU) {}
  Device(const char* name) : Device(std::string(name)) {}

  DeviceType type() const { return type_; }
  DeviceIndex index() const { return is_cuda() ? 0 : -1; }
  bool has_index() const { return is_cuda(); }
  bool is_cuda() const { return type_ == kCUDA; }
  bool is_cpu() const { return type_ == kCPU; }
  std::string str() const { return is_cuda() ? "cuda:0" : "cpu"; }
  bool operator==(const Device&) const = default;

 private:
  DeviceType type_;
};
std::ostream& operator<<(std::ostream& out, Device device);

enum class Layout : int8_t { Strided };
constexpr Layout kStrided = Layout::Strided;
enum class MemoryFormat : int8_t { Contiguous, Preserve, ChannelsLast, ChannelsLast3d };

struct TensorOptions {
  TensorOptions() = default;
  TensorOptions(ScalarType type) : given_dtype(type) {}
  TensorOptions(TypeMeta meta) : given_dtype(meta.type) {}
  TensorOptions(Device device) : given_device(device) {}
  TensorOptions(DeviceType type) : given_device(type) {}

  TensorOptions dtype(ScalarType type) const { return With(&TensorOptions::given_dtype, type); }
  template <typename T>
  TensorOptions dtype() const {
    return dtype(CppTypeToScalarType<T>::value);
  }
  TensorOptions device(Device device) const { return With(&TensorOptions::given_device, device); }
  TensorOptions device(DeviceType type, int index) const { return device(Device(type, index)); }
  TensorOptions memory_format(MemoryFormat format) const {
    return With(&TensorOptions::given_format, format);
  }
  TensorOptions layout(Layout) const { return *this; }
  TensorOptions requires_grad(bool) const { return *this; }
  TensorOptions pinned_memory(bool) const { return *this; }

  TypeMeta dtype() const { return {given_dtype.value_or(kFloat)}; }
  Device device() const { return given_device.value_or(kCPU); }

  std::optional<ScalarType> given_dtype;
  std::optional<Device> given_device;
  std::optional<MemoryFormat> given_format;

 private:
  template <typename T>
  TensorOptions With(std::optional<T> TensorOptions::*member, T value) const {
    TensorOptions changed = *this;
    changed.*member = value;
    return changed;
  }
};
inline TensorOptions dtype(ScalarType type) { return type; }
template <typename T>
TensorOptions dtype() {
  return CppTypeToScalarType<T>::value;
}
inline TensorOptions device(Device device) { return device; }
inline TensorOptions requires_grad(bool = true) { return {}; }

// `Tensor::type` returns this type.
struct DeprecatedTypeProperties {
  operator TensorOptions() const { return options; }
  bool is_cuda() const { return options.device().is_cuda(); }
  ScalarType scalarType() const { return options.dtype(); }
  bool operator==(const DeprecatedTypeProperties& other) const {
    return is_cuda() == other.is_cuda() && scalarType() == other.scalarType();
  }

  TensorOptions options;
};

class Scalar {
 public:
  Scalar() = default;
  template <typename T>
  requires std::is_arithmetic_v<T> Scalar(T value)
      : integral_(std::is_integral_v<T>), value_(value) {}

  template <typename T>
  T to() const {
    return static_cast<T>(value_);
  }
  float toFloat() const { return to<float>(); }
  double toDouble() const { return to<double>(); }
  int toInt() const { return to<int>(); }
  int64_t toLong() const { return to<int64_t>(); }
  bool toBool() const { return to<bool>(); }
  bool isFloatingPoint() const { return !integral_; }

 private:
  bool integral_ = true;
  long double value_ = 0;  // It holds every double and every 64-bit integer exactly.
};

// This view does not own its elements.
template <typename T>
class ArrayRef {
 public:
  using value_type = T;

  ArrayRef() = default;
  ArrayRef(const T* first, size_t count) : data_(first), size_(count) {}
  ArrayRef(const T* first, const T* last) : ArrayRef(first, static_cast<size_t>(last - first)) {}
  ArrayRef(const T& one) : ArrayRef(&one, 1) {}
  ArrayRef(const std::initializer_list<T>& items) : ArrayRef(items.begin(), items.size()) {}
  ArrayRef(const std::vector<T>& items) : ArrayRef(items.data(), items.size()) {}
  template <size_t kCount>
  ArrayRef(const std::array<T, kCount>& items) : ArrayRef(items.data(), kCount) {}
  template <size_t kCount>
  ArrayRef(const T (&items)[kCount]) : ArrayRef(items, kCount) {}

  const T* data() const { return data_; }
  const T* begin() const { return data_; }
  const T* end() const { return data_ + size_; }
  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  const T& operator[](size_t i) const { return data_[i]; }
  const T& at(size_t i) const { return data_[i]; }
  const T& front() const { return data_[0]; }
  const T& back() const { return data_[size_ - 1]; }
  std::vector<T> vec() const { return std::vector<T>(begin(), end()); }
  ArrayRef slice(size_t first, size_t count) const { return ArrayRef(data_ + first, count); }
  ArrayRef slice(size_t first) const { return slice(first, size_ - first); }
  bool equals(ArrayRef other) const {
    return std::equal(begin(), end(), other.begin(), other.end());
  }
  friend bool operator==(ArrayRef a, ArrayRef b) { return a.equals(b); }

 private:
  const T* data_ = nullptr;
  size_t size_ = 0;
};
using IntArrayRef = ArrayRef<int64_t>;
std::ostream& operator<<(std::ostream& out, IntArrayRef sizes);

template <typename T, unsigned kInline = 0>
using SmallVector = std::vector<T>;
using DimVector = std::vector<int64_t>;

}  // namespace c10
