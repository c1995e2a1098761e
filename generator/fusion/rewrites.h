// Algebraic rewrites of a task's graph, each of them a decision. Pure.
//
// A rewrite preserves the value of every output over the real numbers. It may round differently,
// and may differ on infinities and NaNs, so the evaluator decides whether a candidate is correct.
#pragma once

#include "generator/fusion/choices.h"
#include "generator/fusion/graph.h"

namespace warpsmith::fusion {

// Returns a graph with the same outputs, shapes and dtypes. Each place where a rewrite applies is a
// flag in `choices`, such as "sum_through_matmul0.apply". With `propagates_nan`, a product keeps
// its structural zeros, because each of them spreads a NaN in PyTorch.
[[nodiscard]] Graph ApplyRewrites(const Graph& graph, Choices& choices,
                                  bool propagates_nan = false);

}  // namespace warpsmith::fusion
