#include "evaluator/shell/failure_attribution.h"

#include <fmt/format.h>

#include <utility>
#include <variant>

#include "common/base/random.h"
#include "common/model/devices/worker_parts.h"
#include "common/model/outcomes/unsupported.h"
#include "evaluator/shell/task_quarantine.h"

namespace warpsmith {
namespace {

// This kernel solves ControlTask.
constexpr const char* kControlKernel = R"cuda(/* warpsmith
launches:
  - {kernel: twice, grid: "ceil_div(n, 256)", block: 256, args: "x, y, n"}
*/
__global__ void twice(const float* x, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) y[i] = 2 * x[i];
}
)cuda";

// The other kinds that count against a device come from the hardware, or from the evaluator's end.
bool CandidateCanProvoke(InfrastructureKind kind) {
  return kind == InfrastructureKind::kDriver || kind == InfrastructureKind::kDisk ||
         kind == InfrastructureKind::kUnsupportedArchitecture;
}

}  // namespace

AttributingEvaluator::AttributingEvaluator(std::unique_ptr<Evaluator> inner,
                                           std::vector<MissingPart> lacks)
    : inner_(std::move(inner)), lacks_(std::move(lacks)), control_task_(ControlTask()) {}

AttributingEvaluator::~AttributingEvaluator() {
  {
    const std::scoped_lock lock(mutex_);
    stopping_ = true;
  }
  inner_.reset();
}

void AttributingEvaluator::PrepareBaseline(SharedTask task, int device_index,
                                           const std::vector<std::string>& baselines, bool holdout,
                                           const std::function<void(Status)>& done) {
  inner_->PrepareBaseline(std::move(task), device_index, baselines, holdout, done);
}

void AttributingEvaluator::Submit(EvaluationOrder order, std::function<void(Evaluation)> done) {
  const MissingPart* missing = FirstMissing(PartsOfCandidate(order.candidate), lacks_);
  auto attribute = [this, missing, task = order.task, device_index = order.device_index,
                    done = std::move(done)](Evaluation record) {
    auto* failure = std::get_if<Infrastructure>(&record.outcome);
    if (failure == nullptr || IsPermanent(failure->kind)) return done(std::move(record));
    const bool suspect = CandidateCanProvoke(failure->kind);
    if (missing != nullptr && (suspect || failure->kind == InfrastructureKind::kInternal))
      *failure = MissingPartFailure(*missing);
    else if (suspect || failure->provoked)
      return ConfirmWithControl(task, device_index, std::move(record), done);
    done(std::move(record));
  };
  inner_->Submit(std::move(order), std::move(attribute));
}

void AttributingEvaluator::ConfirmWithControl(SharedTask task, int device_index, Evaluation failed,
                                              const std::function<void(Evaluation)>& done) {
  const InfrastructureKind kind = std::get<Infrastructure>(failed.outcome).kind;
  // The comment makes the source new, so the compile cache cannot hide a broken compiler.
  EvaluationOrder order{
      .task = control_task_,
      .candidate = fmt::format("{}// {}\n", kControlKernel, SecretSeed()),
      .depth = kind == InfrastructureKind::kTooNoisy ? Depth::kScreen : Depth::kVerify,
      .device_index = device_index};
  // The control task is too small to lack memory, so the task's own baseline takes its place.
  if (kind == InfrastructureKind::kOutOfMemory)
    order = {.task = std::move(task), .device_index = device_index, .query = TaskQuery::kBaseline};
  auto conclude = [failed = std::move(failed), done](const Evaluation& control) mutable {
    auto& failure = std::get<Infrastructure>(failed.outcome);
    if (!IsCorrect(control.outcome)) {
      failure.provoked = false;
    } else if (MeansDeviceGone(failure.kind)) {
      failure.kind = InfrastructureKind::kInternal;
      failure.detail += "; a control kernel passes, so the device is healthy";
    }
    done(std::move(failed));
  };
  std::unique_lock lock(mutex_);
  if (!stopping_) return inner_->Submit(std::move(order), std::move(conclude));
  lock.unlock();
  conclude({.outcome = Infrastructure{InfrastructureKind::kWorkerLost, "the evaluator stops"}});
}

}  // namespace warpsmith
