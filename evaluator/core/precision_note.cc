#include "evaluator/core/precision_note.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <set>

#include "common/model/candidates/lexer.h"
#include "common/model/tensors/dtype.h"
#include "evaluator/recorder/core/recorded_steps.h"

namespace warpsmith {
namespace {

// Returns the bytes of the narrowest floating-point type in which the reference computes.
size_t NarrowestFloatBytes(const Task& task) {
  size_t bytes = SizeOf(Dtype::kFloat64);
  const auto add = [&](Dtype dtype) {
    if (IsFloating(dtype)) bytes = std::min(bytes, SizeOf(dtype));
  };
  for (const InputSpec& input : task.inputs) add(input.dtype);
  for (const OutputSpec& output : task.outputs) add(output.dtype);
  for (const Dtype dtype : {Dtype::kFloat16, Dtype::kBFloat16})
    if (task.reference.find(std::string("torch.") + ToString(dtype)) != std::string::npos)
      add(dtype);
  return bytes;
}

// Returns the types to which CUDA's conversion functions in the code round.
std::set<Dtype> TypesRoundedTo(std::string_view cuda, bool& rounds_to_tf32) {
  std::set<Dtype> types;
  // PyTorch's own half types convert too, also in an instantiation that is never launched.
  if (cuda.find("namespace c10") != std::string_view::npos) return types;
  TokenStore store;
  for (const SourceToken& token : Lex(cuda, store)) {
    rounds_to_tf32 = rounds_to_tf32 || token.Is("__float_to_tf32");
    if (!token.is_word() || !token.text.starts_with("__float")) continue;
    if (token.text.find("2half") != std::string_view::npos) types.insert(Dtype::kFloat16);
    if (token.text.find("2bfloat16") != std::string_view::npos) types.insert(Dtype::kBFloat16);
  }
  return types;
}

}  // namespace

std::string PrecisionNote(const Task& task, std::string_view cuda,
                          const PrerecordedCases& recorded) {
  bool tf32 = recorded.uses_tf32;
  std::set<Dtype> types = TypesRoundedTo(cuda, tf32);
  types.insert(recorded.triton_types.begin(), recorded.triton_types.end());
  for (const RecordedCase& one : recorded.cases)
    for (const RecordedStep& step : AllSteps(one.recording)) {
      for (const RecordedTensor& result : step.results) types.insert(result.dtype);
      for (const RecordedOperand& operand : step.operands)
        for (const RecordedTensor& tensor : operand.tensors) types.insert(tensor.dtype);
      const bool is_usual =
          task.precision == Precision::kPytorch && step.operator_name.starts_with("conv");
      tf32 = tf32 || (step.math && step.math->tf32 == Tf32Request::kAllowed && !is_usual);
    }
  const size_t baseline_bytes = NarrowestFloatBytes(task);
  std::vector<std::string> lower;
  for (const Dtype dtype : types)
    if (IsFloating(dtype) && SizeOf(dtype) < std::min<size_t>(baseline_bytes, 4))
      lower.emplace_back(ToString(dtype));
  if (tf32 && task.precision != Precision::kTf32 && baseline_bytes >= 4) lower.emplace_back("TF32");
  if (lower.empty()) return "";
  return fmt::format("note: the solution computes in {}, a lower precision than the baseline's\n",
                     fmt::join(lower, " and "));
}

}  // namespace warpsmith
