#include "evaluator/oracle/unspecified_values.h"

#include <optional>
#include <string>

#include "evaluator/oracle/operator_observer.h"
#include "evaluator/oracle/torch_values.h"

namespace warpsmith {
namespace {

struct UnspecifiedChoice {
  double garbage = 0;
  bool reverses_top_k = false;
};

Result<Values> RunWithChoice(const std::function<Result<Values>()>& run, UnspecifiedChoice choice) {
  constexpr size_t kDimArgument = 2, kSortedArgument = 4;
  Result<Values> values;
  ObserveResults(
      [&] { values = run(); },
      [&](std::string_view name, std::span<const c10::IValue> arguments,
          std::span<const c10::IValue> results) {
        if (name.starts_with("empty") || name.starts_with("new_empty"))
          results.front().toTensor().fill_(choice.garbage);
        if (name != "topk" || !choice.reverses_top_k || arguments[kSortedArgument].toBool()) return;
        for (const c10::IValue& result : results)
          result.toTensor().copy_(result.toTensor().flip(arguments[kDimArgument].toInt()));
      });
  return values;
}

// Another order also changes the rounding of a later sum, which stays far below this share.
std::optional<size_t> FirstChangedOutput(const Values& before, const Values& after) {
  constexpr double kShareOfLargest = 0.05;
  for (size_t output = 0; output < before.size(); ++output) {
    const at::Tensor one = Computable(TensorOf(before, output));
    if (one.numel() == 0) continue;
    const at::Tensor change = FiniteDifference(one, Computable(TensorOf(after, output)));
    const auto largest = one.to(at::kDouble).nan_to_num(0, 0, 0).abs().max().item<double>();
    if (change.abs().max().item<double>() >
        (one.is_floating_point() ? kShareOfLargest * largest : 0))
      return output;
  }
  return std::nullopt;
}

}  // namespace

Status CheckOutputsAreSpecified(const Task& task, const std::function<Result<Values>()>& run) try {
  constexpr double kGarbage = 120;  // Every dtype holds it.
  ASSIGN_OR_RETURN(const Values plain, RunWithChoice(run, {}));
  for (const auto& [choice, cause] :
       {std::pair{UnspecifiedChoice{.garbage = kGarbage},
                  "elements of torch.empty that the reference never writes; use torch.zeros"},
        std::pair{UnspecifiedChoice{.reverses_top_k = true},
                  "the order of topk with sorted=False, which is unspecified; pass sorted=True"}}) {
    ASSIGN_OR_RETURN(const Values other, RunWithChoice(run, choice));
    if (const auto output = FirstChangedOutput(plain, other))
      return Fail(ErrorCode::kInvalidInput,
                  "output `" + task.outputs[*output].name + "` depends on " + cause);
  }
  return {};
} catch (const std::exception& exception) {
  return tl::unexpected(FromException(exception));
}

}  // namespace warpsmith
