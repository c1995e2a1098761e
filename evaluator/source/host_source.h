// Writes the host part of a candidate: the host code that the entry function or the Python bindings
// reach, with a stub in place of each kernel. The macros that it uses are defined in
// evaluator/recorder/standin. Pure.
#pragma once

#include <string>
#include <vector>

#include "evaluator/source/program.h"

namespace warpsmith {

struct HostUnitSource {
  std::string text;
  // Host code names these __constant__ and __device__ variables, such as "ns::table".
  std::vector<std::string> variables;
};

struct HostSource {
  std::vector<HostUnitSource> units;  // They correspond to SourceProgram::units.
  std::vector<HeaderUse> skipped;     // The host part lacks these headers.
};

[[nodiscard]] Result<HostSource> MakeHostSource(const SourceProgram& program);

}  // namespace warpsmith
