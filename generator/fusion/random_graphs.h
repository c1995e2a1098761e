// Seeded random graphs, for tests of the generator. Pure.
#pragma once

#include <cstdint>

#include "common/model/tasks/task.h"
#include "generator/fusion/graph.h"

namespace warpsmith::fusion {

struct TestProblem {
  Graph graph;
  Task task;
};

// Returns a task for a graph over the dimensions `a`, `b` and `c`. It forbids library steps. Its
// train case has sizes that suit vectors, and its edge case has odd ones.
TestProblem ProblemOf(Graph graph, const Dims& train = {{"a", 4}, {"b", 16}, {"c", 32}});

// Returns a well-conditioned float32 graph of up to six operations with one or two outputs.
TestProblem RandomProblem(uint64_t seed);

}  // namespace warpsmith::fusion
