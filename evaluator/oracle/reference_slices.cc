// An fp64 run that would take over 1/16 of the device's memory is cut into slices of about 1/32,
// along an axis that all outputs share. The tests of that axis are experiments and not a proof. A
// reference is never sliced if it has integer or strided inputs, indexes a tensor, asserts a range,
// or runs in Python.
#include "evaluator/oracle/reference_slices.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/model/tensors/dtype.h"
#include "evaluator/oracle/comparator.h"
#include "evaluator/oracle/torch_values.h"

namespace warpsmith {
namespace {

// The parts differ in length, so that a result that depends on a row's parity differs too.
constexpr int64_t kFirstProbeRows = 2, kProbeRows = 5;
constexpr double kProbeScale = 1e4;
constexpr double kProbeTolerance = 1e-9;
constexpr double kSlicedErrorFactor = 16;

// Returns the sliced axis of each input and then of each output, or -1 where it has none.
std::vector<int64_t> SlicedAxes(const Task& task, const std::string& extent) {
  std::vector<int64_t> axes;
  const auto add = [&](const std::vector<std::string>& shape) {
    const auto found = std::ranges::find(shape, extent);
    axes.push_back(found == shape.end() ? -1 : found - shape.begin());
  };
  for (const InputSpec& input : task.inputs) add(input.shape);
  for (const OutputSpec& output : task.outputs) add(output.shape);
  return axes;
}

// Some rows of a call, with the memory that their inputs need.
class CallSlice {
 public:
  CallSlice(const Task& task, const ReferenceCall& whole, const std::string& extent,
            const DeviceFacts& device, int64_t begin, int64_t end)
      : axes_(SlicedAxes(task, extent)),
        dims_(whole.dims),
        inputs_(whole.inputs.begin(), whole.inputs.end()),
        buffers_(whole.buffers.begin(), whole.buffers.begin() + std::ssize(axes_)),
        held_(ViewOf(inputs_, device.kind, device.index).impl().tensors) {
    if (dims_.contains(extent)) dims_[extent] = end - begin;
    for (size_t i = 0; i < axes_.size(); ++i) {
      if (axes_[i] < 0 || buffers_[i].absent) continue;
      buffers_[i].shape[static_cast<size_t>(axes_[i])] = end - begin;
      if (i < inputs_.size()) Hold(i, held_[i].slice(axes_[i], begin, end).contiguous());
    }
  }

  // Multiplies the rows from `begin` on in a copy of each sliced input that is drawn freely.
  void ScaleFrom(const Task& task, int64_t begin) {
    for (size_t i = 0; i < inputs_.size(); ++i) {
      const InputSpec& input = task.inputs[i];
      if (axes_[i] < 0 || buffers_[i].absent || !IsFloating(input.dtype) || IsFloat8(input.dtype) ||
          !input.init.then.empty())
        continue;
      Hold(i, held_[i].clone());
      held_[i].slice(axes_[i], begin).mul_(kProbeScale);
    }
  }

  [[nodiscard]] ReferenceCall call() const { return {dims_, inputs_, buffers_}; }
  [[nodiscard]] int64_t OutputAxis(size_t output) const { return axes_[inputs_.size() + output]; }

 private:
  void Hold(size_t input, at::Tensor tensor) {
    held_[input] = std::move(tensor);
    inputs_[input].data = held_[input].data_ptr();
    inputs_[input].shape = buffers_[input].shape;
  }

  std::vector<int64_t> axes_;
  Dims dims_;
  std::vector<TensorView> inputs_;
  std::vector<BufferSpec> buffers_;
  std::vector<at::Tensor> held_;
};

// An index that leaves a slice fails an assertion, which would end a GPU's context.
bool MaySlice(const Task& task, const ReferenceOperators& operators) {
  const auto is_plain = [](const InputSpec& input) {
    return input.strides.empty() && (IsFloating(input.dtype) || input.dtype == Dtype::kBool);
  };
  return !operators.may_assert_range && !operators.uses_indices &&
         std::ranges::all_of(task.inputs, is_plain);
}

class SlicingTest {
 public:
  SlicingTest(const Task& task, const Reference& reference, const ReferenceCall& whole,
              const DeviceFacts& device, Slicing slicing)
      : task_(&task),
        reference_(&reference),
        whole_(&whole),
        device_(&device),
        slicing_(std::move(slicing)) {}

  [[nodiscard]] Result<bool> HoldsOnFewRows() const {
    CallSlice together = Rows(0, kProbeRows);
    ASSIGN_OR_RETURN(Values joined, Exact(together));
    for (const auto& [begin, end] :
         {std::pair{kFirstProbeRows, kProbeRows}, std::pair{int64_t{0}, kFirstProbeRows}}) {
      ASSIGN_OR_RETURN(const Values part, Exact(Rows(begin, end)));
      if (!Agrees(together, joined, part, begin)) return false;
      if (begin > 0) continue;
      joined = {};
      together.ScaleFrom(*task_, kFirstProbeRows);
      ASSIGN_OR_RETURN(joined, Exact(together));
      if (!Agrees(together, joined, part, begin)) return false;
    }
    return true;
  }

  [[nodiscard]] Result<bool> HoldsAtFullSize(const Values& native) const {
    const ReferenceCall& call = *whole_;
    ASSIGN_OR_RETURN(const Values exact,
                     reference_->RunExact(call.dims, call.inputs, call.buffers, {}, slicing_));
    ASSIGN_OR_RETURN(const Values sliced,
                     RunInSlices(*task_, call, slicing_, *device_, [&](const ReferenceCall& part) {
                       return reference_->Run(part.dims, part.inputs, part.buffers);
                     }));
    for (size_t i = 0; i < exact.size(); ++i) {
      ASSIGN_OR_RETURN(const ErrorStats of_whole, ErrorsOf(native, exact, i));
      ASSIGN_OR_RETURN(const ErrorStats of_slices, ErrorsOf(sliced, exact, i));
      // A library may choose a less accurate algorithm for the larger size.
      const double harmless = task_->outputs[i].rtol * RmsOf(exact, i) / 4;
      if (of_whole.max_abs > (kSlicedErrorFactor * of_slices.max_abs) + harmless) return false;
    }
    return true;
  }

 private:
  [[nodiscard]] CallSlice Rows(int64_t begin, int64_t end) const {
    return {*task_, *whole_, slicing_.extent, *device_, begin, end};
  }

  [[nodiscard]] Result<Values> Exact(const CallSlice& slice) const {
    const ReferenceCall call = slice.call();
    return reference_->RunExact(call.dims, call.inputs, call.buffers);
  }

  static bool Agrees(const CallSlice& together, const Values& joined, const Values& part,
                     int64_t begin) {
    for (size_t i = 0; i < part.size(); ++i) {
      const int64_t axis = together.OutputAxis(i);
      const at::Tensor alone = TensorOf(part, i).to(at::kDouble);
      const at::Tensor among = TensorOf(joined, i).narrow(axis, begin, alone.size(axis));
      if (!at::allclose(among.to(at::kDouble), alone, kProbeTolerance,
                        kProbeTolerance * RmsOf(part, i), /*equal_nan=*/true))
        return false;
    }
    return true;
  }

  const Task* task_;
  const Reference* reference_;
  const ReferenceCall* whole_;
  const DeviceFacts* device_;
  Slicing slicing_;
};

// Returns the slicings that every output and some input allow. An outer axis needs no copy, so it
// comes first unless it is too short.
std::vector<Slicing> PossibleSlicings(const Task& task, std::span<const BufferSpec> buffers,
                                      int64_t wanted) {
  std::vector<Slicing> slicings;
  const std::vector<std::string>& shape = task.outputs.front().shape;
  for (size_t axis = 0; axis < shape.size(); ++axis) {
    const int64_t rows = buffers[task.inputs.size()].shape[axis];
    const std::vector<int64_t> axes = SlicedAxes(task, shape[axis]);
    const std::span of_inputs = std::span(axes).first(task.inputs.size());
    const std::span of_outputs = std::span(axes).subspan(task.inputs.size());
    if (rows >= kProbeRows && std::cmp_equal(of_outputs.front(), axis) &&
        std::ranges::min(of_outputs) >= 0 &&
        std::ranges::any_of(of_inputs, [](int64_t one) { return one >= 0; }))
      slicings.push_back({shape[axis], std::min(wanted, rows / kFirstProbeRows)});
  }
  std::ranges::stable_sort(slicings, std::greater(), &Slicing::count);
  return slicings;
}

}  // namespace

Result<Values> RunInSlices(const Task& task, const ReferenceCall& whole, const Slicing& slicing,
                           const DeviceFacts& device,
                           const std::function<Result<Values>(const ReferenceCall&)>& run) {
  const c10::InferenceMode inference;
  try {
    const size_t first_output = task.inputs.size();
    const auto first_axis = static_cast<size_t>(SlicedAxes(task, slicing.extent).at(first_output));
    const int64_t rows = whole.buffers[first_output].shape.at(first_axis);
    std::vector<at::Tensor> joined;
    for (int64_t number = 0; number < slicing.count; ++number) {
      const int64_t begin = rows * number / slicing.count;
      const int64_t end = rows * (number + 1) / slicing.count;
      const CallSlice slice(task, whole, slicing.extent, device, begin, end);
      ASSIGN_OR_RETURN(const Values part, run(slice.call()));
      for (size_t i = 0; i < part.size(); ++i) {
        const at::Tensor& result = TensorOf(part, i);
        if (number == 0)
          joined.push_back(at::empty(whole.buffers[first_output + i].shape, result.options()));
        joined[i].slice(slice.OutputAxis(i), begin, end).copy_(result);
      }
    }
    return MakeValues(std::move(joined));
  } catch (const std::exception& exception) {
    return Wrap(FromException(exception), "task " + task.id.value() + ": the reference failed");
  }
}

int64_t SlicesWanted(std::span<const BufferSpec> buffers, uint64_t native_bytes,
                     const DeviceFacts& device) {
  auto bytes = static_cast<int64_t>(2 * native_bytes);
  for (const BufferSpec& buffer : buffers)
    if (buffer.role == BufferRole::kInput) bytes += ElementsOf(buffer) * int64_t{sizeof(double)};
  const int64_t slice_bytes = device.memory_bytes / 32;
  return slice_bytes <= 0 || bytes <= 2 * slice_bytes ? 1 : (bytes + slice_bytes - 1) / slice_bytes;
}

Slicing ChooseSlicing(const Task& task, const Reference& reference, const ReferenceCall& whole,
                      const Values& native, int64_t wanted, const DeviceFacts& device) {
  if (wanted <= 1 || task.outputs.empty() || !MaySlice(task, reference.operators())) return {};
  const c10::InferenceMode inference;
  for (const Slicing& slicing : PossibleSlicings(task, whole.buffers, wanted)) {
    try {
      const SlicingTest test(task, reference, whole, device, slicing);
      if (test.HoldsOnFewRows().value_or(false) && test.HoldsAtFullSize(native).value_or(false))
        return slicing;
    } catch (const std::exception&) {
      continue;  // The whole run that follows reports a lasting failure.
    }
  }
  return {};
}

}  // namespace warpsmith
