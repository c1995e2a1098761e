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
  return IsDue(current, last) || (last && !aside_.empty());
}

bool ValidationGate::NeedsSettingAside(const PolicyVersion& current, bool last) const {
  return beside_training_ && aside_.size() < kMaxOpenRounds && IsDue(current, last);
}

std::optional<ValidateWeights> ValidationGate::Request(const PolicyVersion& current,
                                                       bool last) const {
  if (!aside_.empty())
    return ValidateWeights{.version = aside_.front(),
                           .later_versions = {aside_.begin() + 1, aside_.end()}};
  if (beside_training_ || !IsDue(current, last)) return std::nullopt;
  return ValidateWeights{.version = current};
}

void ValidationGate::SetAside(const PolicyVersion& version) {
  handled_step_ = version.step;
  aside_.push_back(version);
}

void ValidationGate::Pass(const PolicyVersion& version) {
  if (std::erase(aside_, version) == 0) handled_step_ = version.step;
}

}  // namespace warpsmith
