#include "learner/core/validation_gate.h"

#include "common/model/runs/validation.h"

namespace warpsmith {

ValidationGate::ValidationGate(const RunSpec& spec)
    : every_steps_(spec.validation ? static_cast<uint64_t>(spec.validation->every_steps) : 0),
      beside_training_(ValidatesBesideTraining(spec)) {}

bool ValidationGate::IsDue(const PolicyVersion& current, bool last) const {
  if (every_steps_ == 0 || handled_step_ == current.step) return false;
  return last || current.step % every_steps_ == 0;
}

bool ValidationGate::Holds(const PolicyVersion& current, bool last) const {
  return IsDue(current, last) || (last && aside_);
}

bool ValidationGate::NeedsSettingAside(const PolicyVersion& current, bool last) const {
  return beside_training_ && !aside_ && IsDue(current, last);
}

std::optional<PolicyVersion> ValidationGate::Request(const PolicyVersion& current,
                                                     bool last) const {
  if (beside_training_) return aside_;
  return IsDue(current, last) ? std::optional(current) : std::nullopt;
}

void ValidationGate::SetAside(const PolicyVersion& version) {
  handled_step_ = version.step;
  aside_ = version;
}

void ValidationGate::Pass(const PolicyVersion& version) {
  handled_step_ = version.step;
  aside_.reset();
}

}  // namespace warpsmith
