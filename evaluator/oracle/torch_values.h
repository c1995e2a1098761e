// Values from the inside, for the .cc files of this folder that use libtorch.
#pragma once

#include <ATen/ATen.h>

#include <vector>

#include "common/base/result.h"
#include "evaluator/oracle/values.h"

namespace warpsmith {

struct ValuesImpl {
  std::vector<at::Tensor> tensors;
};

at::ScalarType ScalarTypeOf(Dtype dtype);

// libtorch can copy and convert fp8, uint16, uint32 and uint64, but has few other operations for
// them. This returns fp8 as float32, uint16 and uint32 as int64, and the bits of uint64 as int64.
// It returns a tensor of any other type itself.
at::Tensor Computable(const at::Tensor& tensor);
// Writes what was computed from Computable(to) back to `to`. fp8 saturates.
void StoreComputed(const at::Tensor& to, const at::Tensor& computed);
// Returns a view of the elements as signed integers of their size.
at::Tensor BitsOf(const at::Tensor& tensor);

// What a library exception means here, one line.
Error FromException(const std::exception& exception);

inline const at::Tensor& TensorOf(const Values& values, size_t index) {
  return values.impl().tensors.at(index);
}
inline Values MakeValues(std::vector<at::Tensor> tensors) {
  return Values(std::make_shared<const ValuesImpl>(ValuesImpl{std::move(tensors)}));
}

}  // namespace warpsmith
