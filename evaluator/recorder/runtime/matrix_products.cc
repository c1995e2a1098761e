// cuBLAS is limited to floating-point GEMM and its strided batches. All FAST and TENSOR_OP modes
// mean TF32. A float32 result of 16-bit matrices needs alpha 1 and beta 0. cublasLtMatmul gets the
// heuristic's algorithm. Its epilogues are BIAS, RELU_BIAS and GELU_BIAS, with beta 0 and one
// packed column-major result.
//
// A step that requests no math mode follows the task's `precision`, or under `load_kernel`
// PyTorch's settings. An output with a `compare` rule turns the default TF32 off.
#include "evaluator/recorder/runtime/matrix_products.h"

#include <algorithm>
#include <string>
#include <utility>

#include "evaluator/recorder/runtime/operands.h"
#include "evaluator/recorder/runtime/recorded_case.h"
#include "evaluator/recorder/runtime/streams.h"

struct cublasContext {
  cudaStream_t stream = nullptr;
  cublasMath_t mode = CUBLAS_DEFAULT_MATH;
  bool inherits_tf32 = false;  // The mode comes from the task, and not from the solution.
};

namespace warpsmith::recorder {
namespace {

constexpr int64_t kTorchFloat32 = 6;  // This is PyTorch's number of the dtype.

Dtype MatrixDtype(cudaDataType type) {
  switch (type) {
    case CUDA_R_32F: return Dtype::kFloat32;
    case CUDA_R_64F: return Dtype::kFloat64;
    case CUDA_R_16F: return Dtype::kFloat16;
    case CUDA_R_16BF: return Dtype::kBFloat16;
    default:
      RejectUnsupported(
          "cuBLAS is supported only for float16, bfloat16, float32 and float64 matrices; multiply "
          "others in a kernel");
  }
}

int64_t RowsOf(const MatrixBatch& matrix) {
  return matrix.transposed ? matrix.columns : matrix.rows;
}
int64_t ColumnsOf(const MatrixBatch& matrix) {
  return matrix.transposed ? matrix.rows : matrix.columns;
}

bool HasValidSizes(const MatrixBatch& matrix) {
  return matrix.rows >= 0 && matrix.columns >= 0 &&
         matrix.leading >= std::max<int64_t>(1, matrix.by_rows ? matrix.columns : matrix.rows);
}

// These are the floating-point rows of the table in the documentation of cublasGemmEx.
bool HasValidTypes(const MatrixProduct& product) {
  const Dtype in = MatrixDtype(product.a.type), out = MatrixDtype(product.d.type);
  if (in != MatrixDtype(product.b.type)) return false;
  if (product.compute == CUBLAS_COMPUTE_16F) return in == Dtype::kFloat16 && out == in;
  if (product.compute == CUBLAS_COMPUTE_64F) return in == Dtype::kFloat64 && out == in;
  return in != Dtype::kFloat64 && (out == in || out == Dtype::kFloat32);
}

// cuBLAS documents TF32 as one way to compute each of the three FAST types.
MathMode MathOf(const MatrixProduct& product) {
  if (product.a.type != CUDA_R_32F)
    return {.half_accumulation = product.compute == CUBLAS_COMPUTE_16F,
            .full_reduction = product.full_reduction};
  if (product.compute == CUBLAS_COMPUTE_32F) return {.tf32 = product.tf32};
  return {.tf32 = product.compute == CUBLAS_COMPUTE_32F_PEDANTIC ? Tf32Request::kForbidden
                                                                 : Tf32Request::kAllowed};
}

// PyTorch's results are row-major, so a column-major D is computed as D^T = op(B)^T * op(A)^T.
RecordedTensor TensorOf(const MatrixBatch& matrix, const MatrixProduct& product) {
  RecordedTensor tensor{AddressOf(matrix.data),
                        MatrixDtype(matrix.type),
                        {matrix.rows, matrix.columns},
                        {matrix.by_rows ? matrix.leading : 1, matrix.by_rows ? 1 : matrix.leading}};
  if (matrix.transposed == product.d.by_rows) {
    std::ranges::reverse(tensor.shape);
    std::ranges::reverse(tensor.strides);
  }
  if (product.batches > 1) {
    tensor.shape.insert(tensor.shape.begin(), product.batches);
    tensor.strides.insert(tensor.strides.begin(), matrix.stride);
  }
  return tensor;
}

// PyTorch's `addmm` and `_addmm_activation` call cuBLASLt with an epilogue only in this form.
void AddEpilogue(const MatrixProduct& product, RecordedStep& step) {
  const MatrixBatch& d = product.d;
  if ((product.epilogue & CUBLASLT_EPILOGUE_BIAS) == 0)
    RejectUnsupported(
        "cuBLASLt's ReLU and GELU epilogues are supported only with a bias; pass one of zeros");
  if (product.beta != 0 || product.batches > 1 || d.by_rows || d.leading != d.rows ||
      d.type != product.a.type)
    RejectUnsupported(
        "a cuBLASLt epilogue is supported only with a beta of 0, and for one packed column-major "
        "result of the operands' type; otherwise apply it in a kernel");
  const RecordedTensor bias{AddressOf(product.bias), MatrixDtype(d.type), {d.rows}, {1}};
  step.operands.insert(step.operands.begin(), TensorOperand(bias));
  step.operands.insert(step.operands.end(), {RealOperand(1), RealOperand(product.alpha)});
  step.operator_name = "addmm";
  if (product.epilogue == CUBLASLT_EPILOGUE_BIAS) return;
  step.operator_name = "_addmm_activation";
  step.operands.push_back(BooleanOperand(product.epilogue == CUBLASLT_EPILOGUE_GELU_BIAS));
}

void ChooseOperator(const MatrixProduct& product, RecordedStep& step) {
  const bool batched = product.batches > 1, widens = product.d.type != product.a.type;
  if (product.epilogue != CUBLASLT_EPILOGUE_DEFAULT) {
    AddEpilogue(product, step);
  } else if (product.alpha == 1 && product.beta == 0) {
    step.operator_name = std::string(batched ? "bmm" : "mm") + (widens ? ".dtype" : "");
    if (widens) step.operands.push_back(IntegerOperand(kTorchFloat32));
  } else if (widens) {
    RejectUnsupported(
        "a float32 product of 16-bit matrices is supported only with an alpha of 1 and a beta of "
        "0; apply other factors in a kernel");
  } else {
    step.operator_name = batched ? "baddbmm" : "addmm";
    step.operands.insert(step.operands.begin(), TensorOperand(step.results[0]));
    step.operands.insert(step.operands.end(),
                         {RealOperand(product.beta), RealOperand(product.alpha)});
  }
}

MatrixBatch GemmOperand(const void* data, cudaDataType type, cublasOperation_t operation, int rows,
                        int columns, int leading, long long stride) {
  const bool transposed = operation != CUBLAS_OP_N;
  return {.data = data,
          .type = type,
          .rows = transposed ? columns : rows,
          .columns = transposed ? rows : columns,
          .leading = leading,
          .stride = stride,
          .transposed = transposed};
}

// The deprecated TENSOR_OP mode and algorithm both stand for CUBLAS_COMPUTE_32F_FAST_16F.
Tf32Request Tf32Of(const cublasContext& handle, cublasGemmAlgo_t algorithm) {
  const int mode = handle.mode & ~CUBLAS_MATH_DISALLOW_REDUCED_PRECISION_REDUCTION;
  if (mode == CUBLAS_PEDANTIC_MATH) return Tf32Request::kForbidden;
  if (algorithm == CUBLAS_GEMM_DEFAULT_TENSOR_OP) return Tf32Request::kAllowed;
  if (handle.inherits_tf32) return Tf32Request::kInherited;
  return mode == CUBLAS_DEFAULT_MATH ? Tf32Request::kForbidden : Tf32Request::kAllowed;
}

}  // namespace

double ReadFactor(const void* factor, cublasComputeType_t compute) {
  if (compute == CUBLAS_COMPUTE_64F) return *static_cast<const double*>(factor);
  if (compute == CUBLAS_COMPUTE_16F) return static_cast<float>(*static_cast<const __half*>(factor));
  return *static_cast<const float*>(factor);
}

cublasStatus_t CublasError(cublasStatus_t status, const std::string& why) {
  NoteError("cuBLAS: " + why);
  return status;
}

cublasStatus_t RecordProduct(const MatrixProduct& product) {
  const MatrixBatch &a = product.a, &b = product.b, &d = product.d;
  if (!HasValidSizes(a) || !HasValidSizes(b) || !HasValidSizes(d) || product.batches < 0)
    return CublasError(
        CUBLAS_STATUS_INVALID_VALUE,
        "a size is negative, or a leading dimension is smaller than its matrix's rows");
  if (RowsOf(a) != d.rows || ColumnsOf(b) != d.columns || ColumnsOf(a) != RowsOf(b))
    return CublasError(CUBLAS_STATUS_INVALID_VALUE, "the sizes of the matrices do not match");
  if (!HasValidTypes(product))
    return CublasError(CUBLAS_STATUS_NOT_SUPPORTED,
                       "the compute type does not fit the types of the matrices");
  if (d.rows == 0 || d.columns == 0 || product.batches == 0) return CUBLAS_STATUS_SUCCESS;

  RecordedStep step;
  step.kind = StepKind::kOperatorCall;
  step.stream = StreamNumber(product.stream);
  step.library = CalledLibrary::kCublas;
  step.math = MathOf(product);
  step.results = {TensorOf(d, product)};
  step.operands = {TensorOperand(TensorOf(a, product)), TensorOperand(TensorOf(b, product))};
  if (!d.by_rows) std::ranges::reverse(step.operands);
  ChooseOperator(product, step);
  AppendStep(std::move(step));
  return CUBLAS_STATUS_SUCCESS;
}

extern "C" {

cublasStatus_t cublasCreate(cublasHandle_t* handle) {
  *handle = new cublasContext;
  return CUBLAS_STATUS_SUCCESS;
}

cublasStatus_t cublasSetStream(cublasHandle_t handle, cudaStream_t stream) {
  if (handle == nullptr) return CUBLAS_STATUS_NOT_INITIALIZED;
  handle->stream = stream;
  return CUBLAS_STATUS_SUCCESS;
}

cublasStatus_t cublasSetMathMode(cublasHandle_t handle, cublasMath_t mode) {
  if (handle == nullptr) return CUBLAS_STATUS_NOT_INITIALIZED;
  handle->mode = mode;
  handle->inherits_tf32 = false;
  return CUBLAS_STATUS_SUCCESS;
}

cublasStatus_t cublasGetMathMode(cublasHandle_t handle, cublasMath_t* mode) {
  if (handle == nullptr) return CUBLAS_STATUS_NOT_INITIALIZED;
  *mode = handle->mode;
  return CUBLAS_STATUS_SUCCESS;
}

void warpsmith_cublas_follow_pytorch(cublasHandle_t handle, bool tf32, bool requested) {
  handle->mode = tf32 ? CUBLAS_TF32_TENSOR_OP_MATH : CUBLAS_DEFAULT_MATH;
  handle->inherits_tf32 = !requested;
}

const char* cublasGetStatusString(cublasStatus_t status) {
  switch (status) {
    case CUBLAS_STATUS_SUCCESS: return "the operation completed successfully";
    case CUBLAS_STATUS_NOT_INITIALIZED: return "the library was not initialized";
    case CUBLAS_STATUS_NOT_SUPPORTED: return "the requested functionality is not supported";
    default: return "a parameter has an invalid value";
  }
}

cublasStatus_t cublasGemmStridedBatchedEx(cublasHandle_t handle, cublasOperation_t op_a,
                                          cublasOperation_t op_b, int m, int n, int k,
                                          const void* alpha, const void* a, cudaDataType a_type,
                                          int lda, long long stride_a, const void* b,
                                          cudaDataType b_type, int ldb, long long stride_b,
                                          const void* beta, void* c, cudaDataType c_type, int ldc,
                                          long long stride_c, int batches,
                                          cublasComputeType_t compute, cublasGemmAlgo_t algorithm) {
  if (handle == nullptr) return CublasError(CUBLAS_STATUS_NOT_INITIALIZED, "the handle is null");
  return RecordProduct(
      {.a = GemmOperand(a, a_type, op_a, m, k, lda, stride_a),
       .b = GemmOperand(b, b_type, op_b, k, n, ldb, stride_b),
       .d = GemmOperand(c, c_type, CUBLAS_OP_N, m, n, ldc, stride_c),
       .batches = batches,
       .alpha = ReadFactor(alpha, compute),
       .beta = ReadFactor(beta, compute),
       .compute = compute,
       .tf32 = Tf32Of(*handle, algorithm),
       .full_reduction = (handle->mode & CUBLAS_MATH_DISALLOW_REDUCED_PRECISION_REDUCTION) != 0,
       .stream = handle->stream});
}

}  // extern "C"

}  // namespace warpsmith::recorder
