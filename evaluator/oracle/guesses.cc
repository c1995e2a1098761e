#include "evaluator/oracle/guesses.h"

#include <algorithm>
#include <cmath>
#include <limits>

#include "evaluator/oracle/torch_values.h"

namespace warpsmith {
namespace {

constexpr int64_t kSample = 1 << 16;  // elements that tell how far off a guess is in general

}  // namespace

Values GuessedElsewhere(const Values& right, size_t index, const Values& guess) {
  c10::InferenceMode inference;
  const at::Tensor& truth = TensorOf(right, index);
  const at::Tensor& guessed = TensorOf(guess, 0);
  if (truth.numel() == 0) return guess;
  // What is no number is far off.
  const at::Tensor off = (truth.to(at::kDouble) - guessed.to(at::kDouble))
                             .abs_()
                             .nan_to_num_(std::numeric_limits<double>::infinity());
  const at::Tensor flat = off.reshape({-1});
  const int64_t step = (flat.numel() + kSample - 1) / kSample;
  const at::Tensor sample = flat.slice(0, 0, flat.numel(), step);
  const at::Tensor wrong = sample.masked_select(sample > 0);
  if (wrong.numel() == 0) return guess;
  // Strictly farther: where all are equally far, as of a bool, none is written right.
  const auto done =
      static_cast<int64_t>(std::ceil(kShareDone * static_cast<double>(wrong.numel())));
  const at::Tensor least = std::get<0>(wrong.kthvalue(wrong.numel() - done + 1));
  const at::ScalarType type = guessed.scalar_type();
  return MakeValues({at::where(off > least, BitsOf(truth.to(type)), BitsOf(guessed)).view(type)});
}

GuessErrors CountGuessErrors(const Values& right, const Values& guess, double atol, double rtol) {
  const c10::InferenceMode inference;
  const at::Tensor truth = TensorOf(right, 0).to(at::kDouble);
  const at::Tensor off = (truth - TensorOf(guess, 0)).abs_();
  const at::Tensor excess = (off - truth.abs().mul_(rtol).add_(atol)).relu_();
  return {.elements = truth.numel(),
          .wrong = off.count_nonzero().item<int64_t>(),
          .far = excess.count_nonzero().item<int64_t>()};
}

double MedianOf(const Values& values, size_t index) {
  const c10::InferenceMode inference;
  return TensorOf(values, index).median().item<double>();
}

bool HasNan(const Values& values, size_t index) {
  c10::InferenceMode inference;
  const at::Tensor& tensor = TensorOf(values, index);
  return tensor.is_floating_point() && Computable(tensor).isnan().any().item<bool>();
}

}  // namespace warpsmith
