// Records a matrix product of cuBLAS or cuBLASLt as one ATen operator step.
#pragma once

#include <cstdint>
#include <string>

#include "evaluator/recorder/standin/cublasLt.h"
#include "schema/recording.h"

namespace warpsmith::recorder {

// The sizes are those in memory, before the operation.
struct MatrixBatch {
  const void* data = nullptr;
  cudaDataType type = CUDA_R_32F;
  int64_t rows = 0, columns = 0, leading = 0;
  int64_t stride = 0;
  bool by_rows = false;
  bool transposed = false;
};

// D = epilogue(alpha * op(A) * op(B) + beta * D).
struct MatrixProduct {
  MatrixBatch a, b, d;
  int64_t batches = 1;
  double alpha = 1, beta = 0;
  cublasComputeType_t compute = CUBLAS_COMPUTE_32F;
  Tf32Request tf32 = Tf32Request::kForbidden;  // It applies unless `compute` says otherwise.
  bool full_reduction = false;
  cublasLtEpilogue_t epilogue = CUBLASLT_EPILOGUE_DEFAULT;
  const void* bias = nullptr;
  cudaStream_t stream = nullptr;
};

// Reads alpha or beta, whose type follows from the compute type.
[[nodiscard]] double ReadFactor(const void* factor, cublasComputeType_t compute);

// Notes why cuBLAS refuses a call, and returns the status.
[[nodiscard]] cublasStatus_t CublasError(cublasStatus_t status, const std::string& why);

// Returns cuBLAS's error for an invalid product. Rejects the candidate if no single operator
// computes a valid one.
[[nodiscard]] cublasStatus_t RecordProduct(const MatrixProduct& product);

}  // namespace warpsmith::recorder
