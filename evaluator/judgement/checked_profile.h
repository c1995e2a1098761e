// What a runner says of a candidate's counters, held to what can be: it shares its process with the
// candidate, so that nothing of it may be believed, and no verdict looks at it. Pure.
#pragma once

#include <string>
#include <vector>

#include "schema/child.h"

namespace warpsmith {

// `kernels`: the plan's, by launch; `waited_us`: for the answer. A figure that cannot be is unknown
// in the result; an answer with another number of launches says nothing at all.
Profile CheckedProfile(const Case& of, const std::vector<std::string>& kernels,
                       const Profiled& said, double waited_us);

}  // namespace warpsmith
