// Stand-ins for the factories, operators and indexing helpers in the namespaces at and torch.
#pragma once

#include "checks.h"
#include "tensor.h"

namespace at {

#define WARPSMITH_FUNCTION(name)                                                           \
  inline Tensor name(const Value& first, WARPSMITH_PARAMETERS) {                           \
    return warpsmith_torch::CallOperator(#name, {&first, WARPSMITH_ARGUMENTS}).AsTensor(); \
  }
#define WARPSMITH_FUNCTION_OF_METHOD(name)                     \
  inline auto name(const Tensor& self, WARPSMITH_PARAMETERS) { \
    return self.name(a, b, c, d, e, f, g, h);                  \
  }

WARPSMITH_FUNCTIONS(WARPSMITH_FUNCTION)
WARPSMITH_OPERATORS_WITH_IN_PLACE(WARPSMITH_FUNCTION_OF_METHOD)
WARPSMITH_OPERATORS(WARPSMITH_FUNCTION_OF_METHOD)
WARPSMITH_PAIR_OPERATORS(WARPSMITH_FUNCTION_OF_METHOD)
WARPSMITH_LIST_OPERATORS(WARPSMITH_FUNCTION_OF_METHOD)

inline Tensor max(const Tensor& self) { return self.max(); }
inline Tensor min(const Tensor& self) { return self.min(); }
inline Tensor max(const Tensor& self, const Tensor& other) { return self.max(other); }
inline Tensor min(const Tensor& self, const Tensor& other) { return self.min(other); }
inline TensorPair max(const Tensor& self, int64_t dim, bool keepdim = false) {
  return self.max(dim, keepdim);
}
inline TensorPair min(const Tensor& self, int64_t dim, bool keepdim = false) {
  return self.min(dim, keepdim);
}

inline int64_t maybe_wrap_dim(int64_t dim, int64_t rank, bool wrap_scalar = true) {
  if (rank == 0 && wrap_scalar) rank = 1;
  TORCH_CHECK_INDEX(-rank <= dim && dim < rank,
                    "Dimension out of range (expected to be in range of [", -rank, ", ", rank - 1,
                    "], but got ", dim, ")");
  return dim < 0 ? dim + rank : dim;
}

// Returns a CPU tensor with a copy of host memory.
Tensor from_blob(const void* data, const Value& sizes, const TensorOptions& options = {});

#define WARPSMITH_BINARY_OPERATOR(op, name, reversed)                               \
  inline Tensor operator op(const Tensor& a, const Tensor& b) { return a.name(b); } \
  inline Tensor operator op(const Tensor& a, Scalar b) { return a.name(b); }        \
  inline Tensor operator op(Scalar a, const Tensor& b) { return reversed; }
WARPSMITH_BINARY_OPERATOR(+, add, b.add(a))
WARPSMITH_BINARY_OPERATOR(-, sub, b.neg().add(a))
WARPSMITH_BINARY_OPERATOR(*, mul, b.mul(a))
WARPSMITH_BINARY_OPERATOR(/, div, b.reciprocal().mul(a))
WARPSMITH_BINARY_OPERATOR(==, eq, b.eq(a))
WARPSMITH_BINARY_OPERATOR(!=, ne, b.ne(a))
WARPSMITH_BINARY_OPERATOR(<, lt, b.gt(a))
WARPSMITH_BINARY_OPERATOR(>, gt, b.lt(a))
WARPSMITH_BINARY_OPERATOR(<=, le, b.ge(a))
WARPSMITH_BINARY_OPERATOR(>=, ge, b.le(a))

namespace indexing {
using TensorIndex = Value;
constexpr std::nullopt_t None = std::nullopt;
extern const Value Ellipsis;
Value Slice(const Value& start = None, const Value& stop = None, const Value& step = None);
}  // namespace indexing

// Nothing is differentiated in a recording, so these guards have no effect.
struct NoGradGuard {};
struct InferenceMode {
  explicit InferenceMode(bool = true) {}
};

}  // namespace at

namespace c10 {
using at::maybe_wrap_dim;
}
