// Cases that no suite lists, for candidates that know the listed ones by heart. Pure.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "common/model/tasks/task.h"
#include "schema/plan.h"

namespace warpsmith {

// These dims switch optional inputs on and off. Where one is 0, the case still has elements.
using PresenceDims = std::set<std::string>;
[[nodiscard]] PresenceDims PresenceDimsOf(const Task& task);

// Returns the largest non-empty case of this role for each combination of omitted inputs.
[[nodiscard]] std::vector<size_t> LargestCases(std::span<const Case> cases, CaseRole role,
                                               const PresenceDims& presence);

// Dims of a small case from the whole listed range, at least one of them listed nowhere. They keep
// to what an honest author may have taken from the list: a dim stays within its least and its
// largest size, a multiple of what all its sizes are multiples of, a power of two where all are,
// and equal to the dims that it always equals; one that never varies does not begin to. Nothing:
// the list leaves no room. Whether the task is defined for them is for its reference to say.
std::optional<Dims> NearbyDims(std::span<const Case> cases, Random& random,
                               const PresenceDims& presence = {});

// What the bounds of a secret case cost is worth it for a few cases only, and yet an evaluation's
// seed says all that is drawn for it: its last 16 bits choose the case. `secret` stays the same for
// the life of whoever gives out seeds, `fresh` is another one each time.
constexpr uint64_t kSecretCases = 4;
uint64_t EvaluationSeed(uint64_t secret, uint64_t fresh);
inline uint16_t SecretCaseOf(uint64_t seed) { return static_cast<uint16_t>(seed); }

// The task with a second value for each floating scalar that is a constant and not 0.
Task WithOtherScalars(const Task& task);
// A ModelNew gets its scalars from the problem's source, so they keep their values in every case.
[[nodiscard]] constexpr bool VariesScalars(CandidateForm form) {
  return form != CandidateForm::kModelNew;
}

}  // namespace warpsmith
