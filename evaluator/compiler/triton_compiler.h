// Compiles one Triton kernel from its IR text to a cubin, with Triton's own compiler. That runs in
// a new Python process for each kernel, inside the compiler child's sandbox. Thread-compatible.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/runtime/triton_installation.h"
#include "devices/device/kernel_compiler.h"

namespace warpsmith {

class TritonCompiler : public KernelCompiler {
 public:
  explicit TritonCompiler(Result<TritonInstallation> triton) : triton_(std::move(triton)) {}

  // Returns what the sandbox must be able to read.
  [[nodiscard]] std::vector<std::filesystem::path> Files() const;

  // Compiles `request.triton`. The result has one kernel and one module.
  CompileReply Compile(const CompileRequest& request) override;

 private:
  [[nodiscard]] CompileResult CompileKernel(const TritonKernel& kernel,
                                            const std::string& architecture) const;

  Result<TritonInstallation> triton_;
};

// Returns the errors in the output of Triton's compiler, without its dumps of IR. A location in the
// author's files becomes "line N".
[[nodiscard]] std::string TritonErrors(std::string_view log);

}  // namespace warpsmith
