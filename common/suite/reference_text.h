// What can be told of a reference's text without compiling it. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

// The parameter names of `def reference(x: Tensor, rows: int) -> Tensor:`, in order. kInvalidInput
// when there is no such definition, or more than one.
Result<std::vector<std::string>> ReferenceParameters(std::string_view source);

// Returns whether a reference uses something that the oracle's TorchScript lacks, so that it must
// be lowered: a top-level statement other than `def`, `import`, `lambda`, `F.`, `nn.`, `math.`,
// `.backward`, or a Python-only member of `torch` such as `torch.fft`. `is_python` in
// warpsmith/importer/python_references.py applies the same rule.
[[nodiscard]] bool IsPythonReference(std::string_view text);

}  // namespace warpsmith
