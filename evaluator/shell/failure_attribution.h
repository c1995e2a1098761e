// Keeps a submission from making a healthy device look broken.
//
// A worker gives up a job, and the coordinator cordons a device, after failures of the driver, the
// disk or the architecture. A candidate can provoke these too, for example by needing a part that
// is not installed. This evaluator reports such a failure only if a control kernel also fails.
//
// The same control keeps a broken machine from costing a candidate its reward: a failure stays
// `provoked` only if the control passes.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "evaluator/evaluator.h"

namespace warpsmith {

// Thread-safe.
class AttributingEvaluator : public Evaluator {
 public:
  // `lacks` explains the infrastructure failures of candidates that need one of these parts.
  AttributingEvaluator(std::unique_ptr<Evaluator> inner, std::vector<MissingPart> lacks);
  ~AttributingEvaluator() override;

  [[nodiscard]] std::vector<DeviceFacts> Devices() const override { return inner_->Devices(); }
  void Submit(EvaluationOrder order, std::function<void(Evaluation)> done) override;
  void PrepareBaseline(SharedTask task, int device_index, const std::vector<std::string>& baselines,
                       bool holdout, const std::function<void(Status)>& done) override;

 private:
  void ConfirmWithControl(SharedTask task, int device_index, Evaluation failed,
                          const std::function<void(Evaluation)>& done);

  std::unique_ptr<Evaluator> inner_;
  const std::vector<MissingPart> lacks_;
  const SharedTask control_task_;
  std::mutex mutex_;  // It keeps a control from reaching an evaluator that is being destroyed.
  bool stopping_ = false;
};

}  // namespace warpsmith
