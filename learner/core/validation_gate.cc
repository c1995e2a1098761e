#include "learner/core/validation_gate.h"

namespace warpsmith {

ValidationGate::ValidationGate(const RunSpec& spec)
    : every_steps_(spec.validation ? static_cast<uint64_t>(spec.validation->every_steps) : 0) {}

bool ValidationGate::Holds(const PolicyVersion& current, bool last) const {
  if (every_steps_ == 0 || passed_ == current) return false;
  return last || current.step % every_steps_ == 0;
}

}  // namespace warpsmith
