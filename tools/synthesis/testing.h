// Helpers for the tests of this folder.
#pragma once

#include <gtest/gtest.h>

#include <string>

#include "common/suite/suite_file.h"
#include "tools/synthesis/canonical_graph.h"

namespace warpsmith::synthesis {

// `body` may use the tensors x, y, w and b, the scalar s and the size n.
inline CanonicalGraph GraphOfBody(const std::string& body) {
  const auto graph = CanonicalGraphOf(
      "def reference(x: Tensor, y: Tensor, w: Tensor, b: Tensor, s: float, n: int) -> Tensor:\n" +
      body);
  EXPECT_TRUE(graph) << body << ": " << graph.error().message;
  return graph.value_or(CanonicalGraph{});
}

inline CanonicalGraph GraphOfExpression(const std::string& expression) {
  return GraphOfBody("    return " + expression + "\n");
}

inline Result<Suite> ParseSynthesizedSuite(const std::string& text) {
  return ParseSuite(text, "synthesized", [](const std::string& name) -> Result<std::string> {
    return Fail(ErrorCode::kNotFound, name);
  });
}

}  // namespace warpsmith::synthesis
