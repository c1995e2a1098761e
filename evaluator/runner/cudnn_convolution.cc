#include "evaluator/runner/cudnn_convolution.h"

#include <cudnn.h>
#include <dlfcn.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace warpsmith {
namespace {

// The module also loads on machines without a GPU. LoadTorchCuda makes these symbols global.
template <typename Function>
Function* CudnnSymbol(const char* name) {
  void* symbol = dlsym(RTLD_DEFAULT, name);
  if (symbol == nullptr) throw std::runtime_error(std::string("PyTorch has not loaded ") + name);
  return reinterpret_cast<Function*>(symbol);
}

#define WARPSMITH_CUDNN(function) CudnnSymbol<decltype(function)>(#function)
#define WARPSMITH_CALL_CUDNN(function, ...) \
  CheckCudnn(WARPSMITH_CUDNN(function)(__VA_ARGS__), #function)

void CheckCudnn(cudnnStatus_t status, const char* function) {
  if (status != CUDNN_STATUS_SUCCESS)
    throw std::runtime_error(std::string(function) + " returns " +
                             WARPSMITH_CUDNN(cudnnGetErrorString)(status));
}

template <typename Handle>
using Descriptor = std::unique_ptr<std::remove_pointer_t<Handle>, cudnnStatus_t (*)(Handle)>;

template <typename Handle>
Descriptor<Handle> MakeDescriptor(cudnnStatus_t (*create)(Handle*),
                                  cudnnStatus_t (*destroy)(Handle)) {
  Handle made = nullptr;
  CheckCudnn(create(&made), "the creation of a descriptor");
  return {made, destroy};
}

#define WARPSMITH_DESCRIPTOR(kind)                               \
  MakeDescriptor(WARPSMITH_CUDNN(cudnnCreate##kind##Descriptor), \
                 WARPSMITH_CUDNN(cudnnDestroy##kind##Descriptor))

std::vector<int> CudnnIntegers(const std::vector<int64_t>& values) {
  if (!std::ranges::all_of(values, [](int64_t value) { return std::in_range<int>(value); }))
    throw std::runtime_error("a stride is too large for cuDNN");
  return {values.begin(), values.end()};
}

cudnnDataType_t CudnnTypeOf(Dtype dtype) {
  switch (dtype) {
    case Dtype::kFloat32: return CUDNN_DATA_FLOAT;
    case Dtype::kFloat64: return CUDNN_DATA_DOUBLE;
    case Dtype::kFloat16: return CUDNN_DATA_HALF;
    case Dtype::kBFloat16: return CUDNN_DATA_BFLOAT16;
    default: throw std::runtime_error("cuDNN's convolution needs floating-point tensors");
  }
}

// One call with its descriptors.
class CudnnConvolution {
 public:
  CudnnConvolution(const CudnnStep& step, const CudnnArguments& arguments)
      : step_(step), arguments_(arguments) {
    const int rank = static_cast<int>(step.weight.shape.size());
    WARPSMITH_CALL_CUDNN(cudnnSetFilterNdDescriptor, filter_.get(), type_, Format(), rank,
                         CudnnIntegers(step.weight.shape).data());
    const bool keeps_type =
        type_ == CUDNN_DATA_DOUBLE || (type_ == CUDNN_DATA_HALF && arguments.half_accumulation);
    const cudnnDataType_t compute = keeps_type ? type_ : CUDNN_DATA_FLOAT;
    const cudnnConvolutionMode_t mode = step.flips ? CUDNN_CONVOLUTION : CUDNN_CROSS_CORRELATION;
    WARPSMITH_CALL_CUDNN(cudnnSetConvolutionNdDescriptor, by_.get(), rank - 2,
                         CudnnIntegers(step.by.padding).data(),
                         CudnnIntegers(step.by.stride).data(),
                         CudnnIntegers(step.by.dilation).data(), mode, compute);
    WARPSMITH_CALL_CUDNN(cudnnSetConvolutionGroupCount, by_.get(),
                         static_cast<int>(step.by.groups));
    // PyTorch chooses the same math types.
    cudnnMathType_t math = CUDNN_DEFAULT_MATH;
    if (type_ == CUDNN_DATA_HALF || type_ == CUDNN_DATA_BFLOAT16) math = CUDNN_TENSOR_OP_MATH;
    if (type_ == CUDNN_DATA_FLOAT && !arguments.tf32) math = CUDNN_FMA_MATH;
    WARPSMITH_CALL_CUDNN(cudnnSetConvolutionMathType, by_.get(), math);

    // The key has all that the heuristic may depend on.
    key_ = {type_, compute, mode, math, Format(), step.by.groups, step.transposed ? 1 : 0};
    key_.push_back(arguments.deterministic ? 1 : 0);
    for (const auto* list :
         {&step.input.shape, &step.input.strides, &step.weight.shape, &step.result.shape,
          &step.result.strides, &step.by.stride, &step.by.padding, &step.by.dilation})
      key_.insert(key_.end(), list->begin(), list->end());
  }

  void Run() const {
    const int algorithm = Algorithm();
    size_t bytes = 0;
    CheckCudnn(WorkspaceBytes(algorithm, bytes), "the query of the algorithm's workspace");
    void* workspace = arguments_.workspace(bytes);
    const std::array wide = {step_.alpha, step_.beta};
    const std::array narrow = {static_cast<float>(step_.alpha), static_cast<float>(step_.beta)};
    const auto factor = [&](size_t index) -> const void* {
      if (type_ == CUDNN_DATA_DOUBLE) return &wide.at(index);
      return &narrow.at(index);
    };
    const void *x = arguments_.input, *w = arguments_.weight;
    void* y = arguments_.result;
    if (step_.bias) {
      const std::vector<int64_t> ones(step_.result.shape.size(), 1);
      BufferView bias{.shape = ones, .strides = ones};
      bias.shape[1] = step_.result.shape[1];
      const auto activation = WARPSMITH_DESCRIPTOR(Activation);
      WARPSMITH_CALL_CUDNN(cudnnSetActivationDescriptor, activation.get(),
                           step_.relu ? CUDNN_ACTIVATION_RELU : CUDNN_ACTIVATION_IDENTITY,
                           CUDNN_PROPAGATE_NAN, 0);
      WARPSMITH_CALL_CUDNN(
          cudnnConvolutionBiasActivationForward, handle_, factor(0), input_.get(), x, filter_.get(),
          w, by_.get(), static_cast<cudnnConvolutionFwdAlgo_t>(algorithm), workspace, bytes,
          factor(1), Describe(step_.z.value_or(step_.result)).get(), step_.z ? arguments_.z : y,
          Describe(bias).get(), arguments_.bias, activation.get(), out_.get(), y);
    } else if (step_.transposed) {
      WARPSMITH_CALL_CUDNN(cudnnConvolutionBackwardData, handle_, factor(0), filter_.get(), w,
                           input_.get(), x, by_.get(),
                           static_cast<cudnnConvolutionBwdDataAlgo_t>(algorithm), workspace, bytes,
                           factor(1), out_.get(), y);
    } else {
      WARPSMITH_CALL_CUDNN(cudnnConvolutionForward, handle_, factor(0), input_.get(), x,
                           filter_.get(), w, by_.get(),
                           static_cast<cudnnConvolutionFwdAlgo_t>(algorithm), workspace, bytes,
                           factor(1), out_.get(), y);
    }
  }

 private:
  static constexpr size_t kMaxChoices = 1024;
  static constexpr size_t kMaxChosenWorkspaceBytes = size_t{2} << 30;
  // The fused call supports this algorithm with every activation.
  static constexpr int kUsualAlgorithm = CUDNN_CONVOLUTION_FWD_ALGO_IMPLICIT_PRECOMP_GEMM;

  [[nodiscard]] cudnnTensorFormat_t Format() const {
    return step_.channels_last ? CUDNN_TENSOR_NHWC : CUDNN_TENSOR_NCHW;
  }

  // A dimension of size 1 may have any stride, so a packed tensor is described by its format.
  [[nodiscard]] Descriptor<cudnnTensorDescriptor_t> Describe(const BufferView& view) const {
    auto descriptor = WARPSMITH_DESCRIPTOR(Tensor);
    const int rank = static_cast<int>(view.shape.size());
    const std::vector<int> sizes = CudnnIntegers(view.shape);
    if (IsPackedForCudnn(view, step_.channels_last))
      WARPSMITH_CALL_CUDNN(cudnnSetTensorNdDescriptorEx, descriptor.get(), Format(), type_, rank,
                           sizes.data());
    else
      WARPSMITH_CALL_CUDNN(cudnnSetTensorNdDescriptor, descriptor.get(), type_, rank, sizes.data(),
                           CudnnIntegers(view.strides).data());
    return descriptor;
  }

  [[nodiscard]] cudnnStatus_t WorkspaceBytes(int algorithm, size_t& bytes) const {
    if (step_.transposed)
      return WARPSMITH_CUDNN(cudnnGetConvolutionBackwardDataWorkspaceSize)(
          handle_, filter_.get(), input_.get(), by_.get(), out_.get(),
          static_cast<cudnnConvolutionBwdDataAlgo_t>(algorithm), &bytes);
    return WARPSMITH_CUDNN(cudnnGetConvolutionForwardWorkspaceSize)(
        handle_, input_.get(), filter_.get(), by_.get(), out_.get(),
        static_cast<cudnnConvolutionFwdAlgo_t>(algorithm), &bytes);
  }

  // Returns the first algorithm of the heuristic that can run, and is deterministic if it must be.
  template <typename Choice, typename Query, typename First, typename Second>
  [[nodiscard]] int Choose(Query query, First first, Second second) const {
    std::vector<Choice> choices(CUDNN_CONVOLUTION_FWD_ALGO_COUNT);
    int found = 0;
    CheckCudnn(query(handle_, first, second, by_.get(), out_.get(),
                     static_cast<int>(choices.size()), &found, choices.data()),
               "cuDNN's heuristic");
    choices.resize(static_cast<size_t>(found));
    for (const Choice& choice : choices) {
      size_t bytes = 0;
      if (choice.status == CUDNN_STATUS_SUCCESS &&
          (choice.determinism == CUDNN_DETERMINISTIC || !arguments_.deterministic) &&
          WorkspaceBytes(choice.algo, bytes) == CUDNN_STATUS_SUCCESS &&
          bytes <= kMaxChosenWorkspaceBytes)
        return choice.algo;
    }
    return kUsualAlgorithm;
  }

  [[nodiscard]] int Algorithm() const {
    if (step_.algorithm >= 0) return static_cast<int>(step_.algorithm);
    if (step_.bias) return kUsualAlgorithm;
    static std::map<std::vector<int64_t>, int> chosen;  // The heuristic takes milliseconds.
    if (const auto known = chosen.find(key_); known != chosen.end()) return known->second;
    if (chosen.size() == kMaxChoices) chosen.clear();
    const int algorithm = step_.transposed
                              ? Choose<cudnnConvolutionBwdDataAlgoPerf_t>(
                                    WARPSMITH_CUDNN(cudnnGetConvolutionBackwardDataAlgorithm_v7),
                                    filter_.get(), input_.get())
                              : Choose<cudnnConvolutionFwdAlgoPerf_t>(
                                    WARPSMITH_CUDNN(cudnnGetConvolutionForwardAlgorithm_v7),
                                    input_.get(), filter_.get());
    chosen.emplace(key_, algorithm);
    return algorithm;
  }

  const CudnnStep& step_;
  const CudnnArguments& arguments_;
  cudnnDataType_t type_ = CudnnTypeOf(step_.result.dtype);
  // This is at::native::getCudnnHandle, which also sets PyTorch's current stream.
  cudnnHandle_t handle_ = CudnnSymbol<cudnnHandle_t()>("_ZN2at6native14getCudnnHandleEv")();
  Descriptor<cudnnTensorDescriptor_t> input_ = Describe(step_.input);
  Descriptor<cudnnTensorDescriptor_t> out_ = Describe(step_.result);
  Descriptor<cudnnFilterDescriptor_t> filter_ = WARPSMITH_DESCRIPTOR(Filter);
  Descriptor<cudnnConvolutionDescriptor_t> by_ = WARPSMITH_DESCRIPTOR(Convolution);
  std::vector<int64_t> key_;
};

}  // namespace

void CallCudnn(const CudnnStep& step, const CudnnArguments& arguments) {
  CudnnConvolution(step, arguments).Run();
}

}  // namespace warpsmith
