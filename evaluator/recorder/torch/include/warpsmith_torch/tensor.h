// The stand-in for at::Tensor.
#pragma once

#include "operator_lists.h"
#include "value.h"

namespace warpsmith_torch {

// This is the tracer's last description of a tensor. It lives as long as the process.
struct TensorFacts {
  int64_t handle = 0;
  int64_t references = 0;
  c10::ScalarType dtype = c10::kFloat;
  bool is_cuda = false;
  int64_t storage_offset = 0;
  std::vector<int64_t> sizes;
  std::vector<int64_t> strides;
};

}  // namespace warpsmith_torch

namespace at {

using warpsmith_torch::Value;
using TensorPair = std::tuple<Tensor, Tensor>;

// A method that needs the tensor throws c10::Error if the tensor is undefined.
class Tensor {
 public:
  Tensor() = default;
  Tensor(const Tensor&) = default;
  explicit Tensor(const warpsmith_torch::TensorReference& facts) : facts_(facts) {}
  Tensor& operator=(const Tensor&) & = default;
  // As in PyTorch, an assignment to a temporary such as `x[0]` writes its elements.
  Tensor& operator=(const Tensor& source) && { return copy_(source); }
  Tensor& operator=(Scalar value) && { return fill_(value); }

  const warpsmith_torch::TensorFacts& facts() const;
  const warpsmith_torch::TensorReference& reference() const { return facts_; }
  bool defined() const { return facts_.get() != nullptr; }
  bool is_same(const Tensor& other) const { return facts_.get() == other.facts_.get(); }

  IntArrayRef sizes() const;
  IntArrayRef strides() const;
  int64_t size(int64_t dim) const;
  int64_t stride(int64_t dim) const;
  int64_t dim() const;
  int64_t ndimension() const { return dim(); }
  int64_t numel() const;
  int64_t storage_offset() const { return facts().storage_offset; }
  bool is_contiguous(MemoryFormat format = MemoryFormat::Contiguous) const;
  MemoryFormat suggest_memory_format() const;

  ScalarType scalar_type() const { return facts().dtype; }
  TypeMeta dtype() const { return {scalar_type()}; }
  int64_t element_size() const { return static_cast<int64_t>(itemsize()); }
  size_t itemsize() const { return elementSize(scalar_type()); }
  size_t nbytes() const { return itemsize() * static_cast<size_t>(numel()); }
  bool is_floating_point() const { return isFloatingType(scalar_type()); }
  bool is_cuda() const { return defined() && facts().is_cuda; }
  bool is_cpu() const { return !is_cuda(); }
  Device device() const { return is_cuda() ? kCUDA : kCPU; }
  DeviceIndex get_device() const { return device().index(); }
  Layout layout() const { return kStrided; }
  TensorOptions options() const;
  DeprecatedTypeProperties type() const { return {options()}; }
  bool requires_grad() const { return false; }

  // The address of a CUDA tensor cannot be dereferenced. A CPU tensor has real memory.
  void* data_ptr() const;
  void* mutable_data_ptr() const { return data_ptr(); }
  const void* const_data_ptr() const { return data_ptr(); }
  template <typename T>
  T* data_ptr() const {
    if constexpr (std::is_const_v<T>)
      return libtorch_has_no_data_ptr_for<T>();
    else
      return Elements<T>(-1);
  }
  template <typename T>
  T* data() const {
    return data_ptr<T>();
  }
  template <typename T>
  T* mutable_data_ptr() const {
    return data_ptr<T>();
  }
  template <typename T>
  const T* const_data_ptr() const {
    return Elements<T>(-1);
  }

  template <typename T, size_t kRank>
  TensorAccessor<T, kRank> accessor() const {
    return {Elements<T>(kRank), sizes().data(), strides().data()};
  }
  template <typename T, size_t kRank, template <typename> class Traits = DefaultPtrTraits,
            typename Index = int64_t>
  GenericPackedTensorAccessor<T, kRank, Traits, Index> packed_accessor() const {
    GenericPackedTensorAccessor<T, kRank, Traits, Index> packed{Elements<T>(kRank), {}, {}};
    for (size_t i = 0; i < kRank; ++i) {
      packed.sizes[i] = static_cast<Index>(sizes()[i]);
      packed.strides[i] = static_cast<Index>(strides()[i]);
    }
    return packed;
  }
  template <typename T, size_t kRank, template <typename> class Traits = DefaultPtrTraits>
  PackedTensorAccessor32<T, kRank, Traits> packed_accessor32() const {
    return packed_accessor<T, kRank, Traits, int>();
  }
  template <typename T, size_t kRank, template <typename> class Traits = DefaultPtrTraits>
  PackedTensorAccessor64<T, kRank, Traits> packed_accessor64() const {
    return packed_accessor<T, kRank, Traits, int64_t>();
  }

  // The candidate is rejected if the value depends on an input.
  Scalar item() const;
  template <typename T>
  T item() const {
    return item().to<T>();
  }

  Tensor cuda() const { return to(kCUDA); }
  Tensor cpu() const { return to(kCPU); }
  Tensor toType(ScalarType type) const { return to(type); }
  Tensor data() const { return detach(); }
  Tensor index(const Value& indices) const;
  Tensor& index_put_(const Value& indices, const Value& source) const;
  Tensor operator[](const Value& position) const { return index({position}); }

  Tensor max() const { return Call("max", {}).AsTensor(); }
  Tensor min() const { return Call("min", {}).AsTensor(); }
  Tensor max(const Tensor& other) const { return maximum(other); }
  Tensor min(const Tensor& other) const { return minimum(other); }
  TensorPair max(int64_t dim, bool keepdim = false) const;
  TensorPair min(int64_t dim, bool keepdim = false) const;

  Tensor operator-() const { return neg(); }
  Tensor& operator+=(const Value& other) { return add_(other); }
  Tensor& operator-=(const Value& other) { return sub_(other); }
  Tensor& operator*=(const Value& other) { return mul_(other); }
  Tensor& operator/=(const Value& other) { return div_(other); }

#define WARPSMITH_METHOD(name) \
  Tensor name(WARPSMITH_PARAMETERS) const { return Call(#name, {WARPSMITH_ARGUMENTS}).AsTensor(); }
#define WARPSMITH_IN_PLACE_METHOD(name) \
  Tensor& name(WARPSMITH_PARAMETERS) const { return Update(#name, {WARPSMITH_ARGUMENTS}); }
#define WARPSMITH_BOTH_METHODS(name) WARPSMITH_METHOD(name) WARPSMITH_IN_PLACE_METHOD(name##_)
#define WARPSMITH_PAIR_METHOD(name) TensorPair name(WARPSMITH_PARAMETERS) const;
#define WARPSMITH_LIST_METHOD(name) std::vector<Tensor> name(WARPSMITH_PARAMETERS) const;

  WARPSMITH_OPERATORS_WITH_IN_PLACE(WARPSMITH_BOTH_METHODS)
  WARPSMITH_OPERATORS(WARPSMITH_METHOD)
  WARPSMITH_METHODS(WARPSMITH_METHOD)
  WARPSMITH_IN_PLACE_METHODS(WARPSMITH_IN_PLACE_METHOD)
  WARPSMITH_PAIR_OPERATORS(WARPSMITH_PAIR_METHOD)
  WARPSMITH_LIST_OPERATORS(WARPSMITH_LIST_METHOD)

 private:
  Value Call(const char* name, std::initializer_list<const Value*> arguments) const;
  Tensor& Update(const char* name, std::initializer_list<const Value*> arguments) const;
  // A negative `rank` accepts any number of dimensions.
  void* CheckedPointer(ScalarType type, int64_t rank) const;
  template <typename T>
  T* Elements(int64_t rank) const {
    using Scalar = CppTypeToScalarType<std::remove_const_t<T>>;
    if constexpr (requires { Scalar::value; })
      return static_cast<T*>(CheckedPointer(Scalar::value, rank));
    else
      return libtorch_has_no_data_ptr_for<T>();
  }

  warpsmith_torch::TensorReference facts_;
};

using TensorList = ArrayRef<Tensor>;
std::ostream& operator<<(std::ostream& out, const Tensor& tensor);

}  // namespace at
