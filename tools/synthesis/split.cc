#include "tools/synthesis/split.h"

#include "common/base/random.h"

namespace warpsmith::synthesis {

const char* SplitName(Split split) {
  return split == Split::kTrain ? "train" : split == Split::kTest ? "test" : "pairs";
}

bool IsHeldOutPair(std::string_view producer, std::string_view consumer) {
  return MixSeed({NameHash(producer), NameHash(consumer)}) % 50 == 0;
}

Split SplitOf(const CanonicalGraph& graph) {
  for (const CanonicalOperator& consumer : graph)
    for (const CanonicalEdge& edge : consumer.operands)
      if (IsHeldOutPair(graph[edge.producer].name, consumer.name)) return Split::kPairs;
  return GraphHash(graph) % 20 == 0 ? Split::kTest : Split::kTrain;
}

}  // namespace warpsmith::synthesis
