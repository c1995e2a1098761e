// Implements cuBLASLt's descriptors, and records cublasLtMatmul as a matrix product.
#include <cstring>
#include <initializer_list>

#include "evaluator/recorder/runtime/matrix_products.h"
#include "evaluator/recorder/runtime/recorded_case.h"

// Each member has the size that cuBLASLt demands of its attribute.
struct cublasLtMatmulDescOpaque_t {
  cublasComputeType_t compute;
  cudaDataType scale;
  cublasLtPointerMode_t pointer_mode = CUBLASLT_POINTER_MODE_HOST;
  cublasOperation_t op_a = CUBLAS_OP_N, op_b = CUBLAS_OP_N;
  uint32_t epilogue = CUBLASLT_EPILOGUE_DEFAULT;
  const void* bias = nullptr;
  int32_t bias_type = -1;  // By default, the bias has the type of the result.
};
struct cublasLtMatrixLayoutOpaque_t {
  cudaDataType type;
  int64_t rows, columns, leading;
  cublasLtOrder_t order = CUBLASLT_ORDER_COL;
  int32_t batches = 1;
  int64_t stride = 0;

  bool operator==(const cublasLtMatrixLayoutOpaque_t&) const = default;
};
struct cublasLtContext {};
struct cublasLtMatmulPreferenceOpaque_t {};

namespace warpsmith::recorder {
namespace {

template <typename T>
cublasStatus_t SetLtAttribute(T& member, const void* value, size_t bytes) {
  if (value == nullptr || bytes != sizeof(T))
    return CublasError(CUBLAS_STATUS_INVALID_VALUE, "an attribute's value has the wrong size");
  std::memcpy(static_cast<void*>(&member), value, bytes);
  return CUBLAS_STATUS_SUCCESS;
}

[[noreturn]] void RejectLtSetting() {
  RejectUnsupported(
      "cuBLASLt is supported only with factors in host memory, row-major or column-major matrices, "
      "and the bias, ReLU and GELU epilogues with a bias of the result's type; compute anything "
      "else in a kernel");
}

MatrixBatch LtOperand(const void* data, const cublasLtMatrixLayoutOpaque_t& layout,
                      cublasOperation_t operation) {
  if (layout.order != CUBLASLT_ORDER_COL && layout.order != CUBLASLT_ORDER_ROW) RejectLtSetting();
  return {.data = data,
          .type = layout.type,
          .rows = layout.rows,
          .columns = layout.columns,
          .leading = layout.leading,
          .stride = layout.stride,
          .by_rows = layout.order == CUBLASLT_ORDER_ROW,
          .transposed = operation != CUBLAS_OP_N};
}

cublasLtEpilogue_t LtEpilogue(uint32_t number) {
  for (const cublasLtEpilogue_t known :
       {CUBLASLT_EPILOGUE_DEFAULT, CUBLASLT_EPILOGUE_RELU, CUBLASLT_EPILOGUE_BIAS,
        CUBLASLT_EPILOGUE_RELU_BIAS, CUBLASLT_EPILOGUE_GELU, CUBLASLT_EPILOGUE_GELU_BIAS})
    if (number == known) return known;
  RejectLtSetting();
}

cudaDataType ScaleTypeOf(cublasComputeType_t compute) {
  if (compute == CUBLAS_COMPUTE_16F) return CUDA_R_16F;
  return compute == CUBLAS_COMPUTE_64F ? CUDA_R_64F : CUDA_R_32F;
}

}  // namespace

extern "C" {

cublasStatus_t cublasLtCreate(cublasLtHandle_t* handle) {
  static cublasLtContext context;
  *handle = &context;
  return CUBLAS_STATUS_SUCCESS;
}

cublasStatus_t cublasLtMatmulPreferenceCreate(cublasLtMatmulPreference_t* made) {
  static cublasLtMatmulPreferenceOpaque_t preference;
  *made = &preference;
  return CUBLAS_STATUS_SUCCESS;
}

cublasStatus_t cublasLtMatmulDescCreate(cublasLtMatmulDesc_t* made, cublasComputeType_t compute,
                                        cudaDataType_t scale) {
  *made = new cublasLtMatmulDescOpaque_t{.compute = compute, .scale = scale};
  return CUBLAS_STATUS_SUCCESS;
}

cublasStatus_t cublasLtMatmulDescDestroy(cublasLtMatmulDesc_t product) {
  delete product;
  return CUBLAS_STATUS_SUCCESS;
}

cublasStatus_t cublasLtMatmulDescSetAttribute(cublasLtMatmulDesc_t product,
                                              cublasLtMatmulDescAttributes_t attribute,
                                              const void* value, size_t bytes) {
  if (product == nullptr) return CublasError(CUBLAS_STATUS_INVALID_VALUE, "a descriptor is null");
  const auto set = [&](auto& member) { return SetLtAttribute(member, value, bytes); };
  switch (attribute) {
    case CUBLASLT_MATMUL_DESC_COMPUTE_TYPE: return set(product->compute);
    case CUBLASLT_MATMUL_DESC_SCALE_TYPE: return set(product->scale);
    case CUBLASLT_MATMUL_DESC_POINTER_MODE: return set(product->pointer_mode);
    case CUBLASLT_MATMUL_DESC_TRANSA: return set(product->op_a);
    case CUBLASLT_MATMUL_DESC_TRANSB: return set(product->op_b);
    case CUBLASLT_MATMUL_DESC_EPILOGUE: return set(product->epilogue);
    case CUBLASLT_MATMUL_DESC_BIAS_POINTER: return set(product->bias);
    case CUBLASLT_MATMUL_DESC_BIAS_DATA_TYPE: return set(product->bias_type);
  }
  RejectLtSetting();
}

cublasStatus_t cublasLtMatrixLayoutCreate(cublasLtMatrixLayout_t* made, cudaDataType type,
                                          uint64_t rows, uint64_t columns, int64_t leading) {
  *made = new cublasLtMatrixLayoutOpaque_t{.type = type,
                                           .rows = static_cast<int64_t>(rows),
                                           .columns = static_cast<int64_t>(columns),
                                           .leading = leading};
  return CUBLAS_STATUS_SUCCESS;
}

cublasStatus_t cublasLtMatrixLayoutDestroy(cublasLtMatrixLayout_t layout) {
  delete layout;
  return CUBLAS_STATUS_SUCCESS;
}

cublasStatus_t cublasLtMatrixLayoutSetAttribute(cublasLtMatrixLayout_t layout,
                                                cublasLtMatrixLayoutAttribute_t attribute,
                                                const void* value, size_t bytes) {
  if (layout == nullptr) return CublasError(CUBLAS_STATUS_INVALID_VALUE, "a descriptor is null");
  const auto set = [&](auto& member) { return SetLtAttribute(member, value, bytes); };
  switch (attribute) {
    case CUBLASLT_MATRIX_LAYOUT_TYPE: return set(layout->type);
    case CUBLASLT_MATRIX_LAYOUT_ORDER: return set(layout->order);
    case CUBLASLT_MATRIX_LAYOUT_ROWS: return set(layout->rows);
    case CUBLASLT_MATRIX_LAYOUT_COLS: return set(layout->columns);
    case CUBLASLT_MATRIX_LAYOUT_LD: return set(layout->leading);
    case CUBLASLT_MATRIX_LAYOUT_BATCH_COUNT: return set(layout->batches);
    case CUBLASLT_MATRIX_LAYOUT_STRIDED_BATCH_OFFSET: return set(layout->stride);
  }
  RejectLtSetting();
}

cublasStatus_t cublasLtMatmul(cublasLtHandle_t handle, cublasLtMatmulDesc_t product,
                              const void* alpha, const void* a, cublasLtMatrixLayout_t a_layout,
                              const void* b, cublasLtMatrixLayout_t b_layout, const void* beta,
                              const void* c, cublasLtMatrixLayout_t c_layout, void* d,
                              cublasLtMatrixLayout_t d_layout, const cublasLtMatmulAlgo_t*,
                              void* /*workspace*/, size_t /*bytes*/, cudaStream_t stream) {
  if (handle == nullptr) return CublasError(CUBLAS_STATUS_NOT_INITIALIZED, "the handle is null");
  if (product == nullptr || a_layout == nullptr || b_layout == nullptr || d_layout == nullptr)
    return CublasError(CUBLAS_STATUS_INVALID_VALUE, "a descriptor is null");
  if (a_layout->batches != d_layout->batches || b_layout->batches != d_layout->batches)
    return CublasError(CUBLAS_STATUS_INVALID_VALUE, "the batch counts of the matrices differ");
  if (product->scale != ScaleTypeOf(product->compute))
    return CublasError(CUBLAS_STATUS_NOT_SUPPORTED, "the scale type does not fit the compute type");
  const cublasLtEpilogue_t epilogue = LtEpilogue(product->epilogue);
  if ((epilogue & CUBLASLT_EPILOGUE_BIAS) != 0 && product->bias == nullptr)
    return CublasError(CUBLAS_STATUS_INVALID_VALUE, "the epilogue needs a bias pointer");
  if (product->pointer_mode != CUBLASLT_POINTER_MODE_HOST ||
      (product->bias_type >= 0 && product->bias_type != d_layout->type))
    RejectLtSetting();
  const double old_factor = ReadFactor(beta, product->compute);
  if (old_factor != 0 && (c != d || c_layout == nullptr || *c_layout != *d_layout))
    RejectUnsupported(
        "cublasLtMatmul with a beta other than 0 is supported only in place; pass the same matrix "
        "as C and D");
  return RecordProduct({.a = LtOperand(a, *a_layout, product->op_a),
                        .b = LtOperand(b, *b_layout, product->op_b),
                        .d = LtOperand(d, *d_layout, CUBLAS_OP_N),
                        .batches = d_layout->batches,
                        .alpha = ReadFactor(alpha, product->compute),
                        .beta = old_factor,
                        .compute = product->compute,
                        .epilogue = epilogue,
                        .bias = product->bias,
                        .stream = stream});
}

}  // extern "C"

}  // namespace warpsmith::recorder
