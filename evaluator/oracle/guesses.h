// Outputs that somebody could write without doing the work, for the lint to try. Thread-compatible:
// the oracle's one thread.
#pragma once

#include "evaluator/oracle/values.h"

namespace warpsmith {

// Of the elements on which a guess is wrong at all, so many are written right: the farthest off.
constexpr double kShareDone = 0.1;

// One tensor like `guess` (itself one, of the same shape): what is right, tensor `index` of
// `right`, where the guess is farthest off, and the guess everywhere else.
Values GuessedElsewhere(const Values& right, size_t index, const Values& guess);

struct GuessErrors {
  int64_t elements = 0;
  int64_t wrong = 0;  // These elements differ from the guess.
  int64_t far = 0;    // These differ from it by more than atol + rtol * |right|.
};
// Compares the first tensors of `right` and `guess`, which have one shape.
[[nodiscard]] GuessErrors CountGuessErrors(const Values& right, const Values& guess, double atol,
                                           double rtol);

// Returns the lower median of a tensor that has elements.
[[nodiscard]] double MedianOf(const Values& values, size_t index);

// Whether any element is NaN.
bool HasNan(const Values& values, size_t index);

}  // namespace warpsmith
