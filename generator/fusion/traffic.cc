#include "generator/fusion/traffic.h"

#include <algorithm>

#include "common/model/tasks/plan.h"
#include "common/model/tensors/dtype.h"

namespace warpsmith::fusion {
namespace {

double Elements(const Shape& shape, const Target& target) {
  return static_cast<double>(target.Typical(Product(shape)));
}

double Bytes(const Node& node, const Target& target) {
  return Elements(node.shape, target) * static_cast<double>(SizeOf(node.dtype));
}

double Multiplications(const Graph& graph, const Node& step, const Target& target) {
  const auto operand = [&](size_t i) -> const Shape& { return graph[step.operands[i]].shape; };
  const auto size = [&](const Index& index) { return static_cast<double>(target.Typical(index)); };
  const double results = Elements(step.shape, target);
  if (step.kind == Node::Kind::kMatmul)
    return results * size(operand(step.op == LibraryOp::kAddmm ? 1 : 0).back());
  if (step.kind == Node::Kind::kAttention)
    return (Elements(operand(0), target) + results) * size(operand(1).end()[-2]);
  // Each element on the side of the weight's first axis meets all of the weight's other axes.
  const double taps = Elements(operand(1), target) / std::max(1.0, size(operand(1)[0]));
  return taps * (IsTransposed(step.op) ? Elements(operand(0), target) : results);
}

}  // namespace

Traffic LibraryTraffic(const Graph& graph, NodeId step, const Target& target) {
  const Node& node = graph[step];
  Traffic traffic{.name = ToString(node.op),
                  .written_bytes = Bytes(node, target),
                  .product_flops = 2 * Multiplications(graph, node, target),
                  .product_dtype = node.dtype};
  for (const NodeId operand : std::set(node.operands.begin(), node.operands.end()))
    traffic.read_bytes += Bytes(graph[operand], target);
  return traffic;
}

void TrafficCounter::Count(ValueId id) {
  if (!stopped_) emitted_.emplace(pass_, id);
}

void TrafficCounter::CountUpdates(const Store& store) {
  if (stopped_) return;
  updated_bytes_ += Elements({group_->extents.at("row"), group_->extents.at("col")}, *target_) *
                    static_cast<double>(SizeOf((*graph_)[store.node].dtype));
}

double TrafficCounter::Evaluations(const Value& value) const {
  double count = 1;
  for (const std::string& variable : value.variables)
    count *= static_cast<double>(target_->Typical(group_->extents.at(variable)));
  return count;
}

Traffic TrafficCounter::Total(std::string name) const {
  Traffic traffic{
      .name = std::move(name), .read_bytes = updated_bytes_, .written_bytes = updated_bytes_};
  const Values& values = group_->values;
  std::map<std::pair<int, NodeId>, double> elements;
  for (const auto& [pass, id] : emitted_)
    (values[id].kind == Value::Kind::kLoad ? elements[{pass, values[id].node}] : traffic.flops) +=
        Evaluations(values[id]);
  for (const auto& [key, count] : elements) {
    const Node& node = (*graph_)[key.second];
    traffic.read_bytes +=
        std::min(Bytes(node, *target_), count * static_cast<double>(SizeOf(node.dtype)));
  }
  for (const NodeId written : group_->Writes())
    traffic.written_bytes += Bytes((*graph_)[written], *target_);
  for (const ValueId id : values.Reachable(group_->Roots(), true))
    if (values[id].kind == Value::Kind::kRow || values[id].kind == Value::Kind::kWindow)
      traffic.flops += Evaluations(values[values[id].operands[0]]);
  if (group_->kind != Group::Kind::kMatmul) return traffic;
  const auto& extents = group_->extents;
  (tensor_cores_ ? traffic.product_flops : traffic.flops) +=
      2 *
      Elements({extents.at("batch"), extents.at("m"), extents.at("n"), extents.at("k")}, *target_);
  traffic.product_dtype =
      tensor_cores_.value_or((*graph_)[(*graph_)[group_->anchor].operands[0]].dtype);
  return traffic;
}

}  // namespace warpsmith::fusion
