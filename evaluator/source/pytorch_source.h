// Writes a solution's host code as PyTorch's own build would see it, for a syntax check against the
// real headers. Unlike the host part, it keeps unused code and gets no header that the author or
// `load_inline` did not include. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "evaluator/source/program.h"

namespace warpsmith {

// Each of these headers includes the one before it.
enum class TorchHeader : uint8_t { kNone, kTypes, kExtension };

// A host compiler cannot parse some headers, so a unit may lack declarations that nvcc would have.
enum class OmittedHeaders : uint8_t {
  kNone,
  kOfOtherLibraries,  // For example, the unit includes CUTLASS or Thrust.
  kOfPyTorch,         // The unit includes one of PyTorch's .cuh files.
};

struct PyTorchUnit {
  std::string text;
  bool is_cuda = false;
  TorchHeader largest_header = TorchHeader::kNone;
  OmittedHeaders omitted = OmittedHeaders::kNone;
};

// Returns a source for each translation unit that has any code.
[[nodiscard]] Result<std::vector<PyTorchUnit>> MakePyTorchUnits(const SourceProgram& program);

}  // namespace warpsmith
