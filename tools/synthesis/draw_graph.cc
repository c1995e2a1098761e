#include "tools/synthesis/draw_graph.h"

#include <array>
#include <utility>

#include "tools/synthesis/operators.h"

namespace warpsmith::synthesis {
namespace {

// Short graphs are drawn less often, because few distinct ones exist.
constexpr std::array<double, kMaxOperators> kOperatorCountWeights = {3, 17, 30, 27, 23};
// The entries are for a matrix, a sequence, a signal, an image and a volume.
constexpr std::array<double, 5> kInputLayoutWeights = {42, 17, 8, 27, 6};

struct Family {
  bool (*draw)(GraphBuilder&);
  double first_weight;  // Networks tend to start a block with a product or a convolution.
  double later_weight;
};

// Multiplying by a scalar suits every tensor, so drawing always ends.
constexpr auto kFamilies = std::to_array<Family>({
    {DrawActivation, 18, 28},
    {DrawClamp, 2, 5},
    {DrawScalarArithmetic, 3, 7},
    {DrawBroadcast, 6, 9},
    {DrawBinary, 5, 11},
    {DrawReduction, 6, 13},
    {DrawScan, 1, 1},
    {DrawSoftmax, 3, 5},
    {DrawNorm, 7, 9},
    {DrawLayout, 6, 7},
    {DrawPooling, 3, 5},
    {DrawProduct, 20, 6},
    {DrawConvolution, 40, 7},
});

Shape DrawInputShape(GraphBuilder& builder) {
  Shape shape;
  const auto add = [&](const std::string& name, std::initializer_list<int64_t> gpu,
                       std::initializer_list<int64_t> host) {
    shape.push_back(builder.AddDimension({.name = name,
                                          .gpu = builder.Pick(gpu),
                                          .host = builder.Pick(host),
                                          .channels = name == "channels"}));
  };
  const size_t layout = builder.random().Weighted(kInputLayoutWeights);
  if (layout == 0) {
    add("rows", {1024}, {16});
    add("cols", {768, 1024, 2048, 4096}, {192, 256, 320});
    return shape;
  }
  add("batch", {8}, {2});
  if (layout == 1) {
    add("length", {256, 512, 1024}, {24, 32});
    add("features", {256, 512, 1024}, {48, 64});
    return shape;
  }
  add("channels", {16, 32, 64}, {8});
  if (layout == 2) {
    add("length", {1024, 2048, 4096}, {192, 256});
  } else if (layout == 3) {
    add("height", {32, 64, 96}, {12, 16});
    add("width", {32, 64, 128}, {16, 20});
  } else {
    add("depth", {16}, {6});
    add("height", {16, 32}, {8});
    add("width", {32}, {8, 10});
  }
  return shape;
}

}  // namespace

TypedGraph DrawGraph(Random& random) {
  GraphBuilder builder(random, 1 + random.Weighted(kOperatorCountWeights));
  const Shape shape = DrawInputShape(builder);
  builder.MoveHead(random.Chance(0.12) ? builder.AddUniformInput("x", shape, 0.25, 2)
                                       : builder.AddNormalInput("x", shape));
  while (builder.missing_operators() > 0) {
    const bool first = builder.graph().operators.empty();
    std::array<double, kFamilies.size()> weights{};
    for (size_t i = 0; i < weights.size(); ++i)
      weights[i] = first ? kFamilies[i].first_weight : kFamilies[i].later_weight;
    GraphBuilder extended = builder;
    if (kFamilies[random.Weighted(weights)].draw(extended)) builder = std::move(extended);
  }
  return builder.graph();
}

}  // namespace warpsmith::synthesis
