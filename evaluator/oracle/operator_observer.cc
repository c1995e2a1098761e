#include "evaluator/oracle/operator_observer.h"

#include <ATen/core/Tensor.h>
#include <ATen/core/dispatch/Dispatcher.h>
#include <ATen/record_function.h>

#include <algorithm>
#include <exception>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include "evaluator/oracle/work_counts.h"

namespace warpsmith {
namespace {

// libtorch's observers are plain functions, so they find theirs through this variable.
thread_local const OperatorObserver* current_observer = nullptr;

// TorchScript calls an operator with its interpreter's whole stack, which ends with the operator's
// own values.
std::span<const c10::IValue> InputsOf(const at::RecordFunction& call) {
  const std::span<const c10::IValue> stack(call.inputs().data(), call.inputs().size());
  return stack.last(std::min(stack.size(), call.num_inputs()));
}

std::span<const c10::IValue> OutputsOf(const at::RecordFunction& call) {
  const std::span<const c10::IValue> stack(call.outputs());
  return stack.last(std::min(stack.size(), call.num_outputs()));
}

std::unique_ptr<at::ObserverContext> OnOperator(const at::RecordFunction& call) {
  std::string_view name = call.name();
  if (!name.starts_with("aten::")) return nullptr;
  name.remove_prefix(std::string_view("aten::").size());
  if (name.ends_with('_')) name.remove_suffix(1);
  const at::DisableRecordFunctionGuard unobserved;
  try {
    (*current_observer)(name, InputsOf(call));
  } catch (const std::exception&) {
    return nullptr;
  }
  return nullptr;
}

struct OutermostCall : at::ObserverContext {
  uint64_t read_bytes = 0;
  std::vector<const c10::StorageImpl*> operands;
};

int& OperatorDepth() {
  thread_local int depth = 0;
  return depth;
}

void ForEachStoredTensor(const auto& values, const auto& visit) {
  const auto stored = [&](const at::Tensor& tensor) {
    // A broadcast operand has more elements than its storage.
    if (tensor.defined() && tensor.has_storage())
      visit(tensor.storage().unsafeGetStorageImpl(),
            std::min(tensor.nbytes(), tensor.storage().nbytes()));
  };
  for (const c10::IValue& value : values) {
    if (value.isTensor()) stored(value.toTensor());
    if (value.isTensorList()) std::ranges::for_each(value.toTensorVector(), stored);
  }
}

std::unique_ptr<at::ObserverContext> BeginOperator(const at::RecordFunction& call) {
  const std::string_view name = call.name();
  // On a GPU, each of these waits for one number.
  if (name == "aten::_local_scalar_dense" || name == "aten::nonzero" || name == "aten::equal" ||
      name == "aten::masked_select")
    Work().host_bytes += sizeof(int64_t);
  if (OperatorDepth()++ > 0 || name.find("empty") != std::string_view::npos) return nullptr;
  auto outermost = std::make_unique<OutermostCall>();
  const bool overwrites = name == "aten::copy_" || name == "aten::fill_" || name == "aten::zero_";
  ForEachStoredTensor(call.inputs().slice(overwrites ? 1 : 0),
                      [&](const c10::StorageImpl* storage, uint64_t bytes) {
                        outermost->operands.push_back(storage);
                        outermost->read_bytes += bytes;
                      });
  return outermost;
}

void EndOperator(const at::RecordFunction& call, at::ObserverContext* context) {
  --OperatorDepth();
  const auto* outermost = dynamic_cast<const OutermostCall*>(context);
  if (outermost == nullptr) return;
  uint64_t written_bytes = 0;
  bool view = false;
  const bool in_place = std::string_view(call.name()).ends_with('_');
  ForEachStoredTensor(call.outputs(), [&](const c10::StorageImpl* storage, uint64_t bytes) {
    view = !in_place && !outermost->operands.empty() && outermost->operands.front() == storage;
    written_bytes += bytes;
  });
  if (!view && written_bytes > 0) Work().moved_bytes += outermost->read_bytes + written_bytes;
}

struct OperatorTrace {
  const std::function<bool(std::string_view)>* is_whole = nullptr;
  std::vector<TracedOperator> operators;
  bool is_inside = false;  // The last of `operators` is running.
};

OperatorTrace& CurrentTrace() {
  thread_local OperatorTrace trace;
  return trace;
}

std::vector<TracedTensor> TracedTensors(std::span<const c10::IValue> values) {
  std::vector<TracedTensor> tensors;
  const auto add = [&](const at::Tensor& tensor) {
    if (tensor.defined() && tensor.has_storage())
      tensors.push_back({tensor.storage().data(), tensor.numel(), tensor.nbytes()});
  };
  for (const c10::IValue& value : values) {
    if (value.isTensor()) add(value.toTensor());
    if (!value.isList()) continue;
    for (const c10::IValue& item : value.toListRef())
      if (item.isTensor()) add(item.toTensor());
  }
  return tensors;
}

bool IsComposite(const at::RecordFunction& call) {
  const auto name = call.operator_name();
  const auto handle = name ? c10::Dispatcher::singleton().findOp(*name) : std::nullopt;
  return !handle || handle->hasKernelForDispatchKey(c10::DispatchKey::CompositeImplicitAutograd);
}

std::unique_ptr<at::ObserverContext> BeginTraced(const at::RecordFunction& call) {
  OperatorTrace& trace = CurrentTrace();
  std::string_view name = call.name();
  if (trace.is_inside || !name.starts_with("aten::")) return nullptr;
  name.remove_prefix(std::string_view("aten::").size());
  if (!(*trace.is_whole)(name) && IsComposite(call)) return nullptr;
  trace.operators.push_back({.name = std::string(name), .operands = TracedTensors(InputsOf(call))});
  trace.is_inside = true;
  return std::make_unique<OutermostCall>();
}

void EndTraced(const at::RecordFunction& call, at::ObserverContext* context) {
  if (context == nullptr) return;
  OperatorTrace& trace = CurrentTrace();
  trace.is_inside = false;
  TracedOperator& traced = trace.operators.back();
  traced.results = TracedTensors(OutputsOf(call));
  const bool is_view = !traced.name.ends_with('_') && !traced.operands.empty() &&
                       !traced.results.empty() &&
                       traced.results.front().storage == traced.operands.front().storage;
  if (is_view || traced.results.empty()) trace.operators.pop_back();
}

struct ResultObservation {
  const ResultObserver* observe = nullptr;
  bool is_inside = false;
};

ResultObservation& CurrentObservation() {
  thread_local ResultObservation observation;
  return observation;
}

// The interpreter pops an operator's arguments before the operator ends.
struct ObservedCall : at::ObserverContext {
  std::vector<c10::IValue> arguments;
};

std::unique_ptr<at::ObserverContext> BeginObserved(const at::RecordFunction& call) {
  if (!std::string_view(call.name()).starts_with("aten::") ||
      std::exchange(CurrentObservation().is_inside, true))
    return nullptr;
  auto observed = std::make_unique<ObservedCall>();
  std::ranges::copy(InputsOf(call), std::back_inserter(observed->arguments));
  return observed;
}

void EndObserved(const at::RecordFunction& call, at::ObserverContext* context) {
  const auto* observed = dynamic_cast<const ObservedCall*>(context);
  if (observed == nullptr) return;
  CurrentObservation().is_inside = false;
  const std::span<const c10::IValue> results = OutputsOf(call);
  if (results.empty()) return;  // The operator has failed.
  const at::DisableRecordFunctionGuard unobserved;
  // libtorch logs and drops an observer's exception.
  (*CurrentObservation().observe)(
      std::string_view(call.name()).substr(std::string_view("aten::").size()), observed->arguments,
      results);
}

}  // namespace

void ObserveResults(const std::function<void()>& run, const ResultObserver& observe) {
  CurrentObservation() = {.observe = &observe};
  const at::CallbackHandle handle =
      at::addThreadLocalCallback(at::RecordFunctionCallback(BeginObserved, EndObserved)
                                     .needsInputs(true)
                                     .needsOutputs(true)
                                     .scopes({at::RecordScope::FUNCTION}));
  run();
  at::removeCallback(handle);
}

std::vector<TracedOperator> TraceOperators(const std::function<void()>& run,
                                           const std::function<bool(std::string_view)>& is_whole) {
  CurrentTrace() = {.is_whole = &is_whole};
  const at::CallbackHandle handle =
      at::addThreadLocalCallback(at::RecordFunctionCallback(BeginTraced, EndTraced)
                                     .needsInputs(true)
                                     .needsOutputs(true)
                                     .scopes({at::RecordScope::FUNCTION}));
  run();
  at::removeCallback(handle);
  return std::exchange(CurrentTrace(), {}).operators;
}

void ObserveOperators(const std::function<void()>& run, const OperatorObserver& observe) {
  current_observer = &observe;
  const at::CallbackHandle handle = at::addThreadLocalCallback(
      at::RecordFunctionCallback(OnOperator).needsInputs(true).scopes({at::RecordScope::FUNCTION}));
  run();
  at::removeCallback(handle);
}

void CountOperatorTraffic() {
  at::addThreadLocalCallback(at::RecordFunctionCallback(BeginOperator, EndOperator)
                                 .needsInputs(true)
                                 .needsOutputs(true)
                                 .scopes({at::RecordScope::FUNCTION}));
}

}  // namespace warpsmith
