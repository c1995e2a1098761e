// Writes a typed graph as a task of a suite file (docs/tasks.md). Pure.
#pragma once

#include <string>
#include <vector>

#include "tools/synthesis/cases.h"
#include "tools/synthesis/typed_graph.h"

namespace warpsmith::synthesis {

// Returns the TorchScript function `reference`, with one statement per operator.
[[nodiscard]] std::string ReferenceText(const TypedGraph& graph);

// Returns one reference for each way to remove one operator, which is to replace it by one of its
// operands. They have the parameters of ReferenceText.
[[nodiscard]] std::vector<std::string> AblatedReferences(const TypedGraph& graph);

// Returns a reference that rounds each operator's result to float32 when it runs in float64. Its
// error stands for that of float32 libraries, whose results differ between CPUs.
[[nodiscard]] std::string RoundedReference(const TypedGraph& graph);

// Returns an element of a suite's `tasks`. Its id consists of the operators' names and of `hash`.
[[nodiscard]] std::string TaskEntry(const TypedGraph& graph, const GraphCases& cases, uint64_t hash,
                                    const std::string& split);

// Returns the text of a suite up to its first task.
[[nodiscard]] std::string SuiteHeader(const std::string& name);

}  // namespace warpsmith::synthesis
