// What a failed compilation says to the candidate's author, the same way on every device: first
// what is wrong, in the author's own terms, and never a line of what we put around the text. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/model/outcomes/outcome.h"

namespace warpsmith {

// `log` is the compiler's, `text` the candidate's, `kernels` what its plan names. Errors that lie
// in what names the kernels, after the text, are told as what the plan should say instead:
// "launch plan: kernel `k` is a template; write its arguments, as k<8>".
CompileError ExplainFailure(std::string_view log, std::string_view text,
                            const std::vector<std::string>& kernels);

}  // namespace warpsmith
