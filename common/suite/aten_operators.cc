#include "common/suite/aten_operators.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/model/tasks/plan.h"
#include "common/suite/cudnn_step.h"

namespace warpsmith {
namespace {

// The build makes this string literal of aten_operators.txt.
constexpr std::string_view kOperatorList =
#include "aten_operators.inc"
    ;

constexpr size_t kMaxOperatorArguments = 16;
constexpr size_t kMaxViewRank = 8;
constexpr size_t kMaxListedNumbers = 2 * kMaxViewRank;  // A padding has two for each dimension.
constexpr size_t kMaxListedTensors = 1024;
constexpr size_t kMaxOperatorResults = 3;
constexpr size_t kMaxOperatorText = 128;
constexpr int64_t kMaxViewElements = int64_t{1} << 40;

std::vector<AllowedOperator> ReadOperatorList() {
  std::vector<AllowedOperator> all;
  OperatorClass of = OperatorClass::kGeneral;
  for (std::string_view rest = kOperatorList; !rest.empty();) {
    const std::string_view word = rest.substr(0, rest.find_first_of(rest[0] == '#' ? "\n" : " \n"));
    rest.remove_prefix(std::min(word.size() + 1, rest.size()));
    if (word.starts_with('['))
      of = word == "[movement]"    ? OperatorClass::kMovement
           : word == "[pointwise]" ? OperatorClass::kPointwise
                                   : OperatorClass::kGeneral;
    else if (!word.empty() && !word.starts_with('#'))
      all.push_back({word, of});
  }
  std::ranges::sort(all, {}, &AllowedOperator::name);
  return all;
}

tl::unexpected<Error> BadCall(const OperatorCall& call, std::string_view why) {
  return Fail(ErrorCode::kInvalidInput, fmt::format("operator {}: {}", call.name, why));
}

// Only `index.Tensor` has such entries. They stand for a dimension that is not indexed.
bool IsOmittedIndex(const OperatorCall& call, const OperatorArgument& argument,
                    const BufferView& view) {
  return view.buffer < 0 && argument.kind == OperatorArgumentKind::kTensors &&
         call.name == "index.Tensor";
}

bool IsEmptyView(const BufferView& view) { return std::ranges::count(view.shape, 0) > 0; }

bool HasItsValue(const OperatorArgument& argument) {
  switch (argument.kind) {
    case OperatorArgumentKind::kTensor: return argument.tensors.size() == 1;
    case OperatorArgumentKind::kInteger:
    case OperatorArgumentKind::kBoolean: return argument.integers.size() == 1;
    case OperatorArgumentKind::kReal: return argument.reals.size() == 1;
    default: return true;
  }
}

// A mask makes the result's shape depend on its values, which PyTorch then reads on the host.
Status CheckIndices(const OperatorCall& call) {
  if (call.arguments.size() < 2) return {};
  for (const BufferView& index : call.arguments[1].tensors)
    if (index.buffer >= 0 && index.dtype != Dtype::kInt64 && index.dtype != Dtype::kInt32)
      return BadCall(call, "an index must be an int32 or int64 tensor; use torch.where for a mask");
  return {};
}

// PyTorch trusts the number and the shapes of a recurrent layer's weights, because only its own
// modules are meant to pass them.
Status CheckRecurrence(const OperatorCall& call, int64_t gates) {
  enum : uint8_t { kInput, kState, kWeights, kBiases, kLayers, kBidirectional = 7, kBatchFirst };
  const auto& given = call.arguments;
  const auto invalid = [&] { return BadCall(call, "its weights or states do not fit its input"); };
  if (given.size() != kBatchFirst + 1) return invalid();
  for (const size_t flag : {kBiases, kLayers, kBidirectional, kBatchFirst})
    if (given[flag].integers.size() != 1) return invalid();
  const auto& states = given[kState].tensors;
  if (given[kInput].tensors.size() != 1 || given[kInput].tensors[0].shape.size() != 3 ||
      states.size() != (call.name == "lstm.input" ? 2 : 1) || states[0].shape.size() != 3)
    return invalid();
  const std::vector<int64_t>& input = given[kInput].tensors[0].shape;
  const int64_t layers = given[kLayers].integers[0], hidden = states[0].shape[2];
  const int64_t directions = given[kBidirectional].integers[0] != 0 ? 2 : 1;
  if (layers < 1 || std::cmp_greater(layers, kMaxListedTensors)) return invalid();
  const int64_t batch = input[given[kBatchFirst].integers[0] != 0 ? 0 : 1];
  for (const BufferView& state : states)
    if (state.shape != std::vector{layers * directions, batch, hidden}) return invalid();
  std::vector<std::vector<int64_t>> shapes;
  for (int64_t cell = 0; cell < layers * directions; ++cell) {
    shapes.push_back({gates * hidden, cell < directions ? input[2] : directions * hidden});
    shapes.push_back({gates * hidden, hidden});
    if (given[kBiases].integers[0] != 0) shapes.insert(shapes.end(), 2, {gates * hidden});
  }
  if (!std::ranges::equal(given[kWeights].tensors, shapes, {}, &BufferView::shape))
    return invalid();
  return {};
}

// The recorder turns the calls of cuBLAS and cuDNN only into these operators.
bool IsOperatorOf(CalledLibrary library, std::string_view name) {
  constexpr auto kOfCublas = std::to_array<std::string_view>(
      {"mm", "bmm", "mm.dtype", "bmm.dtype", "addmm", "baddbmm", "_addmm_activation"});
  constexpr auto kOfCudnn = std::to_array<std::string_view>(
      {kCudnnConvolution, "mul.Scalar", "add.Tensor", "_softmax", "_log_softmax"});
  switch (library) {
    case CalledLibrary::kPytorch: return true;
    case CalledLibrary::kCublas: return std::ranges::count(kOfCublas, name) > 0;
    case CalledLibrary::kCudnn: return std::ranges::count(kOfCudnn, name) > 0;
  }
  return false;
}

Status CheckView(const OperatorCall& call, const BufferView& view,
                 std::span<const BufferSpec> buffers) {
  if (view.buffer < 0 || std::cmp_greater_equal(view.buffer, buffers.size()))
    return IsEmptyView(view) ? Status() : BadCall(call, "a tensor has no buffer");
  const BufferSpec& buffer = buffers[static_cast<size_t>(view.buffer)];
  if (!IsEmptyView(view) &&
      static_cast<uint64_t>(view.offset) + SpanBytesOf(view) > BytesOf(buffer))
    return BadCall(call, "a tensor reaches beyond the end of " + buffer.name);
  return {};
}

}  // namespace

std::span<const AllowedOperator> AllowedOperators() {
  static const std::vector<AllowedOperator> kAll = ReadOperatorList();
  return kAll;
}

std::optional<OperatorClass> ClassOfOperator(std::string_view name) {
  const auto all = AllowedOperators();
  const auto found = std::ranges::lower_bound(all, name, {}, &AllowedOperator::name);
  return found != all.end() && found->name == name ? std::optional(found->of) : std::nullopt;
}

// These bounds keep every product of a view's sizes and strides from overflowing.
bool IsWellFormed(const BufferView& view) {
  if (view.shape.size() > kMaxViewRank || view.strides.size() != view.shape.size() ||
      view.offset < 0 || SizeOf(view.dtype) == 0 ||
      static_cast<uint64_t>(view.offset) % SizeOf(view.dtype) != 0)
    return false;
  int64_t elements = 1;
  for (size_t d = 0; d < view.shape.size(); ++d) {
    const int64_t size = std::max<int64_t>(view.shape[d], 1);
    if (view.shape[d] < 0 || view.strides[d] < 0 || size > kMaxViewElements / elements ||
        view.strides[d] > kMaxViewElements / size)
      return false;
    elements *= size;
  }
  return true;
}

Status CheckOperatorCall(const OperatorCall& call) {
  if (!ClassOfOperator(call.name))
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("the PyTorch operator `{}` is not supported; compute it in a kernel",
                            call.name.substr(0, kMaxOperatorText)));
  if (call.arguments.size() > kMaxOperatorArguments || call.results.empty() ||
      call.results.size() > kMaxOperatorResults)
    return BadCall(call, "the number of its arguments or results is wrong");
  for (const OperatorArgument& argument : call.arguments) {
    if (!HasItsValue(argument)) return BadCall(call, "an argument has no single value");
    if (argument.tensors.size() > kMaxListedTensors || argument.text.size() > kMaxOperatorText ||
        argument.integers.size() > kMaxListedNumbers || argument.reals.size() > kMaxListedNumbers)
      return BadCall(call, "an argument is too long");
    for (const BufferView& view : argument.tensors)
      if (!IsOmittedIndex(call, argument, view) && !IsWellFormed(view))
        return BadCall(call, "an argument has an invalid shape, stride or offset");
  }
  if (!std::ranges::all_of(call.results, IsWellFormed))
    return BadCall(call, "a result has an invalid shape, stride or offset");
  const std::string_view base = std::string_view(call.name).substr(0, call.name.find('.'));
  if (base.ends_with('_') &&
      (call.arguments.empty() || call.arguments[0].kind != OperatorArgumentKind::kTensor ||
       call.results != call.arguments[0].tensors))
    return BadCall(call, "an in-place operator's result must be its first argument");
  if (!IsOperatorOf(call.library, call.name))
    return BadCall(call, fmt::format("it is no call of {}", ToString(call.library)));
  if (call.math.attention_backends.size() > kMaxListedNumbers)
    return BadCall(call, "it names too many attention backends");
  if (call.name == kCudnnConvolution) return ReadCudnnStep(call).map([](const CudnnStep&) {});
  if (base == "index") return CheckIndices(call);
  if (base == "lstm") return CheckRecurrence(call, 4);
  if (base == "gru") return CheckRecurrence(call, 3);
  if (base.starts_with("rnn_")) return CheckRecurrence(call, 1);
  return {};
}

Status CheckOperatorViews(const OperatorCall& call, std::span<const BufferSpec> buffers) {
  for (const OperatorArgument& argument : call.arguments)
    for (const BufferView& view : argument.tensors)
      if (!IsOmittedIndex(call, argument, view)) RETURN_IF_ERROR(CheckView(call, view, buffers));
  for (const BufferView& view : call.results) {
    RETURN_IF_ERROR(CheckView(call, view, buffers));
    if (!IsEmptyView(view) && buffers[static_cast<size_t>(view.buffer)].role == BufferRole::kInput)
      return BadCall(call, "it writes to an input");
  }
  return {};
}

uint64_t SpanBytesOf(const BufferView& view) {
  return BytesOf({.dtype = view.dtype, .shape = view.shape, .strides = view.strides});
}

bool IsComputingOperator(const ResolvedLaunch& step) {
  return step.kind == StepKind::kOperatorCall &&
         ClassOfOperator(step.call.name) != OperatorClass::kMovement;
}

bool CallsAllowedLibrary(const Task& task, const ResolvedPlan& plan) {
  return task.ops == LibraryUse::kLibraries &&
         std::ranges::any_of(plan.launches, [](const ResolvedLaunch& step) {
           return !step.setup && step.call.library != CalledLibrary::kPytorch;
         });
}

std::vector<std::string> OperatorNames(const ResolvedPlan& plan) {
  std::vector<std::string> names;
  for (const ResolvedLaunch& step : plan.launches)
    if (step.kind == StepKind::kOperatorCall && !step.setup &&
        std::ranges::count(names, step.call.name) == 0)
      names.push_back(step.call.name);
  return names;
}

namespace {

// Follows a plan's steps, and tracks which buffers may hold more than weights and constants.
class ActivationTracker {
 public:
  explicit ActivationTracker(const ResolvedPlan& plan) : buffers_(plan.buffers) {
    for (const BufferSpec& buffer : buffers_)
      activations_.push_back(buffer.role == BufferRole::kInput && !buffer.weight);
  }

  [[nodiscard]] bool Reads(const OperatorCall& call) const {
    return std::ranges::any_of(call.arguments, [&](const OperatorArgument& argument) {
      return std::ranges::any_of(argument.tensors,
                                 [&](const BufferView& view) { return Holds(view.buffer); });
    });
  }

  void Follow(const ResolvedLaunch& step) {
    if (step.kind == StepKind::kOperatorCall && Reads(step.call))
      for (const BufferView& view : step.call.results) Mark(view.buffer);
    if (step.kind == StepKind::kCopy &&
        (step.arguments[1].buffer < 0 || Holds(step.arguments[1].buffer)))
      Mark(step.arguments[0].buffer);
    // From now on, any kernel may write to a buffer whose address has reached the device.
    for (const ResolvedArgument& argument : step.arguments) {
      if (step.kind == StepKind::kLaunch) Mark(argument.buffer);
      for (const EmbeddedPointer& pointer : argument.pointers) Mark(pointer.buffer);
      for (const EmbeddedTensorMap& map : argument.tensor_maps) Mark(map.buffer);
    }
  }

 private:
  [[nodiscard]] bool Holds(int32_t buffer) const {
    return buffer >= 0 && activations_.at(static_cast<size_t>(buffer));
  }
  void Mark(int32_t buffer) {
    if (buffer >= 0 && buffers_[static_cast<size_t>(buffer)].role != BufferRole::kInput)
      activations_.at(static_cast<size_t>(buffer)) = true;
  }

  std::span<const BufferSpec> buffers_;
  std::vector<bool> activations_;
};

std::optional<std::string> RefusalOfActivations(const ResolvedPlan& plan) {
  ActivationTracker activations(plan);
  for (const ResolvedLaunch& step : plan.launches) {
    if (!step.setup && IsComputingOperator(step) && step.call.library == CalledLibrary::kPytorch &&
        activations.Reads(step.call))
      return fmt::format(
          "the solution keeps the PyTorch operator `{}`, but the task has `ops: libraries`; "
          "compute it in a kernel, or call cuBLAS or cuDNN. PyTorch may compute only on weights "
          "and constants, and not on a tensor that a kernel may have written",
          step.call.name);
    activations.Follow(step);
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> OperatorsRefusal(const Task& task, const ResolvedPlan& plan) {
  if (task.protocol == Protocol::kCudaAgent && task.ops == LibraryUse::kLibraries &&
      std::ranges::any_of(plan.launches, [](const ResolvedLaunch& step) {
        return step.call.library == CalledLibrary::kCudnn && step.call.name != kCudnnConvolution;
      }))
    return "CUDA Agent allows cuDNN only for convolutions; compute the softmax or the sum in a "
           "kernel";
  if (task.ops == LibraryUse::kLibraries) return RefusalOfActivations(plan);
  const auto computing = std::ranges::find_if(plan.launches, IsComputingOperator);
  if (computing == plan.launches.end()) return std::nullopt;
  if (task.ops == LibraryUse::kNone)
    return fmt::format(
        "the solution keeps the PyTorch operator `{}`, but the task has `ops: none`; compute it in "
        "a kernel",
        computing->call.name);
  return std::nullopt;
}

}  // namespace warpsmith
