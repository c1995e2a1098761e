// Builds the Triton kernels of one evaluation. Triton specializes a kernel on its arguments, so
// this happens after each case's recording. A GPU gets cubins from the compiler pool, and the host
// device gets the IR text itself.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "evaluator/recorder/core/triton_launches.h"
#include "evaluator/shell/compiler_pool.h"
#include "schema/child.h"

namespace warpsmith {

// It is thread-compatible, and successive calls may come from different threads.
class TritonBuilder {
 public:
  // This has the contract of CompilerPool::Submit.
  using Submit = std::function<void(CompileOrder, std::function<void(CompileDone)>)>;

  struct Options {
    Submit submit;
    DeviceFacts device;
    bool fresh = false;         // A confirmation never reads the cache.
    bool without_tf32 = false;  // Every `tl.dot` gets full precision.
    // Once the evaluation's kernels have taken this long together, each tuning gets only one
    // configuration. After twice this time, no further kernel is compiled. In a confirmation, each
    // recording of further configurations has this time anew.
    Duration limit = std::chrono::minutes(3);
  };

  TritonBuilder(Options options, std::shared_ptr<const CompiledCandidate> candidate)
      : options_(std::move(options)), candidate_(std::move(candidate)) {}

  // Sets the case's `code` or `failure` if it launches Triton kernels. The call waits for the
  // compilers, so it must not come from one of their threads.
  void Build(RecordedCase& recorded);

  // Returns whether a kernel so far multiplies float32 matrices in TF32.
  [[nodiscard]] bool uses_tf32() const { return uses_tf32_; }
  // Returns the 16-bit floating-point types of which the kernels so far have values.
  [[nodiscard]] const std::vector<Dtype>& narrow_types() const { return narrow_types_; }

 private:
  std::variant<CompiledCandidate, Outcome> Link(RecordedCase& recorded);
  std::vector<BuiltTritonKernel> Compile(const Recording& recording);
  // Compiles the kernels with the given indices until the evaluation has spent `limit`.
  void CompileWithin(Duration limit, const std::vector<TritonKernel>& kernels,
                     const std::vector<std::string>& keys, const std::vector<size_t>& indices);

  const Options options_;
  const std::shared_ptr<const CompiledCandidate> candidate_;
  std::map<std::string, BuiltTritonKernel> compiled_;  // The key is a digest of the kernel.
  double compile_ms_ = 0;
  bool uses_tf32_ = false;
  std::vector<Dtype> narrow_types_;
};

}  // namespace warpsmith
