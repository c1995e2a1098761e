// Counts the bytes and the arithmetic of a candidate's launches in the first train case. Pure.
//
// A launch reads each element of a buffer at most once per pass over its rows, as if the caches
// served every other access. A row that two passes load therefore counts twice. A library step
// reads its operands and writes its result once.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "generator/fusion/groups.h"
#include "generator/fusion/target.h"

namespace warpsmith::fusion {

struct Traffic {
  std::string name;  // The kernel or the library routine.
  double read_bytes = 0;
  double written_bytes = 0;
  double flops = 0;  // Each element-wise operation counts as one.
  // A library step or a tensor-core kernel has a product. It counts two flops per multiplication.
  double product_flops = 0;
  Dtype product_dtype = Dtype::kFloat32;
};

[[nodiscard]] Traffic LibraryTraffic(const Graph& graph, NodeId step, const Target& target);

// Follows the statements that a kernel writer emits.
class TrafficCounter {
 public:
  // The arguments outlive this.
  TrafficCounter(const Graph& graph, const Group& group, const Target& target)
      : graph_(&graph), group_(&group), target_(&target) {}

  // Starts another loop over the row, whose loads and operations count again.
  void BeginPass() { pass_ += stopped_ ? 0 : 1; }
  // Counts a load or an operation, unless the current pass already has it.
  void Count(ValueId id);
  // Counts a buffer of partial sums that the kernel updates in memory once per element.
  void CountUpdates(const Store& store);
  // Ignores all later statements, which belong to the path for other sizes.
  void Stop() { stopped_ = true; }
  void UseTensorCores(Dtype operands) { tensor_cores_ = operands; }

  [[nodiscard]] Traffic Total(std::string name) const;

 private:
  [[nodiscard]] double Evaluations(const Value& value) const;

  const Graph* graph_;
  const Group* group_;
  const Target* target_;
  int pass_ = 0;
  bool stopped_ = false;
  std::optional<Dtype> tensor_cores_;
  double updated_bytes_ = 0;
  std::set<std::pair<int, ValueId>> emitted_;
};

}  // namespace warpsmith::fusion
