// Records cuDNN's calls as operator steps. Each call computes alpha * f(x) + beta * y.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "evaluator/recorder/runtime/operands.h"
#include "evaluator/recorder/runtime/recorded_case.h"
#include "evaluator/recorder/runtime/streams.h"
#include "evaluator/recorder/standin/cudnn.h"

namespace warpsmith::recorder {
namespace {

using Integers = std::vector<int64_t>;

cudnnStatus_t BadParameter(const std::string& why) {
  NoteError("cuDNN: " + why);
  return CUDNN_STATUS_BAD_PARAM;
}

cudnnStatus_t NotSupported(const std::string& why) {
  NoteError("cuDNN: " + why);
  return CUDNN_STATUS_NOT_SUPPORTED;
}

RecordedTensor Described(const cudnnTensorStruct& layout, const void* data) {
  RecordedTensor tensor{AddressOf(data), Dtype::kFloat32,
                        Integers(layout.sizes, layout.sizes + layout.rank),
                        Integers(layout.strides, layout.strides + layout.rank)};
  if (layout.type == CUDNN_DATA_DOUBLE) tensor.dtype = Dtype::kFloat64;
  if (layout.type == CUDNN_DATA_HALF) tensor.dtype = Dtype::kFloat16;
  if (layout.type == CUDNN_DATA_BFLOAT16) tensor.dtype = Dtype::kBFloat16;
  return tensor;
}

size_t ElementBytes(Dtype dtype) {
  return dtype == Dtype::kFloat64 ? 8 : dtype == Dtype::kFloat32 ? 4 : 2;
}

RecordedTensor ScratchLike(RecordedTensor tensor) {
  int64_t elements = 1;
  for (size_t i = tensor.shape.size(); i-- > 0; elements *= tensor.shape[i])
    tensor.strides[i] = elements;
  tensor.address = warpsmith_allocate(static_cast<uint64_t>(elements) * ElementBytes(tensor.dtype),
                                      ToString(tensor.dtype), 0);
  return tensor;
}

RecordedOperand ListOperand(Integers values) {
  return {.kind = OperatorArgumentKind::kIntegers, .integers = std::move(values)};
}

// Appends the steps of one call, which all write `result`.
class CudnnCall {
 public:
  CudnnCall(cudnnHandle_t handle, RecordedTensor result)
      : stream_(handle->stream), result_(std::move(result)) {}

  [[nodiscard]] double Factor(const void* factor) const {
    return result_.dtype == Dtype::kFloat64 ? *static_cast<const double*>(factor)
                                            : *static_cast<const float*>(factor);
  }

  void Step(const char* name, std::vector<RecordedOperand> operands, const RecordedTensor& to,
            std::optional<MathMode> math = std::nullopt) const {
    RecordedStep step;
    step.kind = StepKind::kOperatorCall;
    step.stream = StreamNumber(stream_);
    step.operator_name = name;
    step.library = CalledLibrary::kCudnn;
    step.math = std::move(math);
    step.operands = std::move(operands);
    step.results = {to};
    AppendStep(std::move(step));
  }

  // With a beta of 0, cuDNN does not read the result, which may hold NaN.
  void Blend(RecordedTensor term, double alpha, double beta) const {
    for (size_t i = 0; i < term.shape.size(); ++i)
      if (std::exchange(term.shape[i], result_.shape[i]) == 1) term.strides[i] = 0;
    if (beta == 0) return Step("mul.Scalar", {TensorOperand(term), RealOperand(alpha)}, result_);
    if (beta != 1) Step("mul.Scalar", {TensorOperand(result_), RealOperand(beta)}, result_);
    Step("add.Tensor", {TensorOperand(result_), TensorOperand(term), RealOperand(alpha)}, result_);
  }

  void Compute(const char* name, std::vector<RecordedOperand> operands, double alpha,
               double beta) const {
    const bool is_direct = alpha == 1 && beta == 0;
    const RecordedTensor value = is_direct ? result_ : ScratchLike(result_);
    Step(name, std::move(operands), value);
    if (!is_direct) Blend(value, alpha, beta);
  }

  [[nodiscard]] const RecordedTensor& result() const { return result_; }

 private:
  cudaStream_t stream_;
  RecordedTensor result_;
};

// Returns the shape of the convolution of `x`, or nothing if the descriptors do not fit each other.
Integers ConvolvedShape(const cudnnConvolutionStruct& by, const cudnnTensorStruct& x,
                        const cudnnTensorStruct& w) {
  if (by.rank < 2 || x.rank != by.rank + 2 || w.rank != x.rank || x.type != w.type ||
      x.sizes[1] != w.sizes[1] * by.groups || w.sizes[0] % by.groups != 0)
    return {};
  Integers shape{x.sizes[0], w.sizes[0]};
  for (int i = 0; i < by.rank; ++i) {
    const int64_t room =
        x.sizes[i + 2] + 2LL * by.padding[i] - (w.sizes[i + 2] - 1) * by.dilation[i] - 1;
    if (room < 0) return {};
    shape.push_back(room / by.stride[i] + 1);
  }
  return shape;
}

// The forward and the backward pass number their algorithms differently.
enum class Method : uint8_t { kPlain, kTensorCores, kDirect, kFft, kWinograd, kWinogradNonfused };

std::optional<Method> MethodOf(int algorithm, bool transposed) {
  using enum Method;
  const std::vector<Method> methods =
      transposed ? std::vector{kPlain, kTensorCores, kFft, kFft, kWinograd, kWinogradNonfused}
                 : std::vector{kPlain, kTensorCores, kPlain,    kDirect,
                               kFft,   kFft,         kWinograd, kWinogradNonfused};
  if (algorithm < 0 || algorithm >= std::ssize(methods)) return std::nullopt;
  return methods[static_cast<size_t>(algorithm)];
}

// The GEMM algorithm stores the unfolded input. What other algorithms need depends on the GPU, so a
// token size stands for it. The backward pass's algorithm 1 often needs nothing.
size_t WorkspaceBytes(const cudnnFilterStruct* filter, const cudnnTensorStruct* features,
                      int algorithm, bool transposed) {
  constexpr size_t kTokenBytes = 1024;
  if (algorithm == 0 || (transposed && algorithm == 1)) return 0;
  if (transposed || algorithm != CUDNN_CONVOLUTION_FWD_ALGO_GEMM || filter == nullptr ||
      features == nullptr)
    return kTokenBytes;
  size_t bytes = ElementBytes(Described(*features, nullptr).dtype);
  for (int axis = 0; axis < features->rank; ++axis) {
    if (axis != 0) bytes *= static_cast<size_t>(filter->tensor.sizes[axis]);
    if (axis != 1) bytes *= static_cast<size_t>(features->sizes[axis]);
  }
  return bytes;
}

// y = activation(alpha * convolution + beta * z + bias).
struct Epilogue {
  double alpha = 1, beta = 0;
  RecordedTensor z;
  std::optional<RecordedTensor> bias;
  bool relu = false;
};

struct ConvolutionOperands {
  const cudnnTensorStruct* image;  // This is the input of the forward pass.
  const cudnnFilterStruct* filter;
  const cudnnTensorStruct* features;
  const cudnnConvolutionStruct* by;
  int algorithm;
  const void* workspace;
  size_t workspace_bytes;
  bool transposed = false;

  [[nodiscard]] cudnnStatus_t Check(cudnnHandle_t handle) const {
    if (handle == nullptr || image == nullptr || filter == nullptr || features == nullptr ||
        by == nullptr)
      return BadParameter("the handle or a descriptor is null");
    const Integers shape = ConvolvedShape(*by, *image, filter->tensor);
    if (shape.empty() || shape != Described(*features, nullptr).shape ||
        image->type != features->type)
      return BadParameter(
          "the sizes or types of the input, the filter and the output do not match");
    const cudnnDataType_t usual = image->type == CUDNN_DATA_DOUBLE ? image->type : CUDNN_DATA_FLOAT;
    if (by->compute != usual && (by->compute != CUDNN_DATA_HALF || image->type != by->compute))
      return NotSupported("the compute type does not fit the type of the data");
    if (by->rank > 3) return NotSupported("a convolution has two or three spatial dimensions");
    if (const cudnnStatus_t status = CheckAlgorithm()) return status;
    const size_t needed = WorkspaceBytes(filter, features, algorithm, transposed);
    if (needed > 0 && (workspace == nullptr || workspace_bytes < needed))
      return BadParameter(
          "the algorithm needs a workspace; ask cuDNN for its size, and allocate it");
    return CUDNN_STATUS_SUCCESS;
  }

  // These conditions of cuDNN's documentation hold on every GPU. A GPU may refuse more.
  [[nodiscard]] cudnnStatus_t CheckAlgorithm() const {
    const std::optional<Method> method = MethodOf(algorithm, transposed);
    if (!method) return BadParameter("there is no such algorithm");
    if (method == Method::kPlain || method == Method::kTensorCores) return CUDNN_STATUS_SUCCESS;
    if (method == Method::kDirect)
      return NotSupported("CUDNN_CONVOLUTION_FWD_ALGO_DIRECT is not implemented");
    const auto all_one = [&](const int* values) {
      return std::count(values, values + by->rank, 1) == by->rank;
    };
    if (!all_one(by->stride) || !all_one(by->dilation))
      return NotSupported("the FFT and Winograd algorithms need strides and dilations of 1");
    const auto is_square = [&](int size) {
      return by->rank == 2 && filter->tensor.sizes[2] == size && filter->tensor.sizes[3] == size;
    };
    if (method == Method::kFft || is_square(3) ||
        (method == Method::kWinogradNonfused && is_square(5)))
      return CUDNN_STATUS_SUCCESS;
    return NotSupported("a Winograd algorithm needs a 3 x 3 filter, or 5 x 5 if it is not fused");
  }

  // Every math type but CUDNN_FMA_MATH permits TF32, and two algorithms use tensor cores.
  [[nodiscard]] MathMode Math() const {
    if (image->type != CUDNN_DATA_FLOAT)
      return {.half_accumulation = by->compute == CUDNN_DATA_HALF};
    const std::optional<Method> method = MethodOf(algorithm, transposed);
    const bool rounds = by->math != CUDNN_FMA_MATH &&
                        (method == Method::kTensorCores || method == Method::kWinogradNonfused);
    return {.tf32 = rounds ? Tf32Request::kAllowed : Tf32Request::kForbidden};
  }

  // common/suite/cudnn_step.h lists the operands.
  void Record(const CudnnCall& call, const void* input, const void* w,
              const Epilogue& epilogue) const {
    Integers output_padding;
    for (int i = 0; i < by->rank; ++i) {
      const int64_t covered = (features->sizes[i + 2] - 1) * by->stride[i] - 2LL * by->padding[i] +
                              (filter->tensor.sizes[i + 2] - 1) * by->dilation[i] + 1;
      output_padding.push_back(transposed ? image->sizes[i + 2] - covered : 0);
    }
    const auto list = [&](const int* values) { return ListOperand({values, values + by->rank}); };
    const bool is_searched = by->searched && algorithm == 1;
    call.Step("convolution.cudnn",
              {TensorOperand(Described(transposed ? *features : *image, input)),
               TensorOperand(Described(filter->tensor, w)),
               epilogue.bias ? TensorOperand(*epilogue.bias) : RecordedOperand{}, list(by->stride),
               list(by->padding), list(by->dilation), BooleanOperand(transposed),
               ListOperand(output_padding), IntegerOperand(by->groups),
               epilogue.beta != 0 ? TensorOperand(epilogue.z) : RecordedOperand{},
               RealOperand(epilogue.alpha), RealOperand(epilogue.beta),
               BooleanOperand(epilogue.relu), BooleanOperand(by->mode == CUDNN_CONVOLUTION),
               BooleanOperand(filter->format == CUDNN_TENSOR_NHWC),
               IntegerOperand(is_searched ? -1 : algorithm)},
              call.result(), Math());
  }
};

cudnnStatus_t CheckBroadcast(const cudnnTensorStruct* term, const cudnnTensorStruct* sum) {
  const bool fits = term != nullptr && sum != nullptr && term->rank == sum->rank &&
                    term->type == sum->type &&
                    std::equal(term->sizes, term->sizes + term->rank, sum->sizes,
                               [](int64_t own, int64_t size) { return own == 1 || own == size; });
  return fits ? CUDNN_STATUS_SUCCESS
              : BadParameter("a term must have the result's type and rank, and its sizes or 1");
}

}  // namespace

extern "C" {

const char* cudnnGetErrorString(cudnnStatus_t status) {
  return status == CUDNN_STATUS_SUCCESS         ? "CUDNN_STATUS_SUCCESS"
         : status == CUDNN_STATUS_NOT_SUPPORTED ? "CUDNN_STATUS_NOT_SUPPORTED"
                                                : "CUDNN_STATUS_BAD_PARAM";
}

size_t warpsmith_cudnn_workspace(cudnnFilterDescriptor_t filter, cudnnTensorDescriptor_t features,
                                 int algorithm, bool transposed) {
  return WorkspaceBytes(filter, features, algorithm, transposed);
}

cudnnStatus_t cudnnSetTensorNdDescriptor(cudnnTensorDescriptor_t tensor, cudnnDataType_t type,
                                         int rank, const int sizes[], const int strides[]) {
  if (tensor == nullptr || rank < 1 || rank > CUDNN_DIM_MAX)
    return BadParameter("a descriptor is null, or has no valid rank");
  if (*std::min_element(sizes, sizes + rank) < 1 || *std::min_element(strides, strides + rank) < 1)
    return BadParameter("sizes and strides must be positive");
  *tensor = {type, rank, {}, {}};
  std::copy_n(sizes, rank, tensor->sizes);
  std::copy_n(strides, rank, tensor->strides);
  return CUDNN_STATUS_SUCCESS;
}

cudnnStatus_t cudnnSetTensorNdDescriptorEx(cudnnTensorDescriptor_t tensor,
                                           cudnnTensorFormat_t format, cudnnDataType_t type,
                                           int rank, const int sizes[]) {
  const cudnnStatus_t status = cudnnSetTensorNdDescriptor(tensor, type, rank, sizes, sizes);
  if (status != CUDNN_STATUS_SUCCESS) return status;
  const bool channels_last = format == CUDNN_TENSOR_NHWC && rank > 1;
  int64_t stride = 1;
  const auto place = [&](int axis) {
    tensor->strides[axis] = std::exchange(stride, stride * sizes[axis]);
  };
  if (channels_last) place(1);
  for (int axis = rank - 1; axis >= 0; --axis)
    if (!channels_last || axis != 1) place(axis);
  return CUDNN_STATUS_SUCCESS;
}

cudnnStatus_t cudnnSetConvolutionNdDescriptor(cudnnConvolutionDescriptor_t convolution, int rank,
                                              const int padding[], const int stride[],
                                              const int dilation[], cudnnConvolutionMode_t mode,
                                              cudnnDataType_t compute) {
  if (convolution == nullptr || rank < 1 || rank > CUDNN_DIM_MAX - 2)
    return BadParameter("a descriptor is null, or has no valid rank");
  for (int i = 0; i < rank; ++i)
    if (padding[i] < 0 || stride[i] < 1 || dilation[i] < 1)
      return BadParameter("a padding is negative, or a stride or dilation is not positive");
  convolution->rank = rank;
  convolution->mode = mode;
  convolution->compute = compute;
  std::copy_n(padding, rank, convolution->padding);
  std::copy_n(stride, rank, convolution->stride);
  std::copy_n(dilation, rank, convolution->dilation);
  return CUDNN_STATUS_SUCCESS;
}

cudnnStatus_t cudnnGetConvolutionNdForwardOutputDim(cudnnConvolutionDescriptor_t convolution,
                                                    cudnnTensorDescriptor_t x,
                                                    cudnnFilterDescriptor_t w, int rank,
                                                    int sizes[]) {
  const Integers shape = ConvolvedShape(*convolution, *x, w->tensor);
  if (std::ssize(shape) != rank) return BadParameter("the input and the filter do not match");
  std::ranges::transform(shape, sizes, [](int64_t size) { return static_cast<int>(size); });
  return CUDNN_STATUS_SUCCESS;
}

cudnnStatus_t cudnnConvolutionForward(cudnnHandle_t handle, const void* alpha,
                                      cudnnTensorDescriptor_t x_layout, const void* x,
                                      cudnnFilterDescriptor_t w_layout, const void* w,
                                      cudnnConvolutionDescriptor_t convolution,
                                      cudnnConvolutionFwdAlgo_t algorithm, void* workspace,
                                      size_t bytes, const void* beta,
                                      cudnnTensorDescriptor_t y_layout, void* y) {
  const ConvolutionOperands operands{x_layout,  w_layout,  y_layout, convolution,
                                     algorithm, workspace, bytes};
  if (const cudnnStatus_t status = operands.Check(handle)) return status;
  const CudnnCall call(handle, Described(*y_layout, y));
  operands.Record(call, x, w,
                  {.alpha = call.Factor(alpha), .beta = call.Factor(beta), .z = call.result()});
  return CUDNN_STATUS_SUCCESS;
}

cudnnStatus_t cudnnConvolutionBackwardData(cudnnHandle_t handle, const void* alpha,
                                           cudnnFilterDescriptor_t w_layout, const void* w,
                                           cudnnTensorDescriptor_t dy_layout, const void* dy,
                                           cudnnConvolutionDescriptor_t convolution,
                                           cudnnConvolutionBwdDataAlgo_t algorithm, void* workspace,
                                           size_t bytes, const void* beta,
                                           cudnnTensorDescriptor_t dx_layout, void* dx) {
  const ConvolutionOperands operands{dx_layout, w_layout,  dy_layout, convolution,
                                     algorithm, workspace, bytes,     true};
  if (const cudnnStatus_t status = operands.Check(handle)) return status;
  const CudnnCall call(handle, Described(*dx_layout, dx));
  operands.Record(call, dy, w,
                  {.alpha = call.Factor(alpha), .beta = call.Factor(beta), .z = call.result()});
  return CUDNN_STATUS_SUCCESS;
}

cudnnStatus_t cudnnConvolutionBiasActivationForward(
    cudnnHandle_t handle, const void* alpha, cudnnTensorDescriptor_t x_layout, const void* x,
    cudnnFilterDescriptor_t w_layout, const void* w, cudnnConvolutionDescriptor_t convolution,
    cudnnConvolutionFwdAlgo_t algorithm, void* workspace, size_t bytes, const void* z_factor,
    cudnnTensorDescriptor_t z_layout, const void* z, cudnnTensorDescriptor_t bias_layout,
    const void* bias, cudnnActivationDescriptor_t activation, cudnnTensorDescriptor_t y_layout,
    void* y) {
  const ConvolutionOperands operands{x_layout,  w_layout,  y_layout, convolution,
                                     algorithm, workspace, bytes};
  if (const cudnnStatus_t status = operands.Check(handle)) return status;
  if (activation == nullptr) return BadParameter("the handle or a descriptor is null");
  for (const cudnnTensorStruct* term : {z_layout, bias_layout})
    if (const cudnnStatus_t status = CheckBroadcast(term, y_layout)) return status;
  const CudnnCall call(handle, Described(*y_layout, y));
  const RecordedTensor residual = Described(*z_layout, z);
  RecordedTensor term = Described(*bias_layout, bias);
  Integers per_channel(term.shape.size(), 1);
  per_channel[1] = y_layout->sizes[1];
  if (residual.shape != call.result().shape || term.shape != per_channel)
    return BadParameter("z must have the sizes of y, and the bias one element per channel");
  const bool relu = activation->mode == CUDNN_ACTIVATION_RELU;
  if (!relu && (activation->mode != CUDNN_ACTIVATION_IDENTITY ||
                algorithm != CUDNN_CONVOLUTION_FWD_ALGO_IMPLICIT_PRECOMP_GEMM))
    return NotSupported(
        "the activation must be ReLU, or the identity with the algorithm IMPLICIT_PRECOMP_GEMM");
  term.shape = {term.shape[1]};
  term.strides = {1};
  operands.Record(call, x, w,
                  {.alpha = call.Factor(alpha),
                   .beta = call.Factor(z_factor),
                   .z = residual,
                   .bias = term,
                   .relu = relu});
  return CUDNN_STATUS_SUCCESS;
}

cudnnStatus_t cudnnAddTensor(cudnnHandle_t handle, const void* alpha,
                             cudnnTensorDescriptor_t a_layout, const void* a, const void* beta,
                             cudnnTensorDescriptor_t c_layout, void* c) {
  if (handle == nullptr) return BadParameter("the handle is null");
  if (const cudnnStatus_t status = CheckBroadcast(a_layout, c_layout)) return status;
  const CudnnCall call(handle, Described(*c_layout, c));
  call.Blend(Described(*a_layout, a), call.Factor(alpha), call.Factor(beta));
  return CUDNN_STATUS_SUCCESS;
}

cudnnStatus_t cudnnSoftmaxForward(cudnnHandle_t handle, cudnnSoftmaxAlgorithm_t algorithm,
                                  cudnnSoftmaxMode_t mode, const void* alpha,
                                  cudnnTensorDescriptor_t x_layout, const void* x, const void* beta,
                                  cudnnTensorDescriptor_t y_layout, void* y) {
  if (handle == nullptr || x_layout == nullptr || y_layout == nullptr || x_layout->rank < 2)
    return BadParameter("the handle or a descriptor is null");
  RecordedTensor input = Described(*x_layout, x), output = Described(*y_layout, y);
  if (input.shape != output.shape || input.dtype != output.dtype)
    return BadParameter("the input and the output of a softmax differ in size or type");
  // A softmax over each instance is one over the channels, once they include the later axes.
  for (RecordedTensor* tensor : {&input, &output})
    for (size_t last = tensor->shape.size() - 1; mode == CUDNN_SOFTMAX_MODE_INSTANCE && last > 1;
         --last) {
      if (tensor->strides[last - 1] != tensor->strides[last] * tensor->shape[last])
        RejectUnsupported(
            "cuDNN's softmax over an instance is supported only for packed NCHW tensors");
      tensor->shape[last - 1] *= tensor->shape[last];
      tensor->strides[last - 1] = tensor->strides[last];
      tensor->shape.pop_back();
      tensor->strides.pop_back();
    }
  const CudnnCall call(handle, output);
  call.Compute(algorithm == CUDNN_SOFTMAX_LOG ? "_log_softmax" : "_softmax",
               {TensorOperand(input), IntegerOperand(1), BooleanOperand(false)}, call.Factor(alpha),
               call.Factor(beta));
  return CUDNN_STATUS_SUCCESS;
}

}  // extern "C"

}  // namespace warpsmith::recorder
