// Decides when a learner needs a validation round: at step 0, at every multiple of the run's
// interval, and after the last step. Pure.
//
// Workers sample the newest weights, so a learner that went on would mix versions in one round. A
// run that validates beside training goes on nevertheless, once the learner has set the round's
// weights aside. It waits only if kMaxOpenRounds are open when the next one is due.
//
// The gate has no durable state. A restarted learner asks again, and the coordinator repeats its
// verdict.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "schema/learner.h"

namespace warpsmith {

// In each function, `last` means that the run has nothing left to train on.
class ValidationGate {
 public:
  ValidationGate() = default;
  explicit ValidationGate(const RunSpec& spec);

  // Returns whether the learner must neither train on from its `current` weights nor end the run.
  [[nodiscard]] bool Holds(const PolicyVersion& current, bool last) const;
  // Returns whether the learner must now set its `current` weights aside, and then call SetAside.
  [[nodiscard]] bool NeedsSettingAside(const PolicyVersion& current, bool last) const;
  void SetAside(const PolicyVersion& version);
  // Returns the weights whose rounds are open beside training, oldest first.
  [[nodiscard]] const std::vector<PolicyVersion>& aside() const { return aside_; }
  // Returns the request that the learner must send. The caller fills in the run and its best round.
  [[nodiscard]] std::optional<ValidateWeights> Request(const PolicyVersion& current,
                                                       bool last) const;
  // Records that these weights are validated, and kept if they are the best.
  void Pass(const PolicyVersion& version);

 private:
  [[nodiscard]] bool IsDue(const PolicyVersion& current, bool last) const;

  uint64_t every_steps_ = 0;  // It is 0 if the run has no validation.
  bool beside_training_ = false;
  std::optional<uint64_t> handled_step_;  // Its weights have passed or were set aside.
  std::vector<PolicyVersion> aside_;
};

}  // namespace warpsmith
