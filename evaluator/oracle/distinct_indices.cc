#include "evaluator/oracle/distinct_indices.h"

#include <c10/core/InferenceMode.h>

#include "common/base/random.h"
#include "evaluator/oracle/torch_values.h"

namespace warpsmith {
namespace {

// Returns one pseudo-random sort key per element. Products wrap around on every device.
at::Tensor ShuffleKeys(const at::Tensor& like, uint64_t seed) {
  at::Tensor keys = at::arange(like.numel(), like.options()).view(like.sizes());
  for (uint64_t round = 0; round < 3; ++round) {
    keys = keys.mul_(static_cast<int64_t>(MixSeed({seed, round}) | 1))
               .add_(static_cast<int64_t>(MixSeed({round, seed, 1})));
    keys = keys.bitwise_xor(keys.bitwise_right_shift(32).bitwise_and_(int64_t{0xFFFFFFFF}));
  }
  return keys;
}

}  // namespace

Status MakeDistinct(const Values& inputs, size_t input, int64_t count, uint64_t seed) {
  c10::InferenceMode inference;
  try {
    const at::Tensor& x = TensorOf(inputs, input);
    if (x.numel() == 0) return {};
    // Adding each element's rank makes a sorted group strictly increasing.
    const at::Tensor sorted = std::get<0>(x.reshape({-1, count}).to(at::kLong).sort(-1));
    const at::Tensor increasing = sorted + at::arange(count, sorted.options());
    const at::Tensor order = ShuffleKeys(sorted, MixSeed({seed, input})).argsort(int64_t{-1});
    x.copy_(increasing.gather(-1, order).view(x.sizes()));
    return {};
  } catch (const std::exception& exception) {
    return Wrap(FromException(exception), "drawing distinct indices");
  }
}

}  // namespace warpsmith
