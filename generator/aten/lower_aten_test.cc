#include "generator/aten/lower_aten.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

using fusion::Node;

Task RowsTask() {
  return {
      .inputs = {{.name = "x", .shape = {"rows", "cols"}}},
      .outputs = {{.name = "y", .shape = {"rows", "cols"}}},
      .host_cases = {{.dims = {{"rows", 4}, {"cols", 6}}}, {.dims = {{"rows", 3}, {"cols", 5}}}}};
}

// The tracer writes these nodes for the numerator of a softmax.
Json SoftmaxTrace() {
  return Json::parse(R"({"outputs": [3], "nodes": [
    {"operation": "input", "origin": "", "arguments": {"name": "x", "strides": null},
     "results": [{"dtype": "float32", "shape": ["rows", "cols"]}]},
    {"operation": "amax", "origin": "softmax",
     "arguments": {"self": {"tensor": 0}, "dim": [{"integer": -1}], "keepdim": true},
     "results": [{"dtype": "float32", "shape": ["rows", 1]}]},
    {"operation": "sub", "origin": "softmax",
     "arguments": {"self": {"tensor": 0}, "other": {"tensor": 1}, "alpha": {"integer": 1}},
     "results": [{"dtype": "float32", "shape": ["rows", "cols"]}]},
    {"operation": "exp", "origin": "softmax", "arguments": {"self": {"tensor": 2}},
     "results": [{"dtype": "float32", "shape": ["rows", "cols"]}]}]})");
}

Error ErrorWith(const char* pointer, const Json& value) {
  Json trace = SoftmaxTrace();
  trace[Json::json_pointer(pointer)] = value;
  const auto graph = LowerAten(RowsTask(), trace);
  return graph ? Error{} : graph.error();
}

TEST(LowerAten, SoftmaxSubtractsTheBroadcastMaximumOfTheSameNode) {
  const fusion::Graph graph = LowerAten(RowsTask(), SoftmaxTrace()).value();
  const Node& exponential = graph[graph.outputs().at(0).node];
  const Node& difference = graph[exponential.operands.at(0)];
  const Node& broadcast = graph[difference.operands.at(1)];
  const Node& maximum = graph[broadcast.operands.at(0)];
  EXPECT_EQ(exponential.name + difference.name + maximum.name, "expsubmax");
  EXPECT_EQ(broadcast.kind, Node::Kind::kView);
  EXPECT_EQ(maximum.operands.at(0), difference.operands.at(0));
  EXPECT_EQ(graph.size(), 5);
}

TEST(LowerAten, NamesAnUnsupportedOperationAndItsOrigin) {
  EXPECT_EQ(
      ErrorWith("/nodes/3/operation", "digamma"),
      (Error{ErrorCode::kInvalidInput, "the operation digamma (in softmax) is not supported"}));
  EXPECT_EQ(ErrorWith("/nodes/3/results/0/dtype", "complex64").message,
            "the dtype complex64 is not supported");
  EXPECT_EQ(ErrorWith("/refusal", "a reason"), (Error{ErrorCode::kInvalidInput, "a reason"}));
}

TEST(LowerAten, RefusesAShapeThatHoldsForOneCaseOnly) {
  EXPECT_THAT(ErrorWith("/nodes/3/results/0/shape/1", 6).message,
              testing::HasSubstr("between the cases"));
  EXPECT_THAT(ErrorWith("/outputs/0", 1).message, testing::HasSubstr("declared dtype or shape"));
}

TEST(LowerAten, ReportsMalformedJsonAsCorrupt) {
  EXPECT_EQ(LowerAten(RowsTask(), Json()).error().code, ErrorCode::kCorrupt);
  for (const auto& [pointer, value] : std::vector<std::pair<const char*, Json>>{
           {"/nodes/1/arguments/self/tensor", 1},
           {"/nodes/1/results/0", nullptr},
           {"/nodes/1/results/0/shape/0", "depth"},
           {"/nodes/1/results/0/shape/0", Json::array({"power", 2, 3})},
           {"/nodes/2/arguments/alpha", {{"real", Json::array({"exp"})}}},
           {"/outputs/0", -1}})
    EXPECT_EQ(ErrorWith(pointer, value).code, ErrorCode::kCorrupt) << pointer;
}

}  // namespace
}  // namespace warpsmith
