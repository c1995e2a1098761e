// Decides when a learner stops training for a validation round: at step 0, at every multiple of the
// run's interval, and after the last step. Workers sample the newest weights, so a learner that
// went on would mix versions in one round. Pure.
//
// The gate has no durable state. A restarted learner asks again, and the coordinator repeats its
// verdict.
#pragma once

#include <cstdint>
#include <optional>

#include "schema/learner.h"

namespace warpsmith {

class ValidationGate {
 public:
  ValidationGate() = default;
  explicit ValidationGate(const RunSpec& spec);

  // Returns whether the learner must wait for a round of its `current` weights. `last` means that
  // the run has nothing left to train on.
  [[nodiscard]] bool Holds(const PolicyVersion& current, bool last) const;
  // Records that these weights are validated, and kept if they are the best.
  void Pass(const PolicyVersion& version) { passed_ = version; }

 private:
  uint64_t every_steps_ = 0;  // It is 0 if the run has no validation.
  std::optional<PolicyVersion> passed_;
};

}  // namespace warpsmith
