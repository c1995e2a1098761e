// What a verdict of the host device says about a problem that it has not run in full. Pure.
#pragma once

#include <string>

#include "common/model/outcomes/outcome.h"

namespace warpsmith {

// Returns "" if a case had the problem's own sizes.
[[nodiscard]] inline std::string SizesNote(const Evaluation& evaluation) {
  if (!evaluation.other_sizes) return "";
  if (evaluation.form == CandidateForm::kPlan) return kOtherSizesNote;
  return "the host device checks the problem's long axes one at a time, and times smaller sizes; "
         "--exact-sizes or a GPU runs the whole problem";
}

}  // namespace warpsmith
