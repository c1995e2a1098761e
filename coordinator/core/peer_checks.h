// Checks that the claims of workers and learners are plausible. Each check returns kInvalidInput
// with the reason if they are not.
#pragma once

#include <cstdint>

#include "common/base/result.h"
#include "coordinator/core/cluster_state.h"

namespace warpsmith {

class PeerChecks {
 public:
  explicit PeerChecks(const ClusterState& state) : state_(state) {}

  [[nodiscard]] Status CheckVersion(const TrainingRun& run, const PolicyVersion& version) const;
  [[nodiscard]] Status CheckWeights(const TrainingRun& run, const PolicyVersion& version) const;
  [[nodiscard]] Status CheckRegistration(const RegisterLearner& message) const;
  [[nodiscard]] Status CheckStep(const Worker& worker, const Job& job, const Step& step) const;
  [[nodiscard]] Status CheckResult(const Worker& worker, const Job& job,
                                   const EvaluationResult& result) const;

 private:
  const ClusterState& state_;
};

}  // namespace warpsmith
