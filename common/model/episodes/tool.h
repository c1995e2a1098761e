// Tools that a policy may call in an episode besides writing candidates. What each does is
// common/episode/tool_work.h's; who writes requests for a model's server says the texts here. Pure
// data.
#pragma once

#include <array>
#include <string_view>

namespace warpsmith {

struct Tool {
  std::string_view name;
  std::string_view what;        // for the model that may call it
  bool takes_candidate = true;  // argument `candidate`: a whole text
  bool takes_index = false;     // argument `index`: of an output's element
};

inline constexpr std::array kTools = {
    Tool{"compile",
         "Compiles a candidate. Returns compiler diagnostics and each kernel's register count."},
    Tool{
        "verify",
        "Compiles a candidate and runs the correctness tests. Returns the error and its location."},
    Tool{"measure", "Runs the correctness tests, then benchmarks the candidate against PyTorch."},
    Tool{"profile", "Benchmarks a candidate. Returns each launch's time, work and bottleneck."},
    Tool{"look",
         "Runs the correctness tests and returns actual and expected output values from an index "
         "on.",
         true, true},
    Tool{"prelude", "Returns the manual of the helper functions available to every candidate.",
         false},
    // These have the names of the TaskQuery values.
    Tool{"baseline", "Returns the times of the PyTorch baselines that a candidate must beat.",
         false},
    Tool{"inductor", "Returns the code that torch.compile generates for the task.", false},
    Tool{"generate", "Returns a generated kernel for the task, as a starting point.", false},
};

}  // namespace warpsmith
