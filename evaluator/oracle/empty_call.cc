// The charge, `fixed_us` in a record, is 5 us, plus 0.25 us per input and 1 us per output or temp.
// It is measured only if an output or temp takes 32 MiB. Subtracting it from the baselines instead
// would make a tiny task's speed-up a ratio of two noise terms.
#include "evaluator/oracle/empty_call.h"

#include <c10/core/InferenceMode.h>
#include <torch/csrc/inductor/aoti_torch/c/shim.h>
#include <torch/csrc/inductor/aoti_torch/tensor_converter.h>

#include <span>
#include <string>
#include <utility>
#include <vector>

#include "common/model/tasks/plan.h"
#include "common/suite/task_shapes.h"
#include "evaluator/oracle/torch_values.h"

namespace warpsmith {
namespace {

constexpr size_t kFaultBytes = 4096;
// These fit the median of the call's times from cold caches on a 2 GHz Xeon.
constexpr double kEmptyCallUs = 5;
constexpr double kPassedTensorUs = 0.25;
constexpr double kAllocatedTensorUs = 1;

// Returns the temps, and the outputs that do not update an input.
std::vector<BufferSpec> AllocatedBuffers(const BaselineCase& of) {
  std::vector<BufferSpec> allocated;
  for (size_t i = of.task.inputs.size(); i < of.buffers.size(); ++i) {
    const size_t output = i - of.task.inputs.size();
    if (output >= of.task.outputs.size() || UpdatedInput(of.task, of.task.outputs[output]) < 0)
      allocated.push_back(of.buffers[i]);
  }
  return allocated;
}

// Takes the page faults that the first write to a freshly mapped tensor causes.
void TouchFreshPages(const at::Tensor& tensor) {
  if (tensor.nbytes() < size_t{kMmapThresholdBytes}) return;
  const std::span bytes(static_cast<volatile char*>(tensor.data_ptr()), tensor.nbytes());
  for (size_t at = 0; at < bytes.size(); at += kFaultBytes) bytes[at] = 0;
}

// It takes the steps of a package's runner and wrapper, through the same functions of libtorch.
class AllocatingCall : public Baseline {
 public:
  explicit AllocatingCall(const BaselineCase& of)
      : precision_(of.task.precision), allocated_(AllocatedBuffers(of)) {
    std::vector<TensorView> inputs(of.inputs.front().begin(), of.inputs.front().end());
    std::erase_if(inputs, [](const TensorView& input) { return input.absent; });
    inputs_ = ViewOf(inputs, DeviceKind::kHost, 0).impl().tensors;
  }

  void Renew(size_t /*set*/) override {}

  Result<Values> Run(size_t /*set*/) override {
    const c10::InferenceMode inference;
    KeepPrecision(precision_);
    const auto given = torch::aot_inductor::unsafe_alloc_new_handles_from_tensors(inputs_);
    std::vector<AtenTensorHandle> made;
    for (const BufferSpec& buffer : allocated_) {
      const auto elements = static_cast<int64_t>(ElementsOf(buffer));
      const int64_t stride = 1;
      AtenTensorHandle handle = nullptr;
      if (aoti_torch_empty_strided(1, &elements, &stride,
                                   static_cast<int32_t>(ScalarTypeOf(buffer.dtype)),
                                   aoti_torch_device_type_cpu(), 0, &handle) != AOTI_TORCH_SUCCESS)
        break;
      made.push_back(handle);
    }
    for (AtenTensorHandle handle : given) aoti_torch_delete_tensor_object(handle);
    auto results =
        torch::aot_inductor::alloc_tensors_by_stealing_from_handles(made.data(), made.size());
    if (results.size() < allocated_.size())
      return Fail(ErrorCode::kExhausted, "the host has no memory for the candidate's outputs");
    for (const at::Tensor& result : results) TouchFreshPages(result);
    return MakeValues(std::move(results));
  }

 private:
  Precision precision_;
  std::vector<at::Tensor> inputs_;
  std::vector<BufferSpec> allocated_;
};

class AllocatingCallKind : public BaselineKind {
 public:
  [[nodiscard]] std::string name() const override { return "empty call"; }
  Result<std::unique_ptr<Baseline>> MakeReady(const BaselineCase& of) override {
    return std::make_unique<AllocatingCall>(of);
  }
};

}  // namespace

std::unique_ptr<BaselineKind> EmptyCall() { return std::make_unique<AllocatingCallKind>(); }

std::optional<double> ModelledEmptyCallUs(const BaselineCase& of) {
  double us = kEmptyCallUs + kPassedTensorUs * static_cast<double>(of.task.inputs.size());
  for (const BufferSpec& buffer : AllocatedBuffers(of)) {
    if (DataBytesOf(buffer) >= uint64_t{kMmapThresholdBytes}) return std::nullopt;
    us += kAllocatedTensorUs;
  }
  return us;
}

}  // namespace warpsmith
