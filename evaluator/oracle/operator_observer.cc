#include "evaluator/oracle/operator_observer.h"

#include <ATen/record_function.h>

#include <exception>
#include <memory>

namespace warpsmith {
namespace {

// libtorch's observers are plain functions, so they find theirs through this variable.
thread_local const OperatorObserver* current_observer = nullptr;

std::unique_ptr<at::ObserverContext> OnOperator(const at::RecordFunction& call) {
  std::string_view name = call.name();
  if (!name.starts_with("aten::")) return nullptr;
  name.remove_prefix(std::string_view("aten::").size());
  if (name.ends_with('_')) name.remove_suffix(1);
  const at::DisableRecordFunctionGuard unobserved;
  try {
    (*current_observer)(name, {call.inputs().data(), call.inputs().size()});
  } catch (const std::exception&) {
    return nullptr;
  }
  return nullptr;
}

}  // namespace

void ObserveOperators(const std::function<void()>& run, const OperatorObserver& observe) {
  current_observer = &observe;
  const at::CallbackHandle handle = at::addThreadLocalCallback(
      at::RecordFunctionCallback(OnOperator).needsInputs(true).scopes({at::RecordScope::FUNCTION}));
  run();
  at::removeCallback(handle);
}

}  // namespace warpsmith
