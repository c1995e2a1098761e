// Translates a resolved plan into the form that a candidate's process reads (runtime/protocol.h).
// Pure.
#pragma once

#include <string>
#include <variant>

#include "devices/host/runtime/protocol.h"
#include "schema/child.h"

namespace warpsmith {

struct HostProgram {
  host::Program header;
  // The image holds one host::Step per step of the plan, then their data and relocations.
  std::string image;
};

// The outcome names what the host device cannot run: Rejected for a GPU-only feature, LaunchError
// or ResourceError for a launch configuration, and Infrastructure for an inconsistent plan.
[[nodiscard]] std::variant<HostProgram, Outcome> MakeHostProgram(const LoadModule& module,
                                                                 int workers);

}  // namespace warpsmith
