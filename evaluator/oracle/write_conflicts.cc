#include "evaluator/oracle/write_conflicts.h"

#include <span>
#include <string_view>
#include <vector>

#include "evaluator/oracle/operator_observer.h"
#include "evaluator/oracle/torch_values.h"

namespace warpsmith {
namespace {

// One overwriting operation, element by element.
struct IndexedWrite {
  at::Tensor targets;  // These are the flat positions that it writes.
  at::Tensor values;
  std::vector<at::Tensor> indices;
};

// Returns the operation's writes, or nothing if it accumulates, writes one scalar or is of another
// kind. The targets come from reading a tensor of positions with the same indices.
std::optional<IndexedWrite> WritesOf(std::string_view name, std::span<const c10::IValue> in) {
  const bool along_axis = (name == "index_copy" || name == "scatter") && in.size() == 4;
  const bool puts = (name == "index_put" || name == "put") && in.size() == 4;
  if (along_axis ? !in[3].isTensor() || !in[1].isInt() : !puts || in[3].toBool())
    return std::nullopt;
  const at::Tensor& self = in[0].toTensor();
  const at::Tensor positions =
      at::arange(self.numel(), self.options().dtype(at::kLong)).view(self.sizes());
  if (name == "put")
    return {{positions.take(in[1].toTensor()), in[2].toTensor(), {in[1].toTensor()}}};
  if (name == "index_put") {
    const auto list = in[1].toOptionalTensorList();
    IndexedWrite write{.targets = positions.index(list)};
    write.values = at::empty(write.targets.sizes(), self.options()).copy_(in[2].toTensor());
    for (const std::optional<at::Tensor>& index : list.vec())
      if (index && index->defined()) write.indices.push_back(*index);
    return write;
  }
  const at::Tensor &index = in[2].toTensor(), &source = in[3].toTensor();
  if (name == "index_copy")
    return {{positions.index_select(in[1].toInt(), index), source, {index}}};
  return {{positions.gather(in[1].toInt(), index),
           source.as_strided(index.sizes(), source.strides()),
           {index}}};
}

bool Conflicts(const IndexedWrite& write) {
  if (write.targets.numel() < 2) return false;
  const auto [targets, order] = write.targets.reshape({-1}).sort();
  const at::Tensor values = Computable(write.values).reshape({-1}).index_select(0, order);
  return ((targets.slice(0, 1) == targets.slice(0, 0, -1)) &
          (values.slice(0, 1) != values.slice(0, 0, -1)))
      .any()
      .item<bool>();
}

}  // namespace

std::optional<WriteConflict> FindWriteConflict(const Values& inputs,
                                               const std::function<void()>& run) {
  std::optional<WriteConflict> found;
  ObserveOperators(run, [&](std::string_view name, std::span<const c10::IValue> arguments) {
    const auto write = found ? std::nullopt : WritesOf(name, arguments);
    if (!write || !Conflicts(*write)) return;
    found = {.operation = std::string(name)};
    for (const at::Tensor& index : write->indices)
      for (size_t i = 0; i < inputs.size(); ++i)
        if (index.storage().data() == TensorOf(inputs, i).storage().data()) found->input = i;
  });
  return found;
}

}  // namespace warpsmith
